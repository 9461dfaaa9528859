# SPDX-License-Identifier: BSD-3-Clause
"""Failovers, and a cluster that does not answer."""
import asyncio
import math
import threading
import time
from itertools import islice

import pytest

import caisson
import caisson.aio
from support import PATIENCE, PROMPTLY, SHORT_TTL, assert_ctrl_c_ends, in_thread, short_session


def test_failover_loses_and_repeats_nothing(fragile):
    def source():
        for n in range(6000):
            if n == 3000:
                fragile.kill_leader("main")
            yield b"%d" % n
    with caisson.connect(fragile.file) as client:
        log = client.log()
        entries = log.follow(log.tail() + 1)
        lock = client.log("locks").coordinator().session().lock("kept")
        positions = log.append_many(source())
        assert [(each.position, int(each.payload)) for each in islice(entries, 6000)] == list(
            zip(positions, range(6000), strict=True))
        assert client.state().reconnections > 0 and lock.held
        lock.release()


def test_silence_is_reported_and_all_objects_go_on_afterwards(fragile, caplog):
    with caisson.connect(fragile.file, no_quorum_after=0.2) as client:
        log, table = client.log(), client.log("map").map()
        feeds = [log.follow(log.append(b"x") + 1), table.watch("after")]
        told = threading.Event()
        session = short_session(client, on_lost=told.set)
        lock = session.lock("lost")
        locks = client.log("locks").coordinator()
        fragile.kill_all()
        killed = time.monotonic()
        assert session.remaining <= SHORT_TTL

        with pytest.raises(caisson.TimedOut) as caught:
            log.append(b"open", name="open", timeout=0.1)
        assert caught.value.taken
        with pytest.raises(caisson.NoQuorum) as caught:
            log.append(b"never", timeout=0.1)
        assert not caught.value.taken
        for call in [*(feed.__next__ for feed in feeds), lambda: log.wait_for(1 << 40),
                     lambda: caisson.connect(fragile.file, timeout=0.1)]:
            with pytest.raises(caisson.NoQuorum, match="127.0.0.1"):
                call()
        assert not client.state().connected and client.state().last_problem
        asked = time.monotonic()
        with pytest.raises((caisson.NoQuorum, caisson.TimedOut)):
            locks.await_leader("nobody", timeout=0)
        assert time.monotonic() - asked < client.timeout

        time.sleep(max(0, killed + SHORT_TTL - time.monotonic()))
        assert not lock.held and told.wait(PROMPTLY)
        with pytest.raises(caisson.LeaseLost, match="no renewal"):
            lock.release()
        assert any(record.levelname == "WARNING" for record in caplog.records)

        fragile.heal()
        position = log.append(b"open", name="open")
        version = table.put("after", b"x")
        end = time.monotonic() + PATIENCE
        found = []
        for feed in feeds:
            while time.monotonic() < end:
                try:
                    found.append(next(feed))
                    break
                except caisson.NoQuorum:
                    pass
        assert (found[0].position, found[1].version) == (position, version)
        assert not session.alive


def test_ctrl_c_and_close_end_every_call_on_a_dead_cluster(fragile):
    with caisson.connect(fragile.file, timeout=60, no_quorum_after=math.inf) as client:
        log, table = client.log(), client.log("map").map()
        locks = client.log("locks").coordinator()
        session = locks.session(60)
        lock = session.lock("held")
        log.append(b"x")
        fragile.kill_all()
        calls = [lambda: log.append(b"x"), lambda: log.append_many([b"x"]), lambda: log.read(2),
                 log.follow, log.events, log.status, log.marks, log.tail, log.map,
                 lambda: log.trim(2), lambda: client.log("other"), lambda: table.put("a", b""),
                 lambda: table.get("a"), lambda: locks.leader("a"), lambda: session.lock("a")]
        for call in [*calls, lock.release, lambda: caisson.connect(fragile.file)]:
            assert_ctrl_c_ends(call)
        waits = [in_thread(call) for call in calls]
        time.sleep(0.1)
        assert not any(wait.done() for wait in waits)
        assert_ctrl_c_ends(lambda: table.get("behind other threads"))
    for wait in waits:
        assert isinstance(wait.exception(PROMPTLY), caisson.Closed)


def test_asyncio_survives_a_failover_and_reports_silence(fragile):
    async def main():
        async with await caisson.aio.connect(fragile.file, no_quorum_after=1) as client:
            log = await client.log()
            entries = await log.follow(await log.append(b"first") + 1)
            appends = asyncio.gather(*(log.append(b"%d" % n) for n in range(500)))
            await asyncio.sleep(0)
            fragile.kill_leader("main")
            assert await appends == [(await anext(entries)).position for _ in range(500)]
            fragile.heal()
            fragile.kill_all()
            with pytest.raises(caisson.TimedOut) as caught:
                await log.append(b"open", timeout=0.1)
            assert caught.value.taken
            with pytest.raises(caisson.NoQuorum):
                await log.append(b"never", timeout=0.1)
            with pytest.raises(caisson.NoQuorum):
                await anext(entries)
    asyncio.run(asyncio.wait_for(main(), PATIENCE))
