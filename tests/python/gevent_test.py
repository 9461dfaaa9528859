# SPDX-License-Identifier: BSD-3-Clause
"""Programs whose threads are greenlets."""
import sys
import types

import pytest

import caisson
from support import PATIENCE, ending_of, program

PATCH = "import gevent.monkey; gevent.monkey.patch_all()\n"


@pytest.mark.parametrize("first", [PATCH, "import caisson\n" + PATCH], ids=["early", "late"])
def test_waits_let_other_greenlets_run(cluster, key, first):
    assert ending_of(program(cluster, f"""
        log, table = client.log(), client.log("map").map()
        locks = client.log("locks").coordinator()
        holder, other, killed = (locks.session(60) for _ in range(3))
        lock, tail = holder.lock({key}), log.tail()
        with gevent.Timeout(0.1, False):
            killed.lock({key})
        waits = [gevent.spawn(*call) for call in [
            (next, log.follow(tail + 1)), (next, table.watch({key})), (log.wait_for, tail + 50),
            (other.lock, {key}), (locks.await_leader, {key}), (holder.wait_ended,)]]
        print(gevent.wait(waits, timeout=0.2))
        appends = [gevent.spawn(log.append, b"") for _ in range(50)]
        print(len({{each.get() for each in appends}}), len(log.append_many([b""] * 100)))
        table.put({key}, b"")
        other.campaign({key}, b"")
        holder.close()
        print(len(gevent.joinall(waits, timeout={PATIENCE}, raise_error=True)))
        """, first)) == (0, "[]\n50 100\n6\n", "")


def test_session_outlasts_a_blocked_hub_and_reports_its_loss_there(cluster):
    assert ending_of(program(cluster, f"""
        import gevent.event
        told = gevent.event.AsyncResult()
        locks = client.log("locks").coordinator()
        session = locks.session(4, on_lost=lambda: told.set(threading.get_native_id()))
        gevent.monkey.get_original("time", "sleep")(4.5)
        print(session.alive)
        caisson._native.session_close(locks._queues.commands, session.id)
        print(told.get(timeout={PATIENCE}) == os.getpid())
        """, PATCH)) == (0, "True\nTrue\n", "")


def test_eventlet_is_refused_by_name(cluster, monkeypatch):
    patcher = types.SimpleNamespace(is_monkey_patched=lambda module: module == "thread")
    monkeypatch.setitem(sys.modules, "eventlet.patcher", patcher)
    with pytest.raises(caisson.Unsupported, match="eventlet"):
        caisson.connect(cluster.file)
