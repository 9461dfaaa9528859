# SPDX-License-Identifier: BSD-3-Clause
"""One log: appends, reads, and the objects that rest on it."""
import datetime
import json
from collections.abc import Iterable
from typing import Any

from . import _native
from ._appending import Pipeline, Streams, batch_of, failure
from ._basics import NO_DEADLINE, Deadline, Unique, nanoseconds
from ._calls import Blocking, Calls, discard, finish
from ._lookout import Commits
from ._threads import in_greenlet
from .coordination import Coordinator
from .errors import Error, Trimmed
from .feeds import Events, Subscription
from .map import Map
from .values import Bytes, Durability, Key, Marks, Token


class Log(Unique):
    """A log of a cluster. Client.log() opens it, and Client.close() closes it.

    An append is in the log once, also if the leader dies meanwhile. Its `timeout` is that of the
    client unless it is given; math.inf waits for ever. If it fails, Error.taken says whether the
    entry may be in the log nevertheless.
    """

    def __init__(self, name: str, handle: _native.Handle, calls: Calls) -> None:
        self.name = name
        self._handle = handle
        self._calls = calls
        self._streams = Streams(handle, calls.timeout_ns)
        self._commits = Commits(handle, calls)

    def __repr__(self) -> str:
        return f"<caisson.Log {self.name!r}>"

    def append(self, payload: Bytes, *, name: Key | None = None,
               durability: Durability = Durability.PERSISTED, timeout: float | None = None) -> int:
        """Append one entry, and return its position.

        While the log remembers `name`, another append with it adds nothing, and returns the same
        position. So it is safe to repeat after any failure, for 30 s or within log.name_entries
        later entries. An empty name is none.
        """
        streams = self._streams
        stream, options = streams.take(streams.options(durability, timeout, name))
        try:
            position = streams.workers.run(lambda: _native.append(stream.handle, payload, options))
        except BaseException as error:
            streams.give_up(stream, error)
            raise
        streams.give_back(stream)
        return position

    def append_once(self, name: Key, payload: Bytes, *,
                    timeout: float | None = None) -> tuple[int, bool]:
        """As append with a name. Also return whether this call has added the entry.

        It reads the entry to find out, so the client needs the right to read.
        """
        streams = self._streams
        deadline = self._deadline(timeout)
        stream, options = streams.take(streams.options(Durability.PERSISTED, timeout, name))
        try:
            position = streams.workers.run(lambda: _native.append(stream.handle, payload, options))
            request = _native.last_identity(stream.handle)
        except BaseException as error:
            streams.give_up(stream, error)
            raise
        release = streams.give_back
        try:
            try:
                return position, not self._calls.workers.run(
                    lambda: _native.log_was_repeat(self._handle, request, position), deadline)
            except Trimmed:
                release = streams.retire
                return position, streams.locate(request, payload, deadline) == position
        except Error as error:
            error.taken = True
            raise
        finally:
            release(stream)

    def append_many(self, payloads: Iterable[Bytes], *,
                    durability: Durability = Durability.PERSISTED,
                    timeout: float | None = None) -> list[int]:
        """Append any number of entries in a pipeline, and return their positions.

        After a failure the log holds the first payloads, without a gap; Error.appended has those
        that were acknowledged. `timeout` is for each entry. The call takes up to 1024 payloads from
        the iterable before it sends them.
        """
        pipeline = Pipeline(payloads)
        options = self._streams.options(durability, timeout)
        stream, _ = self._streams.take(options)
        try:
            while not pipeline.finished():
                self._streams.workers.run(
                    lambda: pipeline.advance(stream.handle, options, NO_DEADLINE))
        except BaseException:
            discard(stream.close)
            raise
        self._streams.give_back(stream)
        return pipeline.positions

    def append_batch(self, payloads: Iterable[Bytes], *,
                     durability: Durability = Durability.PERSISTED,
                     timeout: float | None = None) -> int:
        """Append up to 256 entries and 1 MiB, all or none. Return the position of the last one."""
        batch = batch_of(payloads)
        stream, options = self._streams.take(self._streams.options(durability, timeout))

        def append() -> int:
            _native.submit(stream.handle, batch, options, 0)  # an idle stream has room
            while not (done := _native.completions(stream.handle, NO_DEADLINE)):
                pass
            _, code, position = done[0]
            if code:
                raise failure(stream.handle, code)
            return position
        try:
            position = self._streams.workers.run(append)
        except BaseException as error:
            self._streams.give_up(stream, error)
            raise
        self._streams.give_back(stream)
        return position

    def read(self, position: int) -> bytes:
        """Return the payload at a position. Raises NotYet, Trimmed or NotFound."""
        return self._calls.run(_native.log_read, self._handle, position)

    def follow(self, start: int = 0, *, seen: Token | None = None,
               name: str = "python") -> Subscription:
        """Read the entries from `start` on, and wait for new ones. 0 is the oldest that is left.

        seen  The token of the last entry that an earlier reader took. Without `start`, this reader
              goes on after it. It raises SetBack if the log has lost that entry.
        name  Names the reader in a trim that it prevents.
        """
        handle = self._calls.run(_native.subscription_open, self._handle, start, seen or (0, 0),
                                 name)
        return Subscription(handle, Token(*seen) if seen else None)

    def events(self) -> Events:
        """Report the leader, the members and their health: first the present, then each change."""
        return Events(self._calls.run(_native.events_open, self._handle))

    def tail(self, *, timeout: float | None = None) -> int:
        """Return a committed position at or above every append that was persisted before."""
        deadline = self._deadline(timeout)
        return self._calls.workers.run(
            lambda: _native.log_read_point(self._handle, deadline.left_ns()), deadline)

    def wait_for(self, position: int, *, timeout: float | None = None) -> None:
        """Wait until a position is committed; for ever, unless `timeout` is given."""
        if in_greenlet():
            finish(self._commits.wait_for(Blocking(), position, Deadline(nanoseconds(timeout))))
        else:
            _native.log_wait_for(self._handle, position, nanoseconds(timeout))

    def position_at(self, time: datetime.datetime) -> int:
        """Return the position of the first entry from this time on. The log needs an archive."""
        if not isinstance(time, datetime.datetime):
            raise TypeError(f"the time is a datetime, not {type(time).__name__!r}")
        return self._calls.run(_native.log_position_at, self._handle,
                               round(time.timestamp() * 1e6) * 1000)

    def marks(self) -> Marks:
        """Return how far the entries have got in each stage."""
        return Marks(*self._calls.run(_native.log_marks, self._handle))

    def status(self) -> dict[str, Any]:
        """Return the status of the log at the node that answers (docs/reference/status.md)."""
        status: dict[str, Any] = json.loads(self._calls.run(_native.log_status, self._handle))
        return status

    def trimmable(self) -> int:
        """Return the highest position that trim() would accept now."""
        return self._calls.run(_native.log_trimmable, self._handle)

    def trim(self, position: int) -> None:
        """Drop all entries through a position. Held names the replica or reader that needs them."""
        self._calls.run(_native.log_trim, self._handle, position)

    def map(self, *, read_only: bool = False) -> Map:
        """Open the key-value map that this log holds. The log can hold nothing else."""
        return Map(self._handle, self._calls, read_only)

    def coordinator(self, *, read_only: bool = False) -> Coordinator:
        """Open the locks and elections that this log holds. The log can hold nothing else."""
        return Coordinator(self._handle, self._calls, read_only)

    def _deadline(self, timeout: float | None) -> Deadline:
        return Deadline(nanoseconds(timeout, self._calls.timeout_ns))
