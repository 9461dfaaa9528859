# SPDX-License-Identifier: BSD-3-Clause
"""ext4 on a disk that forgets unflushed writes when its power fails."""
import os
import subprocess
import sys
from pathlib import Path

from system import attempt, call_libc, must

DISK_BYTES = 256 << 20
USUAL_FLUSH_S = 0.001
FROZEN_S = 3600


class Disk:
    def __init__(self, path: Path, seed: int) -> None:
        self.path = path
        self.image = path.with_suffix(".image")
        path.mkdir(parents=True)
        self.image.touch()
        fuse = os.open("/dev/fuse", os.O_RDWR | os.O_NONBLOCK)
        call_libc("mount", b"disk", bytes(self.image), b"fuse", 0,
                  b"fd=%d,rootmode=100000,user_id=0,group_id=0,allow_other" % fuse)
        # The last process of a namespace unmounts its disks, and a server would then wait for
        # itself. So it runs in the namespace of the campaign, which is this process's parent.
        self.server = subprocess.Popen(
            ["nsenter", "--mount", f"--target={os.getppid()}", sys.executable, "-SB",
             Path(__file__).with_name("disk_server.py"), str(fuse), str(DISK_BYTES),
             f"{seed} {path}"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0, pass_fds=[fuse],
            start_new_session=True)
        os.close(fuse)
        self.delay(USUAL_FLUSH_S)
        self.format()

    def order(self, method: str, number: float) -> None:
        assert self.server.stdin and self.server.stdout
        self.server.stdin.write(f"{method} {number:f}\n".encode())
        if not self.server.stdout.readline():
            raise RuntimeError(f"the server of {self.image} has ended")

    def delay(self, flush_s: float) -> None:
        self.order("delay", flush_s)

    def format(self) -> None:
        must("mkfs.ext4", "-qF", "-m0", "-b4096", "-N4096", "-Jsize=4",
             "-Enodiscard,lazy_itable_init=0", self.image)
        self.mount()

    def mount(self) -> None:
        must("mount", "-t", "ext4", "-o", "loop", self.image, self.path)

    def unmount(self) -> None:
        must("umount", self.path)

    def flush(self) -> None:
        must("sync", "--file-system", self.path)

    def cut_power(self, surviving_share: float) -> None:
        self.order("cut", surviving_share)

    def restore_power(self) -> None:
        self.unmount()
        self.order("power", 1)
        self.mount()

    def wipe(self) -> None:
        self.unmount()
        self.format()

    def close(self) -> None:
        attempt("umount", "--lazy", self.path, self.image)
        self.server.communicate()
