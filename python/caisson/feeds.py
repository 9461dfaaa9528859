# SPDX-License-Identifier: BSD-3-Clause
"""The iterators that wait for news: entries, events, and the changes of a map."""
import contextlib
import time
from collections import deque
from collections.abc import Callable, Iterator
from typing import Any, Generic, TypeVar

from . import _native
from ._basics import NO_DEADLINE, Closable, Deadline, nanoseconds
from ._calls import REQUESTS_NS, Workers
from .errors import Closed, Code, Error
from .values import Change, Entry, Event, EventKind, Token, Value

_Item = TypeVar("_Item")

# A node keeps the entries of a reader only while that reader calls the library.
_SIGN_OF_LIFE_SECONDS = 1.0


class Feed(Closable, Generic[_Item]):
    """An iterator without an end of its own. close() ends the loops over it.

    It raises NoQuorum while no leader answers, and goes on in a later call. If several threads
    read it, each item goes to one of them.
    """

    def __init__(self, handle: _native.Handle,
                 fetch: Callable[[_native.Handle, deque[Any], int], int | None]) -> None:
        super().__init__(handle)
        self._fetch = fetch
        # The extension fills it, so that a KeyboardInterrupt during a wait loses no item.
        self._arrived: deque[Any] = deque()
        self._stopped = False
        self._fetched = 0  # of a subscription: the library has passed this position
        self._workers = Workers(1)  # threads would take turns on the handle anyway

    def _item_of(self, fields: Any) -> _Item:
        raise NotImplementedError

    def _take(self) -> _Item | None:
        self._handle.check()
        try:
            fields = self._arrived.popleft()
        except IndexError:
            return None
        return self._item_of(fields)

    def _fill(self, timeout_ns: int) -> None:
        deadline = Deadline(timeout_ns)
        try:
            fetched = self._workers.run(
                lambda: self._fetch(self._handle, self._arrived, deadline.left_ns()), deadline,
                REQUESTS_NS)
            self._fetched = max(self._fetched, fetched or 0)
        except Error as error:
            if error.code != Code.AGAIN:  # AGAIN: another thread has waited all the time
                raise

    def _wait(self, timeout_ns: int) -> _Item | None:
        deadline = Deadline(timeout_ns)
        while True:
            self._fill(deadline.left_ns())
            if (item := self._take()) is not None or deadline.passed():
                return item

    def poll(self, timeout: float | None = 0) -> _Item | None:
        """Return the next item, or None if nothing has happened in time. None waits for ever."""
        timeout_ns = nanoseconds(timeout)
        return self._take() or self._wait(timeout_ns)

    def __iter__(self) -> Iterator[_Item]:
        return self

    def __next__(self) -> _Item:
        try:
            while (item := self._take() or self._wait(NO_DEADLINE)) is None:
                pass
        except Closed:
            if self._stopped:
                raise StopIteration from None
            raise
        return item

    def close(self) -> None:
        """End the loops over this object, also in other threads. poll() raises Closed."""
        self._stopped = True
        super().close()


class Subscription(Feed[Entry]):
    """The committed entries of a log, in order and each once. Log.follow() makes it."""

    def __init__(self, handle: _native.Handle, seen: Token | None) -> None:
        super().__init__(handle, _native.subscription_fetch)
        self._seen = seen
        self._last: Entry | None = None
        self._sign_due = 0.0

    @property
    def seen(self) -> Token | None:
        """The token of the last delivered entry. Store it with the effects of the entries."""
        return self._last.token if self._last else self._seen

    @property
    def passed(self) -> int:
        """Every entry through this position is delivered, or is one of caisson's own.

        To read to the end, poll() with a short timeout until it has reached Log.tail().
        """
        fetched = self._fetched  # first, because another thread may fetch further entries
        with contextlib.suppress(IndexError):
            return int(self._arrived[0][0]) - 1
        return max(fetched, self._last.position if self._last else 0)

    def _take(self) -> Entry | None:
        if self._arrived and (now := time.monotonic()) >= self._sign_due:
            self._sign_due = now + _SIGN_OF_LIFE_SECONDS
            with contextlib.suppress(Error):  # it comes again after the entries that have arrived
                self._fill(0)
        return super()._take()

    def _item_of(self, fields: Any) -> Entry:
        self._last = entry = tuple.__new__(Entry, fields)
        return entry


class Events(Feed[Event]):
    """The changes of a log's leader, members and health. Log.events() makes it."""

    def __init__(self, handle: _native.Handle) -> None:
        super().__init__(handle, _native.events_fetch)

    def _item_of(self, fields: Any) -> Event:
        return Event(EventKind(fields[0]), *fields[1:])


class Watch(Feed[Change]):
    """The changes of the keys with a prefix, in order. Map.watch() makes it.

    `initial` has the keys as they were before the first change. Trimmed means that the watch has
    missed changes; begin a new one.
    """

    def __init__(self, handle: _native.Handle, initial: dict[bytes, Value]) -> None:
        super().__init__(handle, _native.watch_fetch)
        self.initial = initial

    def _item_of(self, fields: Any) -> Change:
        return Change(*fields)
