# SPDX-License-Identifier: BSD-3-Clause
"""The connection to a cluster."""
from collections.abc import Iterable

from .. import client as blocking
from .._lease import close_leases
from ..client import Path
from ..values import ClientState
from ._waiting import Closable, Waits, in_thread
from .log import Log


class Client(Closable):
    """As caisson.Client. connect() makes it."""

    def __init__(self, client: blocking.Client) -> None:
        self._client = client
        self._waits = Waits()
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
        if name not in self._logs or self.closed:
            opened = await self._waits.call(lambda: self._client.log(name))
            self._logs.setdefault(name, Log(opened, self._waits))
        return self._logs[name]

    def state(self) -> ClientState:
        """Say which nodes the client is connected to. It does not wait."""
        return self._client.state()

    async def close(self) -> None:
        """Close the client and all that it has opened. Calls of other tasks raise Closed."""
        handle = self._client._handle
        try:
            await in_thread(lambda: close_leases(handle))
        finally:
            for reader in self._waits.readers.copy():
                reader.abort()
            handle.close()


async def connect(configuration: Path | None = None, *, addresses: Iterable[str] = (),
                  ca_file: Path | None = None, certificate_file: Path | None = None,
                  key_file: Path | None = None, timeout: float | None = None,
                  no_quorum_after: float = 2.0) -> Client:
    """Connect to a cluster. The arguments are those of caisson.connect()."""
    return Client(await in_thread(lambda: blocking.connect(
        configuration, addresses=addresses, ca_file=ca_file, certificate_file=certificate_file,
        key_file=key_file, timeout=timeout, no_quorum_after=no_quorum_after)))
