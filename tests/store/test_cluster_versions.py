"""The cluster version that a command needs, and what the store does with commands that are newer than its version."""

import pytest

from tfraft.errors import ForeignData
from tfraft.store import Store, codec
from tfraft.store.sessions import Sessions
from tfraft.support import batch_format

NEWEST = Store().newest_version


def encoded(line):
    return codec.encode(line.encode().split())


@pytest.mark.parametrize(
    ("line", "name"),
    [
        ("SET key value NX", ""),
        ("SET key IFEQ", ""),
        ("SET key value ifeq other", "SET"),
        ("COPY a b REPLACE", ""),
        ("COPY a b DB 1", "COPY"),
        ("BITOP OR one two", ""),
        ("BITOP one a b", "BITOP"),
        ("HGET hash field", ""),
        ("HTTL hash FIELDS 1 field", "HTTL"),
        ("OBJECT ENCODING key", ""),
        ("XGROUP CREATE stream group 0", "XGROUP CREATE"),
        ("UNKNOWN key", ""),
    ],
)
def test_a_command_with_new_effects_needs_version_2(line, name):
    version, needed_by = Store().version_needed(encoded(line))
    assert (version, needed_by if version > 1 else "") == (2 if name else 1, name)


def test_other_bytes_need_no_version():
    assert Store().version_needed(b"x") == (1, "")


def store_of_version(version):
    store = Store()
    store.version = version
    return store


@pytest.mark.parametrize("line", ["LPUSH key a", "LPUSH", "XGROUP CREATE stream group 0", "XGROUP"])
def test_a_newer_command_gets_the_reply_of_a_server_that_does_not_have_it(line):
    """No real store has version 1, but its commands stand for those of any older version here."""
    name = line.split()[0]
    unknown = Store().apply(encoded(line.replace(name, "NONE"))).replace(b"NONE", name.encode())
    store = store_of_version(1)
    assert [store.apply(encoded(line)), store.query(encoded(line))] == [unknown, unknown]


def test_a_newer_command_is_unknown_among_others_in_one_entry():
    reply = store_of_version(1).apply(batch_format.join_commands([encoded("LPUSH key a"), encoded("EXISTS key")]))
    assert [part[:20] for part in codec.decode(reply)] == [b"-ERR unknown command", b":0\r\n"]


def test_a_log_without_a_version_is_replayed_as_version_2():
    assert Sessions(Store()).machine.version == 2


def restored(snapshot, before):
    sessions = Sessions(Store())
    sessions.set_version(before)
    sessions.restore(snapshot)
    return sessions


def snapshot_of_version(version):
    sessions = Sessions(Store())
    sessions.set_version(version)
    return list(sessions.snapshot())


@pytest.mark.parametrize(("version", "before", "of_store"), [(NEWEST, 0, NEWEST), (0, NEWEST, 2)])
def test_a_snapshot_restores_its_version(version, before, of_store):
    sessions = restored(snapshot_of_version(version), before)
    assert (sessions.version, sessions.machine.version) == (version, of_store)


def test_a_snapshot_of_a_newer_version_is_refused():
    with pytest.raises(ForeignData, match=f"the cluster has version {NEWEST + 1}, but this server supports only up to"):
        restored(snapshot_of_version(NEWEST + 1), 0)


def test_states_of_different_versions_have_different_fingerprints():
    def fingerprint_of(version):
        return (yield from restored(snapshot_of_version(version), 0).fingerprint())

    def both():
        yield (yield from fingerprint_of(0)), (yield from fingerprint_of(NEWEST))

    *_, (old, new) = both()
    assert old != new
