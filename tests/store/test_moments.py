"""A snapshot does not copy large hashes and sets: it only keeps the members that commands replace (ch. 5)."""

from collections.abc import Iterator

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.support.systems import takes_long
from tfraft.store import Store, codec
from tfraft.store.snapshots.snapshot import rows_of
from tfraft.store.state.database import Database
from tfraft.store.types import moments
from tfraft.store.types.values import HashValue, SetValue

HELD = {b"hash": {b"f": b"v"}, b"set": [b"m"]}


@pytest.mark.parametrize("key", [b"hash", b"set"])
def test_a_large_value_is_not_copied_for_a_change_of_named_members(key: bytes, monkeypatch: pytest.MonkeyPatch) -> None:
    """Copying a million members takes 30 ms, during which the server would not respond."""
    monkeypatch.setattr(moments, "LARGE", 1)
    database = Database()
    database.put(b"hash", HashValue({b"f": b"v"}))
    database.put(b"set", SetValue({b"m": None}))
    stored = database.get(key)
    frozen = database.freeze()
    assert database.for_change(key, [b"f", b"m", b"new"]) is stored
    assert isinstance(stored, HashValue | SetValue)
    stored.clear()
    assert {key: content for _, (key, content, _) in rows_of(frozen)} == HELD


words = st.sampled_from([b"a", b"b", b"c", b"d", b"e"])
commands = st.one_of(
    st.tuples(st.sampled_from([b"HSET", b"HSETNX"]), st.just(b"hash"), words, words),
    st.tuples(st.just(b"HINCRBY"), st.just(b"hash"), st.just(b"n"), st.just(b"1")),
    st.tuples(st.just(b"HDEL"), st.just(b"hash"), words, words),
    st.tuples(st.just(b"HEXPIREAT"), st.just(b"hash"), st.just(b"9"), st.just(b"FIELDS"), st.just(b"1"), words),
    st.tuples(st.just(b"HPERSIST"), st.just(b"hash"), st.just(b"FIELDS"), st.just(b"1"), words),
    st.tuples(st.sampled_from([b"SADD", b"SREM"]), st.sampled_from([b"set", b"other"]), words, words),
    st.tuples(st.just(b"SMOVE"), st.sampled_from([b"set", b"other"]), st.sampled_from([b"set", b"other"]), words),
    st.tuples(st.just(b"SPOP"), st.just(b"set")),
    st.tuples(st.just(b"RENAME"), st.sampled_from([b"set", b"other"]), st.sampled_from([b"set", b"other"])),
    st.tuples(st.just(b"DEL"), st.sampled_from([b"set", b"other", b"hash"])),
    st.just((b"a snapshot begins",)),
    st.just((b"fields expire",)),
)


@takes_long
@pytest.mark.parametrize("large", [1, 3])
@given(history=st.lists(commands, max_size=40))
def test_a_snapshot_of_large_values_contains_no_later_changes_and_has_no_effect_on_them(
    large: int, history: list[tuple[bytes, ...]]
) -> None:
    """The order of members must not change either, because random choices depend on it."""
    store, other = Store(), Store()
    with pytest.MonkeyPatch.context() as patched:
        patched.setattr(moments, "LARGE", large)
        pieces: Iterator[bytes] = iter([])
        first, expected = b"".join(other.snapshot()), b"".join(other.snapshot())
        for command in history:
            if command == (b"fields expire",):
                store.advance(9_000)
                other.advance(9_000)
            elif len(command) == 1:
                assert first + b"".join(pieces) == expected
                expected = b"".join(other.snapshot())
                pieces = store.snapshot()
                first = next(pieces)
            else:
                assert store.apply(codec.encode([*command])) == other.apply(codec.encode([*command]))
        assert first + b"".join(pieces) == expected
        assert b"".join(store.snapshot()) == b"".join(other.snapshot())
