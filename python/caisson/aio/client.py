# SPDX-License-Identifier: BSD-3-Clause
"""The connection to a cluster."""
from collections.abc import Iterable

from .. import _native
from .. import client as blocking
from .._calls import connectors
from .._lease import close_leases, leases_of
from ..catalogue import Changed, LogListing, Quorum
from ..client import Path
from ..values import ClientState
from ._waiting import Closable, InLoop, Waits
from .log import Log


class Client(Closable):
    """As caisson.Client. connect() makes it."""

    def __init__(self, client: blocking.Client) -> None:
        self._client = client
        self._waits = Waits(client._calls)
        self._logs: dict[str, Log] = {}

    @property
    def timeout(self) -> float:
        """How long a call may take that has no timeout of its own."""
        return self._client.timeout

    @property
    def closed(self) -> bool:
        """True after close(), and in a child of fork()."""
        return self._client.closed

    async def log(self, name: str = "main") -> Log:
        """Open a log. It belongs to the client."""
        if name in self._logs and _native.log_replaced(self._logs[name]._log._handle):
            del self._logs[name]
        if name not in self._logs or self.closed:
            opened = await self._waits.call(lambda: self._client.log(name))
            self._logs.setdefault(name, Log(opened, self._waits))
        return self._logs[name]

    async def logs(self) -> list[LogListing]:
        """List the logs, with the removed ones that can be brought back."""
        return await self._waits.call(self._client.logs)

    async def create_log(self, name: str, *, ring_bytes: int = 64 << 20,
                         quorum: Quorum = "majority", retention_bytes: int = 0,
                         retention_age: float = 0, archive: bool | None = None,
                         nodes: Iterable[int] = ()) -> Changed:
        """Create a log, and return once it takes appends. Each change needs an administrator."""
        return await self._waits.call(lambda: self._client.create_log(
            name, ring_bytes=ring_bytes, quorum=quorum, retention_bytes=retention_bytes,
            retention_age=retention_age, archive=archive, nodes=nodes))

    async def set_retention(self, name: str, *, retention_bytes: int | None = None,
                            retention_age: float | None = None, accept_loss: bool = False,
                            reopen: bool = False) -> Changed:
        """Change the limits that are given; 0 is none. Held: a lower one needs accept_loss."""
        return await self._waits.call(lambda: self._client.set_retention(
            name, retention_bytes=retention_bytes, retention_age=retention_age,
            accept_loss=accept_loss, reopen=reopen))

    async def resize_log(self, name: str, ring_bytes: int, *, reopen: bool = False) -> Changed:
        """Enlarge a ring. Busy: an application that embeds a replica would have to reopen it."""
        return await self._waits.call(lambda: self._client.resize_log(
            name, ring_bytes, reopen=reopen))

    async def remove_log(self, name: str, *, for_good: bool = False) -> Changed:
        """Remove a log. restore_log() brings it back within a day, unless for_good."""
        return await self._waits.call(lambda: self._client.remove_log(name, for_good=for_good))

    async def restore_log(self, name: str) -> Changed:
        """Bring back the log of this name that was removed last."""
        return await self._waits.call(lambda: self._client.restore_log(name))

    def state(self) -> ClientState:
        """Say which nodes the client is connected to. It does not wait."""
        return self._client.state()

    async def close(self) -> None:
        """Close the client and all that it has opened. Calls of other tasks raise Closed."""
        handle = self._client._handle
        try:
            await close_leases(InLoop(), leases_of(handle))
        finally:
            for reader in self._waits.readers.copy():
                reader.abort()
            handle.close()


async def connect(configuration: Path | None = None, *, addresses: Iterable[str] = (),
                  ca_file: Path | None = None, certificate_file: Path | None = None,
                  key_file: Path | None = None, timeout: float | None = None,
                  no_quorum_after: float = 2.0) -> Client:
    """Connect to a cluster. The arguments are those of caisson.connect()."""
    return Client(await InLoop().call(connectors, lambda: blocking.connect(
        configuration, addresses=addresses, ca_file=ca_file, certificate_file=certificate_file,
        key_file=key_file, timeout=timeout, no_quorum_after=no_quorum_after),
        *blocking._connect_limits(timeout)))
