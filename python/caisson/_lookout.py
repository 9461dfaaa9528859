# SPDX-License-Identifier: BSD-3-Clause
"""One thread that follows a log for any number of waits."""
import contextlib
import operator
import time
from collections.abc import Iterator
from typing import Generic, TypeVar

from . import _native
from ._basics import LOOK_SECONDS, Deadline
from ._calls import Caller, Calls, Workers
from ._threads import pause
from .errors import Code, Error, NoQuorum, TimedOut, error_of
from .values import Marks

# After an outage, a new wait may have reached the leader before the lookout has.
_RECONNECT_SECONDS = 1.0
_COMMIT_LOOK_NS = 250_000_000


class Wait:
    def __init__(self, caller: Caller) -> None:
        self.caller = caller
        self.since: float | None = None  # None: it needs no lookout yet
        self.failure: tuple[Code, str] | None = None


_Wait = TypeVar("_Wait", bound=Wait)


class Lookout(Generic[_Wait]):
    def __init__(self) -> None:
        self._waits: set[_Wait] = set()
        self._workers = Workers(1, "caisson-lookout")

    @contextlib.contextmanager
    def informing(self, wait: _Wait) -> Iterator[None]:
        try:
            self._waits.add(wait)
            yield
        finally:
            self._waits.discard(wait)

    async def sleep(self, wait: _Wait, seconds: float | None) -> None:
        if wait.failure is not None:
            raise error_of(*wait.failure)
        if wait.since is None:
            wait.since = time.monotonic()
            self._workers.submit(self._run)
        await wait.caller.sleep(seconds)

    def _look(self) -> None:
        """Wait briefly for news, and ring the callers that they concern."""
        raise NotImplementedError

    def _run(self) -> None:
        while any(wait.since is not None and not wait.failure for wait in self._waits.copy()):
            try:
                self._look()
            except Error as error:
                self._fail(error)
                pause(LOOK_SECONDS)

    def _fail(self, error: Error) -> None:
        spared = _RECONNECT_SECONDS if isinstance(error, (NoQuorum, TimedOut)) else 0
        for wait in self._waits.copy():
            if wait.since is not None and time.monotonic() >= wait.since + spared:
                wait.failure = error.code, error.message
                wait.caller.ring()


class _CommitWait(Wait):
    def __init__(self, caller: Caller, position: int) -> None:
        super().__init__(caller)
        self.position = position
        self.reached = False


class Commits(Lookout[_CommitWait]):
    """Log.wait_for() of tasks and greenlets."""

    def __init__(self, log: _native.Handle, calls: Calls) -> None:
        super().__init__()
        self._log = log
        self._calls = calls
        self._committed = 0

    async def wait_for(self, caller: Caller, position: int, deadline: Deadline) -> None:
        wait = _CommitWait(caller, operator.index(position))
        with self.informing(wait):
            with contextlib.suppress(TimedOut):
                return await caller.call(
                    self._calls.workers, lambda: _native.log_wait_for(self._log, position, 0),
                    deadline)
            while not wait.reached:
                if deadline.passed():
                    raise TimedOut(Code.TIMED_OUT, f"position {position} was not committed in "
                                   "time: wait longer, or see caisson status")
                await self.sleep(wait, deadline.left())

    def _look(self) -> None:
        # Each commit ends the look, because a wait for a lower position may begin meanwhile.
        # A log that was set back has waits below the last known commit.
        wanted = [wait.position for wait in self._waits.copy() if wait.since and not wait.reached]
        try:
            _native.log_wait_for(self._log, min([self._committed + 1, *wanted]), _COMMIT_LOOK_NS)
        except TimedOut:
            return
        self._committed = Marks(*_native.log_marks(self._log)).committed
        for wait in self._waits.copy():
            if wait.position <= self._committed and not wait.reached:
                wait.reached = True
                wait.caller.ring()
