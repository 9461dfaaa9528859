# SPDX-License-Identifier: BSD-3-Clause
"""One log: appends, reads, and the objects that rest on it."""
import asyncio
import datetime
from collections.abc import Iterable
from typing import Any

from .. import log as blocking
from .._appending import Pipeline, batch_of
from .._basics import Deadline, Unique, nanoseconds
from .._calls import discard
from ..values import Bytes, Durability, Key, Marks, Token
from ._shared_stream import SharedStream
from ._waiting import InLoop, Reader, Waits
from .coordination import Coordinator
from .feeds import Events, Subscription
from .map import Map


class Log(Unique):
    """As caisson.Log. The appends of concurrent tasks share one pipeline.

    An append that is cancelled may still get into the log.
    """

    def __init__(self, log: blocking.Log, waits: Waits) -> None:
        self.name = log.name
        self._log = log
        self._waits = waits
        self._streams = log._streams
        self._shared = SharedStream(log._handle, waits)

    def __repr__(self) -> str:
        return f"<caisson.aio.Log {self.name!r}>"

    async def append(self, payload: Bytes, *, name: Key | None = None,
                     durability: Durability = Durability.PERSISTED,
                     timeout: float | None = None) -> int:
        """Append one entry, and return its position."""
        options = self._streams.options(durability, timeout, name)
        return await self._shared.append((payload,), options)

    async def append_once(self, name: Key, payload: Bytes, *,
                          timeout: float | None = None) -> tuple[int, bool]:
        """As append with a name. Also return whether this call has added the entry."""
        return await self._waits.call(
            lambda: self._log.append_once(name, payload, timeout=timeout),
            self._log._deadline(timeout))

    async def append_many(self, payloads: Iterable[Bytes], *,
                          durability: Durability = Durability.PERSISTED,
                          timeout: float | None = None) -> list[int]:
        """Append any number of entries in order and without a gap, and return their positions."""
        pipeline = Pipeline(payloads)
        options = self._streams.options(durability, timeout)
        stream = await self._streams.await_stream(InLoop(), Deadline(options[1]))
        try:
            reader = Reader(stream.handle, self._waits)
            while not pipeline.finished():
                if pipeline.advance(stream.handle, options, 0):
                    await asyncio.sleep(0)
                else:
                    await reader.wait(None)
        except BaseException:
            discard(stream.close)
            raise
        self._streams.give_back(stream)
        return pipeline.positions

    async def append_batch(self, payloads: Iterable[Bytes], *,
                           durability: Durability = Durability.PERSISTED,
                           timeout: float | None = None) -> int:
        """Append up to 256 entries and 1 MiB, all or none. Return the position of the last one."""
        options = self._streams.options(durability, timeout)
        return await self._shared.append(batch_of(payloads), options)

    async def read(self, position: int) -> bytes:
        """Return the payload at a position."""
        return await self._waits.call(lambda: self._log.read(position))

    async def follow(self, start: int = 0, *, seen: Token | None = None,
                     name: str = "python") -> Subscription:
        """Read the entries from `start` on, or after `seen`, and wait for new ones."""
        opened = await self._waits.call(lambda: self._log.follow(start, seen=seen, name=name))
        return Subscription(opened, self._waits)

    async def events(self) -> Events:
        """Report the leader, the members and their health: first the present, then each change."""
        return Events(await self._waits.call(self._log.events), self._waits)

    async def tail(self, *, timeout: float | None = None) -> int:
        """Return a committed position at or above every append that was persisted before."""
        return await self._waits.call(lambda: self._log.tail(timeout=timeout),
                                      self._log._deadline(timeout))

    async def wait_for(self, position: int, *, timeout: float | None = None) -> None:
        """Wait until a position is committed; for ever, unless `timeout` is given."""
        await self._log._commits.wait_for(InLoop(), position, Deadline(nanoseconds(timeout)))

    async def position_at(self, time: datetime.datetime) -> int:
        """Return the position of the first entry from this time on. The log needs an archive."""
        return await self._waits.call(lambda: self._log.position_at(time))

    async def marks(self) -> Marks:
        """Return how far the entries have got in each stage."""
        return await self._waits.call(self._log.marks)

    async def status(self) -> dict[str, Any]:
        """Return the status of the log at the node that answers."""
        return await self._waits.call(self._log.status)

    async def trimmable(self) -> int:
        """Return the highest position that trim() would accept now."""
        return await self._waits.call(self._log.trimmable)

    async def trim(self, position: int) -> None:
        """Drop all entries through a position."""
        await self._waits.call(lambda: self._log.trim(position))

    async def map(self, *, read_only: bool = False) -> Map:
        """Open the key-value map that this log holds."""
        return Map(await self._waits.call(lambda: self._log.map(read_only=read_only)), self._waits)

    async def coordinator(self, *, read_only: bool = False) -> Coordinator:
        """Open the locks and elections that this log holds."""
        opened = await self._waits.call(lambda: self._log.coordinator(read_only=read_only))
        return Coordinator(opened, self._waits)
