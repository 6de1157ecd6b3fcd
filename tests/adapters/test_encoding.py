"""`to_bytes` and `from_bytes`, and the other public names that an adapter of a user needs."""

import inspect
import re
from contextlib import suppress

import pytest

import tfraft
from tfraft import (
    AddServer,
    Answer,
    AnswerStatus,
    Base,
    ClientRequest,
    Configuration,
    Entries,
    Entry,
    EntryKind,
    MalformedMessage,
    Saved,
    Snapshot,
    from_bytes,
    to_bytes,
)
from tfraft.core.messages import TimeoutNow
from tfraft.testing.contracts.traffic import ANSWERS, MESSAGES, REQUESTS

ENTRY = Entry(2, EntryKind.COMMAND, b"x")
VOTERS = Configuration.of({"n1": "a"})
BASE_JSON = b'{"index":7,"term":2,"configuration":{"voters":{"n1":"a"}},"configuration_index":3}'
STORED = [
    (TimeoutNow(2, "n1"), b"\x01\x17\x02\0\0\0\0\0\0\0\x02\0\0\0n1"),
    (ClientRequest(b"x"), b"\x02\x01\n\x01x"),
    (Answer(AnswerStatus.OK, b"x"), b"\x03\n\x03\x12\x01x"),
    (ENTRY, b"\x04\x01\0\0\0\x02\0\0\0\0\0\0\0\0\x01\0\0\0x"),
    (Entries.of(ENTRY), b"\x05\x01\0\0\0\x02\0\0\0\0\0\0\0\0\x01\0\0\0x"),
    (Base(7, 2, VOTERS, 3), b"\x06" + BASE_JSON),
    (VOTERS, b'\x07{"voters":{"n1":"a"}}'),
    (Snapshot(Base(7, 2, VOTERS, 3), 5, 9), b"\x08\x05\0\0\0\0\0\0\0\x09\0\0\0" + BASE_JSON),
]
VALUES = [*MESSAGES, *REQUESTS, *ANSWERS, Answer(AnswerStatus.OK, answers=tuple(ANSWERS)), Entries.of()]
VALUES += [value for value, _ in STORED]


def test_each_value_comes_back():
    assert [from_bytes(memoryview(to_bytes(value))) for value in VALUES] == VALUES


def test_the_bytes_that_users_have_stored_keep_their_meaning():
    assert [from_bytes(data) for _, data in STORED] == [value for value, _ in STORED]


def test_an_address_needs_no_port():
    assert from_bytes(to_bytes(request := AddServer("n4", "/run/n4.socket"))) == request


@pytest.mark.ci
def test_damaged_bytes_raise_only_malformed_message():
    for data in map(to_bytes, VALUES):
        for at in range(len(data)):
            for damaged in (data[:at], data[:at] + b"\xff" + data[at + 1 :], data[:at] + b"\0" + data[at + 1 :]):
                with suppress(MalformedMessage):
                    from_bytes(damaged)


@pytest.mark.parametrize("data", [b"", b"text", b"\x02", b"\x03", b"\x04\0\0\0\0", b"\x08"])
def test_other_bytes_are_refused(data):
    with pytest.raises(MalformedMessage):
        from_bytes(data)


def test_a_value_of_another_type_is_refused():
    with pytest.raises(TypeError, match="not Saved"):
        to_bytes(Saved())


@pytest.mark.parametrize(
    "port", ["Handler", "PeerConnection", "Server", "SnapshotStore", "SnapshotWriter", "StateMachine", "StateManager"]
)
def test_each_class_and_alias_that_a_port_mentions_is_public(port):
    ours = {*vars(tfraft.ports), *vars(tfraft.errors)} - {"Protocol", "Iterable", "Iterator"}
    mentioned = set(re.findall(r"\b[A-Z][a-z]\w+", inspect.getsource(getattr(tfraft, port))))
    assert (mentioned & ours) - set(tfraft.__all__) == set()
