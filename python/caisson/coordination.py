# SPDX-License-Identifier: BSD-3-Clause
"""Sessions, locks and elections on a log.

A lease does not stop its holder, which may be paused for any time. Only the token protects a
resource: send it with each request, and let the resource refuse a token below one that it has seen.
"""
from __future__ import annotations

import contextlib
import functools
import threading
import time
import weakref
from collections.abc import Callable, Iterator

from . import _native
from ._basics import (LOOK_SECONDS, NO_DEADLINE, Deadline, Unique, bytes_of, in_background,
                      key_of, nanoseconds)
from ._lease import Bell, Lease
from .errors import Busy, Code, Error, Invalid, LeaseLost, NoQuorum, TimedOut, TooLarge
from .values import Bytes, Key, Leader, Token

_TTL_MIN, _TTL_MAX = 0.1, 86_400
# An interrupted call waits so long until its session has left the queue. A thread then goes on.
_WITHDRAWAL_SECONDS = 0.5
# A wait with a timeout gets so much longer for its requests to the log.
_REQUESTS_NS = 2_000_000_000


def _with_requests(wait_ns: int) -> int:
    return min(wait_ns + _REQUESTS_NS, NO_DEADLINE)


def _leader_of(value: bytes, term: int, position: int, session: int) -> Leader:
    return Leader(value, Token(term, position), session)


class Coordinator(Unique):
    """The locks and elections of a log. Log.coordinator() opens it, and it belongs to the client.

    A session that is not renewed ends only after another coordinator has seen that for its whole
    `ttl`. So a new coordinator may find a dead holder for that time.
    """

    def __init__(self, log: _native.Handle, client: _native.Handle, timeout_ns: int,
                 read_only: bool) -> None:
        self._open = functools.partial(_native.coordinator_open, log, timeout_ns, read_only)
        self._client = client
        self._idle = [self._open()]  # each call has a handle of its own, because it may wait long

    def _take(self) -> _native.Handle:
        with contextlib.suppress(IndexError):
            return self._idle.pop()
        return self._open()

    @contextlib.contextmanager
    def _for_query(self) -> Iterator[_native.Handle]:
        handle = self._take()
        try:
            yield handle
        except TimedOut:
            self._idle.append(handle)  # it has begun to count the time of the sessions
            raise
        self._idle.append(handle)

    def session(self, ttl: float = 10.0, *, on_lost: Callable[[], object] | None = None) -> Session:
        """Open a session, which a thread renews three times in each `ttl`.

        If this process dies, its locks are free after `ttl`. The thread calls `on_lost` once if
        the lease is lost, and not after a close.
        """
        if not _TTL_MIN <= nanoseconds(ttl, what="ttl") / 1e9 <= _TTL_MAX:
            raise Invalid(Code.INVALID, f"ttl is out of range: use {_TTL_MIN} to {_TTL_MAX} s")
        if on_lost is not None and not callable(on_lost):
            raise TypeError(f"on_lost is a function, not {type(on_lost).__name__!r}")
        return Session(self, Lease(self._take(), self._idle, self._client, ttl, on_lost))

    def leader(self, election: Key) -> Leader | None:
        """Return the leader of an election, or None."""
        with self._for_query() as handle:
            found = _native.leader(handle, key_of(election))
        return _leader_of(*found) if found else None

    def await_leader(self, election: Key, *, after: Token | None = None,
                     timeout: float | None = None) -> Leader:
        """Wait for a leader with a token above `after`; for ever, unless `timeout` is given."""
        wait_ns = nanoseconds(timeout)
        with self._for_query() as handle:
            wait = functools.partial(_native.await_leader, handle, key_of(election),
                                     after or (0, 0), wait_ns)
            return _leader_of(*_native.within(wait, _with_requests(wait_ns)))


class _Claim:
    """A place in the session's own queue. The log would give a lock to all threads of a session."""

    def __init__(self, name: tuple[bool, bytes], caller: object) -> None:
        self.name = name
        self.caller = caller  # a thread or a task; None once the claim is being withdrawn
        self.bell = Bell()


class Session(Unique):
    """Holds locks for as long as it is renewed. Coordinator.session() opens it.

    It is closed with its client, at exit, and once neither it nor a Lock of it has a reference.
    """

    def __init__(self, coordinator: Coordinator, lease: Lease) -> None:
        self._coordinator = coordinator
        self._lease = lease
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
            time.sleep(min(left, deadline.next_look()))
        return not left

    def lock(self, name: Key, *, timeout: float | None = None, outlast: bool = False) -> Lock:
        """Wait for a lock in the order of arrival; for ever, unless `timeout` is given.

        Busy means that another holder has kept it. After any exception the session leaves the
        queue. Threads that share the session exclude each other, too. A lock is not reentrant.

        With `outlast`, Busy also waits until the holder has renewed its session, unless that has a
        longer `ttl`. A short-lived program needs it to get the lock of a dead holder.
        """
        return self._acquire(False, name, b"", timeout, threading.current_thread(), outlast)

    def campaign(self, election: Key, value: Bytes, *, timeout: float | None = None) -> Lock:
        """As lock(), for the lead in an election. Others see `value`. Lock.release() resigns."""
        return self._acquire(True, election, value, timeout, threading.current_thread())

    def close(self) -> None:
        """End the session, and free its locks. If no leader answers, they last until `ttl`."""
        self._lease.close()

    def __enter__(self) -> Session:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def _first_claim(self, name: tuple[bool, bytes]) -> _Claim | None:
        return next((claim for claim in self._claims.copy() if claim.name == name), None)

    def _await_turn(self, claim: _Claim, deadline: Deadline) -> None:
        self.check()
        while (first := self._first_claim(claim.name)) is not claim:
            if first is not None and first.caller is claim.caller and deadline.left() is None:
                raise Busy(Code.BUSY, f"the caller holds {claim.name[1]!r} already, and would wait "
                           "for itself: release it first, or give a timeout")
            if deadline.passed():
                raise Busy(Code.BUSY, f"{claim.name[1]!r} is held or awaited by another user of "
                           "this session: wait longer, or try again")
            claim.bell.wait(deadline.next_look())
            self.check()

    def _end_turn(self, claim: _Claim) -> None:
        with contextlib.suppress(ValueError):
            self._claims.remove(claim)
        if first := self._first_claim(claim.name):
            first.bell.ring()

    def _acquire(self, is_election: bool, name: Key, value: Bytes, timeout: float | None,
                 caller: object, outlast: bool = False) -> Lock:
        claim = _Claim((is_election, key_of(name)), caller)
        value = bytes_of(value)
        deadline = Deadline(nanoseconds(timeout))
        handle = None
        try:
            self._claims.append(claim)
            self._await_turn(claim, deadline)
            handle = self._coordinator._take()
            wait_ns = deadline.left_ns()
            wait = functools.partial(_native.acquire, handle, self.id, claim.name, value, wait_ns,
                                     outlast)
            token = _native.within(wait, NO_DEADLINE if outlast else _with_requests(wait_ns))
            self.check()
            self._coordinator._idle.append(handle)
            return Lock(self, claim, Token(*token))
        except BaseException as error:
            if handle is None:
                self._end_turn(claim)
            elif isinstance(error, (Busy, TooLarge)):  # the session is not in the queue
                self._coordinator._idle.append(handle)
                self._end_turn(claim)
            else:
                self._withdraw(claim, handle, error)
            raise

    def _release(self, claim: _Claim) -> None:
        if not self.alive:
            self._end_turn(claim)
            if loss := self._lease.loss():
                raise loss
            return
        handle = None
        try:
            handle = self._coordinator._take()
            _native.release(handle, self.id, claim.name)
        except BaseException as error:
            self._withdraw(claim, handle, error)
            raise
        self._coordinator._idle.append(handle)
        self._end_turn(claim)

    def _withdraw(self, claim: _Claim, handle: _native.Handle | None, error: BaseException) -> None:
        """Leave the queue after a failed call, on its handle, whose commands stay in order."""
        claim.caller = None
        if isinstance(error, LeaseLost):
            self._lease.end("the log has ended it")
        thread = in_background(lambda: self._leave_queue(claim, handle), "caisson-unlock")
        if isinstance(error, LeaseLost):
            self.check()
        elif not isinstance(error, Error):
            thread.join(_WITHDRAWAL_SECONDS)

    def _leave_queue(self, claim: _Claim, handle: _native.Handle | None) -> None:
        while self.alive:
            try:
                handle = handle or self._coordinator._take()
                _native.release(handle, self.id, claim.name)
                break
            except (TimedOut, NoQuorum):
                time.sleep(LOOK_SECONDS)
            except Error as error:
                if self.alive:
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
        try:
            claim = self._claim.pop()
        except IndexError:
            return
        self.session._release(claim)

    def __enter__(self) -> Lock:
        return self

    def __exit__(self, kind: type[BaseException] | None, *exception: object) -> None:
        try:
            self.release()
        except Error:
            if kind is None:  # else the exception of the block matters more
                raise
