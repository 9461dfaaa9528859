# SPDX-License-Identifier: BSD-3-Clause
"""caisson.aio."""
import asyncio
import inspect
import threading

import pytest

import caisson
import caisson.aio
from support import PATIENCE, PROMPTLY, eventually


@pytest.fixture
def run(cluster):
    """As a decorator, runs a coroutine function with a client. A failed callback is a failure."""
    async def connected(work):
        troubles = []
        asyncio.get_running_loop().set_exception_handler(lambda _, what: troubles.append(what))
        async with asyncio.timeout(PATIENCE), await caisson.aio.connect(cluster.file) as client:
            await work(client)
        assert troubles == []
    return lambda work: asyncio.run(connected(work))


async def waiting(call):
    task = asyncio.ensure_future(call)
    await asyncio.sleep(0.1)
    assert not task.done()
    return task


def calling_threads():
    return [each for each in threading.enumerate() if each.name == "caisson-call"]


@pytest.mark.parametrize("name", sorted(set(caisson.aio.__all__) - {"connect"}))
def test_class_has_the_calls_of_the_blocking_one(name):
    def calls(kind):
        return {name: list(inspect.signature(call).parameters) if callable(call) else None
                for name, call in inspect.getmembers(kind) if not name.startswith("_")}
    assert calls(getattr(caisson.aio, name)) == calls(getattr(caisson, name))


def test_appends_and_readers_wait_without_threads(run):
    @run
    async def _(client):
        log = await client.log()
        entries = await log.follow(await log.append(b"first") + 1)
        reader = await waiting(anext(entries))
        # More appends than a stream has room for.
        appends = asyncio.gather(*(log.append(b"%d" % n) for n in range(4500)))
        await asyncio.sleep(0)
        assert calling_threads() == []
        positions = await appends
        read = [await reader] + [await anext(entries) for _ in range(4499)]
        assert [(each.position, int(each.payload)) for each in read] == list(
            zip(positions, range(4500)))
        assert entries.seen == read[-1].token and await entries.poll(0.02) is None


def test_refusal_of_one_append_fails_no_other(run, key):
    @run
    async def _(client):
        log = await client.log()
        start = await log.append(b"tea", name=key)
        results = await asyncio.gather(
            log.append(b"a"), log.append(b"coffee", name=key), log.append(bytes(4 << 20)),
            log.append("text"), log.append_batch([b"b", b"c"]), return_exceptions=True)
        assert list(map(type, results)) == [int, caisson.NameReused, caisson.TooLarge, TypeError,
                                            int]
        entries = await log.follow(start + 1)
        assert [(await anext(entries)).payload for _ in range(3)] == [b"a", b"b", b"c"]


def test_other_calls_of_a_log_work(run):
    @run
    async def _(client):
        log = await client.log()
        positions = await log.append_many(b"%d" % n for n in range(6000))
        assert len(positions) == 6000 and await log.read(positions[-1]) == b"5999"
        await log.wait_for(positions[-1])
        assert await log.tail() >= positions[-1] <= (await log.marks()).committed
        async with await log.events() as events:
            assert (await anext(events)).replica == (await log.status())["leader"]
        await log.trim(await log.trimmable())
        assert client.state().connected


def test_map_and_watch_work(run, key):
    @run
    async def _(client):
        async with await (await client.log("map")).map() as table:
            watch = await table.watch(key)
            (await waiting(anext(watch))).cancel()
            version = await table.put(key, b"1")
            assert await anext(watch) == (key, b"1", version)
            assert await table.compare_and_set(key, b"1", b"2")
            assert sorted(await asyncio.gather(*(table.increment(key) for _ in range(50)))) == list(
                range(3, 53))
            assert await table.list(key) == {key: await table.get_versioned(key)}
            await table.erase(key)
            assert await table.get(key) is None


def test_cancelled_lock_leaves_the_queue_and_its_thread_ends(run, key):
    @run
    async def _(client):
        locks = await (await client.log("locks")).coordinator()
        holder, other = await locks.session(60), await locks.session(60)
        async with await holder.campaign(key, b"alpha") as lead:
            assert (await locks.await_leader(key)).token == lead.token
            for call in other.campaign(key, b"beta"), locks.await_leader(key, after=lead.token):
                (await waiting(call)).cancel()
            await asyncio.sleep(0)
            eventually(lambda: calling_threads() == [])
        async with await holder.campaign(key, b"again", timeout=PROMPTLY):
            assert (await locks.leader(key)).value == b"again" and other.alive


def test_close_ends_the_waits_of_other_tasks(run):
    @run
    async def _(client):
        quiet, log = await client.log("quiet"), await client.log()
        closed, entries = await quiet.follow(), await quiet.follow()
        loop = await waiting(anext(closed, "ended"))
        await closed.close()
        assert await loop == "ended"
        session = await (await (await client.log("locks")).coordinator()).session()
        waits = [await waiting(call) for call in (anext(entries), quiet.wait_for(1000))]
        await client.close()
        for wait in [*waits, log.append(b"x"), session.lock("name")]:
            with pytest.raises(caisson.Closed):
                await wait
        assert await session.wait_ended()
