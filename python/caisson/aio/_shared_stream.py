# SPDX-License-Identifier: BSD-3-Clause
"""The stream that the appends of all tasks share, so that they are pipelined."""
import asyncio
import itertools

from .. import _native
from .._appending import OPEN_OUTCOMES, Options, failure, until
from .._basics import Deadline
from .._calls import Workers, discard
from ..errors import Code, Error, TimedOut, TooLarge, error_of
from ..values import Bytes
from ._waiting import InLoop, Reader, Waits


class _Stream:
    def __init__(self, handle: _native.Handle, waits: Waits) -> None:
        self.retired = False
        self.progress = asyncio.Event()
        self._handle = handle
        self._reader = Reader(handle, waits)
        self._tags = itertools.count()
        self._open: dict[int, asyncio.Future[int]] = {}

    def submit(self, batch: tuple[Bytes, ...], options: Options) -> asyncio.Future[int] | None:
        """None: the stream has ended, or there is no room before the next progress."""
        tag = next(self._tags)
        try:
            taken = _native.submit(self._handle, batch, options, tag)
        except Error as error:
            self.retired = not isinstance(error, TooLarge)
            self._rest_if_idle()
            if error.code == Code.BROKEN_STREAM:  # an earlier append has the cause
                return None
            raise
        self._reader.start(self._collect)
        if not taken:
            self.progress.clear()
            return None
        future = self._open[tag] = asyncio.get_running_loop().create_future()
        return future

    def _collect(self) -> None:
        try:
            for tag, code, position in _native.completions(self._handle, 0):
                self.retired |= code != Code.OK  # a refusal ends the stream
                self._settle(tag, failure(self._handle, code) if code else position)
        except Error as error:
            self.retired = True
            for tag in list(self._open):
                own = error_of(error.code, error.message)
                own.taken = error.code in OPEN_OUTCOMES
                self._settle(tag, own)
        self.progress.set()
        self._rest_if_idle()

    def _settle(self, tag: int, outcome: int | Error) -> None:
        future = self._open.pop(tag)
        if future.cancelled():
            return
        if isinstance(outcome, Error):
            future.set_exception(outcome)
        else:
            future.set_result(outcome)

    def _rest_if_idle(self) -> None:
        if not self._open:
            self._reader.stop()
            if self.retired:
                discard(self._handle.close)


class SharedStream:
    def __init__(self, log: _native.Handle, waits: Waits) -> None:
        self._log = log
        self._waits = waits
        self._stream: _Stream | None = None
        self._gate = asyncio.Lock()  # keeps the order of the appends that wait for room
        self._waiting = 0
        self._opener = Workers(1)

    async def append(self, batch: tuple[Bytes, ...], options: Options) -> int:
        deadline = Deadline(options[1])
        while True:
            future = None
            if not self._waiting and self._stream is not None and not self._stream.retired:
                future = self._stream.submit(batch, until(deadline, options))
            future = future or await self._submit_later(batch, options, deadline)
            try:
                return await future
            except Error as error:
                # The leader has refused an earlier append of the stream, and so this one, too.
                if error.code != Code.NOT_APPENDED or deadline.passed():
                    raise

    async def _submit_later(self, batch: tuple[Bytes, ...], options: Options,
                            deadline: Deadline) -> asyncio.Future[int]:
        self._waiting += 1
        try:
            async with asyncio.timeout(deadline.left()) as limit, self._gate:
                while True:
                    if self._stream is None or self._stream.retired:
                        limit.reschedule(None)  # the library knows more about the cause
                        handle = await InLoop().call(self._opener, lambda: _native.appender_open(
                            self._log, False, max(1, deadline.left_ns())), deadline)
                        self._stream = _Stream(handle, self._waits)
                    if future := self._stream.submit(batch, until(deadline, options)):
                        return future
                    if not self._stream.retired:
                        await self._stream.progress.wait()
        except TimedOut:  # it is a TimeoutError, too, and names its own cause
            raise
        except TimeoutError:
            raise TimedOut(Code.AGAIN, "earlier appends have used up the time, and nothing was "
                           "taken; the log may be full, or lack a quorum: see caisson status"
                           ) from None
        finally:
            self._waiting -= 1
