# SPDX-License-Identifier: BSD-3-Clause
"""The procedures of the runbook, and the slips that people make in them.

A chore runs beside a fault until its `yield`, and is finished once the fault has passed. It yields
the promise that is at stake. A chore that ends before its `yield` was refused, or had no work.
"""
import shutil
import signal
import time
from pathlib import Path
from typing import Callable, Iterator

from clients import CLIENT, Appender
from cures import insist, mend, start_empty
from judge import (PAUSE_S, expect, expect_appends, expect_durable, expect_entries, expect_green,
                   expect_log, expect_service, expect_store)
from machine import Machine, cut_power
from promises import Breach, Promise
from record import Record
from system import attempt, end, must, spawn, within
from world import LINES_OF_A_RING, World

Work = Iterator[Promise | None]
Chore = Callable[[World], Work]
CHORES: dict[str, Chore] = {}


def chore(function: Chore) -> Chore:
    CHORES[function.__name__] = function
    return function


def stop_one(world: World) -> Machine | None:
    node = world.at_hand()[0]
    if not world.may_stop(node):
        return None
    node.stop()
    return node


# Plays docs/operate/runbook.md#move-the-lead
@chore
def move_the_lead(world: World) -> Work:
    world.tell("leader", "transfer", "--to", world.chance.choice(world.voters), timeout_s=3)
    yield None


@chore
def let_a_crowd_in(world: World) -> Work:
    crowd = [Appender(next(world.names), world.main, 0.5) for _ in range(24)]

    def served() -> bool:
        for each in crowd:
            each.collect()
        return all(each.acknowledged for each in crowd)

    try:
        expect(within(PAUSE_S, served), Promise.MINORITY, "some clients of a crowd are not served")
    finally:
        for each in crowd:
            each.close()
    yield None


# Plays docs/operate/runbook.md#restart-the-nodes-one-by-one
@chore
def restart_in_turn(world: World) -> Work:
    for node in world.at_hand():
        if not world.may_stop(node):
            return
        node.stop()
        expect_appends(world, Promise.GREEN, 20)
        node.start()
    yield None


# Plays docs/operate/runbook.md#start-a-replica-with-an-empty-region
@chore
def replace_machines(world: World) -> Work:
    """Destroys one machine after the other, as long as the health says that the logs survive it."""
    def replace(nodes: list[Machine]) -> None:
        for node in nodes:
            if not world.survives():
                return
            world.say(f"the health says that machine {node} may be destroyed, so it is")
            node.destroy()
            expect_appends(world, Promise.GREEN, 20)
            start_empty(world, node)
            insist(world, "member", "replace", "--replica", node, "--by", node)
            if world.store and not world.struck:
                world.store.tend()
            within(5, world.survives)

    replace(world.at_hand()[:1])
    yield Promise.GREEN
    expect_store(world, Promise.GREEN)
    within(PAUSE_S, world.survives)
    replace(world.at_hand())


@chore
def remove_a_voter(world: World) -> Work:
    """Beside a fault, this is the wrong one."""
    node = world.at_hand()[0]
    world.tell("member", "remove", "--fewer-voters", "--replica", node, timeout_s=5)
    yield Promise.SLIP
    insist(world, "member", "add", "--replica", node)


@chore
def make_a_learner(world: World) -> Work:
    node = world.at_hand()[0]
    removal = ("member", "remove", "--fewer-voters", "--replica", node)
    if world.may_stop(node) and world.tell(*removal):
        world.tell("member", "add", "--replica", node, "--learner")
        expect_appends(world, Promise.MINORITY, LINES_OF_A_RING)
    yield None
    insist(world, "member", "add", "--replica", node)


@chore
def replace_an_archive(world: World) -> Work:
    if node := stop_one(world):
        shutil.rmtree(node.vault.path / "archive")
        for note in node.disk.path.glob("data/logs/*/has-archive"):
            note.unlink()
        node.start()
        world.everywhere = 0
        yield Promise.GREEN


# Plays docs/operate/runbook.md#the-ring-is-full
@chore
def trim(world: World) -> Work:
    # The mirror and the readers have passed this position.
    through = world.chance.randint(0, world.everywhere // 2)
    if through > world.main.trimmed:
        world.main.trimmed = through  # also a trim that fails may take effect
        world.tell("trim", "--through", through, timeout_s=3)
        yield None


def expect_restore(world: World, backup: Path, through: int) -> None:
    restored = world.desk.path / "restored"
    persistence = ["--persistence", "disk"] if world.chance.random() < 0.5 else []
    done = attempt("caisson", "restore", "--from", backup, "--dir", restored, "--replicas", 1,
                   "--ring-bytes", "2MiB", *persistence)
    expect(done, Promise.SUCCESS, f"a backup cannot be restored ({done})")
    config = restored / "replica-1/node.toml"
    if '"disk"' in config.read_text():
        expect_durable(world, "restore")
    elif "emulated" not in done.output + done.errors:
        world.breaches.append(Breach(Promise.SUCCESS, "restore gives up the disks in silence"))
    node = spawn("caisson", "node", "--config", config, log=Path("logs/restored"))
    try:
        expect_entries({at: line for at, line in world.main.owed().items() if at <= through},
                       Promise.SUCCESS, "a restored log", "--config", restored / "client.toml")
    finally:
        end(node)
    shutil.rmtree(restored)


# Plays docs/operate/runbook.md#backups
@chore
def back_up(world: World) -> Work:
    backup = world.desk.path / "backup"
    made = world.tell("backup", "make", "--partial", "--to", backup, "--json",
                      at=world.at_hand()[0])
    if made:
        expect_durable(world, "backup make")
        if not made.json()["warnings"]:
            sound = attempt("caisson", "backup", "verify", "--from", backup, "--strict")
            expect(sound, Promise.SUCCESS, f"a new backup is not sound ({sound})")
            expect_restore(world, backup, max(world.everywhere, made.json()["logs"][0]["through"]))
        shutil.rmtree(backup)
        yield None


@chore
def back_up_an_archive(world: World) -> Work:
    if node := stop_one(world):
        backup = world.desk.path / "backup"
        made = world.tell("backup", "make", "--from-archive", "--to", backup, "--json", at=node)
        node.start()
        if made:
            expect_durable(world, "backup make")
            expect_restore(world, backup, made.json()["logs"][0]["through"])
            shutil.rmtree(backup)
        yield Promise.ONE_COPY


# Plays docs/operate/runbook.md#certificates-end
@chore
def renew_certificates(world: World) -> Work:
    must("caisson", "cert", "renew", "--dir", world.files)
    expect_durable(world, "cert renew")
    for node in world.at_hand():
        for file in (world.files / f"node-{node}").glob("*.crt"):
            shutil.copy(file, node.home)
        if world.ask("status", "--replica", node):  # SIGHUP ends a process that is just starting
            node.send(signal.SIGHUP)
    yield None


# Plays docs/operate/runbook.md#orphans
@chore
def decide_on_orphans(world: World) -> Work:
    yield Promise.SUCCESS
    for node in world.voters:
        listed = node.caisson("salvage", "list", "--log", "main", "--replica", node, "--json")
        for record in listed.json()["logs"][0]["replicas"][0].get("records", []) if listed else []:
            verb = "resubmit" if record["absent"] == record["data_entries"] > 0 else "discard"
            world.tell("salvage", verb, "--replica", node, "--record", record["record"], at=node)


def go_on_with(world: World, survivor: Machine, lost: dict[str, range]) -> None:
    """Starts it, and the clients. `lost` has the positions that the product has given up."""
    for record in world.records:
        record.give_up(lost[record.log])
    world.keys = {key: at for key, at in world.keys.items() if at not in lost["map"]}
    survivor.start()
    world.start_clients()
    if world.mirror:
        world.mirror.destroy()
        world.mirror.start()
    expect_service(world, Promise.SUCCESS)


# Plays docs/operate/runbook.md#the-old-primary-returns
# Plays docs/operate/runbook.md#a-majority-is-lost-for-good
def readmit(world: World, node: Machine, *part: str) -> None:
    if world.tell("member", "readmit", at=node):
        node.start()
    else:
        start_empty(world, node)
    insist(world, "member", "add", "--replica", node, *part)


# Plays docs/operate/runbook.md#a-majority-is-lost-for-good
@chore
def go_on_alone(world: World) -> Work:
    """All machines but one voter are given up, and return later."""
    yield Promise.SUCCESS
    survivor, *others = world.at_hand()
    # A flipped bit is repaired only once a reader or the scrubber has met it.
    expect_entries(world.main.owed(), Promise.ONE_COPY, "the survivor", *CLIENT,
                   "--replica", survivor)
    expect_green(world, Promise.MINORITY)
    away = [node for node in world.nodes if node != survivor]
    cut_power(away, 0.5)
    world.stop_clients()
    survivor.stop()
    done = world.tell("member", "recover", "--i-accept-loss", "--json", at=survivor)
    expect(done, Promise.SLIP, f"the survivor cannot go on ({done})")
    go_on_with(world, survivor, {log["log"]: range(log["adopted_through"] + 1, 1 << 63)
                                 for log in done.json()["logs"]})
    for node in others:
        readmit(world, node)
    if world.standby:
        readmit(world, world.standby, "--standby")


# Plays docs/operate/runbook.md#the-primary-is-lost
# Plays docs/operate/runbook.md#a-standby
@chore
def take_over(world: World) -> Work:
    """The voters' site is lost as soon as the fault has passed, and returns later."""
    standby = world.standby
    assert standby
    yield Promise.SUCCESS
    cut_power(world.voters, 0.5)
    world.stop_clients()
    standby.stop()
    promoted = world.tell("standby", "promote", "--i-accept-loss", "--json", at=standby)
    expect(promoted, Promise.SLIP, f"the standby cannot take over ({promoted})")
    go_on_with(world, standby, {log["log"]: range(log["loss"]["from"], log["loss"]["through"] + 1)
                                for log in promoted.json()["logs"]})
    if world.chance.random() < 0.5:
        for node in world.voters:
            node.start("--readmit")
        insist(world, "standby", "return", "--replica", standby)
        return
    for node in world.voters:
        readmit(world, node)
    insist(world, "leader", "transfer", "--to", world.voters[0])
    insist(world, "member", "remove", "--replica", standby)
    insist(world, "member", "add", "--replica", standby, "--standby")


@chore
def recover_needlessly(world: World) -> Work:
    """Lets a stale replica go on alone, while a majority answers."""
    if node := stop_one(world):
        expect_appends(world, Promise.GREEN, 20)
        recovered = world.tell("member", "recover", "--i-accept-loss", at=node)
        expect(not recovered, Promise.SLIP, "member recover overrules a majority that answers")
        node.start()
        yield Promise.SLIP


@chore
def retain_on_one_node(world: World) -> Work:
    if node := stop_one(world):
        node.set_key("main", "retention_bytes", "1 MiB")
        node.start()
        within(10, lambda: world.tell("leader", "transfer", "--to", node, timeout_s=3))
        expect_appends(world, Promise.SLIP, LINES_OF_A_RING)
        time.sleep(3)  # for a trim that must not come
        expect_log(world.main, Promise.SLIP)
        yield Promise.SLIP
        node.stop()
        node.set_key("main", "retention_bytes", None)
        node.start()


@chore
def forget_a_mount(world: World) -> Work:
    if node := stop_one(world):
        node.kill()  # its store uses that disk, too
        node.vault.unmount()
        node.start()
        if within(10, lambda: node and node.segments() and world.health()["level"] == "green"):
            world.breaches.append(Breach(
                Promise.GREEN, "a node begins its archive anew under a mount point, and is green"))
        node.stop()
        shutil.rmtree(node.vault.path / "archive", ignore_errors=True)
        node.vault.mount()
        node.start()
        yield Promise.SLIP


@chore
def forget_the_archive_key(world: World) -> Work:
    if node := stop_one(world):
        text = node.config.read_text()
        node.set_key("main", "archive", None)
        node.start()
        if within(10, lambda: node and node.runs() and world.health()["level"] == "green"):
            expect_entries(world.main.owed(), Promise.GREEN, "a node without the key archive",
                           *CLIENT, "--replica", node)
        node.stop()
        node.config.write_text(text)
        node.start()
        yield Promise.SLIP


@chore
def create_again(world: World) -> Work:
    if node := stop_one(world):
        world.tell("node", "--create", "--no-start", at=node)
        node.start()
        yield Promise.SLIP
        mend(world)


@chore
def trim_the_map(world: World) -> Work:
    world.tell("trim", "--log", "map", "--through", max(world.keys.values()), timeout_s=3)
    yield Promise.SLIP


@chore
def append_to_the_map(world: World) -> Work:
    record = Record("map")
    appender = Appender(next(world.names), record, 0.1)
    for _ in range(3):
        appender.burst(LINES_OF_A_RING // 10)
        time.sleep(1)  # a refusal is as good as an acknowledgement
        world.tell("map", "put", "--log", "map", "beside", "the lines", timeout_s=3)
    appender.close()
    try:
        expect_log(record, Promise.SLIP)
    except Breach as breach:
        world.breaches.append(breach)
    yield Promise.SLIP
