# SPDX-License-Identifier: BSD-3-Clause
"""Carries the lines of the library to the logger "caisson".

The library writes them into a pipe, from any thread and without the GIL. One thread reads the pipe.
"""
import atexit
import contextlib
import logging
import os

from ._calls import Blocking, finish
from ._threads import Background
from .errors import Code, Error

logger = logging.getLogger("caisson")
logger.addHandler(logging.NullHandler())


class _Pipe:
    def __init__(self) -> None:
        try:
            self.reading, self.writing = os.pipe()
        except OSError as error:
            raise Error(Code.IO, f"a pipe cannot be opened ({error.strerror}): raise the limit on "
                        "open files (ulimit -n)") from None
        os.set_blocking(self.writing, False)
        self.thread: Background | None = None

    def forward(self) -> None:
        rest = b""
        while read := os.read(self.reading, 1 << 16):
            *lines, rest = (rest + read).split(b"\0")
            for line in lines:
                if not line:  # from _finish()
                    return
                level = logging.INFO if b"connected to replica" in line else logging.WARNING
                logger.log(level, "%s", line.decode(errors="backslashreplace"))

    def has_ended(self) -> bool:
        return self.thread is None or not self.thread.is_awaited()

    def close(self) -> None:
        os.close(self.reading)
        os.close(self.writing)


# At most one. setdefault() decides between threads, without a lock that a fork could inherit.
_pipes: dict[None, _Pipe] = {}


def log_pipe() -> int:
    """The end of the pipe that the library writes to. It stays open as long as the process."""
    if not _pipes:
        made = _Pipe()
        if _pipes.setdefault(None, made) is made:
            made.thread = Background(made.forward, "caisson-log")
        else:
            made.close()
    return _pipes[None].writing


def _forget() -> None:
    if _pipes:
        _pipes.pop(None).close()


@atexit.register
def _finish() -> None:
    # The interpreter aborts if it ends a thread that is writing to sys.stderr.
    for pipe in _pipes.values():
        with contextlib.suppress(OSError):
            os.write(pipe.writing, b"\0")
        finish(Blocking().until(pipe.has_ended, 1.0))


os.register_at_fork(after_in_child=_forget)
