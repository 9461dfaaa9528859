# SPDX-License-Identifier: BSD-3-Clause
"""Many calls at once: their time limits, their threads, and their open files."""
import asyncio
import math
import os
import threading
import time

import pytest

import caisson
import caisson.aio
from support import PATIENCE, ending_of, eventually, in_thread, in_threads, program, waiting


def open_files():
    return len(os.listdir("/proc/self/fd"))


def run(work):
    asyncio.run(asyncio.wait_for(work(), 3 * PATIENCE))


async def until(holds):
    while not holds():
        await asyncio.sleep(0.01)


def test_long_waits_share_threads_and_files_and_keep_their_places(cluster, key):
    @run
    async def _():
        async with await caisson.aio.connect(cluster.file, timeout=PATIENCE) as client:
            log, locks = await client.log(), await (await client.log("locks")).coordinator()
            holder, waiter, late = [await locks.session(600) for _ in range(3)]
            names = [key + b"%d" % n for n in range(150)]
            files, threads = open_files(), threading.active_count()
            held = await asyncio.gather(*map(holder.lock, names))
            waits = asyncio.gather(*map(waiter.lock, names))
            leaders = asyncio.gather(*(locks.await_leader(key) for _ in names))
            await asyncio.sleep(0)
            await until(lambda: threading.active_count() <= threads + 1)
            assert open_files() < files + 40
            tail = await log.tail()
            commits = asyncio.gather(*(log.wait_for(tail + 50 + n) for n in range(150)))
            await asyncio.sleep(0)
            await until(lambda: threading.active_count() <= threads + 2)
            assert not (waits.done() or leaders.done() or commits.done())

            await held[-1].release()
            with pytest.raises(caisson.Busy, match=str(waiter.id)):
                await late.lock(names[-1], timeout=0)
            await asyncio.gather(*(lock.release() for lock in held))
            assert all(new.token > old.token for new, old in zip(await waits, held))
            lead = await late.campaign(key, b"late")
            assert {leader.token for leader in await leaders} == {lead.token}
            await log.append_many([b""] * 200)
            await commits


def test_time_counts_from_the_call_and_threads_are_bounded(fragile):
    @run
    async def _():
        async with await caisson.aio.connect(fragile.file, timeout=4) as client:
            log, table = await client.log(), await (await client.log("map")).map()
            session = await (await (await client.log("locks")).coordinator()).session(600)
            held = [await session.lock(f"crowd {n}") for n in range(100)]
            fragile.kill_all()
            began, threads = time.monotonic(), threading.active_count()
            calls = asyncio.gather(*(call for n, lock in enumerate(held) for call in (
                log.append_once(str(n), b"", timeout=1), log.tail(), table.get("a"), lock.release(),
                log.wait_for(1 << 40, timeout=1), session.lock(str(n), timeout=1))),
                return_exceptions=True)
            await asyncio.sleep(0)
            assert threading.active_count() < threads + 64
            errors = await calls
            assert time.monotonic() - began < PATIENCE / 2  # 32 at a time would need 50 s
            assert set(map(type, errors)) <= {caisson.TimedOut, caisson.NoQuorum}
            assert not any(error.taken for error in errors)
            fragile.heal()
            assert (await session.lock("crowd 99")).held


def test_streams_are_bounded_and_idle_ones_are_closed(client, monkeypatch):
    monkeypatch.setattr(caisson._appending, "STREAMS_MAX", 4)
    monkeypatch.setattr(caisson._appending, "IDLE_SECONDS", 0.2)
    log, inside, go_on = client.log(), threading.Barrier(5), threading.Event()

    def slowly():
        inside.wait(PATIENCE)
        go_on.wait(PATIENCE)
        yield b"slow"
    slow = [in_thread(log.append_many, slowly()) for _ in range(4)]
    inside.wait(PATIENCE)
    with pytest.raises(TimeoutError, match="earlier calls") as caught:
        log.append(b"crowded out", timeout=0.05)
    assert not caught.value.taken
    patient = waiting(log.append, b"patient", timeout=math.inf)
    go_on.set()
    assert all(each.result(PATIENCE) for each in [*slow, patient])
    assert len(set(in_threads(20, lambda _: log.append(b"")))) == 20
    eventually(lambda: sum(each.log == "main" for each in client.state().connections) == 1)


@pytest.mark.parametrize("left", [0, 3])  # three files are a connection without its socket
def test_lack_of_files_is_named_and_ends_no_session(cluster, key, left):
    assert ending_of(program(cluster, f"""
        import contextlib, resource
        log = caisson.connect(sys.argv[1], timeout=3).log("locks")
        session, fresh = log.coordinator().session(6), log.coordinator().session(6)
        own, freed = session.lock({key}), session.lock({key} + b"freed")
        holder = client.log("locks").coordinator().session(60).lock({key} + b"held")
        feeds = [log.events() for _ in range(4)]  # they take the idle connections
        resource.setrlimit(resource.RLIMIT_NOFILE, (200, 200))
        files = []
        with contextlib.suppress(OSError):
            while True:
                files.append(os.dup(1))
        for _ in range({left}):
            os.close(files.pop())
        end = time.monotonic() + 7
        named = 0
        for call in (log.coordinator, lambda: fresh.lock("a"),
                     lambda: session.lock({key} + b"held", timeout=10)):
            try:
                call()
            except caisson.Error as error:
                named += "open files" in error.message
        print(named >= {2 if left else 3})  # a connection that ends may free a fourth file
        freed.release()
        session.wait_ended(max(0, end - time.monotonic()))
        for file in files:
            os.close(file)
        holder.release()
        print(own.held, fresh.lock({key} + b"held").held)
        """)) == (0, "True\nTrue True\n", "")


def test_cancelled_command_is_withdrawn_only_after_it_was_sent(cluster, key, monkeypatch):
    enqueue, inside, sent = caisson._native.enqueue, threading.Event(), threading.Event()

    def late(*arguments):
        monkeypatch.undo()
        inside.set()
        time.sleep(0.3)
        answer = caisson._native.Scope().run(lambda: enqueue(*arguments))
        sent.set()
        return answer

    @run
    async def _():
        async with await caisson.aio.connect(cluster.file) as client:
            locks = await (await client.log("locks")).coordinator()
            first, second = await locks.session(600), await locks.session(600)
            monkeypatch.setattr(caisson._native, "enqueue", late)
            task = asyncio.create_task(first.lock(key))
            await until(inside.is_set)
            if not task.cancel():
                await task.result().release()
            await until(sent.is_set)
            assert (await second.lock(key, timeout=PATIENCE)).held and first.alive
