# SPDX-License-Identifier: BSD-3-Clause
"""The map and its watches."""
import pytest

import caisson
from caisson import Change, Transaction, Value
from support import PATIENCE, in_threads, waiting


def test_keys_are_put_listed_and_erased(table, key):
    versions = [table.put(key + b"/b", b""), table.put(key.decode() + "/ä", b"\0\xff")]
    assert table.get(key) is None and table.get(key + b"/b") == b""
    assert table.list(key) == {key + b"/b": Value(b"", versions[0]),
                               key + "/ä".encode(): Value(b"\0\xff", versions[1])}
    table.erase(key + b"/b")
    assert table.get_versioned(key + b"/b") is None


def test_compare_and_set_tells_absent_from_empty(table, key):
    assert not table.compare_and_set(key, b"", b"x")
    assert table.compare_and_set(key, None, b"")
    assert not table.compare_and_set(key, None, b"x")
    assert table.compare_and_set(key, b"", b"y") and table.get(key) == b"y"


def test_transaction_is_applied_all_or_none(table, key):
    version = table.put(key, b"old")
    steps = Transaction().if_version(key, version).erase(key).increment(key + b"n", -3).get(key)
    done = table.transact(steps)
    assert done.applied and done.values == [Value(b"-3", done.version), None]
    assert not table.transact(steps).applied and table.get(key + b"n") == b"-3"


def test_refused_write_is_not_taken(client, table, key):
    table.put(key, b"text")
    for kind, write in [(caisson.Invalid, lambda: table.increment(key)),
                        (caisson.TooLarge, lambda: table.put(key, bytes(1 << 20))),
                        (caisson.Denied, lambda: client.log("map").map(read_only=True).erase(key))]:
        with pytest.raises(kind) as caught:
            write()
        assert not caught.value.taken
    assert table.get(key) == b"text"


def test_log_of_other_data_is_refused(log):
    log.append(b"no command")
    with pytest.raises(caisson.Invalid, match="main"):
        log.map()


def test_threads_share_a_map(table, key):
    sums = in_threads(4, lambda _: [table.increment(key) for _ in range(50)])
    assert sorted(sum(sums, [])) == list(range(1, 201))


def test_watch_has_each_change_and_delays_no_write(table, key):
    first = table.put(key, b"1")
    with table.watch(key) as watch:
        assert watch.initial == {key: Value(b"1", first)} and watch.poll() is None
        change = waiting(next, watch)
        table.put(b"other", b"x")
        second = table.put(key, b"")
        table.erase(key)
        table.close()
        assert change.result(PATIENCE) == Change(key, b"", second)
        assert next(watch).value is None


def test_watch_begins_at_a_version(table, key):
    versions = [table.put(key, b"%d" % n) for n in range(3)]
    with table.watch(key, since=versions[1]) as watch:
        assert watch.initial == {}
        assert [next(watch), next(watch)] == [(key, b"1", versions[1]), (key, b"2", versions[2])]
