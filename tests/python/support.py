# SPDX-License-Identifier: BSD-3-Clause
"""Clusters, threads, signals and child programs for the tests."""
import contextlib
import inspect
import os
import signal
import subprocess
import sys
import textwrap
import threading
import time
from concurrent.futures import Future, wait

import pytest

PATIENCE = 30 * int(os.environ.get("CAISSON_TEST_SLOWNESS", 1))
# A wait that was told to end has ended by then, also on a busy machine. Usual timeouts are 10 s.
PROMPTLY = 3
SHORT_TTL = 1.5


class Cluster:
    """Three replicas of `caisson cluster start`."""

    def __init__(self, directory, *logs):
        self.directory = directory / "D"
        self.file = self.directory / "client.toml"
        self.logs = logs

    def run(self, *arguments):
        subprocess.run([os.environ["CAISSON_PROGRAM"], "cluster", *arguments, "--dir",
                        self.directory], check=True, stdout=subprocess.DEVNULL, timeout=90)

    def __enter__(self):
        self.run("start", "--persistence", "emulated", "--ring-bytes", "4MiB",
                 "--logs", *self.logs)
        return self

    def __exit__(self, *exception):
        self.run("stop")

    def kill_leader(self, log):
        self.run("kill", "--replica", "leader", "--log", log)

    def kill_all(self):
        for replica in "123":
            self.run("kill", "--replica", replica)

    def heal(self):
        self.run("start")


def in_thread(work, *arguments, **keywords):
    """Returns a Future. A thread that hangs does not keep pytest from ending."""
    future = Future()

    def run():
        try:
            future.set_result(work(*arguments, **keywords))
        except BaseException as error:
            future.set_exception(error)
    threading.Thread(target=run, daemon=True).start()
    return future


def in_threads(count, work):
    return [each.result(PATIENCE) for each in [in_thread(work, n) for n in range(count)]]


def waiting(work, *arguments, **keywords):
    """As in_thread(), for a call that has to wait."""
    future = in_thread(work, *arguments, **keywords)
    assert not wait([future], 0.1).done
    return future


def short_session(client, **keywords):
    """Its connections are made first, because on a busy machine they would use up the lease."""
    locks = client.log("locks").coordinator()
    with locks.session(60) as first:
        first.lock(str(first.id))
    return locks.session(SHORT_TTL, **keywords)


def eventually(holds):
    end = time.monotonic() + PATIENCE
    while not holds():
        assert time.monotonic() < end
        time.sleep(0.005)


@contextlib.contextmanager
def signalled(handler=signal.default_int_handler, after=0.08):
    """Runs `handler` as that of a signal during the block, which must then end promptly."""
    before = signal.signal(signal.SIGALRM, handler)
    began = time.monotonic()
    signal.setitimer(signal.ITIMER_REAL, after)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        signal.signal(signal.SIGALRM, before)
    assert time.monotonic() - began < after + PROMPTLY


def assert_ctrl_c_ends(work):
    with signalled(), pytest.raises(KeyboardInterrupt):
        work()


def program(cluster, text, first=""):
    """Starts a Python program that has `caisson`, short_session(), and `client` connected."""
    head = (f"{first}import os, sys, threading, time, caisson\nSHORT_TTL = {SHORT_TTL}\n"
            f"{inspect.getsource(short_session)}client = caisson.connect(sys.argv[1])\n")
    return subprocess.Popen([sys.executable, "-c", head + textwrap.dedent(text), cluster.file],
                            text=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE)


def ending_of(process):
    """The exit code, the output and the errors."""
    try:
        output, errors = process.communicate(timeout=PATIENCE)
    finally:
        process.kill()
    return process.returncode, output, errors
