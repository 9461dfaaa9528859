# SPDX-License-Identifier: BSD-3-Clause
"""Sessions, locks and elections on a log.

A lease does not stop its holder, which may be paused for any time. Only the token protects a
resource: send it with each request, and let the resource refuse a token below one that it has seen.
"""
from __future__ import annotations

import contextlib
import functools
import operator
import threading
import weakref
from collections.abc import Callable

from . import _native
from ._basics import LOOK_SECONDS, NEVER, Deadline, Unique, bytes_of, key_of, nanoseconds
from ._calls import REQUESTS_NS, Blocking, Caller, Calls, finish
from ._lease import Lease, close_leases
from ._queues import PASSING, Name, Queues, QueueWait, Standing
from ._threads import in_greenlet, in_this_hub, pause
from .errors import Busy, Code, Error, Invalid, LeaseLost, TimedOut, TooLarge
from .values import Bytes, Key, Leader, Token

_TTL_MIN, _TTL_MAX = 0.1, 86_400
# An interrupted call waits so long until its session has left the queue. A thread then goes on.
_WITHDRAWAL_SECONDS = 0.5


def _for_request(calls: Calls, wait: Deadline) -> Deadline:
    return Deadline(min(calls.timeout_ns, wait.left_ns(REQUESTS_NS)))


class Coordinator(Unique):
    """The locks and elections of a log. Log.coordinator() opens it, and it belongs to the client.

    A session that is not renewed ends only after another coordinator has seen that for its whole
    `ttl`. So a new coordinator may find a dead holder for that time.
    """

    def __init__(self, log: _native.Handle, calls: Calls, read_only: bool) -> None:
        self._calls = calls
        self._open = functools.partial(Queues, log, calls, read_only)
        self._queues = calls.run(self._open)

    def _sound_queues(self) -> Queues:
        # A session keeps its handles, because in a log that was set back its number is another's.
        if self._queues.broken:
            self._queues = self._open()
        return self._queues

    def session(self, ttl: float = 10.0, *, on_lost: Callable[[], object] | None = None) -> Session:
        """Open a session, which a thread renews three times in each `ttl`.

        If this process dies, its locks are free after `ttl`. The thread calls `on_lost` once if
        the lease is lost, and not after a close.
        """
        if not _TTL_MIN <= nanoseconds(ttl, what="ttl") / 1e9 <= _TTL_MAX:
            raise Invalid(Code.INVALID, f"ttl is out of range: use {_TTL_MIN} to {_TTL_MAX} s")
        if on_lost is not None and not callable(on_lost):
            raise TypeError(f"on_lost is a function, not {type(on_lost).__name__!r}")
        told = in_this_hub(on_lost) if on_lost is not None and in_greenlet() else on_lost
        return self._calls.run(lambda: Session(self._sound_queues(), ttl, told))

    def leader(self, election: Key) -> Leader | None:
        """Return the leader of an election, or None."""
        found = self._calls.run(lambda: self._sound_queues().ask(0, (True, key_of(election))))
        return found.leader if found.holder else None

    def await_leader(self, election: Key, *, after: Token | None = None,
                     timeout: float | None = None) -> Leader:
        """Wait for a leader with a token above `after`; for ever, unless `timeout` is given."""
        return finish(self._await_leader(Blocking(), election, after, timeout))

    async def _await_leader(self, caller: Caller, election: Key, after: Token | None,
                            timeout: float | None) -> Leader:
        deadline = Deadline(nanoseconds(timeout))
        calls, queues = self._calls, self._queues
        former = Token(*map(operator.index, after or (0, 0)))
        if min(former) < 0:
            raise Invalid(Code.INVALID, "after is negative: use the token of a leader")
        wait = QueueWait(caller, 0, (True, key_of(election)))
        wait.ends = lambda standing: standing.token > former
        if queues.broken:
            queues = await caller.call(calls.workers, self._sound_queues,
                                       _for_request(calls, deadline))
        with queues.informing(wait):
            wait.answered = await caller.call(calls.workers, lambda: queues.ask(*wait.subject),
                                              _for_request(calls, deadline))
            while not wait.ends(found := wait.latest):
                if deadline.passed():
                    raise TimedOut(Code.TIMED_OUT, f"election {election!r} has no new leader: wait "
                                   "longer, or see caisson status")
                await queues.sleep(wait, deadline.left())
        return found.leader


class _Claim:
    """A place in the session's own queue. The log would give a lock to all threads of a session."""

    def __init__(self, name: Name, owner: object, caller: Caller) -> None:
        self.name = name
        self.owner = owner  # a thread or a task
        self.caller = caller
        self.in_log = False  # the log may have the session in its queue
        self.sending = False  # a command is under way, which may outlast a cancelled caller
        self.withdrawn = False


class Session(Unique):
    """Holds locks for as long as it is renewed. Coordinator.session() opens it.

    It is closed with its client, at exit, and once neither it nor a Lock of it has a reference.
    """

    def __init__(self, queues: Queues, ttl: float, on_lost: Callable[[], object] | None) -> None:
        self._queues = queues
        self._lease = lease = Lease(queues, ttl, on_lost)
        self._claims: list[_Claim] = []  # in the order of arrival
        weakref.finalize(self, lease.end).atexit = False  # the handlers of the program come first
        lease.start()

    @property
    def id(self) -> int:
        """The number of the session in the log."""
        return self._lease.id

    @property
    def remaining(self) -> float:
        """For how many seconds the locks are certain to last. Once it is 0, it stays 0."""
        return self._lease.remaining()

    @property
    def alive(self) -> bool:
        """False once the session is lost or closed."""
        return self.remaining > 0

    def check(self) -> None:
        """Raise LeaseLost or Closed, unless the session is alive."""
        self._lease.check()

    def wait_ended(self, timeout: float | None = None) -> bool:
        """Wait until the session is lost or closed. Return False if the timeout passes first."""
        deadline = Deadline(nanoseconds(timeout))
        while (left := self.remaining) and not deadline.passed():
            pause(min(left, deadline.next_look()))
        return not left

    def lock(self, name: Key, *, timeout: float | None = None, outlast: bool = False) -> Lock:
        """Wait for a lock in the order of arrival; for ever, unless `timeout` is given.

        Busy means that another holder has kept it. After any exception the session leaves the
        queue. Threads that share the session exclude each other, too. A lock is not reentrant.

        With `outlast`, Busy also waits until the holder has renewed its session, unless that has a
        longer `ttl`. A short-lived program needs it to get the lock of a dead holder.
        """
        return finish(self._acquire(Blocking(), threading.current_thread(), (False, key_of(name)),
                                    b"", timeout, outlast))

    def campaign(self, election: Key, value: Bytes, *, timeout: float | None = None) -> Lock:
        """As lock(), for the lead in an election. Others see `value`. Lock.release() resigns."""
        return finish(self._acquire(Blocking(), threading.current_thread(),
                                    (True, key_of(election)), bytes_of(value), timeout))

    def close(self) -> None:
        """End the session, and free its locks. If no leader answers, they last until `ttl`."""
        finish(close_leases(Blocking(), [self._lease]))

    def __enter__(self) -> Session:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def _first_claim(self, name: Name) -> _Claim | None:
        return next((claim for claim in self._claims.copy() if claim.name == name), None)

    async def _await_turn(self, claim: _Claim, deadline: Deadline) -> None:
        self.check()
        while (first := self._first_claim(claim.name)) is not claim:
            if first is not None and first.owner is claim.owner and deadline.left() is None:
                raise Busy(Code.BUSY, f"the caller holds {claim.name[1]!r} already, and would wait "
                           "for itself: release it first, or give a timeout")
            if deadline.passed():
                raise Busy(Code.BUSY, f"{claim.name[1]!r} is held or awaited by another user of "
                           "this session: wait longer, or try again")
            await claim.caller.sleep(deadline.left())
            self.check()

    def _end_turn(self, claim: _Claim) -> None:
        with contextlib.suppress(ValueError):
            self._claims.remove(claim)
        if first := self._first_claim(claim.name):
            first.caller.ring()

    async def _send(self, caller: Caller, claim: _Claim, command: Callable[[], None],
                    deadline: Deadline) -> None:
        queues = self._queues

        def send() -> None:
            # Either _leave_queue() waits for this command, or the command is left out.
            try:
                claim.sending = True
                if not claim.withdrawn:
                    with queues.noting_failure():
                        command()
            finally:
                claim.sending = False
        await caller.call(queues.calls.workers, send, _for_request(queues.calls, deadline))

    def _enqueue(self, claim: _Claim, value: bytes, wait: QueueWait) -> None:
        claim.in_log = True
        try:
            wait.answered = Standing(*_native.enqueue(self._queues.commands, wait.subject, value))
        except TooLarge:
            claim.in_log = False
            raise

    def _dequeue(self, claim: _Claim) -> None:
        _native.release(self._queues.commands, self.id, claim.name)
        claim.in_log = False

    async def _await_lock(self, wait: QueueWait, deadline: Deadline, outlast: bool) -> Standing:
        own, began, ttl_ns = self.id, wait.answered.applied, nanoseconds(self._lease.ttl)

        def ends(standing: Standing) -> bool:
            if standing.holder == own or not standing.session_lasts:
                return True
            may_be_dead = standing.holder_heard <= began and standing.holder_ttl_ns <= ttl_ns
            return not (outlast and may_be_dead) and deadline.passed()
        wait.ends = ends
        while True:
            left = deadline.left()
            if ends(found := wait.latest):
                return found
            await self._queues.sleep(wait, left or None)
            self.check()

    async def _acquire(self, caller: Caller, owner: object, name: Name, value: bytes,
                       timeout: float | None, outlast: bool = False) -> Lock:
        deadline = Deadline(nanoseconds(timeout))
        requests = NEVER if outlast else deadline
        claim, wait = _Claim(name, owner, caller), QueueWait(caller, self.id, name)
        try:
            self._claims.append(claim)
            self._lease.waiting.add(caller)
            await self._await_turn(claim, deadline)
            with self._queues.informing(wait):
                await self._send(caller, claim, lambda: self._enqueue(claim, value, wait), requests)
                found = await self._await_lock(wait, deadline, outlast)
            if not found.session_lasts:
                self._lease.end("the log has ended it")
            self.check()
            if found.holder == self.id:
                return Lock(self, claim, found.token)
            await self._send(caller, claim, lambda: self._dequeue(claim), requests)
            raise Busy(Code.BUSY, f"{name[1]!r} is held by session {found.holder}: wait longer, or "
                       "try again")
        except BaseException as error:
            await self._withdraw(caller, claim, error)
            raise
        finally:
            self._lease.waiting.discard(caller)

    async def _release(self, caller: Caller, claim: _Claim) -> None:
        if not self.alive:
            self._end_turn(claim)
            if loss := self._lease.loss():
                raise loss
            return
        try:
            await self._send(caller, claim, lambda: self._dequeue(claim), NEVER)
            self._end_turn(claim)
        except BaseException as error:
            await self._withdraw(caller, claim, error)
            raise

    async def _withdraw(self, caller: Caller, claim: _Claim, error: BaseException) -> None:
        """Leave the queue after a failed call. The claim keeps its turn until then."""
        claim.withdrawn, claim.owner = True, None
        if isinstance(error, LeaseLost):
            self._lease.end("the log has ended it")
        if (claim.sending or claim.in_log) and self.alive:
            self._queues.withdrawals.submit(lambda: self._leave_queue(claim))
        else:
            self._end_turn(claim)
        if isinstance(error, LeaseLost):
            self.check()
        elif isinstance(error, KeyboardInterrupt):
            await caller.until(lambda: claim not in self._claims, _WITHDRAWAL_SECONDS)

    def _leave_queue(self, claim: _Claim) -> None:
        while claim.sending and self.alive:
            pause(LOOK_SECONDS / 10)
        while claim.in_log and self.alive:
            try:
                self._dequeue(claim)
            except Error as error:
                if error.code in PASSING:
                    pause(LOOK_SECONDS)
                elif self.alive:
                    self._lease.end(f"it could not free {claim.name[1]!r} ({error})")
        self._end_turn(claim)


class Lock(Unique):
    """A lock, or the lead in an election, that a session holds.

    token    Greater than the token of every earlier holder.
    session  Says whether the lease still lasts.
    """

    def __init__(self, session: Session, claim: _Claim, token: Token) -> None:
        self.token = token
        self.session = session
        self._claim = [claim]  # pop() decides between threads

    @property
    def held(self) -> bool:
        """False after release(), and once the session is lost or closed."""
        return bool(self._claim) and self.session.alive

    def release(self) -> None:
        """Free the lock. A repetition does nothing.

        LeaseLost means that the lock had not lasted until now. After any other exception, a thread
        goes on trying.
        """
        finish(self._release(Blocking()))

    async def _release(self, caller: Caller) -> None:
        try:
            claim = self._claim.pop()
        except IndexError:
            return
        await self.session._release(caller, claim)

    def __enter__(self) -> Lock:
        return self

    def __exit__(self, kind: type[BaseException] | None, *exception: object) -> None:
        try:
            self.release()
        except Error:
            if kind is None:  # else the exception of the block matters more
                raise
