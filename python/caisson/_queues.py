# SPDX-License-Identifier: BSD-3-Clause
"""The three handles that all sessions and waits of a Coordinator share."""
import contextlib
import functools
from collections.abc import Callable, Iterator
from typing import NamedTuple, TypeAlias

from . import _native
from ._basics import LOOK_SECONDS, nanoseconds
from ._calls import Caller, Calls, Workers
from ._lookout import Lookout, Wait
from .errors import Code, Error
from .values import Leader, Token

Name: TypeAlias = tuple[bool, bytes]  # True: of an election

# The same call may succeed later. IO is a lack of open files.
PASSING = frozenset({Code.AGAIN, Code.TIMED_OUT, Code.NO_QUORUM, Code.NOT_LEADER, Code.AGED_OUT,
                     Code.NO_SPACE, Code.IO})
_HARMLESS = PASSING | {Code.FENCED, Code.TOO_LARGE, Code.BUSY}


class Standing(NamedTuple):
    """A caisson_standing."""

    applied: int = 0
    value: bytes = b""
    term: int = 0
    position: int = 0
    holder: int = 0
    holder_heard: int = 0
    holder_ttl_ns: int = 0
    session_lasts: int = 0

    @property
    def token(self) -> Token:
        return Token(self.term, self.position)

    @property
    def leader(self) -> Leader:
        return Leader(self.value, self.token, self.holder)


class QueueWait(Wait):
    """The lookout informs it from before the caller's request on, so that no change is missed."""

    def __init__(self, caller: Caller, session: int, name: Name) -> None:
        super().__init__(caller)
        self.subject = session, name
        self.answered = Standing()  # to a request of the caller
        self.observed = Standing()  # by the lookout, whose copy may be older
        self.ends: Callable[[Standing], bool] = lambda standing: False

    @property
    def latest(self) -> Standing:
        return max(self.answered, self.observed)


class Queues(Lookout[QueueWait]):
    """One handle renews the sessions, so that no crowd of locks delays that. One takes the other
    commands, and keeps their order. The lookout opens the third one at the first wait.
    """

    def __init__(self, log: _native.Handle, calls: Calls, read_only: bool) -> None:
        super().__init__()
        self.calls = calls
        self.broken = False  # a handle may have failed for good, so new sessions need new ones
        self.withdrawals = Workers(1, "caisson-unlock")
        self._open = functools.partial(_native.coordinator_open, log, calls.timeout_ns, read_only)
        self.commands = self._open()
        self.renewals = self.commands if read_only else self._open()
        self._follower: _native.Handle | None = None

    @contextlib.contextmanager
    def noting_failure(self) -> Iterator[None]:
        try:
            yield
        except Error as error:
            self.broken |= error.code not in _HARMLESS
            raise

    def ask(self, session: int, name: Name) -> Standing:
        """The answer is linearizable."""
        with self.noting_failure():
            _native.coordinator_sync(self.commands)
            return Standing(*_native.standings(self.commands, ((session, name),))[0])

    def _look(self) -> None:
        with self.noting_failure():
            self._follower = self._follower or self._open()
            waits = self._waits.copy()
            found = _native.standings(self._follower, tuple(wait.subject for wait in waits))
            for wait, fields in zip(waits, found):
                if fields != wait.observed:
                    wait.observed = Standing(*fields)
                    if wait.ends(wait.latest):
                        wait.caller.ring()
            _native.coordinator_poll(self._follower, nanoseconds(LOOK_SECONDS))
