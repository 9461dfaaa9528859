# SPDX-License-Identifier: BSD-3-Clause
"""The exceptions. An argument of a wrong type raises TypeError; every other failure is an Error."""
import enum
import errno
from collections.abc import Sequence

from . import _native


class Code(enum.IntEnum):
    """The result codes of the library. docs/use/api.md explains each."""

    OK = 0
    AGAIN = 1
    NOT_LEADER = 2
    FENCED = 3
    CLOSED = 4
    INDEFINITE = 5
    TIMED_OUT = 6
    NOT_APPENDED = 7
    TRIMMED = 8
    NOT_YET = 9
    HELD = 10
    NO_QUORUM = 11
    INVALID = 12
    TOO_LARGE = 13
    UNSUPPORTED = 14
    EXISTS = 15
    NOT_FOUND = 16
    WRONG_CLUSTER = 17
    WRONG_VERSION = 18
    STALE_STREAM = 19
    BROKEN_STREAM = 20
    AGED_OUT = 21
    IDENTITY_REUSED = 22
    DENIED = 23
    BUSY = 24
    DAMAGED = 25
    AMNESIA = 26
    NO_SPACE = 27
    IO = 28
    INTERNAL = 29
    WRONG_VIEW = 30
    REVOKED = 31
    SET_BACK = 32


class Error(Exception):
    """A call has failed.

    code      The library's Code.
    message   The cause and the fix.
    taken     True: the write was taken, and its outcome is open. It may be in the log, or get
              there later. False: this call has written nothing, except `appended`.
    appended  Of Log.append_many: the positions of the payloads before the one that has failed.
    """

    taken: bool = False
    appended: Sequence[int] = ()

    def __init__(self, code: Code, message: str) -> None:
        super().__init__(code, message)
        self.code = code
        self.message = message

    def __str__(self) -> str:
        return f"{self.code.name.lower()}: {self.message}"


class TimedOut(Error, TimeoutError):
    """The time has passed first. `taken` says whether a write may still take effect."""

    def __init__(self, code: Code, message: str) -> None:
        super().__init__(code, message)
        self.errno = errno.ETIMEDOUT


class NoQuorum(Error):
    """No node, or no leader, answers. The object stays usable, and goes on when one is back."""


class Closed(Error):
    """The object or its client is closed, or this process has inherited it through fork()."""


class Denied(Error):
    """The certificate is refused, or the client lacks the right."""


class Invalid(Error, ValueError):
    """An argument or the configuration is out of range, or the log holds other kinds of data."""


class TooLarge(Error, ValueError):
    """A payload, a batch, a name or a transaction exceeds its limit."""


class NotFound(Error):
    """There is no such log, file or host, or caisson wrote the entry for itself."""


class NotYet(Error):
    """The position is not committed yet."""


class Trimmed(Error):
    """The log has dropped the position or the version."""


class Held(Error):
    """A replica or a reader still needs the entries, or a standby is too far behind."""


class SetBack(Error):
    """A restore, a takeover or a recovery has lost entries that this reader has seen."""


class NameReused(Error):
    """The log holds another payload under this name."""


class NoSpace(Error):
    """The table of names, the state of a map or a coordinator, or the memory is full."""


class Unsupported(Error):
    """The call needs another configuration, or a later release on the nodes."""


class Busy(Error):
    """Another holder has kept the lock, or a signal handler has used an object that is in use."""


class LeaseLost(Error):
    """The session has ended, or may have. Another process may hold its locks."""


_CLASSES: dict[Code, type[Error]] = {
    Code.AGAIN: TimedOut,
    Code.TIMED_OUT: TimedOut,
    Code.NO_QUORUM: NoQuorum,
    Code.CLOSED: Closed,
    Code.DENIED: Denied,
    Code.INVALID: Invalid,
    Code.TOO_LARGE: TooLarge,
    Code.NOT_FOUND: NotFound,
    Code.NOT_YET: NotYet,
    Code.TRIMMED: Trimmed,
    Code.HELD: Held,
    Code.SET_BACK: SetBack,
    Code.IDENTITY_REUSED: NameReused,
    Code.NO_SPACE: NoSpace,
    Code.UNSUPPORTED: Unsupported,
    Code.BUSY: Busy,
    Code.FENCED: LeaseLost,
}


def error_of(number: int, message: str) -> Error:
    """The exception for a code of the library, which may be of a later release."""
    try:
        code = Code(number)
    except ValueError:
        return Error(Code.INTERNAL, f"{message} (code {number}; upgrade this package)")
    return _CLASSES.get(code, Error)(code, message)


_native.set_error_factory(error_of)
