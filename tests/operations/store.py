# SPDX-License-Identifier: BSD-3-Clause
"""An example with a state, which counts, as a second cluster on the voters.

It shares their disks, network and power. Each number that it prints was acknowledged.
"""
import shutil
import threading
import time
from contextlib import suppress
from pathlib import Path
from typing import IO, Any

from machine import Machine
from system import SLOWNESS, attempt, must, spawn

CLIENT = ("--config", "store/client/client.toml", "--timeout", 5 * SLOWNESS)
SQLITE, ROCKSDB = "sqlite/sqlite-store", "rocksdb/counter"


def feed(commands: IO[bytes]) -> None:
    """The blanks fill the log, so that snapshots and trims follow within seconds."""
    with suppress(BrokenPipeError), commands:
        while True:
            commands.write(b" " * 8000 + b"add counter 1\n")
            commands.flush()
            time.sleep(0.05)


class Store:
    def __init__(self, examples: Path, kind: str, machines: list[Machine]) -> None:
        self.program, self.kind, self.machines = examples / kind, kind, machines
        self.joining: set[Machine] = set()
        must("caisson", "cluster", "init", "--dir", "store", "--ring-bytes", "4MiB",
             "--data", "../disk/store", "--archive", "../vault/store",
             *(f"m{machine}:7712" for machine in machines))
        for machine in machines:
            shutil.copytree(f"store/node-{machine}", machine.home / "store")
            self.create(machine)

    def create(self, machine: Machine, *flags: str) -> None:
        must(*machine.inside, "caisson", "node", "--config", machine.home / "store/node.toml",
             "--create", "--no-start", *flags)

    def tend(self) -> None:
        """Starts the program beside each node that runs, and replaces lost replicas."""
        for machine in self.machines:
            if not machine.runs() or (machine.program and machine.program.poll() is None):
                continue
            if not (machine.disk.path / "store").exists():
                self.create(machine, "--join")
                self.joining.add(machine)
            files = [machine.disk.path / "rocksdb"] if self.kind == ROCKSDB else []
            machine.program = spawn(
                *machine.inside, self.program, machine.home / "store/node.toml", *files,
                log=Path(f"logs/store-{machine}"), output=Path("logs/counted"),
                fed=self.kind == SQLITE)
            if machine.program.stdin:
                threading.Thread(target=feed, args=[machine.program.stdin], daemon=True).start()
        self.joining = {machine for machine in self.joining if not attempt(
            "caisson", "member", "replace", *CLIENT, "--replica", machine, "--by", machine)}

    def health(self) -> Any:
        unknown = {"level": "red", "logs": [], "troubles": []}
        return attempt("caisson", "status", "--json", *CLIENT).json().get("health", unknown)

    def counted(self) -> list[str]:
        return Path("logs/counted").read_text().split("\n")[:-1]
