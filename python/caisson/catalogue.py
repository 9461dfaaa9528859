# SPDX-License-Identifier: BSD-3-Clause
"""The values of the calls that change the logs of a cluster."""
from collections.abc import Iterable
from typing import Literal, NamedTuple, TypeAlias

from ._basics import nanoseconds
from .errors import Code, Invalid

Quorum: TypeAlias = Literal["majority", "all"] | int
_ALL = UNCHANGED = 2**64 - 1
_REPLICAS = range(1, 64)


class Changed(NamedTuple):
    """A change that the cluster has agreed on."""

    version: int  # of the catalogue
    adopted: bool  # it was the first one, and has taken over the values of the nodes' files
    unconfirmed: list[int]  # these nodes have not carried it out yet


class LogListing(NamedTuple):
    """One log of the cluster. A retention of 0 is no limit."""

    name: str
    id: int
    phase: str  # "ready", "creating" or "removed"
    ring_bytes: int
    quorum: Quorum
    retention_bytes: int
    retention_age: float
    archive: bool
    nodes: list[int]  # empty: all


def _replicas_in(bits: int) -> list[int]:
    return [replica for replica in _REPLICAS if bits >> replica & 1]


def bits_of(nodes: Iterable[int]) -> int:
    """Return a set of replicas as C has it."""
    named = set(nodes)
    if not named.issubset(_REPLICAS):
        raise Invalid(Code.INVALID, "nodes has no replica ids: use numbers from 1 to 63")
    return sum(1 << replica for replica in named)


def number_of(quorum: Quorum) -> int:
    """Return a quorum as C has it."""
    if quorum in ("majority", "all"):
        return _ALL if quorum == "all" else 0
    if isinstance(quorum, int) and quorum in _REPLICAS:
        return quorum
    raise Invalid(Code.INVALID, f'{quorum!r} is no quorum: use "majority", "all" or a number')


def size(value: int, what: str) -> int:
    """Check a number of bytes."""
    if not 0 <= value < UNCHANGED:
        raise Invalid(Code.INVALID, f"{what}={value} is no size: use a number of bytes")
    return value


def milliseconds(age: float) -> int:
    """Round up, so that a short age does not become "no limit"."""
    return -(-nanoseconds(age, what="retention_age") // 1_000_000)


def consent(accept_loss: bool, reopen: bool) -> int:
    """Return CAISSON_ACCEPT_LOSS and CAISSON_REOPEN."""
    return (1 if accept_loss else 0) | (2 if reopen else 0)


def changed_of(native: tuple[int, int, int]) -> Changed:
    """Convert a caisson_changed."""
    return Changed(native[0], bool(native[1]), _replicas_in(native[2]))


def listing_of(native: tuple[str, int, int, int, int, int, int, int, int]) -> LogListing:
    """Convert a caisson_log_listing."""
    name, number, phase, ring_bytes, copies, kept_bytes, age_ms, archive, nodes = native
    quorum: Quorum = "all" if copies == _ALL else copies or "majority"
    return LogListing(name, number, ("ready", "creating", "removed")[phase], ring_bytes, quorum,
                      kept_bytes, age_ms / 1000, archive == 1, _replicas_in(nodes))
