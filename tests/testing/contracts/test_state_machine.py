"""The contract of StateMachine, for the store. And the contracts find the mistakes that they are for."""

import asyncio
import json
from itertools import count

import pytest

from tfraft import DataError, FileSnapshotStore, LocalStateManager, MemoryStateManager, Store
from tfraft.store.codec import encode
from tfraft.testing.contracts import SnapshotStoreContract, StateMachineContract, StateManagerContract

NUMBERS = count()


class TestStore(StateMachineContract):
    commands = tuple(encode(words.split()) for words in (b"SET a 1", b"RPUSH list x y", b"INCR a", b"LPOP list"))
    queries = tuple(encode(words.split()) for words in (b"GET a", b"LRANGE list 0 -1"))

    def create(self):
        return Store()


class Lines:
    def __init__(self):
        self.lines = []

    def apply(self, command):
        self.lines.append(command.decode())
        return b""

    def query(self, query):
        return json.dumps(self.lines).encode()

    def snapshot(self):
        yield self.query(b"")

    def restore(self, pieces):
        self.lines = json.loads(b"".join(pieces))


def snapshot_without_a_copy(self):
    yield b" "
    yield self.query(b"")


def failed_tests(commands=(b"a", b"b"), **methods):
    contract = StateMachineContract()
    contract.create, contract.commands, contract.queries = type("Mine", (Lines,), methods), commands, [b""]
    for name in dir(contract):
        if name.startswith("test_"):
            try:
                getattr(contract, name)()
            except Exception:
                yield name


def test_a_correct_state_machine_passes():
    assert list(failed_tests()) == []


@pytest.mark.parametrize(
    ("mistake", "test"),
    [
        ({"commands": ()}, "the_queries_show_an_effect"),
        ({"apply": lambda self, command: b"%d" % next(NUMBERS)}, "the_same_commands"),
        ({"query": lambda self, query: self.apply(b"?") + Lines.query(self, query)}, "queries_do_not_change"),
        ({"snapshot": lambda self: [b"[]"]}, "a_snapshot_restores"),
        ({"snapshot": snapshot_without_a_copy}, "commands_after_the_first_piece"),
        ({"restore": lambda self, pieces: self.lines.extend(json.loads(b"".join(pieces)))}, "restore_replaces"),
        ({"restore": lambda self, pieces: Lines.restore(self, [next(iter(pieces))])}, "the_pieces_of_a_snapshot"),
    ],
)
def test_a_mistake_in_a_state_machine_fails_the_contract(mistake, test):
    assert any(name.startswith(f"test_{test}") for name in failed_tests(**mistake))


def test_a_state_manager_that_acknowledges_without_writing_fails_the_contract(tmp_path):
    class Late(LocalStateManager):
        def save(self, save, on_saved):
            asyncio.get_running_loop().call_soon(on_saved, None)

    contract = StateManagerContract()
    contract.create = lambda directory: Late("n1", directory)
    with pytest.raises(AssertionError):
        contract.test_an_acknowledged_save_is_in_the_files_before_close(lambda: Late("n1", tmp_path / "disk"), tmp_path)


def test_a_state_manager_without_a_lock_fails_the_contract():
    with pytest.raises(AssertionError):
        StateManagerContract().test_two_runs_of_a_server_cannot_both_save(MemoryStateManager)


@pytest.mark.parametrize("is_ignored", [lambda data: data, lambda data: not data], ids=["unreadable", "empty"])
def test_a_state_manager_that_takes_a_damaged_file_for_a_new_server_fails_the_contract(is_ignored, tmp_path):
    disk = tmp_path / "disk"

    class Forgiving(LocalStateManager):
        def load(self):
            try:
                return super().load()
            except DataError:
                if all(is_ignored(path.read_bytes()) for path in disk.glob("*.json")):
                    return None
                raise

    contract = StateManagerContract()
    with pytest.raises(pytest.fail.Exception, match="load has forgotten the vote"):
        contract.test_a_damaged_file_is_not_taken_for_a_new_server(lambda: Forgiving("n1", disk), tmp_path)


def test_a_snapshot_store_that_ignores_a_damaged_file_fails_the_contract(tmp_path):
    class Forgiving(FileSnapshotStore):
        def load(self):
            try:
                return super().load()
            except DataError:
                return None

    contract = SnapshotStoreContract()
    with pytest.raises(pytest.fail.Exception, match="the snapshot is missing or wrong"):
        contract.test_a_damaged_snapshot_is_neither_missing_nor_read(lambda: Forgiving(tmp_path), tmp_path)
