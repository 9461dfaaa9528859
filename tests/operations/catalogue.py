# SPDX-License-Identifier: BSD-3-Clause
"""The chores that change the catalogue. chores.py explains their form."""
import shutil
import time
from pathlib import Path

from chores import Work, chore
from clients import CLIENT, PATIENT, Appender
from cures import insist
from judge import (PAUSE_S, RETURN_S, expect, expect_appends, expect_durable, expect_entries,
                   expect_green, expect_log)
from machine import cut_power
from promises import Promise
from record import Record
from system import Outcome, attempt, end, must, spawn, within
from world import LINES_OF_A_RING, World

SMALL = ("--ring-bytes", "1MiB")
DENIED_WITHIN_S = 5


def fill(world: World, log: str) -> Record:
    record = Record(log)
    appender = Appender(next(world.names), record, 0.05)
    appender.burst(world.chance.choice((20, 3 * LINES_OF_A_RING // 2)))

    def served() -> bool:
        appender.collect()
        return appender.acknowledged >= appender.wanted

    try:
        expect(within(PAUSE_S, served), Promise.SUCCESS, f"the new log {log} takes no appends")
    finally:
        appender.close()
    return record


def expect_everywhere(world: World, record: Record) -> None:
    expect_green(world, Promise.MINORITY)
    for node in world.nodes:
        expect_entries(record.owed(), Promise.SUCCESS, f"log {record.log} at replica {node}",
                       *CLIENT, "--log", record.log, "--replica", node)


def has_log(name: str) -> bool:
    listed = must("caisson", "log", "list", "--json", *CLIENT).json()["logs"]
    return any(log["name"] == name and log["phase"] == "ready" for log in listed)


def interrupt(world: World, *words: object) -> bool:
    """Kills the command, or some nodes, or cuts their power, at some step. True: it had ended."""
    command = spawn("caisson", *words, log=Path("logs/interrupted"))
    time.sleep(0.02 * 40 ** world.chance.random())
    struck = world.chance.sample(world.voters, world.chance.choice((0, 1, 1, 3, 3)))
    done = command.poll() == 0
    cut_power(struck, world.chance.choice((0, 0.5, 1)))
    end(command)
    world.say(f"caisson {' '.join(map(str, words))}: {'done' if done else 'cut short'}, and "
              f"{[node.number for node in struck]} lose their power")
    for node in struck:
        node.start()
    expect_green(world, Promise.MINORITY)
    return done


@chore
def reuse_a_name(world: World) -> Work:
    """The victim misses a creation, a removal, and a new log of the same name."""
    name = f"log-{next(world.names)}"
    if not world.tell("log", "create", name, *SMALL):
        return
    first = fill(world, name)
    if not (world.tell("log", "remove", name) and world.tell("log", "create", name, *SMALL)):
        return
    second = fill(world, name)
    yield Promise.SUCCESS
    expect_everywhere(world, second)
    insist(world, "log", "remove", name, "--i-accept-loss")
    insist(world, "log", "restore", name)
    expect_everywhere(world, first)


@chore
def enlarge_a_ring(world: World) -> Work:
    log = world.chance.choice(("main", "main", "recent", "map"))
    world.appenders[0].burst(LINES_OF_A_RING)
    if world.tell("log", "resize", log, "--ring-bytes", "2MiB"):
        expect_appends(world, Promise.SUCCESS, 3 * LINES_OF_A_RING)
        yield Promise.SUCCESS


@chore
def change_amid_power_cuts(world: World) -> Work:
    def change(verb: str, there: bool, *options: str) -> None:
        done = interrupt(world, "log", verb, name, *options, *CLIENT)
        expect(not done or has_log(name) == there, Promise.SUCCESS, f"log {verb} is undone")
        reached = within(RETURN_S, lambda: has_log(name) == there
                         or world.tell("log", verb, name, *options))
        expect(reached, Promise.MINORITY, f"log {verb} cannot be finished")

    yield Promise.SUCCESS
    expect_green(world, Promise.MINORITY)
    name = f"log-{next(world.names)}"
    change("create", True, *SMALL)
    record = fill(world, name)
    for words in (("resize", name, "--ring-bytes", "2MiB"),
                  ("set", name, "--retention-bytes", "1GiB", "--i-accept-loss"),
                  ("resize", name, "--ring-bytes", "4MiB")):
        interrupt(world, "log", *words, *CLIENT)
        insist(world, "log", *words)
        expect_log(record, Promise.SUCCESS)
    change("remove", False)
    change("restore", True)
    expect_everywhere(world, record)
    change("remove", False, "--i-accept-loss")


# Plays docs/operate/runbook.md#add-or-remove-a-node
# Plays docs/operate/runbook.md#replace-a-machine
def write_node(world: World, host: str, *options: object) -> Outcome:
    made = attempt("caisson", "member", "init", "--dir", world.files, host, *options, "--json",
                   "--timeout", 10)
    world.say(f"caisson member init {host}: {made}")
    if made:
        expect_durable(world, "member init")
    return made


# Plays docs/operate/runbook.md#add-or-remove-a-node
@chore
def grow_and_shrink(world: World) -> Work:
    number = next(world.further_machines, None)
    if number is None or not (made := write_node(world, f"m{number}")):
        return
    node = world.machine(number, Path(made.json()["directory"]))
    replica = ("--replica", made.json()["replica"])
    node.start("--create-if-empty")
    world.tell("member", "add", *replica)
    yield Promise.SUCCESS
    expect_green(world, Promise.MINORITY)
    interrupt(world, "member", "add", *replica, *CLIENT)
    insist(world, "member", "add", *replica)
    expect_entries(world.main.owed(), Promise.SUCCESS, "the new node", *CLIENT, *replica)
    interrupt(world, "member", "remove", *replica, *CLIENT)
    insist(world, "member", "remove", *replica, "--for-good")
    expect(not node.caisson("append", "--timeout", 2), Promise.SUCCESS, "a removed key works")
    node.destroy()


# Plays docs/operate/runbook.md#replace-a-machine
@chore
def replace_a_key(world: World) -> Work:
    yield Promise.SUCCESS
    expect_green(world, Promise.MINORITY)
    node = world.at_hand()[0]
    node.stop()
    shutil.rmtree(node.disk.path / "data")
    made = within(RETURN_S, lambda: write_node(world, f"m{node}", "--replaces", node))
    expect(made, Promise.MINORITY, "a machine cannot be replaced")
    expect(not node.caisson("append", "--timeout", 2), Promise.SUCCESS, "a replaced key works")
    for name in ("node.crt", "node.key"):
        shutil.copy(world.files / f"node-{node}" / name, node.home)
    world.tell("node", "--create", "--join", "--no-start", at=node)
    node.start()
    world.everywhere = 0
    insist(world, "member", "replace", "--replica", node, "--by", node)


@chore
def shut_a_client_out(world: World) -> Work:
    """It reads at the mirror, if there is one."""
    name = f"guest-{next(world.names)}"
    shutil.copytree("mirrors/client" if world.mirror else "client", name,
                    ignore=shutil.ignore_patterns("client.crt", "client.key"))
    must("caisson", "cert", "make", "--authority", world.files / "authority", "--client", name,
         "--out", f"{name}/client")
    if not world.tell("access", "grant", name, "--right", "read"):
        return
    if world.tell("access", "grant", "reader", "--right", "read"):  # the client of the mirror
        world.tell("access", "withdraw", "*")
    guest, output = ("--config", f"{name}/client.toml"), Path(name, "read")
    reader = spawn("caisson", "read", "--follow", *guest, *PATIENT, log=Path(f"logs/{name}"),
                   output=output)
    try:
        expect(within(PAUSE_S, lambda: output.stat().st_size), Promise.SUCCESS, "a grant fails")
        words = world.chance.choice((("withdraw", name), ("refuse", "--client", name),
                                     ("refuse", "--certificate", f"{name}/client.crt")))
        insist(world, "access", *words)
        time.sleep(DENIED_WITHIN_S)
        before = output.stat().st_size
        expect_appends(world, Promise.MINORITY, 20)
        yield Promise.SUCCESS
        expect_green(world, Promise.MINORITY)
        interrupt(world, "access", "grant", "other", "--right", "read", *CLIENT)
        expect(output.stat().st_size == before and not attempt("caisson", "tail", *guest),
               Promise.SUCCESS, f"a client still reads after access {words[0]}")
    finally:
        end(reader)
