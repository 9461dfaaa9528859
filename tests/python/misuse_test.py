# SPDX-License-Identifier: BSD-3-Clause
"""No misuse crashes or hangs the interpreter."""
import copy
import errno
import gc
import math
import os
import pickle
import random
import signal

import pytest

import caisson
from support import (PATIENCE, PROMPTLY, assert_ctrl_c_ends, ending_of, eventually, in_thread,
                     program, signalled, waiting)


def open_all(client):
    """Each kind of object, with a call on it."""
    log, table = client.log("quiet"), client.log("map").map()
    locks = client.log("locks").coordinator()
    session = locks.session()
    feeds = [log.follow(), log.events(), table.watch("none")]
    return [(client, client.state), (log, log.tail), (table, table.list),
            (locks, lambda: locks.leader("none")),
            (session, lambda: session.lock("free").release()), *((it, it.poll) for it in feeds)]


def waits_of(client):
    """Calls that wait for ever."""
    quiet, locks = client.log("quiet"), client.log("locks").coordinator()
    events = quiet.events()
    while events.poll():
        pass
    return [quiet.follow().__next__, lambda: [*events], lambda: quiet.wait_for(1000),
            client.log("map").map().watch("none").__next__, lambda: locks.await_leader("none"),
            locks.session().wait_ended]


@pytest.mark.parametrize("seed", range(4))
def test_objects_end_in_any_order_and_leave_no_descriptor(cluster, client, seed):
    gc.collect()
    before = len(os.listdir("/proc/self/fd"))
    chance = random.Random(seed)
    opened = open_all(caisson.connect(cluster.file))
    chance.shuffle(opened)
    while opened:
        each, call = opened.pop()
        if hasattr(each, "close") and chance.random() < 0.5:
            each.close()
            each.close()
            with pytest.raises(caisson.Closed):
                call()
        for _, call in opened:
            try:
                call()
            except caisson.Closed:
                pass
    del each, call, _
    eventually(lambda: gc.collect() is None or len(os.listdir("/proc/self/fd")) <= before)


def test_every_object_refuses_a_copy_and_a_call_after_the_client(client):
    opened = open_all(client)
    for each, _ in opened:
        for duplicate in (pickle.dumps, copy.copy, copy.deepcopy):
            with pytest.raises(TypeError, match="cannot be pickled"):
                duplicate(each)
    log = client.log()
    client.close()
    for call in [lambda: log.append(b"x"), *(call for _, call in opened)]:
        with pytest.raises(caisson.Closed, match="client is closed") as caught:
            call()
        assert not caught.value.taken


def test_error_can_be_pickled(log):
    with pytest.raises(caisson.TooLarge) as caught:
        log.append_many([b"x", bytes(4 << 20)])
    copied = pickle.loads(pickle.dumps(caught.value))
    assert type(copied) is caisson.TooLarge and vars(copied) == vars(caught.value)


def test_timed_out_is_a_timeout_error(log):
    with pytest.raises(TimeoutError, match="^timed_out: ") as caught:
        log.wait_for(1 << 40, timeout=0)
    copied = pickle.loads(pickle.dumps(caught.value))
    assert type(copied) is caisson.TimedOut and vars(copied) == vars(caught.value)
    assert copied.errno == errno.ETIMEDOUT


def test_wrong_types_are_type_errors(cluster, log, table, locks):
    for call in [lambda: log.append("text"), lambda: log.append(5), lambda: log.append(None),
                 lambda: log.append(b"", name=5), lambda: log.append(b"", timeout="1"),
                 lambda: log.append_many(b"one"), lambda: log.append_many([b"", "text"]),
                 lambda: log.append_batch(["text"]), lambda: log.read(1.5),
                 lambda: log.follow(seen=(1,)), lambda: log.position_at(0),
                 lambda: table.put("key", "text"), lambda: table.put("key", 5),
                 lambda: table.get(None), lambda: table.transact([]),
                 lambda: table.increment("key", 1.5), lambda: locks.session(on_lost=1),
                 lambda: locks.session().campaign("name", "text"), lambda: caisson.connect(5),
                 lambda: caisson.connect(cluster.file, addresses="one"), caisson._native.Handle]:
        with pytest.raises(TypeError):
            call()


def test_numbers_out_of_range_are_invalid(cluster, log, table, locks):
    for call in [lambda: log.read(-1), lambda: log.trim(2**64), lambda: log.follow(10**400),
                 lambda: log.follow(seen=(-1, 0)), lambda: log.append(b"", timeout=-1),
                 lambda: log.tail(timeout=math.nan), lambda: log.append(b"", durability=0),
                 lambda: table.increment("key", 2**63), lambda: table.watch(since=-1),
                 lambda: locks.session(0), lambda: locks.session(math.inf),
                 lambda: caisson.connect(cluster.file, timeout=0), caisson.connect]:
        with pytest.raises(caisson.Invalid):
            call()
    assert log.append(b"x", timeout=10**400) < log.append(b"x", timeout=9e9)
    assert log.follow(2**64 - 1).poll() is None
    with pytest.raises(caisson.TooLarge), locks.session() as session:
        session.lock(bytes(1 << 20))


def test_wait_ends_if_its_time_runs_out_as_it_begins(locks):
    session = locks.session(60)
    waits = in_thread(lambda: [session.wait_ended(n * 1e-8) for n in range(3000)])
    assert not any(waits.result(PATIENCE))


def test_ctrl_c_ends_every_wait(client):
    for wait in waits_of(client):
        assert_ctrl_c_ends(wait)


def test_close_of_the_client_ends_the_waits_of_other_threads(client):
    *waits, ended = [in_thread(wait) for wait in waits_of(client)]
    with pytest.raises(TimeoutError):
        ended.result(0.2)
    client.close()
    assert all(isinstance(wait.exception(PROMPTLY), caisson.Closed) for wait in waits)
    assert ended.result(PROMPTLY)


def test_close_ends_the_loops_of_other_threads(client):
    entries = client.log("quiet").follow()
    loops = [waiting(list, entries), waiting(list, entries)]
    assert_ctrl_c_ends(entries.__next__)
    entries.close()
    assert [loop.result(PROMPTLY) for loop in loops] == [[], []]


def test_signal_handler_may_use_other_objects_and_close_any(client, log):
    entries = log.follow(log.tail() + 1)
    with signalled(lambda *_: log.append(b"handler")):
        assert next(entries).payload == b"handler"
    with signalled(lambda *_: next(entries)), pytest.raises(caisson.Busy, match="signal handler"):
        next(entries)
    with signalled(lambda *_: entries.close()):
        assert list(entries) == []
    with signalled(lambda *_: (log.tail(), client.close())), pytest.raises(caisson.Closed):
        log.wait_for(1 << 40)


def test_child_of_fork_harms_nothing_of_its_parent(cluster, key):
    assert ending_of(program(cluster, f"""
        import warnings
        warnings.simplefilter("ignore", DeprecationWarning)  # of a fork beside threads
        log, table = client.log(), client.log("map").map()
        session = client.log("locks").coordinator().session()
        entries = log.follow(log.append(b"before") + 1)
        reader = threading.Thread(target=lambda: print(next(entries).payload, flush=True))
        reader.start()
        with client, session, session.lock({key}) as lock:
            if os.fork() == 0:
                for call in [lambda: log.append(b""), entries.poll, table.list, session.check]:
                    try:
                        call()
                    except caisson.Closed as error:
                        print("fork" in error.message, lock.held)
                print(caisson.connect(sys.argv[1]).log().tail() > 0)
                sys.exit()
            print(os.wait()[1], flush=True)
            log.append(b"after")
            reader.join()
            try:
                client.log("locks").coordinator().session().lock({key}, timeout=0)
            except caisson.Busy:
                print(lock.held)
        """)) == (0, "True False\n" * 4 + "True\n0\nb'after'\nTrue\n", "")


def test_program_exits_while_daemon_threads_are_in_calls(cluster):
    text = """
        import logging
        logging.basicConfig(level=logging.INFO)
        log, table = client.log(), client.log("map").map()
        entries = client.log("quiet").follow()
        session = client.log("locks").coordinator().session()

        def repeat(call):
            try:
                while True:
                    call()
            except caisson.Closed:
                pass
        for call in 2 * [lambda: log.append(b"", name="exit"), entries.__next__, table.list,
                         lambda: session.lock("exit").release(),
                         lambda: caisson.connect(sys.argv[1])]:
            threading.Thread(target=repeat, args=[call], daemon=True).start()
        time.sleep(0.1)
        sys.exit(7)
        """
    for process in [program(cluster, text) for _ in range(2)]:
        code, _, errors = ending_of(process)
        assert code == 7 and "Traceback" not in errors, errors


def test_sigint_ends_a_program_that_waits(cluster):
    process = program(cluster, """
        import signal
        signal.signal(signal.SIGINT, signal.default_int_handler)  # a background job ignores it
        with client, client.log("quiet").follow() as entries:
            print(flush=True)
            next(entries)
        """)
    process.stdout.readline()
    process.send_signal(signal.SIGINT)
    code, _, errors = ending_of(process)
    assert code == -signal.SIGINT and errors.endswith("KeyboardInterrupt\n")
