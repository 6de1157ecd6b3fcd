"""The contract of the port StateManager: the tests that every adapter for term, vote and log must pass.

A save writes term, vote and new entries. The base of a log is the index and term before its first entry, with the
configuration at that index. A trim removes the entries up to a new base.
"""

import asyncio
import shutil
import threading
from array import array
from collections.abc import Callable
from contextlib import closing, suppress
from functools import partial
from pathlib import Path

import pytest

from tfraft.core.base import Base
from tfraft.core.configuration import Configuration
from tfraft.core.effects import Save, Saved
from tfraft.core.entry import Entries, Entry, EntryKind
from tfraft.errors import DataError, StorageFailed, TfRaftError
from tfraft.ports import StateManager
from tfraft.testing.contracts.damage import each_damage
from tfraft.testing.recorder import answer_of

Step = Save | Base
"""A save, or a trim."""
NewManager = Callable[[], StateManager]
"""Creates a manager for the next run of the same server, on the same disk."""

FOUNDING = Base(0, 0, Configuration.of({"n1": "127.0.0.1:50051"}))
SNAPSHOT = Base(3, 1, Configuration.of({"n1": "127.0.0.1:50051", "n2": "127.0.0.1:50052"}), 2)

ANY_BYTES = (
    # Whitespace, quoting and binary data.
    b"",
    b" ",
    b"a  b",
    b"a\nb",
    b"\\",
    b'"',
    b"\x00",
    b"\xff\xfe",
    bytes(range(256)),
    # Valid UTF-8, and a lone surrogate.
    "ñ → 😀\u2028".encode(),
    b"\xed\xa0\x80",
    # Data that an adapter could mistake for its own JSON.
    b"null",
    b"{}",
    b'{"a":1}',
    b'{"a": 1}',
    b"12345678901234567890123",
    b"1e400",
    b"[" * 2000,
    b'"checksum": "crc32:0"',
)


async def acknowledged(manager: StateManager, step: Step) -> TfRaftError | None:
    """Save or trim, and wait until that is done. Returns the error; None after success."""
    if isinstance(step, Base):
        return await answer_of(partial(manager.trim, step))
    return await answer_of(partial(manager.save, step))


def run(new_manager: NewManager, *steps: Step) -> Saved | None:
    """Run the server once, with these saves and trims. Returns the state that it has loaded at the start."""

    async def one_run() -> Saved | None:
        with closing(new_manager()) as manager:
            found = manager.load()
            for step in steps:
                assert await acknowledged(manager, step) is None
            return found

    return asyncio.run(one_run())


def commands(*data: bytes, term: int = 1) -> Entries:
    """Log entries of this term, one for each of these commands."""
    return Entries.of(*(Entry(term, EntryKind.COMMAND, each) for each in data))


def copy_at_one_moment(source: Path, target: Path) -> None:
    """Copy a directory. Try again if its files change meanwhile, since an adapter may work in the background."""

    def files() -> list[tuple[Path, int, int]]:
        return sorted((path, path.stat().st_size, path.stat().st_mtime_ns) for path in source.rglob("*"))

    for _ in range(1000):
        shutil.rmtree(target, ignore_errors=True)
        with suppress(FileNotFoundError, shutil.Error):
            before = files()
            shutil.copytree(source, target)
            if files() == before:
                return
    pytest.fail(f"the files in {source} cannot be copied, or keep changing")


class StateManagerContract:
    """The tests of a `StateManager`. A subclass defines `create`."""

    def create(self, directory: Path) -> StateManager:
        """A new manager that has not loaded yet. Each call with the same `directory` is a restart of one server."""
        raise NotImplementedError(f"{type(self).__name__} needs a method create(self, directory)")

    @pytest.fixture
    def manager(self, tmp_path: Path) -> NewManager:
        (tmp_path / "disk").mkdir()
        return partial(self.create, tmp_path / "disk")

    def test_a_server_that_never_saved_has_no_state(self, manager: NewManager) -> None:
        assert run(manager) is None
        assert run(manager) is None

    def test_term_vote_log_and_base_survive_a_restart(self, manager: NewManager) -> None:
        """§3.8: these must survive a restart."""
        entries = Entries.of(
            Entry(1, EntryKind.NO_OP),
            Entry(1, EntryKind.CONFIGURATION, Configuration.of({"n1": "a:1", "n2": "a:2"}).encode()),
            Entry(3, EntryKind.COMMAND, b"SET greeting hello"),
        )
        run(manager, Save(3, "n2", 1, entries, FOUNDING))
        assert run(manager) == Saved(3, "n2", FOUNDING, entries)

    def test_a_vote_survives_a_restart_without_a_log(self, manager: NewManager) -> None:
        """§3.8: a server must not vote twice in one term, even across a restart."""
        run(manager, Save(1, "n3"))
        assert run(manager) == Saved(1, "n3")

    def test_a_new_term_clears_the_vote(self, manager: NewManager) -> None:
        run(manager, Save(1, "n3"), Save(2, None))
        assert run(manager) == Saved(2, None)

    def test_a_base_can_be_saved_without_a_log(self, manager: NewManager) -> None:
        """The first servers of a cluster start with this (§4.4)."""
        run(manager, Save(0, None, base=FOUNDING))
        assert run(manager) == Saved(base=FOUNDING)

    def test_a_save_without_a_base_keeps_the_existing_one(self, manager: NewManager) -> None:
        run(manager, Save(1, None, base=FOUNDING), Save(2, "n1", 1, commands(b"x")))
        assert run(manager) == Saved(2, "n1", FOUNDING, commands(b"x"))

    def test_all_fields_of_a_base_survive_a_restart(self, manager: NewManager) -> None:
        configuration = Configuration.of({"n1": "h:1"}, {"n3": "h:3"}, {"n1": "h:1", "n2": "h:2"}, ["n0", "n7"])
        base = Base(2**63, 2**64 - 1, configuration, 2**62)
        run(manager, Save(2**64 - 1, None, base=base))
        assert run(manager) == Saved(2**64 - 1, None, base)

    def test_a_save_with_a_base_replaces_the_log_by_an_empty_one_after_the_base(self, manager: NewManager) -> None:
        """§5.3: a leader's snapshot replaces a log that conflicts with it."""
        run(manager, Save(1, None, 1, commands(b"a", b"b", b"c", b"d"), FOUNDING))
        run(manager, Save(2, "n2", base=SNAPSHOT))
        assert run(manager) == Saved(2, "n2", SNAPSHOT)
        run(manager, Save(2, "n2", 4, commands(b"D", term=2)))
        assert run(manager) == Saved(2, "n2", SNAPSHOT, commands(b"D", term=2))

    def test_a_save_can_contain_a_base_and_the_entries_after_it(self, manager: NewManager) -> None:
        run(manager, Save(1, None, 1, commands(b"a", b"b")), Save(2, None, 4, commands(b"D", term=2), SNAPSHOT))
        assert run(manager) == Saved(2, None, SNAPSHOT, commands(b"D", term=2))

    def test_a_trim_keeps_the_entries_after_the_base(self, manager: NewManager) -> None:
        """§5.1: a server discards the entries that its snapshot covers."""
        run(manager, Save(2, "n1", 1, commands(b"a", b"b", b"c", b"d", b"e")), SNAPSHOT)
        assert run(manager) == Saved(2, "n1", SNAPSHOT, commands(b"d", b"e"))

    def test_entries_can_be_saved_after_a_trim(self, manager: NewManager) -> None:
        run(
            manager,
            Save(2, "n1", 1, commands(b"a", b"b", b"c", b"d", b"e")),
            SNAPSHOT,
            Save(2, "n1", 6, commands(b"f")),
        )
        run(manager, Save(2, "n1", 5, commands(b"E", b"F", term=2)))
        expected = Entries.from_rows([*commands(b"d"), *commands(b"E", b"F", term=2)])
        assert run(manager) == Saved(2, "n1", SNAPSHOT, expected)

    @pytest.mark.parametrize("index", [0, 2, 3])
    def test_a_trim_to_a_base_that_is_not_newer_has_no_effect(self, manager: NewManager, index: int) -> None:
        run(manager, Save(2, "n1", 1, commands(b"a", b"b", b"c", b"d")), SNAPSHOT)
        found = run(manager, Base(index, 1, Configuration.of(["n9"])))
        assert run(manager) == found == Saved(2, "n1", SNAPSHOT, commands(b"d"))

    def test_a_trim_beyond_the_last_entry_leaves_an_empty_log_after_the_base(self, manager: NewManager) -> None:
        run(manager, Save(2, None, 1, commands(b"a")), SNAPSHOT, Save(2, None, 4, commands(b"d")))
        assert run(manager) == Saved(2, None, SNAPSHOT, commands(b"d"))

    @pytest.mark.parametrize("cut", [4, 5])
    def test_entries_before_the_base_never_reappear(self, manager: NewManager, cut: int) -> None:
        """They return neither after a restart, nor after later entries are truncated."""
        run(manager, Save(2, None, 1, commands(b"a", b"b", b"c", b"d", b"e")), SNAPSHOT, Save(2, None, cut))
        run(manager)
        kept = [b"d"] if cut > 4 else []
        assert run(manager) == Saved(2, None, SNAPSHOT, commands(*kept))

    @pytest.mark.parametrize("first_index", [3, 5])
    def test_a_save_before_the_base_or_after_a_gap_is_not_acknowledged(
        self, manager: NewManager, first_index: int
    ) -> None:
        async def one_run() -> TfRaftError | None:
            with closing(manager()) as state:
                state.load()
                try:
                    assert await acknowledged(state, Save(2, None, base=SNAPSHOT)) is None
                    return await acknowledged(state, Save(2, None, first_index, commands(b"x")))
                except AssertionError as error:
                    return StorageFailed(str(error))

        assert isinstance(asyncio.run(one_run()), TfRaftError)

    def test_a_save_without_a_first_index_keeps_the_log(self, manager: NewManager) -> None:
        run(manager, Save(1, None, 1, commands(b"x", b"y")), Save(2, "n1"))
        assert run(manager) == Saved(2, "n1", entries=commands(b"x", b"y"))

    def test_entries_are_appended_across_restarts(self, manager: NewManager) -> None:
        run(manager, Save(1, None, 1, commands(b"x")), Save(1, None, 2, commands(b"y", b"z")))
        run(manager, Save(1, None, 4, commands(b"!")))
        assert run(manager) == Saved(1, None, entries=commands(b"x", b"y", b"z", b"!"))

    def test_a_save_replaces_all_entries_from_first_index_on(self, manager: NewManager) -> None:
        """§3.5: a follower deletes a conflicting entry and all that follow it."""
        run(manager, Save(1, None, 1, commands(b"a", b"b", b"c", b"d")))
        run(manager, Save(2, None, 3, commands(b"C", term=2)))
        assert run(manager) == Saved(
            2, None, entries=Entries.from_rows([*commands(b"a", b"b"), *commands(b"C", term=2)])
        )

    @pytest.mark.parametrize("first_index", [1, 2, 3])
    def test_a_save_without_entries_truncates_the_log_at_first_index(
        self, manager: NewManager, first_index: int
    ) -> None:
        run(manager, Save(1, None, 1, commands(b"a", b"b")), Save(2, None, first_index))
        kept = [b"a", b"b"][: first_index - 1]
        assert run(manager) == Saved(2, None, entries=commands(*kept))

    @pytest.mark.parametrize("kind", [kind for kind in EntryKind if kind is not EntryKind.CONFIGURATION])
    def test_commands_can_contain_any_bytes(self, manager: NewManager, kind: EntryKind) -> None:
        entries = Entries.of(*(Entry(1, kind, data) for data in ANY_BYTES for _ in range(2)))
        run(manager, Save(1, None, 1, entries))
        assert run(manager) == Saved(1, None, entries=entries)

    @pytest.mark.parametrize("server", ["", "ñ", 'a"b\\\n', "x" * 300])
    def test_a_vote_for_a_server_with_any_name_survives_a_restart(self, manager: NewManager, server: str) -> None:
        base = Base(0, 0, Configuration.of({server: "host:1"}))
        run(manager, Save(1, server, base=base))
        assert run(manager) == Saved(1, server, base)

    def test_an_entry_of_8_mib_and_a_term_of_64_bits_survive_a_restart(self, manager: NewManager) -> None:
        large = Entries(array("Q", [1, 2**64 - 1]), bytes(2), [b"\xf0" * 2**23, b"x" * 2**23])
        run(manager, Save(2**64 - 1, None, 1, large))
        assert run(manager) == Saved(2**64 - 1, None, entries=large)

    def test_on_saved_is_called_once_and_on_the_event_loop(self, manager: NewManager) -> None:
        async def saves() -> None:
            calls: asyncio.Queue[tuple[int, TfRaftError | None]] = asyncio.Queue()
            with closing(manager()) as state:
                state.load()
                for term in range(1, 6):
                    state.save(Save(term, None), lambda error: calls.put_nowait((threading.get_ident(), error)))
                    assert await asyncio.wait_for(calls.get(), 60) == (threading.get_ident(), None)
            # A second call would happen now.
            await asyncio.sleep(0)
            assert calls.empty()

        asyncio.run(saves())

    def test_later_saves_do_not_change_the_loaded_state(self, manager: NewManager) -> None:
        run(manager, Save(1, None, 1, commands(b"x", b"y")))
        found = run(manager, Save(2, "n1", 2, commands(b"z", term=2)))
        assert found == Saved(1, None, entries=commands(b"x", b"y"))

    def test_later_saves_do_not_change_the_entries_of_earlier_ones(self, manager: NewManager) -> None:
        first = commands(b"x")
        run(manager, Save(1, None, 1, first), Save(1, None, 2, commands(b"y")))
        assert first == commands(b"x")

    def test_a_manager_can_be_closed_twice(self, manager: NewManager) -> None:
        state = manager()
        state.close()
        state = manager()
        state.load()
        state.close()
        state.close()
        assert run(manager) is None

    def test_a_save_after_close_is_refused_and_has_no_effect(self, manager: NewManager) -> None:
        async def late_save() -> TfRaftError | None:
            state = manager()
            state.load()
            assert await acknowledged(state, Save(1, "n1")) is None
            state.close()
            return await acknowledged(state, Save(2, "n2"))

        assert isinstance(asyncio.run(late_save()), StorageFailed)
        assert run(manager) == Saved(1, "n1")

    def test_an_acknowledged_save_is_in_the_files_before_close(self, manager: NewManager, tmp_path: Path) -> None:
        """A copy of the files is what `kill -9` would leave. Whether they were synced cannot be tested here."""

        async def copy_while_open() -> None:
            with closing(manager()) as state:
                state.load()
                assert await acknowledged(state, Save(1, "n2", 1, commands(b"x"), FOUNDING)) is None
                copy_at_one_moment(tmp_path / "disk", tmp_path / "copy")

        asyncio.run(copy_while_open())
        if any((tmp_path / "disk").iterdir()):  # Otherwise, the state is in memory or on another machine.
            assert run(partial(self.create, tmp_path / "copy")) == Saved(1, "n2", FOUNDING, commands(b"x"))

    def test_a_damaged_file_is_not_taken_for_a_new_server(self, manager: NewManager, tmp_path: Path) -> None:
        """`load` must raise DataError, unless it still finds the term and the vote. Else a server could vote twice."""
        # Many saves follow the vote, since an adapter may take a damaged end for a save that a crash has interrupted.
        run(manager, Save(7, "n2", base=FOUNDING))
        run(manager, *(Save(7, "n2", index, commands(b"x" * 100)) for index in range(1, 11)))
        for damage in each_damage(tmp_path / "disk"):
            try:
                found = run(manager) or Saved()
            except Exception:  # With any error, the server does not start.
                continue
            if (found.current_term, found.voted_for) != (7, "n2"):
                pytest.fail(f"with {damage}, load has forgotten the vote. It must raise DataError.")

    def test_two_runs_of_a_server_cannot_both_save(self, manager: NewManager) -> None:
        """The second `load` must raise DataError, or stop the first run from saving. Else a server could vote twice."""

        async def both_save() -> bool:
            with closing(manager()) as first, closing(manager()) as second:
                first.load()
                try:
                    second.load()
                except DataError:
                    return False
                return await acknowledged(first, Save(1, "n2")) is None

        assert not asyncio.run(both_save())
