# SPDX-License-Identifier: BSD-3-Clause
"""The two ways to wait: for a descriptor of the library, and for a call on another thread."""
from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Callable
from typing import TypeVar

from .. import _native
from .._basics import Deadline, Unique
from .._calls import SLEEP_SECONDS_MAX, Caller, Calls

_Result = TypeVar("_Result")
_Self = TypeVar("_Self")


class InLoop(Caller):
    """The present task."""

    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._rung = asyncio.Event()

    def ring(self) -> None:
        with contextlib.suppress(RuntimeError):  # the loop is closed
            self._loop.call_soon_threadsafe(self._rung.set)

    async def sleep(self, seconds: float | None) -> None:
        seconds = SLEEP_SECONDS_MAX if seconds is None else min(seconds, SLEEP_SECONDS_MAX)
        timer = self._loop.call_later(seconds, self._rung.set)
        try:
            await self._rung.wait()
        finally:
            timer.cancel()
            self._rung.clear()


class Waits:
    """The waits of one client."""

    def __init__(self, calls: Calls) -> None:
        self.readers: set[Reader] = set()  # those that the loop watches
        self._calls = calls

    async def call(self, work: Callable[[], _Result], deadline: Deadline | None = None) -> _Result:
        """Run a call that waits only for a node, by default within the timeout of the client."""
        return await InLoop().call(self._calls.workers, work, deadline or self._calls.deadline())


class Reader:
    """Watches the descriptor of a handle: from start() to stop(), or during wait()."""

    def __init__(self, handle: _native.Handle, waits: Waits) -> None:
        self._handle = handle
        self._waits = waits
        self._descriptor = _native.descriptor(handle)
        self._loop = asyncio.get_running_loop()
        self._on_ready: Callable[[], None] | None = None
        self._waiters: set[asyncio.Future[None]] = set()

    def start(self, on_ready: Callable[[], None]) -> None:
        if self._on_ready is None:
            self._handle.check()
            self._loop.add_reader(self._descriptor, on_ready)
            self._on_ready = on_ready
            self._waits.readers.add(self)

    def stop(self) -> None:
        if self._on_ready is not None:
            self._on_ready = None
            self._waits.readers.discard(self)
            if not self._handle.closed():  # a child of fork() shares the loop's epoll set
                self._loop.remove_reader(self._descriptor)

    def abort(self) -> None:
        """Before the handle is closed, because its descriptor may then get another use."""
        if self._on_ready is not None and not self._loop.is_closed():
            self._loop.call_soon(self._on_ready)
        self.stop()

    async def wait(self, timeout: float | None) -> None:
        """Wait until the descriptor is readable, or the time has passed."""
        self.start(self._wake)
        waiter = self._loop.create_future()
        self._waiters.add(waiter)
        timer = None if timeout is None else self._loop.call_later(timeout, self._wake)
        try:
            await waiter
        finally:
            if timer is not None:
                timer.cancel()
            self._waiters.discard(waiter)
            if not self._waiters:
                self.stop()

    def _wake(self) -> None:
        for waiter in self._waiters:
            if not waiter.done():
                waiter.set_result(None)


class Closable(Unique):
    """An asynchronous context manager."""

    async def close(self) -> None:
        raise NotImplementedError

    async def __aenter__(self: _Self) -> _Self:
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()
