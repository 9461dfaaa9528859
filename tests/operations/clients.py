# SPDX-License-Identifier: BSD-3-Clause
"""Clients that run in the background."""
import contextlib
import json
import threading
import time
from pathlib import Path

from record import Entry, Record, line_of
from system import SLOWNESS, end, spawn

CLIENT = ("--config", "client/client.toml")
# Longer than any step, so that a client has no reason to give up.
PATIENT = ("--timeout", 600 * SLOWNESS)


class Appender:
    """Appends a line now and then, and more on demand.

    The command writes an acknowledgement to its history only when it sends a further line.
    """

    def __init__(self, name: int, record: Record, pause_s: float) -> None:
        self.name, self.record, self.pause_s = name, record, pause_s
        self.log = Path(f"logs/appender-{name}")
        self.wanted = self.sent = self.acknowledged = 0
        self.history = Path(f"history-{name}").open("w+")
        self.unfinished = ""
        self.process = spawn("caisson", "append", *CLIENT, *PATIENT, "--log", record.log,
                             "--history", self.history.name, log=self.log, fed=True)
        self.wake = threading.Semaphore(0)
        threading.Thread(target=self.feed, daemon=True).start()

    def feed(self) -> None:
        assert self.process.stdin
        with contextlib.suppress(BrokenPipeError), self.process.stdin as pipe:
            while True:
                self.wake.acquire(timeout=self.pause_s)
                for self.sent in range(self.sent + 1, max(self.wanted, self.sent + 1) + 1):
                    pipe.write(line_of(self.name, self.sent).encode() + b"\n")
                pipe.flush()

    def burst(self, lines: int) -> None:
        self.wanted = max(self.wanted, self.sent) + lines
        self.wake.release()

    def collect(self) -> None:
        """Moves new acknowledgements into the record."""
        *rows, self.unfinished = (self.unfinished + self.history.read()).split("\n")
        boot_s = time.time() - time.monotonic()
        for row in (json.loads(row) for row in rows if '"ok"' in row):
            if row["op"] != "append":
                continue
            sequence = int(row["value"].split(":")[0].split(".")[2])
            # If a position is given twice, the first entry stays owed, and is found missing.
            self.record.entries.setdefault(row["position"], Entry(
                line_of(self.name, sequence), boot_s + row["return_ns"] / 1e9))
            self.acknowledged += 1

    def close(self) -> None:
        end(self.process)
        self.wake.release()
        self.collect()
        self.history.close()


class Reader:
    """Follows the log `main`."""

    def __init__(self, name: int, first: int) -> None:
        self.first = first
        self.log, self.output = Path(f"logs/reader-{name}"), Path(f"read-{name}")
        self.process = spawn("caisson", "read", *CLIENT, *PATIENT, "--follow", "--positions",
                             "--from", first, log=self.log, output=self.output)

    def close(self) -> None:
        end(self.process)
