# SPDX-License-Identifier: BSD-3-Clause
"""A linearizable key-value map on a log."""
from __future__ import annotations

from collections.abc import Iterable

from . import _native
from ._basics import Closable, bytes_of, key_of
from ._calls import Calls, closers
from .errors import Code, Error
from .feeds import Watch
from .values import Bytes, Key, Outcome, Value

_IF_VERSION, _IF_EQUAL, _PUT, _ERASE, _INCREMENT, _GET = range(1, 7)  # as in recipes.h
# A write that ends with one of these was applied, or may be.
_OPEN_OUTCOMES = frozenset({Code.TIMED_OUT, Code.CLOSED, Code.AGED_OUT, Code.TRIMMED})


class Transaction:
    """Steps on several keys, which Map.transact() applies all or none.

    Every condition is checked before the first write. Each method returns the transaction.
    """

    def __init__(self) -> None:
        self._steps: list[tuple[int, bytes, bytes, int, int]] = []

    def _add(self, kind: int, key: Key, value: Bytes = b"", version: int = 0,
             by: int = 0) -> Transaction:
        self._steps.append((kind, key_of(key), bytes_of(value), version, by))
        return self

    def if_version(self, key: Key, version: int) -> Transaction:
        """Require that the key has this version. 0 requires that it is absent."""
        return self._add(_IF_VERSION, key, version=version)

    def if_equal(self, key: Key, value: Bytes) -> Transaction:
        """Require that the key has this value."""
        return self._add(_IF_EQUAL, key, value)

    def put(self, key: Key, value: Bytes) -> Transaction:
        """Set the key."""
        return self._add(_PUT, key, value)

    def erase(self, key: Key) -> Transaction:
        """Remove the key, if it exists."""
        return self._add(_ERASE, key)

    def increment(self, key: Key, by: int = 1) -> Transaction:
        """Add to a counter, and put its new value into Outcome.values."""
        return self._add(_INCREMENT, key, by=by)

    def get(self, key: Key) -> Transaction:
        """Put the value of the key into Outcome.values."""
        return self._add(_GET, key)


def _dict_of(items: Iterable[tuple[bytes, bytes, int]]) -> dict[bytes, Value]:
    return {key: Value(value, version) for key, value, version in items}


class Map(Closable):
    """Keys and values of any bytes. Log.map() opens it. It keeps a copy of the map in memory.

    Threads take turns, in the order of their arrival. If a write fails with Error.taken, it may
    still be applied, once, and before every later write of this object.
    """

    def __init__(self, log: _native.Handle, calls: Calls, read_only: bool) -> None:
        super().__init__(calls.run(_native.map_open, log, calls.timeout_ns, read_only))
        self._log = log
        self._calls = calls

    def get(self, key: Key) -> bytes | None:
        """Return the value of a key, or None."""
        found = self.get_versioned(key)
        return found.value if found else None

    def get_versioned(self, key: Key) -> Value | None:
        """Return the value of a key with its version, or None."""
        found = self._calls.run(_native.map_get, self._handle, key_of(key))
        return Value(*found) if found else None

    def list(self, prefix: Key = b"") -> dict[bytes, Value]:
        """Return the keys that begin with a prefix, in their order."""
        return _dict_of(self._calls.run(_native.map_list, self._handle, key_of(prefix)))

    def put(self, key: Key, value: Bytes) -> int:
        """Set a key, and return its new version."""
        return self.transact(Transaction().put(key, value)).version

    def erase(self, key: Key) -> None:
        """Remove a key, if it exists."""
        self.transact(Transaction().erase(key))

    def compare_and_set(self, key: Key, expected: Bytes | None, value: Bytes) -> bool:
        """Set a key if it has the expected value; with None, if it is absent."""
        steps = Transaction()
        steps = steps.if_version(key, 0) if expected is None else steps.if_equal(key, expected)
        return self.transact(steps.put(key, value)).applied

    def increment(self, key: Key, by: int = 1) -> int:
        """Add to a counter, and return its new value.

        A counter is a decimal number of 64 bits with a sign, and an absent key counts as 0.
        """
        counter, = self.transact(Transaction().increment(key, by)).values
        assert counter is not None
        return int(counter.value)

    def transact(self, transaction: Transaction) -> Outcome:
        """Apply the steps. If a condition does not hold, Outcome.applied is False."""
        if not isinstance(transaction, Transaction):
            raise TypeError(f"transact() takes a Transaction, not {type(transaction).__name__!r}")
        self._handle.check()
        try:
            applied, version, values = self._calls.run(
                _native.map_transact, self._handle, tuple(transaction._steps))
        except Error as error:
            error.taken = error.code in _OPEN_OUTCOMES
            raise
        return Outcome(applied, version, [Value(*each) if each else None for each in values])

    def watch(self, prefix: Key = b"", *, since: int | None = None) -> Watch:
        """Follow the keys that begin with a prefix.

        With `since`, the watch has every change from that version on, and no initial keys. Trimmed
        means that the log no longer has them. A watch has its own connection and its own copy of
        the map, so it delays no other call, and outlives this object.
        """
        self._handle.check()
        return self._calls.run(self._watch, key_of(prefix), since)

    def close(self) -> None:
        """Close the map, and end the calls that wait on it. A repetition does nothing."""
        closers.run(self._handle.close)

    def _watch(self, prefix: bytes, since: int | None) -> Watch:
        own = _native.map_open(self._log, self._calls.timeout_ns, True)
        try:
            handle, initial = _native.watch_open(own, prefix, since)
        finally:
            own.close()
        return Watch(handle, _dict_of(initial))
