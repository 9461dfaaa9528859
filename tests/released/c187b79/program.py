# SPDX-License-Identifier: BSD-3-Clause
"""A program written against c187b790: the Python package, with and without asyncio.

    program.py write|check CLIENT.TOML FACTS    of the running cluster F, or of a restore of B
    program.py mirror CLIENT.TOML               of the running mirror M

`write` made F and the file FACTS. `check` finds all of it again, adds to it, and prints "ok".
"""
import asyncio
import datetime
import os
import subprocess
import sys
import time

import caisson
import caisson.aio

BINARY_KEY = b"\x00\xff\n"


def payload(n):
    return b"%01000d" % n


def expect(got, wanted):
    if got != wanted:
        raise AssertionError(f"{got!r:.200} is not {wanted!r:.200}")


def raises(kind, call):
    try:
        call()
    except kind as error:
        return error
    raise AssertionError(f"no {kind.__name__}")


def write(client, directory, file):
    log = client.log("main")
    positions = log.append_many(map(payload, range(1, 1001)))
    time.sleep(2)
    facts = {"time": int(time.time())}  # between the entries 1000 and 1001
    time.sleep(1)
    positions += log.append_many(map(payload, range(1001, 1501)))
    facts["named"] = log.append(payload(1501), name="order 17")
    for words in (["kill", "--replica", "leader"], ["start"]):
        subprocess.run(["caisson", "cluster", *words, "--dir", directory], check=True,
                       stdout=subprocess.DEVNULL)
    log.append_many(map(payload, range(1502, 2999)))
    log.append_batch([payload(2999), payload(3000)])
    with log.follow(positions[699]) as entries:
        facts["seen_term"], facts["seen_position"] = next(entries).token
    time.sleep(2)
    facts["trimmed"] = positions[499]
    log.trim(facts["trimmed"])

    with client.log("map").map() as settings:
        for n in range(300):  # enough for several snapshots
            settings.put(f"key/{n % 20}", payload(n))
        settings.put(BINARY_KEY, bytes(range(256)))
        settings.increment("visits", 41)
        facts["version"] = settings.put("rooms/7", b"ada")
        settings.transact(caisson.Transaction().erase("rooms/7").put("rooms/9", b"ada"))

    lock = client.log("locks").coordinator().session(ttl=2).lock("report")
    facts["lock_term"], facts["lock_position"] = lock.token
    with open(file, "w") as out:
        out.writelines(f"{name} {value}\n" for name, value in facts.items())
    os._exit(0)  # the lock stays with a dead holder


def check_log(log, facts):
    with log.follow() as entries:
        old = [entries.poll(30) for _ in range(2500)]
        expect(entries.seen, old[-1].token)
    expect([entry.payload for entry in old], [payload(n) for n in range(501, 3001)])
    expect(old[0].term < old[-1].term, True)
    expect(log.marks().trimmed, facts["trimmed"])
    expect(raises(caisson.Trimmed, lambda: log.read(facts["trimmed"])).code, caisson.Code.TRIMMED)
    with log.follow(seen=caisson.Token(facts["seen_term"], facts["seen_position"])) as entries:
        expect(next(entries).payload, payload(701))
    then = datetime.datetime.fromtimestamp(facts["time"], datetime.timezone.utc)
    with log.follow(log.position_at(then), name="check") as entries:
        expect(next(entries).payload, payload(1001))
    expect(log.append_once("order 17", payload(1501)), (facts["named"], False))
    expect(raises(caisson.NameReused, lambda: log.append(b"other", name="order 17")).taken, False)

    position = log.append(b"tea", durability=caisson.Durability.PERSISTED, timeout=30)
    log.wait_for(position, timeout=30)
    expect((log.read(position), log.tail() >= position), (b"tea", True))
    expect(log.read(log.append_batch([b"debit", b"credit"])), b"credit")
    expect(len(log.append_many(map(payload, range(1200)))), 1200)  # more than F's ring holds
    expect(log.read(old[0].position), payload(501))
    expect(log.status()["archive"]["segments"] > 1, True)
    with log.events() as events:
        next(event for event in events if event.kind == caisson.EventKind.LEADER and event.replica)


def check_map(settings, facts):
    with settings.watch("rooms/", since=facts["version"]) as changes:
        expect(changes.poll(30), caisson.Change(b"rooms/7", b"ada", facts["version"]))
        expect([(each.key, each.value) for each in (next(changes), next(changes))],
               [(b"rooms/7", None), (b"rooms/9", b"ada")])
    expect({key: each.value for key, each in settings.list("key/").items()},
           {b"key/%d" % n: payload(280 + n) for n in range(20)})
    expect(settings.get(BINARY_KEY), bytes(range(256)))
    expect(settings.increment("visits"), 42)
    expect(settings.compare_and_set("rooms/9", None, b"bob"), False)
    move = caisson.Transaction().if_version("rooms/9", settings.get_versioned("rooms/9").version)
    expect(settings.transact(move.put("rooms/9", b"bob").get("visits")).values[0].value, b"42")
    settings.erase("rooms/9")


def check_locks(locks, facts):
    with locks.session(ttl=30, on_lost=lambda: os._exit(1)) as session, locks.session(30) as other:
        with session.lock("report", timeout=0, outlast=True) as lock:
            expect(lock.token > caisson.Token(facts["lock_term"], facts["lock_position"]), True)
            raises(caisson.Busy, lambda: other.lock("report", timeout=0))
            expect((lock.held, session.alive, session.remaining > 0), (True, True, True))
        with session.campaign("scheduler", b"alpha:9000") as lead:
            expect(locks.await_leader("scheduler", timeout=30).token, lead.token)
        expect(locks.leader("scheduler"), None)


async def check_asyncio(configuration):
    async with await caisson.aio.connect(configuration, timeout=30, no_quorum_after=30) as client:
        log = await client.log("main")
        positions = await asyncio.gather(*(log.append(b"%d" % n) for n in range(50)))
        async with await log.follow(positions[0]) as entries:
            expect([(await anext(entries)).position for _ in positions], positions)
        async with await (await client.log("map")).map() as settings:
            async with await settings.watch("visits") as changes:
                expect(changes.initial[b"visits"].value, b"42")
                await settings.increment("visits")
                expect((await changes.poll(30)).value, b"43")
        locks = await (await client.log("locks")).coordinator()
        async with await locks.session(30) as session, await session.lock("report") as lock:
            expect(lock.held, True)


def main(mode, configuration, file=None):
    with caisson.connect(configuration, timeout=30, no_quorum_after=30) as client:
        if mode == "write":
            write(client, os.path.dirname(configuration), file)
        elif mode == "mirror":
            with client.log("main").follow() as entries:
                for n in range(1, 1601):
                    expect(entries.poll(30).payload, payload(n))
        else:
            with open(file) as lines:
                facts = {name: int(value) for name, value in map(str.split, lines)}
            check_log(client.log("main"), facts)
            with client.log("map").map() as settings:
                check_map(settings, facts)
            check_locks(client.log("locks").coordinator(), facts)
            expect(client.state().connected, True)
            asyncio.run(check_asyncio(configuration))
    raises(caisson.Closed, client.log)
    print("ok")


main(*sys.argv[1:])
