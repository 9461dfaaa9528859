# SPDX-License-Identifier: BSD-3-Clause
"""The streams behind the appends of a Log, with and without asyncio."""
import itertools
from collections.abc import Iterable
from typing import TypeAlias

from . import _native
from ._basics import Deadline, discard, key_of, nanoseconds
from .errors import Code, Error, Invalid, error_of
from .values import Bytes, Durability, Key

Options: TypeAlias = tuple[int, int, bytes]  # durability, timeout_ns, name

# An append that was taken and ends with one of these may be in the log.
OPEN_OUTCOMES = frozenset({Code.TIMED_OUT, Code.NOT_LEADER, Code.CLOSED})

_LEVELS = frozenset(Durability)
_CHUNK_PAYLOADS_MAX = 1024
_CHUNK_BYTES = 4 << 20


def failure(stream: _native.Handle, code: int) -> Error:
    """The exception for the code of a completion."""
    error = error_of(code, _native.explain(stream, code))
    error.taken = code in OPEN_OUTCOMES
    return error


def until(deadline: Deadline, options: Options) -> Options:
    return options[0], max(1, deadline.left_ns()), options[2]


def batch_of(payloads: Iterable[Bytes]) -> tuple[Bytes, ...]:
    if batch := tuple(payloads):
        return batch
    raise Invalid(Code.INVALID, "the batch is empty: give it 1 to 256 payloads")


class Streams:
    """A pool. Each call has a stream of its own, so that no thread waits for another one."""

    def __init__(self, log: _native.Handle, timeout_ns: int) -> None:
        self.log = log
        self.idle: list[_native.Handle] = []
        self._timeout_ns = timeout_ns

    def options(self, durability: Durability, timeout: float | None,
                name: Key | None = None) -> Options:
        self.log.check()
        if durability not in _LEVELS:
            raise Invalid(Code.INVALID, f"{durability!r} is no level: use a caisson.Durability")
        return (durability, nanoseconds(timeout, self._timeout_ns) or 1,
                b"" if name is None else key_of(name))

    def take(self, options: Options) -> tuple[_native.Handle, Options]:
        """A stream without open appends, and the options with the time that is left."""
        try:
            return self.idle.pop(), options
        except IndexError:
            pass
        deadline = Deadline(options[1])
        return _native.appender_open(self.log, True, options[1]), until(deadline, options)

    @staticmethod
    def give_up(stream: _native.Handle, error: BaseException) -> None:
        """After one append or batch has failed. The stream has ended, or has an open append."""
        if isinstance(error, Error):
            error.taken = error.code in OPEN_OUTCOMES
        discard(stream)


class Pipeline:
    """The state of one append_many."""

    def __init__(self, payloads: Iterable[Bytes]) -> None:
        self.positions: list[int] = []
        self._source = iter(payloads)
        self._chunk: tuple[Bytes, ...] = ()
        self._chunk_payloads = 16
        self._taken = 0
        self._exhausted = False
        self._stopped: Exception | None = None  # raised once all earlier payloads are acknowledged

    def finished(self) -> bool:
        if not self._chunk and not self._exhausted:
            self._refill()
        if self._chunk or len(self.positions) < self._taken:
            return False
        if self._stopped is not None:
            raise self._stopped
        return True

    def _refill(self) -> None:
        chunk: list[Bytes] = []
        try:
            chunk.extend(itertools.islice(self._source, self._chunk_payloads))
        except Exception as error:
            self._stopped = error
        self._exhausted = len(chunk) < self._chunk_payloads
        self._chunk = tuple(chunk)

    def advance(self, stream: _native.Handle, options: Options, wait_ns: int) -> bool:
        """False: nothing has happened."""
        before = len(self.positions)
        try:
            taken, stopped, failed = _native.pipeline(stream, self._chunk, options, self.positions,
                                                      wait_ns)
            if failed:
                raise failure(stream, failed)
            if taken:
                fit = _CHUNK_BYTES // (memoryview(self._chunk[taken - 1]).nbytes + 1)
                self._chunk_payloads = max(1, min(fit, _CHUNK_PAYLOADS_MAX))
            self._taken += taken
            self._chunk = () if stopped else self._chunk[taken:]
            if stopped:
                self._exhausted = True
                self._stopped = refusal = error_of(stopped, _native.explain(stream, stopped))
                refusal.appended = self.positions
        except Error as error:
            error.taken = error.code in OPEN_OUTCOMES
            error.appended = self.positions
            raise
        return bool(taken or stopped) or len(self.positions) != before
