# SPDX-License-Identifier: BSD-3-Clause
"""The judge's own record of a log: what was acknowledged, and what may be gone."""
import re
from dataclasses import dataclass, field
from typing import NamedTuple


def line_of(appender: int, sequence: int) -> str:
    return (f"<{appender}.{sequence}>" * 600)[:(100, 200, 700, 3000)[sequence % 4]]


def entries_in(output: str) -> dict[int, str]:
    """Parses the complete lines of `caisson read --positions`."""
    rows = (row.split("\t", 1) for row in output.split("\n")[:-1])
    return {int(position): line for position, line in rows}


class Entry(NamedTuple):
    line: str
    acknowledged_s: float  # by the true wall clock


@dataclass
class Record:
    log: str
    retention_bytes: int | None = None
    entries: dict[int, Entry] = field(default_factory=dict)
    trimmed: int = 0  # the operator has asked for a trim through this position

    def last(self) -> int:
        return max(self.entries, default=0)

    def owed(self) -> dict[int, str]:
        """The lines that the log has to hold."""
        owed, newer_bytes = {}, 0
        for position in sorted(self.entries, reverse=True):
            # Headers and time marks count for a retention, too, and get half of it here.
            expired = self.retention_bytes and newer_bytes > self.retention_bytes // 2
            if expired or position <= self.trimmed:
                break
            owed[position] = self.entries[position].line
            newer_bytes += len(owed[position])
        return owed

    def give_up(self, lost: range) -> None:
        self.entries = {at: entry for at, entry in self.entries.items() if at not in lost}


def difference(owed: dict[int, str], output: str) -> str:
    """What is wrong with the output of a reader. Empty: nothing."""
    if "\x15" in output:  # the records of a recipe have any bytes
        output = "".join(re.findall(r"(?m)^\d+\t<[<>.\d]+\n", output))
    found = entries_in(output)
    lost = sorted(position for position, line in owed.items() if found.get(position) != line)
    if lost:
        return f"lacks {len(lost)} of {len(owed)} acknowledged entries, {lost[0]} to {lost[-1]}"
    if repeated := output.count("\n") - len(set(found.values())):
        return f"has {repeated} entries twice"
    return "" if list(found) == sorted(found) else "has its entries out of order"
