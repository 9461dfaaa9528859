# SPDX-License-Identifier: BSD-3-Clause
"""Connecting, appending, reading and following."""
import array
import datetime
import logging
import math
import os
import re
import shutil
import tomllib
from itertools import islice
from pathlib import Path

import pytest

import caisson
from support import PATIENCE, eventually, in_threads, waiting


def payloads_from(log, start):
    """Those of all entries from `start` on."""
    end = log.append(b"end")
    with log.follow(start) as entries:
        found = []
        while (entry := entries.poll(PATIENCE)).position < end:
            found.append(entry.payload)
    return found


def test_codes_are_those_of_the_header():
    header = Path(os.environ["CAISSON_SOURCE_DIR"], "include/caisson/caisson.h").read_text()
    codes = re.findall(r"CAISSON_(\w+) = (\d+)", header.split("enum {")[1])
    assert {name: int(number) for name, number in codes} == dict(caisson.Code.__members__)


def test_client_connects_without_a_file(cluster):
    read = tomllib.loads(cluster.file.read_text())
    files = {name + "_file": cluster.directory / read["tls"][name]
             for name in ("ca", "certificate", "key")}
    with caisson.connect(addresses=read["client"]["addresses"][:1], **files) as client:
        assert client.timeout == 10 and client.log().append(b"x") > 0


def test_timeout_is_that_of_the_file_unless_given(cluster):
    changed = shutil.copy(cluster.file, cluster.directory / "patient.toml")
    text = changed.read_text().replace("[client]", "[client]\ntimeout_ms = 42000")
    changed.write_text(text, encoding="utf-8-sig", newline="\r\n")
    assert caisson.connect(changed).timeout == 42
    assert caisson.connect(changed, timeout=7).timeout == 7
    assert caisson.connect(changed, timeout=math.inf).log().append(b"x") > 0


def test_missing_file_and_log_are_named(client, tmp_path):
    with pytest.raises(caisson.NotFound, match="absent.toml"):
        caisson.connect(tmp_path / "absent.toml")
    with pytest.raises(caisson.NotFound, match="main") as caught:
        client.log("absent")
    assert caught.value.code == caisson.Code.NOT_FOUND
    assert str(caught.value) == "not_found: " + caught.value.message


def test_connections_show_in_the_state_and_in_logging(cluster, caplog):
    caplog.set_level(logging.INFO, "caisson")
    with caisson.connect(cluster.file) as client:
        client.log("quiet").tail()
        state = client.state()
    assert state.connected and any(each.log == "quiet" and each.leads for each in state.connections)
    eventually(lambda: "log 'quiet': connected to replica" in caplog.text)


@pytest.mark.parametrize("payload", [b"", b"\0a\xff", bytearray(b"b"), memoryview(b"abc")[1:],
                                     array.array("i", [1, 2]), bytes(60_000)], ids=type)
def test_any_buffer_is_read_back(log, payload):
    position = log.append(payload)
    assert log.read(position) == next(log.follow(position)).payload == bytes(payload)


def test_name_makes_an_append_happen_once(log, key):
    position = log.append(b"tea", name=key)
    assert log.append(b"tea", name=key.decode()) == position
    assert log.append_once(key, b"tea") == (position, False)
    with pytest.raises(caisson.NameReused) as caught:
        log.append(b"coffee", name=key)
    assert not caught.value.taken
    assert payloads_from(log, position) == [b"tea"]
    assert log.append_once(key + b"2", b"tea")[1]


def test_every_durability_reaches_the_log(log):
    positions = [log.append(level.name.encode(), durability=level) for level in caisson.Durability]
    assert payloads_from(log, positions[0]) == [each.name.encode() for each in caisson.Durability]


def test_many_appends_keep_their_order(log):
    positions = log.append_many(b"%d" % n for n in range(10_000))
    assert list(islice(((entry.position, int(entry.payload))
                        for entry in log.follow(positions[0])), 10_000)) == list(
        zip(positions, range(10_000), strict=True))
    assert log.append_many([]) == []


def test_many_appends_stop_at_a_refusal_without_a_gap(log):
    with pytest.raises(caisson.TooLarge) as caught:
        log.append_many([b"a"] * 100 + [bytes(4 << 20), b"b"])
    assert len(caught.value.appended) == 100 and not caught.value.taken
    assert payloads_from(log, caught.value.appended[0]) == [b"a"] * 100


def test_many_appends_finish_before_the_error_of_their_iterable(log):
    def source():
        yield from [b"a"] * 20
        raise KeyError
    start = log.tail() + 1
    with pytest.raises(KeyError):
        log.append_many(source())
    assert payloads_from(log, start) == [b"a"] * 20


def test_batch_is_appended_whole_or_not_at_all(log):
    last = log.append_batch([b"a", b"b", b"c"])
    with pytest.raises(caisson.TooLarge):
        log.append_batch([b"x"] * 257)
    with pytest.raises(caisson.Invalid, match="empty"):
        log.append_batch([])
    assert payloads_from(log, last - 2) == [b"a", b"b", b"c"]


def test_reader_goes_on_after_what_it_has_seen(log):
    first, second, _ = log.append_many([b"1", b"2", b"3"])
    with log.follow(first) as entries:
        assert entries.seen is None
        next(entries)
        seen = entries.seen
    assert next(log.follow(seen=seen)).position == second
    with pytest.raises(caisson.SetBack):
        next(log.follow(seen=seen._replace(term=seen.term + 1)))


def test_quiet_log_is_no_error(client):
    quiet = client.log("quiet")
    assert quiet.follow().poll() is None and quiet.follow().poll(0.02) is None
    with pytest.raises(caisson.NotYet):
        quiet.read(1000)
    with pytest.raises(caisson.TimedOut):
        quiet.wait_for(1000, timeout=0.02)


def test_status_marks_and_events_agree(log):
    position = log.append(b"x")
    log.wait_for(position)
    assert log.tail() >= position and log.marks().committed >= position
    event = next(log.events())
    assert (event.kind, event.replica) == (caisson.EventKind.LEADER, log.status()["leader"])
    with pytest.raises(caisson.Unsupported):
        log.position_at(datetime.datetime.now())


def test_full_log_times_out_until_it_is_trimmed(client):
    small = client.log("small")
    with pytest.raises(caisson.TimedOut) as caught:
        small.append_many((bytes(50_000) for _ in range(200)), timeout=0.5)
    assert caught.value.taken
    last = caught.value.appended[-1]
    eventually(lambda: small.trimmable() >= last)
    small.trim(last)
    with pytest.raises(caisson.Trimmed):
        small.read(last)
    assert small.read(small.append(b"x")) == b"x"


def test_append_once_knows_who_has_added_a_trimmed_entry(client, key, monkeypatch):
    log = client.log("once")
    was_repeat = caisson._native.log_was_repeat

    def after_a_trim(handle, request, position):
        last = log.append(b"later")
        eventually(lambda: log.trimmable() >= last)
        log.trim(last)
        with pytest.raises(caisson.Trimmed):
            log.read(position)
        return was_repeat(handle, request, position)
    monkeypatch.setattr(caisson._native, "log_was_repeat", after_a_trim)
    position, added = log.append_once(key, b"tea")
    assert added
    assert log.append_once(key, b"tea") == (position, False)
    assert log.append(b"x") > position


def test_threads_share_a_log_and_a_subscription(log):
    entries = log.follow(log.tail() + 1)
    written = in_threads(4, lambda _: [log.append(b"x") for _ in range(50)])
    read = in_threads(4, lambda _: [next(entries).position for _ in range(50)])
    assert sorted(sum(read, [])) == sorted(sum(written, []))
    assert all(each == sorted(each) for each in read + written)


def test_waiting_reader_delays_no_other_reader(log):
    entries = log.follow(log.tail() + 1)
    first = waiting(next, entries)
    assert entries.poll(0.02) is None and entries.seen is None
    position = log.append(b"x")
    assert first.result(PATIENCE).position == position


def test_reader_passes_the_tail_after_its_last_entry(cluster, log):
    positions = log.append_many([b"a", b"b", b"c"])
    with caisson.connect(cluster.file) as other:
        other.log().append_many([])  # a new stream is an entry of caisson's own
    end, entries, read = log.tail(), log.follow(positions[0]), []
    assert end > positions[-1]

    def has_read_all():
        if entry := entries.poll(0.01):
            read.append(entry.position)
        return entries.passed >= end
    eventually(has_read_all)
    assert read == positions
