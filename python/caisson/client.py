# SPDX-License-Identifier: BSD-3-Clause
"""The connection to a cluster."""
import os
from collections.abc import Iterable
from typing import TypeAlias

from . import _native
from ._basics import NO_DEADLINE, Closable, Deadline, nanoseconds
from ._calls import ANSWER_NS, Blocking, Calls, connectors, finish
from ._lease import close_leases, leases_of
from ._logging import log_pipe
from ._threads import refuse_eventlet
from .catalogue import (UNCHANGED, Changed, LogListing, Quorum, bits_of, changed_of, consent,
                        listing_of, milliseconds, number_of, size)
from .errors import Code, Invalid
from .log import Log
from .values import ClientState, Connection

Path: TypeAlias = str | bytes | os.PathLike[str] | os.PathLike[bytes]

_USUAL_TIMEOUT_NS = 10_000_000_000


class Client(Closable):
    """Uses the logs of one cluster, and follows their leaders. connect() makes it."""

    def __init__(self, handle: _native.Handle) -> None:
        super().__init__(handle)
        self._calls = Calls(handle)
        self._logs: dict[str, Log] = {}

    @property
    def timeout(self) -> float:
        """How long a call may take that has no timeout of its own."""
        return self._calls.timeout_ns / 1e9

    def log(self, name: str = "main") -> Log:
        """Open a log. It belongs to the client. NotFound lists the logs that exist."""
        self._handle.check()
        known = self._logs.get(name)
        if known is not None and not _native.log_replaced(known._handle):
            return known
        log = Log(name, self._calls.run(_native.log_open, self._handle, name), self._calls)
        if known is not None:
            self._logs[name] = log
        return self._logs.setdefault(name, log)

    def logs(self) -> list[LogListing]:
        """List the logs, with the removed ones that can be brought back."""
        return [listing_of(each) for each in self._calls.run(_native.list_logs, self._handle)]

    def create_log(self, name: str, *, ring_bytes: int = 64 << 20,
                   quorum: Quorum = "majority", retention_bytes: int = 0,
                   retention_age: float = 0, archive: bool | None = None,
                   nodes: Iterable[int] = ()) -> Changed:
        """Create a log, and return once it takes appends. Each change needs an administrator."""
        return changed_of(self._calls.run(
            _native.create_log, self._handle, name, size(ring_bytes, "ring_bytes"),
            number_of(quorum), size(retention_bytes, "retention_bytes"),
            milliseconds(retention_age), 0 if archive is None else 1 if archive else 2,
            bits_of(nodes)))

    def set_retention(self, name: str, *, retention_bytes: int | None = None,
                      retention_age: float | None = None, accept_loss: bool = False,
                      reopen: bool = False) -> Changed:
        """Change the limits that are given; 0 is none. Held: a lower one needs accept_loss."""
        return changed_of(self._calls.run(
            _native.set_retention, self._handle, name,
            UNCHANGED if retention_bytes is None else size(retention_bytes, "retention_bytes"),
            UNCHANGED if retention_age is None else milliseconds(retention_age),
            consent(accept_loss, reopen)))

    def resize_log(self, name: str, ring_bytes: int, *, reopen: bool = False) -> Changed:
        """Enlarge a ring. Busy: an application that embeds a replica would have to reopen it."""
        return changed_of(self._calls.run(
            _native.resize_log, self._handle, name, size(ring_bytes, "ring_bytes"),
            consent(False, reopen)))

    def remove_log(self, name: str, *, for_good: bool = False) -> Changed:
        """Remove a log. restore_log() brings it back within a day, unless for_good."""
        return changed_of(self._calls.run(
            _native.remove_log, self._handle, name, consent(for_good, False)))

    def restore_log(self, name: str) -> Changed:
        """Bring back the log of this name that was removed last."""
        return changed_of(self._calls.run(_native.restore_log, self._handle, name))

    def state(self) -> ClientState:
        """Say which nodes the client is connected to. It asks no node, and does not wait."""
        listed, reconnections, problem = _native.client_state(self._handle)
        connections = [Connection(log, address, replica, bool(leads), silent_ns / 1e9)
                       for log, address, replica, leads, silent_ns in listed]
        return ClientState(connections, reconnections, problem or None)

    def close(self) -> None:
        """Close the client, its sessions and all else that it has opened.

        Calls that wait in other threads raise Closed. A repetition does nothing.
        """
        try:
            finish(close_leases(Blocking(), leases_of(self._handle)))
        finally:
            super().close()


def connect(configuration: Path | None = None, *, addresses: Iterable[str] = (),
            ca_file: Path | None = None, certificate_file: Path | None = None,
            key_file: Path | None = None, timeout: float | None = None,
            no_quorum_after: float = 2.0) -> Client:
    """Connect to a cluster, and return once a node has accepted the client.

    configuration    The file of a client, or of a node on this machine. The other arguments take
                     the place of its keys.
    addresses        Nodes, as "host:port". One that answers is enough.
    timeout          Of this call, and of later ones: client.timeout_ms of the file, or 10 s.
    no_quorum_after  A wait for news raises NoQuorum once no leader has answered for so long.
    """
    refuse_eventlet()
    if isinstance(addresses, (str, bytes)):
        raise TypeError('addresses is a list, such as ["10.0.0.1:7711"], not one string')
    timeout_ns = nanoseconds(timeout, 0)
    if timeout is not None and timeout_ns == 0:
        raise Invalid(Code.INVALID, "the timeout of a client is 0: use more, or None")
    file, ca, certificate, key = (None if path is None else os.fsencode(path)
                                  for path in (configuration, ca_file, certificate_file, key_file))
    silence_ns = max(1, nanoseconds(no_quorum_after, what="no_quorum_after"))
    nodes, pipe = tuple(map(os.fsencode, addresses)), log_pipe()
    return Client(connectors.run(
        lambda: _native.client_open(file, nodes, ca, certificate, key, timeout_ns, silence_ns,
                                    pipe), *_connect_limits(timeout)))


def _connect_limits(timeout: float | None) -> tuple[Deadline, int]:
    """The deadline and the overtime. Only the library knows the timeout in a file."""
    if timeout is None:
        return Deadline(_USUAL_TIMEOUT_NS), NO_DEADLINE // 2
    return Deadline(nanoseconds(timeout)), ANSWER_NS
