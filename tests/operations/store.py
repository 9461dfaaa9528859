# SPDX-License-Identifier: BSD-3-Clause
"""A program with a state hook: the counter of examples/rocksdb, as a second cluster on the voters.

It shares their disks, network and power. Each number that it prints was acknowledged.
"""
import shutil
from pathlib import Path
from typing import Any

from machine import Machine
from system import SLOWNESS, attempt, must, spawn

CLIENT = ("--config", "store/client/client.toml", "--timeout", 5 * SLOWNESS)


class Store:
    def __init__(self, program: Path, machines: list[Machine]) -> None:
        self.program, self.machines = program, machines
        self.joining: set[Machine] = set()
        must("caisson", "cluster", "init", "--dir", "store", "--ring-bytes", "4MiB",
             "--data", "../disk/store", "--archive", "../vault/store",
             *(f"m{machine}:7712" for machine in machines))
        for machine in machines:
            shutil.copytree(f"store/node-{machine}", machine.home / "store")
            with (machine.home / "store/node.toml").open("a") as config:
                config.write("\n[server]\nenabled = true\n")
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
            machine.program = spawn(
                *machine.inside, self.program, machine.home / "store/node.toml",
                machine.disk.path / "rocksdb", log=Path(f"logs/store-{machine}"),
                output=Path("logs/counted"))
        self.joining = {machine for machine in self.joining if not attempt(
            "caisson", "member", "replace", *CLIENT, "--replica", machine, "--by", machine)}

    def health(self) -> Any:
        unknown = {"level": "red", "logs": [], "troubles": []}
        return attempt("caisson", "status", "--json", *CLIENT).json().get("health", unknown)

    def counted(self) -> list[str]:
        return Path("logs/counted").read_text().split("\n")[:-1]
