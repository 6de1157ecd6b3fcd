"""An entry removes a limited number of expired keys and fields. `tests/properties/test_overdue_keys.py` compares all
commands with a store that removes them at once."""

import pytest

from tfraft.store import Store, codec
from tfraft.store.state import database
from tfraft.store.store import rows_in
from tfraft.store.types.expiring_hash import DeadlinesByField
from tfraft.store.watching import KeyPattern, changes_after, page_of_contents

NOW_MS = 1_000_000


@pytest.fixture(autouse=True)
def small_limits(store, monkeypatch):
    monkeypatch.setattr(database, "EXPIRED_AT_ONCE", 4)
    monkeypatch.setattr(database, "EXPIRED_PER_MS", 2)
    store.advance(NOW_MS)


def set_keys(run, count, prefix=""):
    for number in range(count):
        run(f"{prefix}SET {number} v PX 10")


def set_fields(run, count, key="h"):
    for number in range(count):
        run(f"HSETEX {key} PX {10 + number % 2} FIELDS 1 {number} v")


@pytest.fixture
def late(store, run):
    """The key `late` is overdue."""
    set_keys(run, 4)
    run("SET late 1 PX 11")
    store.feed.keep(1 << 20, store.first_database.revision, store.first_database.changes)
    store.advance(NOW_MS + 20)


def stored_fields(store):
    [(_, fields, _), *_] = rows_in(store.snapshot(), {})
    return len(fields)


# --- How much an entry removes ---


def test_the_first_entry_removes_a_fixed_number_of_keys(store, run, ask):
    set_keys(run, 20)
    store.advance(NOW_MS + 10)
    assert ask("DBSIZE") == 16


@pytest.mark.parametrize(("later_ms", "removed"), [(1, 3), (2, 5), (1000, 5)])
def test_later_entries_remove_keys_by_the_time_that_has_passed(store, run, ask, later_ms, removed):
    set_keys(run, 20)
    store.advance(NOW_MS + 10)
    store.advance(NOW_MS + 10 + later_ms)
    assert ask("DBSIZE") == 16 - removed


def test_databases_share_the_limit(store, run, ask):
    set_keys(run, 10)
    run("SWAPDB 0 1")
    set_keys(run, 10)
    store.advance(NOW_MS + 10)
    assert ask("DBSIZE") == 8


@pytest.mark.parametrize("write", ["SET {} v PX 1", "HSETEX {} PX 1 FIELDS 1 f v"])
def test_fast_writers_do_not_outrun_the_removal(store, run, ask, write):
    for time_ms in range(1, 10):
        for number in range(30):
            run(write.format(f"{time_ms}:{number}"))
        store.advance(NOW_MS + time_ms)
    assert ask("DBSIZE") < 30


def test_a_large_hash_loses_its_fields_in_several_entries(store, run):
    set_fields(run, 20)
    run("HSET h stays v")
    store.advance(NOW_MS + 20)
    assert stored_fields(store) == 17


def test_a_write_removes_only_the_overdue_fields_that_it_names(store, run, ask):
    set_fields(run, 20)
    run("HSET h stays v")
    store.advance(NOW_MS + 20)
    assert ask("HDEL h 17 19") == 0
    assert stored_fields(store) == 15


def test_fields_do_not_wait_for_overdue_keys(store, run, ask):
    """Locks are hashes."""
    set_keys(run, 20)
    run("HSETEX lock PX 11 FIELDS 1 f v")
    store.advance(NOW_MS + 11)
    assert ask("DBSIZE") == 16


def test_cluster_version_7_removes_all_expired_keys_at_once(store, run, ask):
    store.version = 7
    set_keys(run, 20)
    set_fields(run, 20)
    run("HSET h stays v")
    store.advance(NOW_MS + 11)
    assert ask("DBSIZE") == 1
    assert stored_fields(store) == 1


@pytest.mark.parametrize(("version", "order"), [(7, [b"a", b"tf-raft:lock:b"]), (8, [b"tf-raft:lock:b", b"a"])])
def test_locks_end_before_other_hashes_since_version_8(store, run, monkeypatch, version, order):
    monkeypatch.setattr(database, "EXPIRED_AT_ONCE", 100)
    store.version = version
    run("HSETEX a PX 10 FIELDS 1 f v")
    run("HSETEX tf-raft:lock:b PX 11 FIELDS 1 f v")
    changed = []
    store.feed.observe(changed.append)
    store.advance(NOW_MS + 11)
    assert list(dict.fromkeys(changed)) == order


# --- An overdue key ---


def test_only_statistics_count_an_overdue_key(late, ask):
    assert [ask(line) for line in ("GET late", "TTL late", "KEYS *", "RANDOMKEY", "DBSIZE")] == [None, -2, [], None, 1]


def test_an_overdue_key_is_due_with_the_next_entry(late, store):
    assert store.next_deadline_ms() == NOW_MS + 21


def test_a_snapshot_keeps_an_overdue_key(late, store):
    other = Store()
    other.restore(store.snapshot())
    assert len(other.first_database) == 1
    assert other.digest() == store.digest()


def exported_rows(store):
    expired = {}
    list(rows_in(store.snapshot(), expired))
    return list(rows_in(store.snapshot(), expired))


def test_an_export_lacks_an_overdue_key(late, store):
    assert exported_rows(store) == []


def test_an_export_lacks_a_hash_whose_fields_are_all_overdue(store, run):
    for number in range(20):
        set_fields(run, 2, key=f"h{number}")
    store.advance(NOW_MS + 20)
    assert stored_fields(store) > 0
    assert exported_rows(store) == []


def test_an_export_has_only_the_live_fields_of_a_hash_and_their_deadlines(store, run):
    set_fields(run, 20)
    run("HSETEX h PX 21 FIELDS 1 later v")
    run("HSETEX other PX 21 FIELDS 1 19 v")
    store.advance(NOW_MS + 20)
    exported = {
        (key, *(content if isinstance(content, dict) else DeadlinesByField.members_in(bytes(content.data))))
        for key, content, _ in exported_rows(store)
    }
    at_ms = NOW_MS + 21
    assert exported == {(b"h", b"later"), (b"h", (at_ms, b"later")), (b"other", b"19"), (b"other", (at_ms, b"19"))}


def test_an_export_keeps_the_fields_of_a_hash_with_the_same_name_in_another_database(store, run):
    set_fields(run, 20)
    run("TF.IN 1 HSET h 19 v")
    store.advance(NOW_MS + 20)
    assert exported_rows(store) == [(b"", 1, None), (b"h", {b"19": b"v"}, None)]


def test_the_contents_for_a_watch_lack_an_overdue_key(late, store):
    assert page_of_contents(store.first_database, KeyPattern.of(b"*"), 0) == (b"*0\r\n", -1)


def test_a_watch_gets_the_expiry_of_an_overdue_key_before_its_next_value(late, store, run):
    revision = store.first_database.revision
    run("SET late 2")
    store.feed.publish()
    [group] = changes_after(store.first_database, KeyPattern.of(b"late"), revision).groups
    assert [line for line in group.split() if line in (b"+expired", b"+changed")] == [b"+expired", b"+changed"]


def test_a_hash_that_loses_its_last_visible_field_by_a_write_stays_hidden(store, run, ask, monkeypatch):
    monkeypatch.setattr(database, "FREED_AT_ONCE", 1)
    set_fields(run, 20)
    run("HSET h last v")
    store.advance(NOW_MS + 20)
    run("HPEXPIRE h 0 FIELDS 1 last")
    assert ask("EXISTS h") == 0
    store.advance(NOW_MS + 21)
    assert ask("DBSIZE") == 0


def test_a_watch_gets_the_expiry_of_a_key_that_a_batch_of_sets_replaces(late, store, run):
    revision = store.first_database.revision
    sets = [codec.encode([b"SET", key, b"2"]) for key in [b"other"] * 8 + [b"late"]]
    store.apply(codec.encode([b"TF.EACH", *sets]))
    store.feed.publish()
    groups = changes_after(store.first_database, KeyPattern.of(b"late"), revision).groups
    assert b"".join(groups).count(b"+expired") == 1


def test_a_new_deadline_does_not_revive_the_items_that_were_taken_from_an_overdue_key(store, run, ask):
    set_keys(run, 4)
    run("RPUSH jobs a b")
    run("PEXPIRE jobs 11")
    run("TF.BLOCK BLPOP jobs 0 ticket 1 >=1")
    store.advance(NOW_MS + 20)
    run("EXPIRE jobs 100")
    run("TF.RETURN ticket")
    assert ask("LRANGE jobs 0 -1") == []


def test_the_encoding_of_a_hash_ignores_the_deadlines_of_overdue_fields(store, run, ask):
    set_fields(run, 20)
    run("HSET h stays v")
    store.advance(NOW_MS + 20)
    assert ask("OBJECT ENCODING h") == "listpack"


def test_a_write_to_an_overdue_key_starts_a_new_one(late, ask):
    assert [ask("INCR late"), ask("TTL late")] == [1, -1]


def test_deleting_an_overdue_key_finds_nothing(late, ask):
    assert [ask("DEL late"), ask("DBSIZE")] == [0, 0]


@pytest.mark.parametrize("key", ["19", "h"])
def test_a_key_gets_a_new_version_when_it_or_a_field_becomes_overdue(store, run, ask, key):
    set_keys(run, 19)
    run("SET 19 v PX 12")
    set_fields(run, 20, key="other")
    run("HSET h stays v")
    run("HSETEX h PX 12 FIELDS 1 f v")
    before = ask(f"TF.VERSIONS {key}")
    store.advance(NOW_MS + 12)
    assert ask(f"TF.VERSIONS {key}") != before


# --- A hash with overdue fields ---


@pytest.fixture
def partly_overdue(store, run):
    """The hash `h` has overdue fields, and one that expires later."""
    set_fields(run, 20)
    run("HSETEX h PX 100 FIELDS 1 later v")
    store.advance(NOW_MS + 20)


@pytest.mark.parametrize(
    ("line", "reply"), [("HSCAN h 0", ["0", ["later", "v"]]), ("HRANDFIELD h", "later"), ("HKEYS h", ["later"])]
)
def test_a_read_skips_overdue_fields(partly_overdue, ask, line, reply):
    assert ask(line) == reply


@pytest.mark.parametrize("line", ["COPY h h DB 1", "MOVE h 1"])
def test_overdue_fields_do_not_reach_another_database(partly_overdue, run, ask, line):
    run(line)
    assert ask("TF.IN 1 HKEYS h") == ["later"]


def test_the_next_deadline_of_a_hash_ignores_overdue_fields(partly_overdue, store):
    assert store.first_database.field_deadline_of(b"h") == NOW_MS + 100
