# SPDX-License-Identifier: BSD-3-Clause
"""The thread that renews a session, and the state that it shares with the Session."""
import atexit
import contextlib
import os
import time
from collections.abc import Callable

from . import _native
from ._basics import LOOK_SECONDS, nanoseconds
from ._calls import Blocking, Caller, finish
from ._logging import logger
from ._queues import Queues
from ._threads import Background, Bell
from .errors import Closed, Code, Error, LeaseLost

# If no leader answers, close() waits no longer. The lease then runs out by itself.
_CLOSE_SECONDS = 1.0
# The sleep of a thread does not count the time in which the machine is suspended.
_SLEEP_SECONDS_MAX = 1.0


def _now() -> float:
    return time.clock_gettime(time.CLOCK_BOOTTIME)


class Lease:
    """Opens a session, and renews it until it ends.

    The log counts the time from some moment after a renewal was sent. So the session is certain to
    last until `ttl` after the sending of the last renewal that has succeeded, and no longer.
    """

    def __init__(self, queues: Queues, ttl: float, on_lost: Callable[[], object] | None) -> None:
        self.client = queues.calls.client
        self.ttl = ttl
        self.waiting: set[Caller] = set()  # the end rings them
        self._queues = queues
        self._handle = queues.renewals
        self._on_lost = on_lost
        self._scope = _native.Scope()
        self._bell = Bell()
        self._ends: list[str | None] = []  # the first counts: why it is lost, or None for a close
        self._problem = "this process was paused, or too busy"
        self._thread: Background | None = None
        self._sent = _now()
        with queues.noting_failure():
            self.id = _native.session_open(self._handle, nanoseconds(ttl))

    def start(self) -> None:
        _running.add(self)
        self._thread = Background(self._run, "caisson-session")

    def end(self, loss: str | None = None) -> None:
        if not self._ends:
            self._ends.append(loss)
            self._scope.cancel()
            self._bell.ring()
            for caller in self.waiting.copy():
                caller.ring()

    def remaining(self) -> float:
        left = self._sent + self.ttl - _now()
        if self.client.closed():
            self.end()
        elif left <= 0:
            self.end(f"no renewal has succeeded for {self.ttl:g} s ({self._problem})")
        return 0.0 if self._ends else left

    def loss(self) -> LeaseLost | None:
        if self.remaining() or self._ends[0] is None:
            return None
        return LeaseLost(Code.FENCED, f"session {self.id} has lost its locks, because "
                         f"{self._ends[0]}: stop the work that they protect, and open a new one")

    def check(self) -> None:
        if not self.remaining():
            self.client.check()
            raise self.loss() or Closed(Code.CLOSED, f"session {self.id} is closed: open a new one")

    def is_closing(self) -> bool:
        return self in _running and self._thread is not None and self._thread.is_awaited()

    def _renew(self) -> None:
        sent = _now()
        self._scope.run(lambda: _native.session_renew(self._handle, self.id),
                        nanoseconds(self.remaining()))
        self._sent = sent

    def _renew_until_end(self) -> None:
        while left := self.remaining():
            if (early := left - self.ttl * 2 / 3) > 0:
                self._bell.wait(min(early, _SLEEP_SECONDS_MAX))
                continue
            try:
                with self._queues.noting_failure():
                    self._renew()
            except LeaseLost:
                self.end("the log has ended it")
            except Error as error:
                self._problem = error.message
                self._bell.wait(min(LOOK_SECONDS, self.remaining()))

    def _run(self) -> None:
        try:
            self._renew_until_end()
            if loss := self.loss():
                logger.warning("%s", loss.message)
                if self._on_lost is not None:
                    self._on_lost()
        finally:
            with contextlib.suppress(Error):  # the lease runs out by itself
                self._queues.calls.run(_native.session_close, self._handle, self.id)
            _running.discard(self)


_running: set[Lease] = set()


def leases_of(client: _native.Handle) -> list[Lease]:
    return [lease for lease in _running.copy() if lease.client is client]


async def close_leases(caller: Caller, leases: list[Lease]) -> None:
    """Close the sessions, so that their locks are free at once."""
    for lease in leases:
        lease.remaining()  # a loss before the close stays a loss
        lease.end()
    await caller.until(lambda: not any(lease.is_closing() for lease in leases), _CLOSE_SECONDS)


atexit.register(lambda: finish(close_leases(Blocking(), list(_running))))
os.register_at_fork(after_in_child=_running.clear)
