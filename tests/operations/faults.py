# SPDX-License-Identifier: BSD-3-Clause
"""The faults. Each strikes a green cluster, lasts until its `yield` returns, and then passes.

Each leaves a sound majority at its `yield`, and names the promise that is at stake.
"""
import contextlib
import os
import shutil
import signal
import time
from pathlib import Path
from typing import Callable, Iterator

from cures import mend
from disk import FROZEN_S, USUAL_FLUSH_S, Disk
from judge import expect_green, expect_service
from machine import Machine, cut_power, look_names_up_in, publish_names
from promises import Promise
from system import must
from world import LINES_OF_A_RING, World

Lasting = Iterator[Promise]
Fault = Callable[[World, Machine], Lasting]
FAULTS: dict[str, Fault] = {}


def fault(function: Fault) -> Fault:
    FAULTS[function.__name__] = function
    return function


def delayed(disk: Disk, flush_s: float) -> Lasting:
    disk.delay(flush_s)
    yield Promise.MINORITY
    disk.delay(USUAL_FLUSH_S)


def cut_under_load(world: World, machines: list[Machine]) -> None:
    world.appenders[0].burst(LINES_OF_A_RING)
    time.sleep(world.chance.uniform(0.02, 0.3))
    cut_power(machines, world.chance.choice((0, 0.5, 0.5, 0.9)))


def flip_bits(world: World, files: list[Path], lines: list[str]) -> None:
    """Changes one bit in each file, each in another of these lines."""
    left = iter(lines)
    for file in files:
        data = file.read_bytes()
        at = next((at for line in left if (at := data.find(line.encode())) >= 0), None)
        world.say(f"{file}: " + ("has no line to corrupt" if at is None else f"byte {at} flips"))
        if at is not None:
            with file.open("r+b", buffering=0) as opened:
                os.pwrite(opened.fileno(), bytes([data[at] ^ 1]), at)
                os.fsync(opened.fileno())


@fault
def calm(world: World, victim: Machine) -> Lasting:
    world.struck = []
    yield Promise.MINORITY


# Plays docs/operate/runbook.md#a-replica-does-not-answer
@fault
def kill(world: World, victim: Machine) -> Lasting:
    victim.kill()
    yield Promise.MINORITY
    victim.start()


# Plays docs/operate/runbook.md#a-replica-does-not-answer
@fault
def pause(world: World, victim: Machine) -> Lasting:
    victim.send(signal.SIGSTOP)
    yield Promise.MINORITY
    victim.send(signal.SIGCONT)


@fault
def power_cut(world: World, victim: Machine) -> Lasting:
    cut_under_load(world, [victim])
    yield Promise.MINORITY
    victim.start()


@fault
def blackout(world: World, victim: Machine) -> Lasting:
    """All voters lose their power, one of them with a slow disk. The victim returns late."""
    slow, quick = world.at_hand()
    slow.disk.delay(0.1)
    cut_under_load(world, world.voters)
    slow.disk.delay(USUAL_FLUSH_S)
    slow.start()
    quick.start()
    yield Promise.MINORITY
    victim.start()


@fault
def one_way_cut(world: World, victim: Machine) -> Lasting:
    others = world.at_hand()
    deaf, unheard = world.chance.sample([[victim], others], 2)
    for machine in deaf:
        machine.drop_packets_from(unheard)
    yield Promise.MINORITY
    for machine in deaf:
        machine.drop_packets_from([])


@fault
def names_vanish(world: World, victim: Machine) -> Lasting:
    """All nodes restart, and have no names meanwhile, as pods that are made anew."""
    publish_names(False)
    for node in world.nodes:
        node.kill()
    time.sleep(3)
    publish_names(True)
    for node in world.nodes:
        node.start()
    yield from calm(world, victim)


@fault
def slow_names(world: World, victim: Machine) -> Lasting:
    """The victim restarts, and each of its lookups first waits 5 s for a silent name server."""
    look_names_up_in("dns files")
    victim.drop_packets(["udp dport 53"])
    victim.stop()
    victim.start()
    expect_green(world, Promise.MINORITY)
    yield Promise.MINORITY
    victim.drop_packets([])
    look_names_up_in("files")


@fault
def clock_jump(world: World, victim: Machine) -> Lasting:
    victim.set_clock(world.chance.choice((-600, 3600, 30 * 86400)))
    yield Promise.MINORITY
    victim.set_clock(0)
    time.sleep(2)  # libfaketime reads the offset once in a second


@fault
def slow_disk(world: World, victim: Machine) -> Lasting:
    yield from delayed(world.chance.choice(victim.disks), 0.05)


@fault
def frozen_disk(world: World, victim: Machine) -> Lasting:
    yield from delayed(victim.disk, FROZEN_S)


@fault
def frozen_archive(world: World, victim: Machine) -> Lasting:
    yield from delayed(victim.vault, FROZEN_S)


@fault
def storage_pause(world: World, victim: Machine) -> Lasting:
    """All disks stand still, as under a storage network that fails over."""
    for flush_s, span_s in ((FROZEN_S, world.chance.choice((3, 35))), (USUAL_FLUSH_S, 0)):
        for node in world.voters:
            for disk in node.disks:
                disk.delay(flush_s)
        time.sleep(span_s)
    yield from calm(world, victim)


@fault
def full_disk(world: World, victim: Machine) -> Lasting:
    disk = world.chance.choice(victim.disks)
    ballast = disk.path / "ballast"
    world.say(f"{ballast.parent} is full")
    with ballast.open("wb") as file, contextlib.suppress(OSError):
        os.posix_fallocate(file.fileno(), 0, 1 << 30)  # ext4 keeps the blocks that it has found
    yield Promise.MINORITY
    ballast.unlink()
    disk.flush()  # else a power cut brings the file back


# Plays docs/operate/runbook.md#a-disk-has-failed
@fault
def failed_disk(world: World, victim: Machine) -> Lasting:
    """Each read, write and flush fails, until the machine is restarted."""
    disk = world.chance.choice(victim.disks)
    world.say(f"{disk.path} fails")
    disk.cut_power(0.5)
    yield Promise.MINORITY
    victim.kill()
    disk.restore_power()
    victim.start()


@fault
def hung_log_file(world: World, victim: Machine) -> Lasting:
    pipe = victim.home / "pipe"
    os.mkfifo(pipe)
    unread = os.open(pipe, os.O_RDWR | os.O_NONBLOCK)
    os.write(unread, bytes(1 << 20))
    victim.stop()
    victim.start(log=pipe)
    world.tell("leader", "transfer", "--to", victim)
    yield Promise.MINORITY
    victim.stop()
    os.close(unread)
    pipe.unlink()
    victim.start()


# Plays docs/operate/runbook.md#a-regions-file-is-deleted-while-its-replica-runs
@fault
def deleted_region(world: World, victim: Machine) -> Lasting:
    victim.region().unlink()
    yield Promise.MINORITY
    mend(world)


# Plays docs/operate/runbook.md#a-replicas-data-were-put-back-from-an-older-copy
@fault
def older_copy(world: World, victim: Machine) -> Lasting:
    data, copy = victim.disk.path / "data", victim.home / "copy"
    victim.stop()
    must("cp", "-a", data, copy)
    victim.start()
    expect_service(world, Promise.MINORITY)
    victim.stop()
    shutil.rmtree(data)
    must("mv", copy, data)
    victim.disk.flush()
    victim.start()
    yield Promise.SLIP
    mend(world)


# Plays docs/operate/runbook.md#a-replica-has-lost-its-region
@fault
def wipe(world: World, victim: Machine) -> Lasting:
    victim.destroy()
    yield Promise.GREEN
    victim.start()
    mend(world)


@fault
def cut_regions(world: World, victim: Machine) -> Lasting:
    """The files of two running replicas are cut short. The health has 10 s to notice."""
    cut = world.at_hand()
    for node in cut:
        os.truncate(node.region(), 0)
    time.sleep(10)
    if world.survives():
        world.say(f"the health says that machine {victim} may be destroyed, so it is")
        victim.destroy()
        for node in cut:
            node.kill()
            node.start()
        expect_service(world, Promise.GREEN)
        victim.start()
    mend(world)
    yield from calm(world, victim)


@fault
def cut_segments(world: World, victim: Machine) -> Lasting:
    """A segment is cut short at each of two running replicas."""
    for node in world.at_hand():
        for file in node.segments()[:2][-1:]:
            world.say(f"{file} is cut short")
            with contextlib.suppress(FileNotFoundError):  # the node may just have renamed it
                os.truncate(file, world.chance.randrange(max(1, file.stat().st_size)))
    yield Promise.ONE_COPY


# Plays docs/operate/runbook.md#entries-are-corrupt
@fault
def corrupt_regions(world: World, victim: Machine) -> Lasting:
    hit = [victim, *world.at_hand()][:world.chance.randint(1, 3)]
    for node in hit:
        node.stop()
    flip_bits(world, [node.region() for node in hit], list(world.main.owed().values())[5:500:7])
    for node in hit:
        node.start()
    world.struck = []
    yield Promise.ONE_COPY


@fault
def corrupt_archives(world: World, victim: Machine) -> Lasting:
    hit = [victim, *world.at_hand()][:world.chance.randint(1, 3)]
    stopped = hit if world.chance.random() < 0.5 else []
    for node in stopped:
        node.stop()
    flip_bits(world, [file for node in hit for file in node.segments()[:2][-1:]],
              list(world.main.owed().values())[::-20])
    for node in stopped:
        node.start()
    world.struck = []
    yield Promise.ONE_COPY
