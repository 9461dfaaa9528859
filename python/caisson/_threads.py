# SPDX-License-Identifier: BSD-3-Clause
"""Threads of the operating system, also where gevent has replaced those of the standard library.

The library blocks the thread that calls it. So a greenlet leaves its calls to such a thread.
"""
import _thread
import contextlib
import importlib
import os
import sys
import threading
from collections.abc import Callable
from typing import Any

from .errors import Closed, Code, Unsupported

_without_hub: set[int] = set()  # the threads that this package has started under gevent
os.register_at_fork(after_in_child=_without_hub.clear)


def _original(module: str, name: str) -> Any:
    if monkey := sys.modules.get("gevent.monkey"):
        return monkey.get_original(module, name)
    return getattr(sys.modules[module], name)


def _thread_id() -> int:
    return int(_original("_thread", "get_ident")())


def _patched() -> bool:
    monkey = sys.modules.get("gevent.monkey")
    return monkey is not None and any(map(monkey.is_module_patched, ("threading", "socket")))


def in_greenlet() -> bool:
    """True if a wait of the caller has to let other greenlets run."""
    return "gevent.monkey" in sys.modules and _patched() and _thread_id() not in _without_hub


def refuse_eventlet() -> None:
    patcher = sys.modules.get("eventlet.patcher")
    if patcher is not None and patcher.is_monkey_patched("thread"):
        raise Unsupported(Code.UNSUPPORTED, "eventlet has replaced the threads that this package "
                          "needs: use gevent or asyncio")


def in_this_hub(work: Callable[[], object]) -> Callable[[], object]:
    """A function for any thread, which runs `work` in a new greenlet of the present thread."""
    gevent = importlib.import_module("gevent")
    loop = gevent.get_hub().loop
    return lambda: loop.run_callback_threadsafe(gevent.spawn, work)


class Bell:
    """Wakes one thread. Unlike threading.Event, a finalizer or a signal handler may ring it.

    It is no queue.SimpleQueue, whose get() in Python 3.11 may wait for ever in spite of a timeout.
    """

    def __init__(self) -> None:
        self._silent: _thread.LockType = _original("_thread", "allocate_lock")()
        self._silent.acquire()

    def ring(self) -> None:
        with contextlib.suppress(RuntimeError):  # it has rung already
            self._silent.release()

    def wait(self, seconds: float | None) -> None:
        self._silent.acquire(timeout=-1 if seconds is None else max(0.0, seconds))


class GreenBell:
    """Wakes one greenlet of the present thread. Any thread may ring it."""

    def __init__(self) -> None:
        self._loop = importlib.import_module("gevent").get_hub().loop
        self._rung = importlib.import_module("gevent.event").Event()

    def ring(self) -> None:
        self._loop.run_callback_threadsafe(self._rung.set)

    def wait(self, seconds: float) -> None:
        self._rung.wait(seconds)
        self._rung.clear()


def bell_of_caller() -> Bell | GreenBell:
    return GreenBell() if in_greenlet() else Bell()


def pause(seconds: float) -> None:
    bell_of_caller().wait(seconds)


class Background:
    """Runs `work` on a new thread, which does not delay the exit."""

    def __init__(self, work: Callable[[], object], name: str) -> None:
        if sys.is_finalizing():  # the start would wait for ever
            raise Closed(Code.CLOSED, "the interpreter is exiting: make the call earlier")
        self._id: int | None = None
        self._ended = False
        if _patched():
            started = Bell()
            _original("_thread", "start_new_thread")(self._run, (work, started))
            started.wait(None)
        else:
            threading.Thread(target=self._run, args=(work,), name=name, daemon=True).start()

    def _run(self, work: Callable[[], object], started: Bell | None = None) -> None:
        self._id = _thread_id()
        try:
            if started is not None:
                _without_hub.add(self._id)
                started.ring()
            work()
        finally:
            _without_hub.discard(self._id)
            self._ended = True

    def is_awaited(self) -> bool:
        """False after its end, and on that thread itself."""
        return not self._ended and self._id != _thread_id()
