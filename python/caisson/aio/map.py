# SPDX-License-Identifier: BSD-3-Clause
"""A linearizable key-value map on a log."""
import asyncio

from .. import map as blocking
from .._basics import NEVER
from .._calls import closers
from ..values import Bytes, Key, Outcome, Value
from ._waiting import Closable, InLoop, Waits
from .feeds import Watch


class Map(Closable):
    """As caisson.Map. A write that is cancelled may still be applied."""

    def __init__(self, opened: blocking.Map, waits: Waits) -> None:
        self._map = opened
        self._waits = waits

    @property
    def closed(self) -> bool:
        """True after close(), after that of the client, and in a child of fork()."""
        return self._map.closed

    async def get(self, key: Key) -> bytes | None:
        """Return the value of a key, or None."""
        return await self._waits.call(lambda: self._map.get(key))

    async def get_versioned(self, key: Key) -> Value | None:
        """Return the value of a key with its version, or None."""
        return await self._waits.call(lambda: self._map.get_versioned(key))

    async def list(self, prefix: Key = b"") -> dict[bytes, Value]:
        """Return the keys that begin with a prefix, in their order."""
        return await self._waits.call(lambda: self._map.list(prefix))

    async def put(self, key: Key, value: Bytes) -> int:
        """Set a key, and return its new version."""
        return await self._waits.call(lambda: self._map.put(key, value))

    async def erase(self, key: Key) -> None:
        """Remove a key, if it exists."""
        await self._waits.call(lambda: self._map.erase(key))

    async def compare_and_set(self, key: Key, expected: Bytes | None, value: Bytes) -> bool:
        """Set a key if it has the expected value; with None, if it is absent."""
        return await self._waits.call(lambda: self._map.compare_and_set(key, expected, value))

    async def increment(self, key: Key, by: int = 1) -> int:
        """Add to a counter, and return its new value."""
        return await self._waits.call(lambda: self._map.increment(key, by))

    async def transact(self, transaction: blocking.Transaction) -> Outcome:
        """Apply the steps, all or none."""
        return await self._waits.call(lambda: self._map.transact(transaction))

    async def watch(self, prefix: Key = b"", *, since: int | None = None) -> Watch:
        """Follow the keys that begin with a prefix; with `since`, from that version on."""
        return Watch(await self._waits.call(lambda: self._map.watch(prefix, since=since)))

    async def close(self) -> None:
        """Close the map. Calls of other tasks raise Closed."""
        await asyncio.shield(InLoop().call(closers, self._map.close, NEVER))
