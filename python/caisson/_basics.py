# SPDX-License-Identifier: BSD-3-Clause
"""Times, arguments, and the base classes of all objects."""
import threading
import time
from typing import NoReturn, TypeVar

from . import _native
from .errors import Code, Invalid
from .values import Bytes, Key

NO_DEADLINE = 2**64 - 1
# A wait outside of the library looks this often whether its reason has ended.
LOOK_SECONDS = 0.05

_Self = TypeVar("_Self")

_native.set_main_thread(threading.main_thread().ident)


def nanoseconds(seconds: float | None, otherwise: int = NO_DEADLINE, what: str = "timeout") -> int:
    """Convert a time of the caller. None is `otherwise`."""
    if seconds is None:
        return otherwise
    if not isinstance(seconds, (int, float)):
        raise TypeError(f"{what} is a number of seconds, not {type(seconds).__name__!r}")
    if not seconds >= 0:
        raise Invalid(Code.INVALID, f"{what} is negative or NaN: use 0 or more seconds")
    return round(seconds * 1e9) if seconds < 1e10 else NO_DEADLINE


class Deadline:
    """The end of a call that has several waits."""

    def __init__(self, timeout_ns: int) -> None:
        self._end_ns = None if timeout_ns == NO_DEADLINE else time.monotonic_ns() + timeout_ns

    def left_ns(self, overtime_ns: int = 0) -> int:
        if self._end_ns is None:
            return NO_DEADLINE
        return max(0, self._end_ns + overtime_ns - time.monotonic_ns())

    def left(self) -> float | None:
        return None if self._end_ns is None else self.left_ns() / 1e9

    def next_look(self) -> float:
        return min(LOOK_SECONDS, self.left_ns() / 1e9)

    def passed(self) -> bool:
        return self.left_ns() == 0 or _native.cancelled()


NEVER = Deadline(NO_DEADLINE)


def bytes_of(value: Bytes) -> bytes:
    if isinstance(value, bytes):
        return value
    if isinstance(value, str):
        raise TypeError("a value is bytes, not 'str': call its encode()")
    return memoryview(value).tobytes()


def key_of(key: Key) -> bytes:
    return key.encode(errors="surrogateescape") if isinstance(key, str) else bytes_of(key)


class Unique:
    """An object that stands for a connection, and therefore has no copy."""

    def __reduce__(self) -> NoReturn:
        raise TypeError(f"a caisson {type(self).__name__} cannot be pickled or copied: "
                        "connect a client in each process")


class Closable(Unique):
    """A context manager around a handle. Garbage collection closes the handle, too."""

    def __init__(self, handle: _native.Handle) -> None:
        self._handle = handle

    @property
    def closed(self) -> bool:
        """True after close(), after that of the client, and in a child of fork()."""
        return self._handle.closed()

    def close(self) -> None:
        """Close the object, and end the calls that wait on it. A repetition does nothing."""
        self._handle.close()

    def __enter__(self: _Self) -> _Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()
