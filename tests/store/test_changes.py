"""`Store.observe`, which reports changed keys."""

import pytest

from tfraft.store import Store


@pytest.fixture
def changed(store, run):
    """The reported keys, after `h` and `s` were created."""
    keys = []
    run("HSET h f 1 g 2")
    run("SET s 1")
    store.observe(keys.append)
    return keys


@pytest.mark.parametrize(
    ("line", "keys"),
    [
        ("SET k 1", [b"k"]),
        ("GET s", []),
        ("DEL s nothing", [b"s"]),
        ("HSET h f 2", [b"h"]),
        ("HDEL h f", [b"h"]),
        ("HDEL h nothing", []),
        ("EXPIRE s 10", [b"s"]),
        ("SETNX s 2", []),
        ("TF.IN 1 SET k 1", [b"k"]),
        ("SWAPDB 0 1", [None]),
        ("FLUSHDB", [None]),
        ("RENAME s k", [b"s", b"k"]),
    ],
)
def test_each_changed_key_is_reported(run, changed, line, keys):
    run(line)
    assert list(dict.fromkeys(changed)) == keys


def test_keys_and_fields_that_expire_are_reported(store, run, changed):
    run("PEXPIRE s 10")
    run("HPEXPIRE h 20 FIELDS 1 f")
    changed.clear()
    store.advance(10)
    assert changed == [b"s"]
    store.advance(20)
    assert changed == [b"s", b"h"]


def test_restoring_a_snapshot_reports_all_keys_as_changed(store, run, changed):
    store.restore(Store().snapshot())
    run("SET k 1")
    assert changed == [None, b"k"]


def test_a_database_without_an_observer_reports_no_changes(store, run, changed):
    store.observe(None)
    run("SET k 1")
    run("SWAPDB 0 1")
    assert changed == []
