# SPDX-License-Identifier: BSD-3-Clause
"""The thread that renews a session, and the state that it shares with the Session."""
import atexit
import contextlib
import os
import queue
import threading
import time
from collections.abc import Callable

from . import _native
from ._basics import LOOK_SECONDS, Deadline, in_background, nanoseconds
from ._logging import logger
from .errors import Closed, Code, Error, LeaseLost

# If no leader answers, close() waits no longer. The lease then runs out by itself.
_CLOSE_SECONDS = 1.0
# The sleep of a thread does not count the time in which the machine is suspended.
_SLEEP_SECONDS_MAX = 1.0


def _now() -> float:
    return time.clock_gettime(time.CLOCK_BOOTTIME)


class Bell:
    """Wakes one thread. Unlike threading.Event, a finalizer or a signal handler may ring it."""

    def __init__(self) -> None:
        self._rings: queue.SimpleQueue[None] = queue.SimpleQueue()

    def ring(self) -> None:
        self._rings.put(None)

    def wait(self, seconds: float) -> None:
        with contextlib.suppress(queue.Empty):
            self._rings.get(timeout=max(0.0, seconds))


class Lease:
    """Opens a session, and renews it on a handle of its own until it ends.

    The log counts the time from some moment after a renewal was sent. So the session is certain to
    last until `ttl` after the sending of the last renewal that has succeeded, and no longer.
    """

    def __init__(self, handle: _native.Handle, pool: list[_native.Handle], client: _native.Handle,
                 ttl: float, on_lost: Callable[[], object] | None) -> None:
        self.client = client
        self.ttl = ttl
        self._handle = handle
        self._pool = pool  # gets the handle once it has no open command
        self._on_lost = on_lost
        self._scope = _native.Scope()
        self._bell = Bell()
        self._ends: list[str | None] = []  # the first counts: why it is lost, or None for a close
        self._problem = "this process was paused, or too busy"
        self._thread: threading.Thread | None = None
        self._sent = _now()
        self.id = _native.session_open(handle, nanoseconds(ttl))

    def start(self) -> None:
        _running.add(self)
        self._thread = in_background(self._run, "caisson-session")

    def end(self, loss: str | None = None) -> None:
        if not self._ends:
            self._ends.append(loss)
            self._scope.cancel()
            self._bell.ring()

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

    def close(self, deadline: Deadline | None = None) -> None:
        self.remaining()  # a loss before the close stays a loss
        self.end()
        if self._thread is not None and self._thread is not threading.current_thread():
            self._thread.join(deadline.left() if deadline else _CLOSE_SECONDS)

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
            try:
                _native.session_close(self._handle, self.id)
                self._pool.append(self._handle)
            except Error:  # the lease runs out by itself
                self._handle.close()
            _running.discard(self)


_running: set[Lease] = set()


def close_leases(client: _native.Handle | None = None) -> None:
    """Close the sessions of one client, or of all, so that their locks are free at once."""
    leases = [lease for lease in _running.copy() if client is None or lease.client is client]
    for lease in leases:
        lease.close(Deadline(0))
    deadline = Deadline(nanoseconds(_CLOSE_SECONDS))
    for lease in leases:
        lease.close(deadline)


atexit.register(close_leases)
os.register_at_fork(after_in_child=_running.clear)
