# SPDX-License-Identifier: BSD-3-Clause
"""A rolling upgrade beside the steps of a run, and the rise of the format level at its end.

An older release founds the cluster. After that, every node that starts runs this release. So the
last older node may go in the middle of a fault or a chore, and the level rises there.
"""
from judge import RETURN_S, expect, expect_appends, expect_green
from machine import Machine
from promises import Promise
from system import within
from world import World

# A node of 0.2.0 does not report its level.
OLDER_LEVEL = 2


def levels(world: World) -> set[int]:
    replicas = world.ask("status", "--json").json().get("replicas", [])
    return {log.get("format_level", OLDER_LEVEL)
            for replica in replicas for log in replica.get("logs", [])}


def upgrade(world: World, node: Machine) -> None:
    expect(within(RETURN_S, lambda: world.may_stop(node)), Promise.GREEN,
           f"node {node} may not stop for its upgrade")
    node.stop()
    expect_appends(world, Promise.GREEN, 20)
    node.start()
    expect_green(world, Promise.MINORITY)


def begin(world: World) -> None:
    """Leaves one or two nodes of the older release."""
    for node in world.nodes:
        node.older = None
    for node in world.chance.sample(world.nodes, len(world.nodes) - world.chance.choice((1, 2))):
        upgrade(world, node)
    expect(levels(world) == {OLDER_LEVEL}, Promise.SUCCESS,
           "the format level has risen beside an older node")


def finish(world: World) -> None:
    for node in world.nodes:
        if node.runs_older:
            upgrade(world, node)
    expect(within(RETURN_S, lambda: min(levels(world), default=0) > OLDER_LEVEL), Promise.MINORITY,
           "the format level does not rise after the last upgrade")
