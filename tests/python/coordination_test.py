# SPDX-License-Identifier: BSD-3-Clause
"""Sessions, locks and elections."""
import signal
import threading
import time

import pytest

import caisson
from support import (PATIENCE, PROMPTLY, SHORT_TTL, assert_ctrl_c_ends, ending_of, eventually,
                     in_threads, program, short_session, waiting)


@pytest.mark.parametrize("sessions", [1, 3])
def test_lock_excludes_and_its_tokens_grow(locks, key, sessions):
    opened = [locks.session() for _ in range(sessions)]
    steps = []

    def work(number):
        for _ in range(10):
            with opened[number % sessions].lock(key) as lock:
                steps.append(lock.token)
                time.sleep(0.001)
                steps.append(lock.token)
    in_threads(3, work)
    assert steps == sorted(steps) and len(set(steps)) == 30


def test_busy_lock_is_refused_and_leaves_no_waiter(locks, key):
    holder, other = locks.session(), locks.session()
    with holder.lock(key) as lock:
        assert lock.held
        with pytest.raises(caisson.Busy, match=str(holder.id)):
            other.lock(key, timeout=0.02)
        with pytest.raises(caisson.Busy, match="itself"):
            holder.lock(key)
    assert not lock.held
    lock.release()
    assert holder.lock(key, timeout=0).held


def test_old_copy_of_the_lookout_grants_no_lock(locks, key):
    first, second = locks.session(60), locks.session(60)
    with first.lock(key):
        with pytest.raises(caisson.Busy):
            second.lock(key, timeout=0.5)
        eventually(lambda: all(each.name != "caisson-lookout" for each in threading.enumerate()))
    with second.lock(key):
        poll = caisson._native.coordinator_poll
        with pytest.MonkeyPatch.context() as patch, pytest.raises(caisson.Busy):
            patch.setattr(caisson._native, "coordinator_poll",
                          lambda *arguments: time.sleep(0.2) or poll(*arguments))
            first.lock(key, timeout=0.5)


def test_ctrl_c_takes_the_session_out_of_the_queue(locks, key):
    holder, interrupted = locks.session(60), locks.session(60)
    with holder.lock(key):
        assert_ctrl_c_ends(lambda: interrupted.lock(key))
    with holder.lock(key, timeout=PROMPTLY):
        assert interrupted.alive
    assert interrupted.lock(key, timeout=PROMPTLY).held


def test_session_renews_itself_while_another_thread_waits(client, locks, key):
    other, holder = locks.session(), short_session(client)
    with holder.lock(key):
        with pytest.raises(caisson.Busy):
            other.lock(key, timeout=SHORT_TTL * 1.2)
        assert 0 < holder.remaining <= SHORT_TTL


def test_lease_counts_from_the_sending_of_a_renewal(client, monkeypatch):
    renew, left = caisson._native.session_renew, []

    def with_late_reply(handle, number):
        if number == session.id:
            left.append(session.remaining)
        renew(handle, number)
        time.sleep(SHORT_TTL * 0.4)
    session = short_session(client)
    monkeypatch.setattr(caisson._native, "session_renew", with_late_reply)
    eventually(lambda: len(left) >= 2)
    assert 0 < left[1] <= SHORT_TTL * 0.6


def test_close_ends_a_wait_for_a_lock(locks, key):
    holder, other = locks.session(), locks.session(60)
    with holder.lock(key):
        wait = waiting(other.lock, key)
        other.close()
        assert isinstance(wait.exception(PROMPTLY), caisson.Closed)
    assert other.wait_ended(0) and not holder.wait_ended(0.01)


def test_locks_are_free_after_close_garbage_collection_and_exit(cluster, locks, key):
    with caisson.connect(cluster.file) as client:
        lock = client.log("locks").coordinator().session(60).lock(key)
    assert not lock.held
    locks.session(60).lock(key, timeout=PROMPTLY)
    assert ending_of(program(cluster, f"""
        lock = client.log("locks").coordinator().session(60).lock({key}, timeout={PROMPTLY})
        """)) == (0, "", "")
    assert locks.session().lock(key, timeout=PROMPTLY).held


def test_paused_holder_is_fenced_and_learns_it(cluster, locks, key):
    holder = program(cluster, f"""
        told = threading.Event()
        session = short_session(client, on_lost=told.set)
        try:
            with session.lock({key}) as lock:
                print(*lock.token, flush=True)
                told.wait()
                print(lock.held)
        except caisson.LeaseLost as error:
            print(error.code.name)
        """)
    try:
        token = caisson.Token(*map(int, holder.stdout.readline().split()))
        holder.send_signal(signal.SIGSTOP)
        assert locks.session().lock(key, timeout=PATIENCE).token > token
    finally:
        holder.send_signal(signal.SIGCONT)
        assert ending_of(holder) == (0, "False\nFENCED\n", "")


def test_short_lived_program_outlasts_a_killed_holder(cluster, client, key):
    assert ending_of(program(cluster, f"""
        lock = short_session(client).lock({key})
        os.kill(os.getpid(), 9)
        """))[0] == -signal.SIGKILL
    assert client.log("locks").coordinator().session().lock(key, timeout=0, outlast=True).held


def test_next_candidate_leads_after_a_resignation(locks, key):
    first, second = locks.session(), locks.session()
    assert locks.leader(key) is None
    with first.campaign(key, b"alpha") as lead, second.lock(key):
        assert locks.leader(key) == locks.await_leader(key) == (b"alpha", lead.token, first.id)
        with pytest.raises(caisson.TimedOut):
            locks.await_leader(key, after=lead.token, timeout=0.02)
        candidate = waiting(second.campaign, key, b"beta")
        observer = waiting(locks.await_leader, key, after=lead.token)
    assert observer.result(PATIENCE) == (b"beta", candidate.result(PATIENCE).token, second.id)
