# SPDX-License-Identifier: BSD-3-Clause
"""A cluster of `cluster init` with its clients, and what an operator does with it."""
import itertools
import random
import shutil
import time
from contextlib import ExitStack, closing
from pathlib import Path
from typing import Any

from clients import CLIENT, Appender, Reader
from disk import Disk
from machine import Machine, make_switch
from promises import Breach
from record import Record
from store import Store
from system import SLOWNESS, Outcome, attempt, must

LOGS = ("main", "recent", "map", "locks")
QUIET_LOGS = tuple(f"quiet-{number}" for number in range(20))
LINES_OF_A_RING = 1000
RETENTION_BYTES = 1 << 20


class World:
    def __init__(self, seed: int, with_standby: bool, with_mirror: bool, stack: ExitStack,
                 older: Path | None) -> None:
        self.chance = random.Random(seed)
        self.began_s = time.monotonic()
        self.names = itertools.count(1)
        self.main = Record("main")
        self.records = [self.main, Record("recent", RETENTION_BYTES)]
        self.keys: dict[str, int] = {}  # of the map, with their versions
        self.token = ""  # of the last holder of the lock
        self.everywhere = 0  # each voter has had `main` through this position
        self.struck: list[Machine] = []  # the operator cannot log in there
        self.breaches: list[Breach] = []  # after which the run can go on
        self.appenders: list[Appender] = []
        self.readers: list[Reader] = []
        self.store: Store | None = None

        def machine(number: int, files: Path) -> Machine:
            return stack.enter_context(closing(Machine(number, files, seed)))

        self.machine = machine
        self.further_machines = iter((6, 7, 8))
        make_switch()
        quiet = QUIET_LOGS if seed % 8 == 2 else ()
        self.desk = stack.enter_context(closing(Disk(Path("desk"), seed)))  # the operator's
        self.files = self.desk.path / "cluster"
        must(older or "caisson", "cluster", "init", "--dir", self.files, "m1", "m2", "m3",
             "--logs", ",".join(LOGS + quiet), "--ring-bytes", "1MiB", "--data", "disk/data",
             "--archive", "vault/archive", *(("--standby", "m4") if with_standby else ()))
        shutil.copytree(self.files / "client", "client")
        self.nodes = [machine(n, self.files / f"node-{n}") for n in range(1, 4 + with_standby)]
        self.voters = self.nodes[:3]
        self.standby = self.nodes[3] if with_standby else None
        self.mirror = None
        if with_mirror:
            must("caisson", "mirror", "init", "--config", self.files / "node-1/node.toml",
                 "--out", "mirrors", "m5", "--logs", ",".join(("main", *quiet)),
                 "--archive", "vault/archive")
            self.mirror = machine(5, Path("mirrors/mirror-m5"))
        for node in self.nodes:
            node.older = older
            if seed % 5 != 0:  # else the whole past lies in segments that no size has finished
                node.set_key("main", "archive_segment_bytes", "256 KiB")
            node.set_key("main", "catch_up_bytes_per_s", "1 MiB")  # stands for a large archive
            node.set_key("recent", "retention_bytes", f"{RETENTION_BYTES >> 10} KiB")
        stack.callback(self.stop_clients)

    def say(self, text: str) -> None:
        with open("logs/story", "a") as story:
            print(f"{time.monotonic() - self.began_s:6.1f} s  {text}", file=story)

    def ask(self, *words: object, timeout_s: int = 10) -> Outcome:
        return attempt("caisson", *words, *CLIENT, "--timeout", timeout_s * SLOWNESS)

    def tell(self, *words: object, timeout_s: int = 10, at: Machine | None = None) -> Outcome:
        """Runs a command that belongs into the story."""
        outcome = at.caisson(*words) if at else self.ask(*words, timeout_s=timeout_s)
        self.say(f"{f'm{at}: ' if at else ''}caisson {' '.join(map(str, words))}: {outcome}")
        return outcome

    def health(self) -> Any:
        unknown = {"level": "red", "logs": [],
                   "troubles": [{"cause": "silent", "what": "no node answers"}]}
        return self.ask("status", "--json", timeout_s=5).json().get("health", unknown)

    def survives(self) -> int:
        parts = [self.health()["logs"], *([self.store.health()["logs"]] if self.store else [])]
        return min(min((log["survives"] for log in logs), default=0) for logs in parts)

    def troubles(self) -> str:
        return "; ".join(dict.fromkeys(
            f"[{each['cause']}] {each['what']}" for each in self.health()["troubles"])) or "none"

    def leader(self) -> Machine | None:
        leaders = [log["leader"] for log in self.health()["logs"] if log["name"] == "main"]
        return next((node for node in self.nodes if node.number in leaders), None)

    def at_hand(self) -> list[Machine]:
        """The voters on which the operator can work, in a random order."""
        return [each for each in self.chance.sample(self.voters, 3) if each not in self.struck]

    # Plays docs/operate/runbook.md#restart-the-nodes-one-by-one
    def may_stop(self, node: Machine) -> bool:
        return bool(self.tell("member", "may-stop", "--replica", node, timeout_s=4))

    def start_clients(self) -> None:
        self.appenders = [Appender(next(self.names), self.main, 0.1),
                          Appender(next(self.names), self.records[1], 0.3)]
        self.readers = [Reader(next(self.names), max(self.main.last(), self.main.trimmed) + 1)]

    def stop_clients(self) -> None:
        while self.appenders:
            self.appenders.pop().close()
        while self.readers:
            self.readers.pop().close()
