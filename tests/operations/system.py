# SPDX-License-Identifier: BSD-3-Clause
"""Processes, waits, and the namespaces that keep a run apart from this machine."""
import ctypes
import json
import os
import subprocess
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Callable

SLOWNESS = int(os.environ.get("CAISSON_TEST_SLOWNESS", "1"))
CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000
WITH_PARENT = ("setpriv", "--pdeathsig", "KILL")


@dataclass
class Outcome:
    code: int
    output: str
    errors: str

    def __bool__(self) -> bool:
        return self.code == 0

    def __str__(self) -> str:
        return f"exit code {self.code}: {self.errors.strip()}"

    def json(self) -> Any:
        return json.loads(self.output)


def attempt(*words: object) -> Outcome:
    done = subprocess.run([*WITH_PARENT, *map(str, words)], stdin=subprocess.DEVNULL,
                          capture_output=True, errors="replace", timeout=300 * SLOWNESS)
    return Outcome(done.returncode, done.stdout, done.stderr)


def must(*words: object) -> Outcome:
    outcome = attempt(*words)
    if not outcome:
        raise RuntimeError(f"{' '.join(map(str, words))}: {outcome}")
    return outcome


def spawn(*words: object, log: Path, output: Path | None = None,
          fed: bool = False) -> subprocess.Popen[bytes]:
    with log.open("ab") as errors, (output or log).open("ab") as out:
        return subprocess.Popen([*WITH_PARENT, *map(str, words)], stdout=out, stderr=errors,
                                stdin=subprocess.PIPE if fed else subprocess.DEVNULL)


def end(process: subprocess.Popen[bytes]) -> None:
    process.kill()
    process.wait()


def within(seconds: float, condition: Callable[[], object]) -> bool:
    deadline = time.monotonic() + seconds * SLOWNESS
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.3)
    return True


def call_libc(name: str, *arguments: int | bytes) -> None:
    if getattr(ctypes.CDLL(None, use_errno=True), name)(*arguments) != 0:
        raise OSError(ctypes.get_errno(), f"{name}: {os.strerror(ctypes.get_errno())}")


def isolate() -> None:
    """Gives this process mounts of its own, and a network without a way out."""
    call_libc("unshare", CLONE_NEWNS | CLONE_NEWNET)
    must("mount", "--make-rprivate", "/")
    must("ip", "link", "set", "lo", "up")
