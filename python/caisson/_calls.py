# SPDX-License-Identifier: BSD-3-Clause
"""Bounded pools of threads, and the waits that threads, greenlets and tasks have in common.

A call with several waits is written once, as a coroutine that takes a Caller. A task awaits it. A
thread or a greenlet passes it to finish(), because its Caller blocks, and never suspends.
"""
import contextlib
import os
from collections import OrderedDict
from collections.abc import Callable, Coroutine
from typing import Any, Generic, TypeVar, cast

from . import _native
from ._basics import LOOK_SECONDS, NEVER, Deadline
from ._threads import Background, bell_of_caller, in_greenlet
from .errors import Closed, Code, TimedOut

_Result = TypeVar("_Result")

CALLS_MAX = 32
# The library gets so much longer to end a call by itself, because it knows more about the cause.
ANSWER_NS = 250_000_000
# A wait for news gets so much longer for its requests to the log.
REQUESTS_NS = 2_000_000_000
# A greenlet or a task looks at its reasons this often, also without a ring.
SLEEP_SECONDS_MAX = 1.0


class Workers:
    """At most `limit` threads, which take jobs in order, and end when none is left.

    It has no lock, which a signal handler could meet, or a child of fork() inherit.
    """

    def __init__(self, limit: int, name: str = "caisson-call") -> None:
        self._limit = limit
        self._name = name
        self._begin()

    def _begin(self) -> None:
        self._jobs: OrderedDict[Callable[[], object], bool] = OrderedDict()
        self._places = [None] * self._limit
        self._process = os.getpid()

    def submit(self, job: Callable[[], object]) -> None:
        """A job that waits already keeps its place, and runs once."""
        if self._process != os.getpid():
            self._begin()
        self._jobs[job] = True
        if self._places:
            Background(self._work, self._name)

    def withdraw(self, job: Callable[[], object]) -> bool:
        """False: the job has begun."""
        return self._jobs.pop(job, False)

    def _work(self) -> None:
        while self._jobs:  # a job may come just before the place is free
            try:
                self._places.pop()
            except IndexError:
                return
            try:
                while job := self._next():
                    job()
            finally:
                self._places.append(None)

    def _next(self) -> Callable[[], object] | None:
        with contextlib.suppress(KeyError):
            return self._jobs.popitem(last=False)[0]
        return None

    def run(self, work: Callable[[], _Result], deadline: Deadline = NEVER,
            overtime_ns: int = ANSWER_NS) -> _Result:
        """As Caller.call(), and blocks. Only a greenlet needs a thread of the pool."""
        if in_greenlet():
            return finish(Blocking().call(self, work, deadline, overtime_ns))
        return work() if deadline is NEVER else _native.within(work, deadline.left_ns(overtime_ns))


class _Job(Generic[_Result]):
    def __init__(self, work: Callable[[], _Result], left_ns: Callable[[], int],
                 ring: Callable[[], None]) -> None:
        self.scope = _native.Scope()
        self.results: list[_Result] = []
        self.errors: list[Exception] = []
        self._work = work
        self._left_ns = left_ns
        self._ring = ring
        self._wanted = True

    def __call__(self) -> None:
        try:
            self.results.append(self.scope.run(self._work, self._left_ns()))
        except Exception as error:
            self.errors.append(error)
        if self._wanted:
            self._ring()
        else:
            self.abandon()

    def abandon(self) -> None:
        """An object that the job has opened loses its last reference, and so is closed."""
        self._wanted = False
        self.scope.cancel()
        self.results.clear()
        self.errors.clear()


class Caller:
    """The thread, greenlet or task that waits in one call."""

    def ring(self) -> None:
        """End the present sleep, or the next one. Any thread may call it."""
        raise NotImplementedError

    async def sleep(self, seconds: float | None) -> None:
        """It may end early."""
        raise NotImplementedError

    async def call(self, workers: Workers, work: Callable[[], _Result], deadline: Deadline,
                   overtime_ns: int = ANSWER_NS) -> _Result:
        """Run `work`, if a thread is free by the deadline.

        Its waits end `overtime_ns` after the deadline, and when the caller is cancelled.
        """
        job = _Job(work, lambda: deadline.left_ns(overtime_ns), self.ring)
        begin_by = Deadline(max(deadline.left_ns(), ANSWER_NS))
        try:
            workers.submit(job)
            while True:
                await self.sleep(begin_by.left())
                if job.results:
                    return job.results.pop()
                if job.errors:
                    raise job.errors.pop()
                if begin_by.passed():
                    if workers.withdraw(job):
                        raise crowded_out()
                    begin_by = NEVER
        finally:
            workers.withdraw(job)
            job.abandon()

    async def until(self, holds: Callable[[], bool], seconds: float) -> None:
        """For a short wait whose end rings no bell."""
        deadline = Deadline(round(seconds * 1e9))
        look = 0.0005
        while not holds() and not deadline.passed():
            await self.sleep(min(look, deadline.next_look()))
            look *= 1.5


class Blocking(Caller):
    """The present thread or greenlet."""

    def __init__(self) -> None:
        self._green = in_greenlet()
        self._bell = bell_of_caller()

    def ring(self) -> None:
        self._bell.ring()

    async def sleep(self, seconds: float | None) -> None:
        longest = SLEEP_SECONDS_MAX if self._green else LOOK_SECONDS
        self._bell.wait(longest if seconds is None else min(seconds, longest))

    async def call(self, workers: Workers, work: Callable[[], _Result], deadline: Deadline,
                   overtime_ns: int = ANSWER_NS) -> _Result:
        if self._green:
            return await super().call(workers, work, deadline, overtime_ns)
        return workers.run(work, deadline, overtime_ns)


def finish(call: Coroutine[Any, Any, _Result]) -> _Result:
    """Run a coroutine whose Caller is Blocking."""
    try:
        call.send(None)
    except StopIteration as end:
        return cast(_Result, end.value)
    raise AssertionError("a blocking call was suspended")


def crowded_out() -> TimedOut:
    return TimedOut(Code.AGAIN, "earlier calls have used up the time, and nothing was taken: see "
                    "caisson status, or make fewer calls at once")


class Calls:
    """The threads and the timeout of one client."""

    def __init__(self, client: _native.Handle) -> None:
        self.client = client
        self.timeout_ns = _native.client_timeout(client)
        self.workers = Workers(CALLS_MAX)

    def deadline(self) -> Deadline:
        return Deadline(self.timeout_ns)

    def run(self, function: Callable[..., _Result], *arguments: object) -> _Result:
        """Call the library, for no longer than the timeout."""
        return self.workers.run(lambda: function(*arguments), self.deadline())


connectors = Workers(CALLS_MAX)
closers = Workers(CALLS_MAX, "caisson-close")


def discard(close: Callable[[], None]) -> None:
    """Close a handle without the wait of up to a second for its open appends."""
    try:
        closers.submit(close)
    except (Closed, RuntimeError):
        close()
