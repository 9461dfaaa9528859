# SPDX-License-Identifier: BSD-3-Clause
"""The streams behind the appends of a Log, with and without asyncio."""
import contextlib
import itertools
import time
from collections import deque
from collections.abc import Iterable
from typing import TypeAlias

from . import _native
from ._basics import Deadline, key_of, nanoseconds
from ._calls import Blocking, Caller, Workers, crowded_out, discard, finish
from ._threads import pause
from .errors import Code, Error, Invalid, error_of
from .values import Bytes, Durability, Key

Options: TypeAlias = tuple[int, int, bytes]  # durability, timeout_ns, name

# An append that was taken and ends with one of these may be in the log.
OPEN_OUTCOMES = frozenset({Code.TIMED_OUT, Code.NOT_LEADER, Code.CLOSED})

STREAMS_MAX = 32
# Of the streams that were idle for so long, one stays open.
IDLE_SECONDS = 5.0

_LEVELS = frozenset(Durability)
_CHUNK_PAYLOADS_MAX = 1024
_CHUNK_BYTES = 4 << 20


def failure(stream: _native.Handle, code: int) -> Error:
    """The exception for the code of a completion."""
    error = error_of(code, _native.explain(stream, code))
    error.taken = code in OPEN_OUTCOMES
    return error


def until(deadline: Deadline, options: Options) -> Options:
    return options[0], max(1, deadline.left_ns()), options[2]


def batch_of(payloads: Iterable[Bytes]) -> tuple[Bytes, ...]:
    if batch := tuple(payloads):
        return batch
    raise Invalid(Code.INVALID, "the batch is empty: give it 1 to 256 payloads")


class _Places:
    def __init__(self) -> None:
        self.free = [None] * STREAMS_MAX
        self.waiting: deque[Caller] = deque()  # in the order of arrival

    def ring_first(self) -> None:
        with contextlib.suppress(IndexError):
            self.waiting[0].ring()


class Stream:
    """An appender with its place in a pool. If Ctrl-C loses it, its finalizer frees the place."""

    handle: _native.Handle
    used = 0.0

    def __init__(self, places: _Places) -> None:
        self._places = places
        self._place: list[None] = []

    def take_place(self) -> bool:
        with contextlib.suppress(IndexError):
            self._place.append(self._places.free.pop())
        return bool(self._place)

    def free_place(self) -> None:
        if getattr(self, "_place", None):
            self._places.free.append(self._place.pop())
            self._places.ring_first()

    __del__ = free_place

    def close(self) -> None:
        self.handle.close()
        self.free_place()


class Streams:
    """A bounded pool. Each call has a stream of its own, whose failure concerns no other call."""

    def __init__(self, log: _native.Handle, timeout_ns: int) -> None:
        self.log = log
        self.workers = Workers(STREAMS_MAX)  # a call that has a stream finds a thread, too
        self._idle: deque[Stream] = deque()  # the oldest first
        self._places = _Places()
        self._sweeper = Workers(1, "caisson-sweep")
        self._timeout_ns = timeout_ns

    def options(self, durability: Durability, timeout: float | None,
                name: Key | None = None) -> Options:
        self.log.check()
        if durability not in _LEVELS:
            raise Invalid(Code.INVALID, f"{durability!r} is no level: use a caisson.Durability")
        return (durability, nanoseconds(timeout, self._timeout_ns) or 1,
                b"" if name is None else key_of(name))

    def take(self, options: Options) -> tuple[Stream, Options]:
        """A stream without open appends, and the options with the time that is left."""
        if not self._places.waiting:
            try:
                return self._idle.pop(), options
            except IndexError:
                pass
        deadline = Deadline(options[1])
        return finish(self.await_stream(Blocking(), deadline)), until(deadline, options)

    async def await_stream(self, caller: Caller, deadline: Deadline) -> Stream:
        places, stream = self._places, Stream(self._places)
        try:
            places.waiting.append(caller)
            while True:
                if places.waiting[0] is caller:
                    with contextlib.suppress(IndexError):
                        return self._idle.pop()
                    if stream.take_place():
                        break
                await caller.sleep(deadline.left())
                self.log.check()
                if deadline.passed():
                    raise crowded_out()
        finally:
            with contextlib.suppress(ValueError):
                places.waiting.remove(caller)
            places.ring_first()
        try:
            stream.handle = await caller.call(self.workers, lambda: _native.appender_open(
                self.log, True, max(1, deadline.left_ns())), deadline)
        except BaseException:
            stream.free_place()
            raise
        if self._has_several():
            self._sweeper.submit(self._sweep)
        return stream

    def give_back(self, stream: Stream) -> None:
        stream.used = time.monotonic()
        self._idle.append(stream)
        if self._places.waiting:
            self._places.ring_first()

    @staticmethod
    def give_up(stream: Stream, error: BaseException) -> None:
        """After one append or batch has failed. The stream has ended, or has an open append."""
        if isinstance(error, Error):
            error.taken = error.code in OPEN_OUTCOMES
        discard(stream.close)

    @staticmethod
    def retire(stream: Stream) -> None:
        discard(stream.close)

    def locate(self, request: tuple[int, int, int], payload: Bytes, deadline: Deadline) -> int:
        """The position of the last append of a stream, even if it is trimmed. Ends that stream.

        A repeated name has a position of its own, after that of the first request.
        """
        client, _, sequence = request

        def compare() -> int:
            resumed = _native.appender_open(self.log, True, max(1, deadline.left_ns()), client)
            try:
                if _native.last_identity(resumed)[2] != sequence - 1:
                    raise error_of(Code.SET_BACK, "the log has lost this append: repeat it")
                options = until(deadline, (Durability.PERSISTED, 0, b""))
                return _native.append(resumed, payload, options)
            finally:
                discard(resumed.close)
        return self.workers.run(compare)

    def _has_several(self) -> bool:
        return len(self._places.free) < STREAMS_MAX - 1 and not self.log.closed()

    def _sweep(self) -> None:
        while self._has_several():
            pause(IDLE_SECONDS / 5)
            with contextlib.suppress(IndexError):
                while self._has_several() and time.monotonic() > self._idle[0].used + IDLE_SECONDS:
                    self._idle.popleft().close()


class Pipeline:
    """The state of one append_many."""

    def __init__(self, payloads: Iterable[Bytes]) -> None:
        self.positions: list[int] = []
        self._source = iter(payloads)
        self._chunk: tuple[Bytes, ...] = ()
        self._chunk_payloads = 16
        self._taken = 0
        self._exhausted = False
        self._stopped: Exception | None = None  # raised once all earlier payloads are acknowledged

    def finished(self) -> bool:
        if not self._chunk and not self._exhausted:
            self._refill()
        if self._chunk or len(self.positions) < self._taken:
            return False
        if self._stopped is not None:
            raise self._stopped
        return True

    def _refill(self) -> None:
        chunk: list[Bytes] = []
        try:
            chunk.extend(itertools.islice(self._source, self._chunk_payloads))
        except Exception as error:
            self._stopped = error
        self._exhausted = len(chunk) < self._chunk_payloads
        self._chunk = tuple(chunk)

    def advance(self, stream: _native.Handle, options: Options, wait_ns: int) -> bool:
        """False: nothing has happened."""
        before = len(self.positions)
        try:
            taken, stopped, failed = _native.pipeline(stream, self._chunk, options, self.positions,
                                                      wait_ns)
            if failed:
                raise failure(stream, failed)
            if taken:
                fit = _CHUNK_BYTES // (memoryview(self._chunk[taken - 1]).nbytes + 1)
                self._chunk_payloads = max(1, min(fit, _CHUNK_PAYLOADS_MAX))
            self._taken += taken
            self._chunk = () if stopped else self._chunk[taken:]
            if stopped:
                self._exhausted = True
                self._stopped = refusal = error_of(stopped, _native.explain(stream, stopped))
                refusal.appended = self.positions
        except Error as error:
            error.taken = error.code in OPEN_OUTCOMES
            error.appended = self.positions
            raise
        return bool(taken or stopped) or len(self.positions) != before
