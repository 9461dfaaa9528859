# SPDX-License-Identifier: BSD-3-Clause
"""A disk with a volatile write cache, served as one FUSE file.

Arguments: the descriptor of /dev/fuse, the bytes, a seed. Each line of standard input names a
method of Medium and a number, and gets a line as its answer. The server ends with its input.
"""
import contextlib
import errno
import mmap
import os
import random
import select
import struct
import sys
import time
from collections import deque
from typing import NamedTuple

BLOCK_BYTES = 4096
REQUEST_BYTES = 1 << 20
# From linux/fuse.h.
GETATTR, SETATTR, OPEN, READ, WRITE, STATFS, RELEASE, FSYNC = 3, 4, 14, 15, 16, 17, 18, 20
FLUSH, INIT = 25, 26
UNANSWERED = (2, 36, 42)
BIG_WRITES, MAX_PAGES, DIRECT_IO = 1 << 5, 1 << 22, 1


class Write(NamedTuple):
    number: int
    offset: int
    old: bytes
    new: bytes


class Flush(NamedTuple):
    request: int
    began_s: float
    through: int  # the number of the last write that it covers


class Medium:
    def __init__(self, fuse: int, size_bytes: int, seed: str) -> None:
        self.fuse = fuse
        self.data = mmap.mmap(-1, size_bytes)
        self.chance = random.Random(seed)
        self.cache: deque[Write] = deque()
        self.flushes: deque[Flush] = deque()
        self.writes = 0
        self.flush_s = 0.0
        self.powered = True

    def delay(self, seconds: float) -> None:
        """Also applies to the flushes that have begun."""
        self.flush_s = seconds

    def power(self, on: float) -> None:
        self.powered = bool(on)

    def cut(self, share: float) -> None:
        """The power fails, and each unflushed block survives with this probability."""
        self.powered = False
        for write in reversed(self.cache):
            self.store(write.offset, write.old)
        for write in self.cache:
            for at in range(0, len(write.new), BLOCK_BYTES):
                if self.chance.random() < share:
                    self.store(write.offset + at, write.new[at:at + BLOCK_BYTES])
        self.cache.clear()
        while self.flushes:
            self.answer(self.flushes.pop().request, error=errno.EIO)

    def store(self, offset: int, data: bytes) -> None:
        self.data[offset:offset + len(data)] = data

    def answer(self, request: int, body: bytes = b"", error: int = 0) -> None:
        with contextlib.suppress(FileNotFoundError):  # the request was interrupted
            os.writev(self.fuse, [struct.pack("<IiQ", 16 + len(body), -error, request), body])

    def end_flushes(self) -> float | None:
        """Returns the seconds until the next one is due."""
        while self.flushes:
            left_s = self.flushes[0].began_s + self.flush_s - time.monotonic()
            if left_s > 0:
                return left_s
            flush = self.flushes.popleft()
            while self.cache and self.cache[0].number <= flush.through:
                self.cache.popleft()
            self.answer(flush.request)
        return None

    def serve(self, message: bytearray) -> None:
        _, kind, request = struct.unpack_from("<IIQ", message)
        _, offset, count = struct.unpack_from("<QQI", message, 40)
        if kind in (READ, WRITE, FSYNC) and not self.powered:
            self.answer(request, error=errno.EIO)
        elif kind == READ:
            self.answer(request, self.data[offset:offset + count])
        elif kind == WRITE:
            self.writes += 1
            new = bytes(message[80:80 + count])
            self.cache.append(Write(self.writes, offset, self.data[offset:offset + count], new))
            self.store(offset, new)
            self.answer(request, struct.pack("<I4x", count))
        elif kind == FSYNC:
            self.flushes.append(Flush(request, time.monotonic(), self.writes))
        elif kind == INIT:
            self.answer(request, struct.pack("<4I2H2IH34x", 7, 31, 0, BIG_WRITES | MAX_PAGES, 16,
                                             12, REQUEST_BYTES, 1, REQUEST_BYTES // BLOCK_BYTES))
        elif kind in (GETATTR, SETATTR):
            self.answer(request, struct.pack("<Q8x3Q36x2I12xI4x", 3600, 1, len(self.data),
                                             len(self.data) // 512, 0o100600, 1, BLOCK_BYTES))
        elif kind == OPEN:
            self.answer(request, struct.pack("<QI4x", 1, DIRECT_IO))
        elif kind == STATFS:
            self.answer(request, struct.pack("<40x3I28x", BLOCK_BYTES, 255, BLOCK_BYTES))
        elif kind in (RELEASE, FLUSH):
            self.answer(request)
        elif kind not in UNANSWERED:
            self.answer(request, error=errno.ENOSYS)


def main() -> None:
    medium = Medium(int(sys.argv[1]), int(sys.argv[2]), sys.argv[3])
    message = bytearray(REQUEST_BYTES + 2 * BLOCK_BYTES)
    while True:
        if 0 in select.select([0, medium.fuse], [], [], medium.end_flushes())[0]:
            order = os.read(0, 99).decode().split()
            if not order:
                return
            getattr(medium, order[0])(float(order[1]))
            print(flush=True)
            continue
        try:
            os.readv(medium.fuse, [message])
        except BlockingIOError:
            continue
        except OSError:  # the file is unmounted
            return
        medium.serve(message)


if __name__ == "__main__":
    main()
