# SPDX-License-Identifier: BSD-3-Clause
"""The programs of docs/use/python.md run."""
import os
import re
from pathlib import Path

import pytest

MANUAL = Path(os.environ["CAISSON_SOURCE_DIR"], "docs/use/python.md").read_text()
PROGRAMS = re.findall(r"^```python\n(.*?)^```", MANUAL, re.MULTILINE | re.DOTALL)
assert PROGRAMS


@pytest.mark.parametrize("number", range(len(PROGRAMS)))
def test_program_of_the_manual_runs(cluster, monkeypatch, number):
    monkeypatch.chdir(cluster.directory.parent)
    exec(PROGRAMS[number], {})


def test_promise_of_a_safe_repetition_names_its_limit():
    promises = [each for each in MANUAL.split("\n\n") if "safe to repeat" in each]
    assert promises and all("name_entries" in each for each in promises)
