# SPDX-License-Identifier: BSD-3-Clause
"""The asynchronous iterators that wait for news: entries, events, and the changes of a map."""
import asyncio
import contextlib
from collections.abc import AsyncIterator
from typing import Generic, TypeVar

from .. import feeds as blocking
from .._basics import Deadline, nanoseconds
from .._calls import REQUESTS_NS
from ..errors import Closed, TimedOut
from ..values import Change, Entry, Event, Token
from ._waiting import Closable, InLoop, Reader, Waits

_Item = TypeVar("_Item")


class Feed(Closable, Generic[_Item]):
    """As caisson.feeds.Feed. A cancelled wait loses no item."""

    def __init__(self, feed: blocking.Feed[_Item]) -> None:
        self._feed = feed

    @property
    def closed(self) -> bool:
        """True after close(), after that of the client, and in a child of fork()."""
        return self._feed.closed

    async def _fill(self, deadline: Deadline) -> None:
        raise NotImplementedError

    async def poll(self, timeout: float | None = 0) -> _Item | None:
        """Return the next item, or None if nothing has happened in time. None waits for ever."""
        deadline = Deadline(nanoseconds(timeout))
        item = self._feed._take()
        while item is None:
            await self._fill(deadline)
            item = self._feed._take()
            if deadline.passed():
                break
        return item

    def __aiter__(self) -> AsyncIterator[_Item]:
        return self

    async def __anext__(self) -> _Item:
        try:
            while (item := self._feed._take() or await self.poll(None)) is None:
                pass
        except Closed:
            if self._feed._stopped:
                raise StopAsyncIteration from None
            raise
        return item

    async def close(self) -> None:
        """End the loops over this object, also in other tasks. poll() raises Closed."""
        self._feed.close()


class _FeedWithDescriptor(Feed[_Item]):
    def __init__(self, feed: blocking.Feed[_Item], waits: Waits) -> None:
        super().__init__(feed)
        self._reader = Reader(feed._handle, waits)

    async def _fill(self, deadline: Deadline) -> None:
        await asyncio.sleep(0)  # a reader that is far behind must not stop the other tasks
        self._feed._fill(0)
        while not self._feed._arrived and not deadline.passed():
            await self._reader.wait(deadline.left())
            self._feed._fill(0)

    async def close(self) -> None:
        """End the loops over this object, also in other tasks. poll() raises Closed."""
        self._reader.abort()
        await super().close()


class Subscription(_FeedWithDescriptor[Entry]):
    """As caisson.Subscription."""

    def __init__(self, subscription: blocking.Subscription, waits: Waits) -> None:
        super().__init__(subscription, waits)
        self._subscription = subscription

    @property
    def seen(self) -> Token | None:
        """The token of the last delivered entry."""
        return self._subscription.seen

    @property
    def passed(self) -> int:
        """Every entry through this position is delivered, or is one of caisson's own."""
        return self._subscription.passed


class Events(_FeedWithDescriptor[Event]):
    """As caisson.Events."""


class Watch(Feed[Change]):
    """As caisson.Watch."""

    def __init__(self, watch: blocking.Watch) -> None:
        super().__init__(watch)
        self.initial = watch.initial

    async def _fill(self, deadline: Deadline) -> None:
        with contextlib.suppress(TimedOut):  # another task has waited all the time
            await InLoop().call(self._feed._workers, lambda: self._feed._fill(deadline.left_ns()),
                                deadline, REQUESTS_NS)
