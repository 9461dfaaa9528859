# SPDX-License-Identifier: BSD-3-Clause
"""What has to hold. The judge believes only its own record, and takes the product at its word."""
import re
import time
from pathlib import Path

from clients import CLIENT
from machine import NEEDS_OPERATOR
from promises import Breach, Promise
from record import Record, difference
from system import SLOWNESS, attempt, within
from world import World

# The longest time without a leader, or without room in a ring, that is no stop.
PAUSE_S = 25
RETURN_S = 45


def expect(condition: object, promise: Promise, what: str) -> None:
    if not condition:
        raise Breach(promise, what)


def supervise(world: World) -> None:
    """Restarts nodes as their service manager would."""
    for node in world.nodes:
        code = node.exit_code()
        if code is not None and code not in NEEDS_OPERATOR:
            expect(code > 1, Promise.MINORITY, f"node {node} has ended by itself, with {code}")
            world.say(f"node {node} has ended with {code}, and is restarted")
            node.start()


def expect_green(world: World, promise: Promise) -> None:
    def green() -> bool:
        supervise(world)
        health = world.health()
        return health["level"] == "green" and all(log["survives"] for log in health["logs"])

    if not within(RETURN_S, green):
        raise Breach(promise, f"the health is not fully green. Troubles: {world.troubles()}")


def expect_clients(world: World) -> None:
    """No client gives up before its timeout."""
    ended = [each.log for each in world.appenders if each.process.poll() is not None]
    ended += [each.log for each in world.readers if each.process.poll() is not None]
    for log in ended:
        world.breaches.append(
            Breach(Promise.MINORITY, f"{log.name} has given up: {log.read_text().strip()[-400:]}"))
    if ended:
        world.stop_clients()
        world.start_clients()


def expect_appends(world: World, promise: Promise, lines: int) -> None:
    def served() -> bool:
        for appender in world.appenders:
            appender.collect()
        return all(each.acknowledged >= each.wanted or each.process.poll() is not None
                   for each in world.appenders)

    expect_clients(world)
    for appender, share in zip(world.appenders, (1, 4)):
        appender.burst(lines // share)
    if not within(PAUSE_S, served):
        raise Breach(promise, f"appends have stopped. Troubles: {world.troubles()}")
    expect_clients(world)


def expect_entries(owed: dict[int, str], promise: Promise, place: str, *source: object) -> None:
    """Asks again after a read that fails. A read that succeeds has to be right."""
    wrong = ""

    def answered() -> bool:
        nonlocal wrong
        first = () if "--since" in source else ("--from", min(owed))
        read = attempt("caisson", "read", *source, "--positions", *first,
                       "--timeout", 10 * SLOWNESS, "--wait-for", max(owed))
        wrong = difference(owed, read.output) + ("" if read else f" ({read})")
        return bool(read)

    if owed:
        within(PAUSE_S, answered)
    expect(not wrong, promise, f"{place} {wrong}")


def expect_log(record: Record, promise: Promise) -> None:
    expect_entries(record.owed(), promise, f"log {record.log}", *CLIENT, "--log", record.log)


def expect_map(world: World, promise: Promise) -> None:
    key = f"key-{next(world.names)}"
    put = world.ask("map", "put", "--log", "map", key, key * 300, timeout_s=PAUSE_S)
    while cure := re.search(r"\(caisson (trim [^)]+)\)", put.errors):
        expect(world.tell(*cure[1].split()), Promise.SLIP, f"{cure[1]} fails")
        put = world.ask("map", "put", "--log", "map", key, key * 300, timeout_s=PAUSE_S)
    expect(put, promise, f"the map takes no write ({put})")
    world.keys[key] = int(put.output)
    listed = world.ask("map", "list", "--log", "map", timeout_s=PAUSE_S)
    lost = [key for key in world.keys if f"{key}\t{key * 300}\n" not in listed.output]
    expect(not lost, promise, f"the map lacks {lost} ({listed})")


def expect_lock(world: World, promise: Promise) -> None:
    held = attempt("caisson", "lock", *CLIENT, "--log", "locks", "--timeout", PAUSE_S * SLOWNESS,
                   "--wait", RETURN_S * SLOWNESS, "one", "--", "printenv", "CAISSON_LOCK_TOKEN")
    expect(held, promise, f"the lock cannot be taken ({held})")
    expect(held.output > world.token, promise, f"token {held.output} follows {world.token}")
    world.token = held.output


def expect_store(world: World, promise: Promise) -> None:
    """All its replicas are in step, and it counts on. A number that comes again was lost."""
    def counts() -> bool:
        assert store
        store.tend()
        return store.health()["level"] == "green" and len(store.counted()) > before

    if not (store := world.store):
        return
    store.tend()
    before = len(store.counted())
    if not within(RETURN_S, counts):
        raise Breach(promise, f"the store does not recover. Its health: {store.health()}")
    counted = store.counted()
    expect(len(counted) == len(set(counted)), promise, "the store has lost a write")


def expect_service(world: World, promise: Promise) -> None:
    """Appends go on, and everything that was acknowledged can be read."""
    expect_appends(world, promise, 20)
    for record in world.records:
        expect_log(record, promise)
    expect_map(world, promise)
    expect_lock(world, promise)


def expect_readers(world: World, promise: Promise) -> None:
    """The mirror and the following readers have the whole log."""
    owed = world.main.owed()
    if world.mirror:
        expect_entries(owed, promise, "the mirror", "--config", "mirrors/client/client.toml")
    for reader in world.readers:
        since = {at: line for at, line in owed.items() if at >= reader.first}
        if not within(PAUSE_S, lambda: not difference(since, reader.output.read_text())):
            raise Breach(promise, f"a reader {difference(since, reader.output.read_text())}")


def expect_copies(world: World, promise: Promise) -> None:
    """Each replica and each reader has the whole log."""
    owed = world.main.owed()
    for node in world.nodes:
        expect_entries(owed, promise, f"replica {node}", *CLIENT, "--replica", node)
    expect_readers(world, promise)
    world.everywhere = world.main.last()


def expect_times(world: World) -> None:
    """A read by time has the entries of its span. All clocks have to be right."""
    since_s, before = int(time.time()) - 2, world.main.last()
    expect_appends(world, Promise.MINORITY, 20)
    owed = {at: line for at, line in world.main.owed().items()
            if at > before and world.main.entries[at].acknowledged_s > since_s + 2}
    time.sleep(1.5)  # a span that ends in the future needs no search
    span = ("--since", f"@{since_s - PAUSE_S}", "--until", f"@{int(time.time())}")
    expect_entries(owed, Promise.SUCCESS, "a read by time", *CLIENT, *span)


def expect_durable(world: World, command: str) -> None:
    """Cuts the power of the operator's disk. Puts back what is lost, so that the run can go on."""
    def files() -> dict[Path, bytes]:
        # A lock holds only the id of a process.
        return {path: path.read_bytes() for path in world.desk.path.rglob("*")
                if path.is_file() and path.name != "lock"}

    before = files()
    world.desk.cut_power(0)
    world.desk.restore_power()
    after = files()
    lost = [path for path in before if after.get(path, b"") != before[path]]
    for path in lost:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.touch(0o600)
        path.write_bytes(before[path])
    world.desk.flush()
    if lost:
        world.breaches.append(Breach(
            Promise.SUCCESS, f"a power cut after {command} costs {len(lost)} files: {lost[0]}"))
