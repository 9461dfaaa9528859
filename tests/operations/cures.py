# SPDX-License-Identifier: BSD-3-Clause
"""An operator who does what the product prints, and otherwise what the runbook says."""
import re
import shutil
from typing import Any

from judge import RETURN_S, supervise
from machine import Machine
from promises import Breach, Promise
from system import within
from world import World

DAMAGED, AMNESIA = 3, 15


# Plays docs/operate/runbook.md#start-a-replica-with-an-empty-region
def start_empty(world: World, node: Machine, log: str = "") -> None:
    world.say(f"replica {node} starts with empty regions of {log or 'all logs'}")
    node.stop()
    shutil.rmtree(node.disk.path / (f"data/logs/{log}" if log else "data"), ignore_errors=True)
    world.tell("node", "--create", "--join", "--no-start", at=node)
    node.start()
    world.everywhere = 0


def follow(world: World, trouble: Any) -> None:
    cure = trouble["cure"]
    log = ("--log", trouble["log"]) if trouble["log"] else ()
    node = next((each for each in world.nodes if each.number == trouble["replica"]), None)
    if re.fullmatch(r"caisson( [\w-]+)+", cure):
        world.tell(*cure.split()[1:], *log)
    elif node and "--join" in cure and trouble["cause"] != "diverged":  # that one is a breach
        start_empty(world, node, trouble["log"])
    elif node and "caisson leader transfer" in cure:
        unfit = (node, world.leader())
        world.tell("leader", "transfer", *log, "--to",
                   next(each for each in world.voters if each not in unfit))


def mend(world: World) -> None:
    """Follows the cures until the health is green."""
    def mended() -> bool:
        supervise(world)
        health = world.health()
        # The runbook gives up no region while too few other replicas are sound.
        if health["logs"] and all(log["leader"] for log in health["logs"]):
            for node in world.nodes:
                if node.exit_code() in (DAMAGED, AMNESIA):
                    start_empty(world, node)
            for trouble in health["troubles"]:
                follow(world, trouble)
        return bool(health["level"] == "green")

    # `mended` tells the health from before its cures, which take long with many logs.
    if not within(RETURN_S, mended) and world.health()["level"] != "green":
        raise Breach(Promise.SLIP, f"the cures do not help. Troubles: {world.troubles()}")


def insist(world: World, *words: object) -> None:
    """Repeats a command of the runbook, which has to work once no fault is left."""
    if not within(RETURN_S, lambda: world.tell(*words)):
        raise Breach(Promise.SLIP, f"caisson {' '.join(map(str, words))} fails again and again. "
                                   f"Troubles: {world.troubles()}")
