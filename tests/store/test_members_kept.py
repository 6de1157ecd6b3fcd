"""All commands that change a hash or a set: their effect on deadlines, versions and a snapshot in progress."""

from collections.abc import Callable

import pytest

from tests.support.systems import takes_long
from tfraft.store import Store, codec
from tfraft.store.registry import COMMANDS
from tfraft.store.state.database import Database

Run = Callable[[str], bytes]

BEFORE = ["HSET h f 1 g 2", "SADD s a b c", "SADD t x y"]
ON_HASHES = ["HSET h f 2", "HMSET h n 2", "HSETNX h n 2", "HDEL h f", "HINCRBY h f 1", "HINCRBYFLOAT h f 0.5"]
ON_FIELDS = [
    "HEXPIRE h 10 FIELDS 1 f",
    "HPEXPIRE h 10 FIELDS 1 f",
    "HEXPIREAT h 0 FIELDS 1 f",
    "HPEXPIREAT h 10 FIELDS 1 f",
    "HGETDEL h FIELDS 1 f",
    "HGETEX h EX 10 FIELDS 1 f",
    "HSETEX h EX 10 FIELDS 1 f 2",
]
ON_HASHES += ON_FIELDS
ON_SETS = ["SADD s d", "SREM s a", "SSET s d", "SDEL s a", "SPOP s", "SPOP s 2", "SMOVE s t a", "SMOVE t s x"]
STORING = ["SINTERSTORE s t", "SUNIONSTORE s t", "SDIFFSTORE s t"]
WITHOUT_EFFECT = ["HSETNX h f 3", "HDEL h no", "SADD s a", "SREM s no", "SPOP s 0", "SMOVE s t no", "SMOVE s s a"]


def words(line: str) -> list[bytes]:
    return line.encode().split()


@pytest.mark.parametrize("command", [*ON_HASHES, *ON_SETS])
def test_changing_members_keeps_the_deadline(run: Run, command: str) -> None:
    for line in (*BEFORE, "EXPIRE h 100", "EXPIRE s 100"):
        run(line)
    assert not run(command).startswith(b"-")
    assert run("TTL h") == run("TTL s") == b":100\r\n"


@pytest.mark.parametrize("command", [*ON_HASHES, *ON_SETS, *STORING])
def test_changing_members_increments_the_version(command: str) -> None:
    """WATCH: a transaction must notice that a key has changed."""
    database = Database()
    for line in BEFORE:
        COMMANDS[words(line)[0]].run(database, words(line))
    key = words(command)[1]
    before = database.version_of(key)
    COMMANDS[words(command)[0]].run(database, words(command))
    assert database.version_of(key) > before


@pytest.mark.parametrize("command", WITHOUT_EFFECT)
def test_a_command_without_effect_does_not_increment_the_version(command: str) -> None:
    database = Database()
    for line in BEFORE:
        COMMANDS[words(line)[0]].run(database, words(line))
    before = [database.version_of(key) for key in (b"h", b"s", b"t")]
    COMMANDS[words(command)[0]].run(database, words(command))
    assert [database.version_of(key) for key in (b"h", b"s", b"t")] == before


@takes_long
@pytest.mark.parametrize("command", [*ON_HASHES, *ON_SETS, *STORING, *WITHOUT_EFFECT])
def test_a_snapshot_in_progress_does_not_contain_the_change(store: Store, run: Run, command: str) -> None:
    """Chapter 5: a snapshot contains the state at one index."""
    for line in BEFORE:
        run(line)
    digest = store.digest()
    snapshot = store.snapshot()
    first = next(snapshot)
    run(command)
    restored = Store()
    restored.restore([first, *snapshot])
    assert restored.digest() == digest


def test_queries_do_not_change_hashes_and_sets(store: Store, run: Run) -> None:
    for line in BEFORE:
        run(line)
    digest = store.digest()
    for name, command in COMMANDS.items():
        if command.group in ("hash", "set") and not command.writes:
            store.query(codec.encode([name, *words(command.example.replace("user", "h").replace("colours", "s"))[1:]]))
    assert store.digest() == digest
