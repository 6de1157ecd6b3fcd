"""HSCAN and SSCAN return a hash or a set in several calls, while it changes."""

from collections import Counter
from collections.abc import Callable

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.support.systems import takes_long
from tfraft.store import Store, codec
from tfraft.store.scanning import SMALL
from tfraft.store.types.member_index import INDEXED_FROM

Run = Callable[[str], bytes]

KINDS = pytest.mark.parametrize("kind", ["hash", "set"])


def part(reply: bytes) -> tuple[bytes, list[bytes]]:
    """The cursor and the strings of a reply; no string in these tests begins with a type byte of RESP."""
    shape, _, cursor, *rest = reply.split(b"\r\n")
    assert (shape, rest[0][:1], rest[-1]) == (b"*2", b"*", b"")
    assert int(rest[0][1:]) == len(rest) // 2 - 1
    return cursor, rest[2::2]


class Collection:
    """A hash or a set in a store of its own; the value of each field is its name with an x."""

    def __init__(self, kind: str) -> None:
        self.kind = kind
        self.store = Store()

    def add(self, names: list[bytes]) -> None:
        words = names if self.kind == "set" else [word for name in names for word in (name, name + b"x")]
        self.run(b"SADD" if self.kind == "set" else b"HSET", *words)

    def remove(self, names: list[bytes]) -> None:
        self.run(b"SREM" if self.kind == "set" else b"HDEL", *names)

    def run(self, name: bytes, *words: bytes) -> bytes:
        return self.store.apply(codec.encode([name, b"k", *words]))

    def scan(self, cursor: bytes, *options: bytes) -> tuple[bytes, list[bytes]]:
        """The next cursor, and the names in the part."""
        next_cursor, words = part(self.run(b"SSCAN" if self.kind == "set" else b"HSCAN", cursor, *options))
        if self.kind == "set":
            return next_cursor, words
        assert words[1::2] == [name + b"x" for name in words[::2]]
        return next_cursor, words[::2]

    def scan_all(self, *options: bytes) -> list[list[bytes]]:
        """The parts of a complete scan."""
        parts: list[list[bytes]] = []
        cursor = b"0"
        while not parts or cursor != b"0":
            cursor, names = self.scan(cursor, *options)
            parts.append(names)
        return parts


def numbers(count: int) -> list[bytes]:
    return [b"%d" % number for number in range(count)]


@KINDS
def test_a_small_collection_is_returned_in_one_call(kind: str) -> None:
    collection = Collection(kind)
    collection.add(numbers(SMALL))
    assert collection.scan_all(b"COUNT", b"1") == [numbers(SMALL)]
    assert collection.scan(b"77") == (b"0", numbers(SMALL))


@KINDS
def test_a_large_unchanged_collection_is_returned_once_in_parts_of_about_count_members(kind: str) -> None:
    collection = Collection(kind)
    collection.add(numbers(5_000))
    parts = collection.scan_all(b"COUNT", b"500")
    assert len(parts) == 10
    assert all(350 < len(names) < 650 for names in parts)
    assert Counter(name for names in parts for name in names) == Counter(numbers(5_000))


@KINDS
def test_a_scan_needs_at_most_64_calls(kind: str) -> None:
    """Each call examines all members, so there must not be many."""
    collection = Collection(kind)
    collection.add(numbers(3_000))
    assert len(collection.scan_all(b"COUNT", b"1")) == 64
    assert len(collection.scan_all(b"COUNT", b"3000")) == 1
    assert len(collection.scan_all(b"COUNT", b"9223372036854775807")) == 1


@KINDS
def test_a_cursor_after_the_last_member_ends_the_scan(kind: str) -> None:
    collection = Collection(kind)
    collection.add(numbers(SMALL + 1))
    assert collection.scan(b"4294967296") == (b"0", [])
    assert collection.scan(b"18446744073709551615") == (b"0", [])


@takes_long
@given(
    st.integers(min_value=1, max_value=400),
    st.lists(st.tuples(st.booleans(), st.integers(0, 500), st.integers(1, 300), st.integers(1, 100)), max_size=64),
    st.sampled_from(["hash", "set"]),
)
def test_a_scan_returns_members_that_exist_from_start_to_end_at_least_once(
    kept: int, changes: list[tuple[bool, int, int, int]], kind: str
) -> None:
    """Between two calls, the collection grows or shrinks, and COUNT changes."""
    collection = Collection(kind)
    collection.add([b"kept%d" % number for number in range(kept)])
    collection.add([b"other%d" % number for number in range(0, 800, 2)])
    cursor, seen, count = b"0", set[bytes](), 10
    while True:
        cursor, names = collection.scan(cursor, b"COUNT", b"%d" % count)
        seen.update(names)
        if cursor == b"0":
            break
        if changes:
            adds, start, size, count = changes.pop()
            others = [b"other%d" % number for number in range(start, start + size)]
            (collection.add if adds else collection.remove)(others)
    assert {b"kept%d" % number for number in range(kept)} <= seen


@KINDS
@pytest.mark.parametrize("size", [SMALL, 1_000])
def test_match_returns_only_matching_members(kind: str, size: int) -> None:
    collection = Collection(kind)
    collection.add(numbers(size))
    parts = collection.scan_all(b"match", b"12?", b"COUNT", b"9", b"MATCH", b"11?")
    assert sorted(name for names in parts for name in names) == [b"%d" % number for number in range(110, 120)]


def test_a_missing_key_has_no_members_and_its_options_are_not_checked(run: Run) -> None:
    for name in ("HSCAN", "SSCAN"):
        assert part(run(f"{name} nothing 0")) == (b"0", [])
        assert part(run(f"{name} nothing 7 nonsense")) == (b"0", [])


@pytest.mark.parametrize(
    ("words", "error"),
    [
        ("string x", "ERR invalid cursor"),
        ("nothing 18446744073709551616", "ERR invalid cursor"),
        ("k ' 0'", "ERR invalid cursor"),
        ("k 0 COUNT", "ERR syntax error"),
        ("k 0 MATCH", "ERR syntax error"),
        ("k 0 COUNT 0", "ERR syntax error"),
        ("k 0 TYPE string", "ERR syntax error"),
        ("k 0 NOTHING", "ERR syntax error"),
        ("k 0 COUNT x", "ERR value is not an integer or out of range"),
    ],
)
def test_invalid_arguments_return_the_error_of_redis(run: Run, words: str, error: str) -> None:
    run("SET string v")
    run("HSET k f v")
    assert run(f"HSCAN {words}") == f"-{error}\r\n".encode()
    run("DEL k")
    run("SADD k a")
    assert run(f"SSCAN {words}") == f"-{error}\r\n".encode()


@pytest.mark.ci
@KINDS
def test_a_very_large_collection_is_scanned_in_the_same_parts_while_it_changes(kind: str) -> None:
    names = [b"%d" % number for number in range(INDEXED_FROM + 100)]
    still, changing = Collection(kind), Collection(kind)
    still.add(names)
    changing.add(names)
    parts = still.scan_all()
    assert Counter(name for part in parts for name in part) == Counter(names)
    assert (len(parts), parts) == (1010, still.scan_all())

    cursor, seen = b"0", []
    for number, part in enumerate(parts):
        cursor, found = changing.scan(cursor)
        assert set(found) <= {*part, *(b"new %d" % earlier for earlier in range(number))}
        seen += found
        changing.remove([names[number]])
        changing.add([b"new %d" % number])
    assert cursor == b"0"
    assert set(names[len(parts) :]) <= set(seen)
    assert changing.scan(b"%d" % (1 << 32)) == (b"0", [])


def test_hscan_can_return_only_the_fields(run):
    run("HSET h a 1 b 2")
    run("SADD s a")
    assert run("HSCAN h 0 novalues MATCH b") == b"*2\r\n$1\r\n0\r\n*1\r\n$1\r\nb\r\n"
    assert run("SSCAN s 0 NOVALUES") == b"-ERR NOVALUES option can only be used in HSCAN\r\n"
