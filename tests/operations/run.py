# SPDX-License-Identifier: BSD-3-Clause
"""One run: a new cluster, and steps that each pair a fault with a chore."""
import os
import random
import resource
import time
from contextlib import ExitStack
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple

import catalogue  # noqa: F401 (it adds chores)
import judge
import upgrade
from chores import CHORES
from cures import insist
from faults import FAULTS
from promises import Breach, Promise
from store import ROCKSDB, SQLITE, Store
from system import isolate
from world import LINES_OF_A_RING, World

# By docs/operate/health.md, the health shows a fault after this time.
SHOWS_AFTER_S = 5


class Step(NamedTuple):
    fault: str
    chore: str

    def __str__(self) -> str:
        return f"{self.fault}+{self.chore}"


@dataclass
class Result:
    seed: int
    steps: list[str] = field(default_factory=list)  # that have begun
    met: list[Step] = field(default_factory=list)  # the chore was tried beside the fault
    breaches: list[dict[str, str]] = field(default_factory=list)
    acknowledged: int = 0
    error: str = ""  # of the campaign itself


def draw_steps(seed: int, count: int, without: list[str]) -> list[Step]:
    chance = random.Random(seed)
    # Most faults make the product refuse to stop a node, so many steps have none.
    faults = [name for name in FAULTS if name not in without] + ["calm"] * 4
    chores = [name for name in CHORES if name not in without]
    return [Step(chance.choice(faults), chance.choice(chores)) for _ in range(count)]


def found(world: World) -> None:
    judge.expect_durable(world, "cluster init")
    for node in world.nodes:
        node.start("--create")
    if world.mirror:
        world.mirror.start()
    judge.expect_green(world, Promise.MINORITY)
    if world.standby:
        insist(world, "member", "add", "--replica", world.standby, "--standby")
    if world.chance.random() < 0.5:  # the other chores then meet a catalogue
        insist(world, "log", "create", "later", "--ring-bytes", "1MiB")
    world.start_clients()
    judge.expect_appends(world, Promise.MINORITY, world.chance.choice((2, 10)) * LINES_OF_A_RING)
    conclude(world, Promise.MINORITY)


def conclude(world: World, promise: Promise) -> None:
    judge.expect_service(world, promise)
    judge.expect_times(world)
    judge.expect_green(world, promise)
    judge.expect_copies(world, promise)
    judge.expect_store(world, promise)


def take(world: World, step: Step, result: Result) -> None:
    victim = world.chance.choice(world.voters)
    if world.chance.random() < 0.5:
        world.ask("leader", "transfer", "--to", victim)
        judge.expect_green(world, Promise.MINORITY)
    world.say(f"== {step}: the victim is {victim}, and {world.leader()} leads")
    world.struck = [victim]
    fault, chore = FAULTS[step.fault](world, victim), CHORES[step.chore](world)
    promise = next(fault)
    shown_s = time.monotonic() + (SHOWS_AFTER_S if world.struck else 0)
    judge.expect_appends(world, promise, world.chance.choice((20, 3 * LINES_OF_A_RING // 2)))
    judge.expect_log(world.main, promise)
    time.sleep(max(0, shown_s - time.monotonic()))
    result.met.append(step)
    of_chore = next(chore, None)
    promise = of_chore or promise
    judge.expect_appends(world, promise, 20)
    judge.expect_readers(world, promise)
    world.say("the fault passes")
    world.struck = []
    next(fault, None)
    next(chore, None)
    conclude(world, promise)


def run(result: Result, steps: list[Step], directory: Path, examples: Path,
        older: Path | None) -> None:
    """Needs a process of its own, because it changes the namespaces."""
    def note_breaches() -> None:
        for breach in world.breaches:
            world.say(f"BREACH: {breach}")
            result.breaches.append({"step": result.steps[-1] if result.steps else "founding",
                                    "promise": breach.promise.value, "what": str(breach)})
        world.breaches.clear()

    isolate()
    os.chdir(directory)
    resource.setrlimit(resource.RLIMIT_CORE, (resource.getrlimit(resource.RLIMIT_CORE)[1],) * 2)
    with_standby = result.seed % 3 == 0 or any(step.chore == "take_over" for step in steps)
    with ExitStack() as stack:
        world = World(result.seed, with_standby, result.seed % 2 == 0, stack, older)
        if result.seed % 3 != 0:
            world.store = Store(examples, ROCKSDB if result.seed % 3 == 1 else SQLITE, world.voters)
        try:
            found(world)
            if older:
                upgrade.begin(world)
            for number, step in enumerate(steps):
                note_breaches()
                world.chance.seed(f"{result.seed} {number}")
                result.steps.append(str(step))
                take(world, step, result)
            if older:
                upgrade.finish(world)
                conclude(world, Promise.SUCCESS)
        except Breach as breach:
            world.breaches.append(breach)
            Path("logs/status").write_text(world.ask("status").output)
        finally:
            for core in Path().glob("core*"):
                core.rename(f"logs/{core}")
            note_breaches()
            result.acknowledged = sum(len(record.entries) for record in world.records)
