# SPDX-License-Identifier: BSD-3-Clause
"""first_releases.py client|node DIRECTORY VERSION: greets as a client or node of 0.1 does.

DIRECTORY is a cluster of one replica. VERSION is the newest link version of the release. The client
prints a refusal as the commands of 0.1 do. The node refuses every caller as a node of 0.1 does.
"""
import contextlib
import socket
import ssl
import struct
import sys
import tomllib
from pathlib import Path

MAGIC = b"\x0dCAIS"
WRONG_VERSION = 18
EXIT_WRONG_VERSION = 14


def varint(value: int) -> bytes:
    return bytes([value]) if value < 0x80 else bytes([value & 0x7F | 0x80]) + varint(value >> 7)


def field(number: int, value: int | str) -> bytes:
    if isinstance(value, int):
        return varint(number << 3) + varint(value)
    return varint(number << 3 | 2) + varint(len(value)) + value.encode()


def send(link: ssl.SSLSocket, fields: dict[int, int | str]) -> None:
    frame = MAGIC + b"".join(field(*each) for each in fields.items())
    link.sendall(struct.pack("<I", len(frame)) + frame)


def receive(link: ssl.SSLSocket) -> dict[int, int | str]:
    """Returns the numbers and the texts of the next frame."""
    stream = link.makefile("rb")
    (length,) = struct.unpack("<I", stream.read(4))
    rest = iter(stream.read(length))

    def take(count: int) -> bytes:
        return bytes(next(rest) for _ in range(count))

    def take_varint() -> int:
        byte = next(rest)
        return byte if byte < 0x80 else byte & 0x7F | take_varint() << 7

    assert take(len(MAGIC)) == MAGIC
    fields: dict[int, int | str] = {}
    for tag in rest:
        if tag & 7 == 0:
            fields[tag >> 3] = take_varint()
        elif tag & 7 == 2:
            fields[tag >> 3] = take(take_varint()).decode()
        else:
            take(8)
    return fields


def secured(protocol: ssl._SSLMethod, home: Path, name: str) -> ssl.SSLContext:
    context = ssl.SSLContext(protocol)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_REQUIRED
    context.load_verify_locations(home / "authority.crt")
    context.load_cert_chain(home / f"{name}.crt", home / f"{name}.key")
    return context


def be_client(home: Path, port: int, cluster: str, version: int) -> None:
    context = secured(ssl.PROTOCOL_TLS_CLIENT, home, "client")
    with context.wrap_socket(socket.create_connection(("127.0.0.1", port))) as link:
        send(link, {2: 1, 3: version, 4: f"{cluster}/client/cli", 5: 1})
        welcome = receive(link)
    # These releases show no message unless the Welcome names a node, and they cut it at 1000 bytes.
    assert welcome[5] == f"{cluster}/node/1" and welcome[3] == WRONG_VERSION, welcome
    print("refuses:", str(welcome[4])[:1000])
    sys.exit(EXIT_WRONG_VERSION)


def be_node(home: Path, port: int, cluster: str, version: int) -> None:
    context = secured(ssl.PROTOCOL_TLS_SERVER, home, "replica-1/node")
    listener = socket.create_server(("127.0.0.1", port))
    print("listens", flush=True)
    while True:
        caller, _ = listener.accept()
        # A command that has heard enough hangs up in the middle of its next handshake.
        with contextlib.suppress(OSError, struct.error):
            with context.wrap_socket(caller, server_side=True) as link:
                assert int(receive(link)[2]) > version
                why = f"node 1 speaks protocol version 1 to {version}: upgrade the older one"
                send(link, {2: version, 3: WRONG_VERSION, 4: why, 5: f"{cluster}/node/1"})


if __name__ == "__main__":
    directory = Path(sys.argv[2])
    settings = tomllib.loads((directory / "replica-1/node.toml").read_text())
    uri = "caisson://" + settings["cluster"]["uuid"].replace("-", "")
    be = {"client": be_client, "node": be_node}[sys.argv[1]]
    be(directory, settings["node"]["listen_port"], uri, int(sys.argv[3]))
