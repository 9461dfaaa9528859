# SPDX-License-Identifier: BSD-3-Clause
"""Sessions, locks and elections on a log."""
from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Callable

from .. import coordination as blocking
from .._basics import Deadline, Unique, bytes_of, key_of, nanoseconds
from .._lease import close_leases
from ..errors import Error
from ..values import Bytes, Key, Leader, Token
from ._waiting import Closable, InLoop, Waits


class Coordinator(Unique):
    """As caisson.Coordinator."""

    def __init__(self, coordinator: blocking.Coordinator, waits: Waits) -> None:
        self._coordinator = coordinator
        self._waits = waits

    async def session(self, ttl: float = 10.0, *,
                      on_lost: Callable[[], object] | None = None) -> Session:
        """Open a session. A thread renews it, also while the loop is busy.

        The loop calls `on_lost` once if the lease is lost. Task.cancel is a useful value.
        """
        loop = asyncio.get_running_loop()

        def tell_loop() -> None:
            with contextlib.suppress(RuntimeError):  # the loop is closed
                if on_lost is not None:
                    loop.call_soon_threadsafe(on_lost)

        told = tell_loop if callable(on_lost) else on_lost
        return Session(await self._waits.call(lambda: self._coordinator.session(ttl, on_lost=told)))

    async def leader(self, election: Key) -> Leader | None:
        """Return the leader of an election, or None."""
        return await self._waits.call(lambda: self._coordinator.leader(election))

    async def await_leader(self, election: Key, *, after: Token | None = None,
                           timeout: float | None = None) -> Leader:
        """Wait for a leader with a token above `after`; for ever, unless `timeout` is given."""
        return await self._coordinator._await_leader(InLoop(), election, after, timeout)


class Session(Closable):
    """As caisson.Session. Tasks that share it exclude each other."""

    def __init__(self, session: blocking.Session) -> None:
        self._session = session

    @property
    def id(self) -> int:
        """The number of the session in the log."""
        return self._session.id

    @property
    def remaining(self) -> float:
        """For how many seconds the locks are certain to last. Once it is 0, it stays 0."""
        return self._session.remaining

    @property
    def alive(self) -> bool:
        """False once the session is lost or closed."""
        return self._session.alive

    def check(self) -> None:
        """Raise LeaseLost or Closed, unless the session is alive."""
        self._session.check()

    async def wait_ended(self, timeout: float | None = None) -> bool:
        """Wait until the session is lost or closed. Return False if the timeout passes first."""
        deadline = Deadline(nanoseconds(timeout))
        while (left := self.remaining) and not deadline.passed():
            await asyncio.sleep(min(left, deadline.next_look()))
        return not left

    async def lock(self, name: Key, *, timeout: float | None = None, outlast: bool = False) -> Lock:
        """Wait for a lock. If the task is cancelled, the session leaves the queue."""
        return await self._acquire(False, name, b"", timeout, outlast)

    async def campaign(self, election: Key, value: Bytes, *, timeout: float | None = None) -> Lock:
        """As lock(), for the lead in an election. Others see `value`. Lock.release() resigns."""
        return await self._acquire(True, election, value, timeout)

    async def close(self) -> None:
        """End the session, and free its locks."""
        await close_leases(InLoop(), [self._session._lease])

    async def _acquire(self, is_election: bool, name: Key, value: Bytes, timeout: float | None,
                       outlast: bool = False) -> Lock:
        return Lock(self, await self._session._acquire(
            InLoop(), asyncio.current_task(), (is_election, key_of(name)), bytes_of(value), timeout,
            outlast))


class Lock(Unique):
    """As caisson.Lock, with its `token` and its `session`."""

    def __init__(self, session: Session, lock: blocking.Lock) -> None:
        self.token = lock.token
        self.session = session
        self._lock = lock

    @property
    def held(self) -> bool:
        """False after release(), and once the session is lost or closed."""
        return self._lock.held

    async def release(self) -> None:
        """Free the lock. LeaseLost means that it had not lasted until now."""
        await self._lock._release(InLoop())

    async def __aenter__(self) -> Lock:
        return self

    async def __aexit__(self, kind: type[BaseException] | None, *exception: object) -> None:
        try:
            await self.release()
        except Error:
            if kind is None:  # else the exception of the block matters more
                raise
