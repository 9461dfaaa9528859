# SPDX-License-Identifier: BSD-3-Clause
"""Machines on one switch. Each has a network namespace, disks, a wall clock, and one service."""
import re
import shutil
import signal
import subprocess
from pathlib import Path

from disk import Disk
from system import SLOWNESS, Outcome, attempt, end, must, spawn

FAKETIME = Path("/usr/lib/x86_64-linux-gnu/faketime/libfaketimeMT.so.1")
# The service of the Debian package is not restarted after these exit codes.
NEEDS_OPERATOR = (3, 4, 5, 12, 13, 14, 15, 25)


def address_of(number: int) -> str:
    return f"10.78.0.{number}"


def publish_names(known: bool) -> None:
    names = [f"{address_of(number)} m{number}\n" for number in range(1, 9) if known]
    Path("hosts").write_text("127.0.0.1 localhost\n" + "".join(names))


def look_names_up_in(sources: str) -> None:
    """No machine runs a name server, so `dns` fails at once unless its packets are dropped."""
    file = Path("nsswitch.conf")
    file.touch()
    with file.open("r+") as opened:  # a lookup must not find it empty
        opened.write(f"passwd: files\ngroup: files\nhosts: {sources:20}\n")


def make_switch() -> None:
    """The caller's own namespace becomes the machine of the operator and of the clients."""
    must("ip", "link", "add", "switch", "address", "02:78:00:00:00:09", "up", "type", "bridge")
    must("ip", "address", "add", f"{address_of(9)}/24", "dev", "switch")
    publish_names(True)
    look_names_up_in("files")
    Path("resolv.conf").write_text("nameserver 127.0.0.1\noptions attempts:1\n")
    for name in ("hosts", "nsswitch.conf", "resolv.conf"):
        must("mount", "--bind", name, f"/etc/{name}")


class Machine:
    """Has its regions on `disk`, and its archives on `vault`."""

    def __init__(self, number: int, files: Path, seed: int) -> None:
        self.number = number
        self.home = Path(f"m{number}")
        shutil.copytree(files, self.home)
        self.config = next(self.home.glob("*.toml"))
        self.log = Path(f"logs/{self.home}")
        self.disk, self.vault = Disk(self.home / "disk", seed), Disk(self.home / "vault", seed)
        self.disks = (self.disk, self.vault)
        self.service: subprocess.Popen[bytes] | None = None
        self.program: subprocess.Popen[bytes] | None = None  # of the store
        self.older: Path | None = None  # the program of an older release, for the next start
        self.runs_older = False
        self.set_clock(0)
        network = self.home.absolute() / "network"
        network.touch()
        must("unshare", f"--net={network}", "ip", "link", "set", "lo", "up")
        self.inside = ("nsenter", f"--net={network}")
        must("ip", "link", "add", self.home, "master", "switch", "up", "type", "veth",
             "peer", "name", "eth0", "netns", network)
        must(*self.inside, "ip", "address", "add", f"{address_of(number)}/24", "dev", "eth0")
        must(*self.inside, "ip", "link", "set", "eth0", "up")

    def __str__(self) -> str:
        return str(self.number)

    def region(self) -> Path:
        return self.disk.path / "data/logs/main/region"

    def segments(self) -> list[Path]:
        return sorted((self.vault.path / "archive/main").glob("[0-9]*"))

    def set_key(self, log: str, key: str, value: str | None) -> None:
        tables = self.config.read_text().split("\n\n")
        name = f'[[log]]\nname = "{log}"'
        at = next(at for at, table in enumerate(tables) if table.startswith(name))
        tables[at] = re.sub(f"\n{key} = .*", "", tables[at])
        if value is not None:
            tables[at] += f'\n{key} = "{value}"'
        self.config.write_text("\n\n".join(tables))

    def set_clock(self, ahead_s: int) -> None:
        (self.home / "clock.new").write_text(f"{ahead_s:+}\n")
        (self.home / "clock.new").replace(self.home / "clock")

    def drop_packets_from(self, others: list["Machine"]) -> None:
        self.drop_packets([f"ip saddr {address_of(other.number)}" for other in others])

    def drop_packets(self, matches: list[str]) -> None:
        rules = "".join(f"{match} drop;" for match in matches)
        must(*self.inside, "nft", "flush ruleset; table ip faults {"
             f" chain input {{ type filter hook input priority 0; {rules} }}; }}")

    def caisson(self, *words: object) -> Outcome:
        return attempt(*self.inside, "caisson", *words, "--config", self.config)

    def start(self, *flags: str, log: Path | None = None) -> None:
        assert not self.runs()
        command = ("node",) if self.config.stem == "node" else ("mirror", "run")
        self.runs_older = self.older is not None
        self.service = spawn(
            *self.inside, "env", f"LD_PRELOAD={FAKETIME}", "FAKETIME_CACHE_DURATION=1",
            f"FAKETIME_TIMESTAMP_FILE={self.home.absolute()}/clock", "NO_FAKE_STAT=1",
            "FAKETIME_DONT_FAKE_MONOTONIC=1", "FAKETIME_FORCE_MONOTONIC_FIX=0",
            self.older or "caisson", *command, "--config", self.config, *flags,
            log=log or self.log, output=self.log)

    def runs(self) -> bool:
        return self.service is not None and self.service.poll() is None

    def exit_code(self) -> int | None:
        """Of a service that has ended by itself."""
        return self.service.poll() if self.service else None

    def send(self, number: signal.Signals) -> None:
        if self.service:
            self.service.send_signal(number)
        if self.program and number in (signal.SIGSTOP, signal.SIGCONT):
            self.program.send_signal(number)

    def stop(self) -> None:
        if self.service:
            self.service.terminate()
            self.service.wait(90 * SLOWNESS)
        self.service = None

    def kill(self) -> None:
        for process in filter(None, (self.service, self.program)):
            end(process)
        self.service = self.program = None

    def destroy(self) -> None:
        self.kill()
        for disk in self.disks:
            disk.wipe()

    def close(self) -> None:
        for disk in self.disks:
            disk.delay(0)
        self.kill()
        for disk in self.disks:
            disk.close()


def cut_power(machines: list[Machine], surviving_share: float) -> None:
    """Afterwards the machines have power again, and their services do not run."""
    for machine in machines:
        machine.send(signal.SIGSTOP)
    for machine in machines:
        for disk in machine.disks:
            disk.cut_power(surviving_share)
    for machine in machines:
        machine.kill()
        for disk in machine.disks:
            disk.restore_power()
