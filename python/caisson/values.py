# SPDX-License-Identifier: BSD-3-Clause
"""The plain values that calls take and return. They can be compared and pickled."""
import enum
from typing import NamedTuple, TypeAlias

Bytes: TypeAlias = bytes | bytearray | memoryview
Key: TypeAlias = str | Bytes


class Durability(enum.IntEnum):
    """How far an append has got when it returns. Below PERSISTED, a failover may still lose it."""

    VOLATILE = 1
    LOCAL = 2
    REPLICATED = 3
    PERSISTED = 4
    ALL = 5


class Token(NamedTuple):
    """Names an entry. A later entry of the same log has a greater token, so tokens fence."""

    term: int
    position: int


class Entry(NamedTuple):
    """A committed entry of a log."""

    position: int
    term: int
    payload: bytes

    @property
    def token(self) -> Token:
        """The value for `seen` of Log.follow."""
        return Token(self.term, self.position)


class EventKind(enum.IntEnum):
    """The kinds of an Event. include/caisson/events.hpp explains each."""

    LEADER = 1
    VIEW = 2
    SUSPECTED = 3
    RECOVERED = 4
    SLOW = 5
    KEEPS_PACE = 6
    STANDBY_AT_BOUND = 7
    STANDBY_WITHIN_BOUND = 8


class Event(NamedTuple):
    """A change of the leader, the members or their health. A LEADER of 0 means none."""

    kind: EventKind
    replica: int
    term: int
    view: int


class Marks(NamedTuple):
    """The last position that has reached each stage."""

    submitted: int
    replicated: int
    persisted: int
    committed: int
    delivered: int
    applied: int
    trimmed: int


class Connection(NamedTuple):
    """A connection to a node. `silent` is the time since the node's last bytes, in seconds."""

    log: str
    address: str
    replica: int
    leads: bool
    silent: float


class ClientState(NamedTuple):
    """The connections of a client, as it knows them without asking a node."""

    connections: list[Connection]
    reconnections: int
    last_problem: str | None

    @property
    def connected(self) -> bool:
        """True if the client has a connection."""
        return bool(self.connections)


class Value(NamedTuple):
    """The value of a key, and the position of the entry that wrote it."""

    value: bytes
    version: int


class Outcome(NamedTuple):
    """The result of a transaction. `values` has one item for each get and increment."""

    applied: bool
    version: int
    values: list[Value | None]


class Change(NamedTuple):
    """A write to a key. The value None means that the key was erased."""

    key: bytes
    value: bytes | None
    version: int


class Leader(NamedTuple):
    """The winner of an election, with the value of its campaign."""

    value: bytes
    token: Token
    session: int
