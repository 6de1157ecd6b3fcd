"""The storage of a node with a user's own state adapter.

n1/state/       the directory of the adapter
n1/snapshots/   that of the user's snapshot store; ours keeps its files in n1/
n1/SAVED        exists once the adapter has confirmed a save
"""

import asyncio
import threading
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Final

from tfraft.adapters.state.files import Files, as_data_error, make_directory, replace_file
from tfraft.adapters.state.snapshots import FileSnapshotStore
from tfraft.adapters.state.state_manager_wrapper import StateManagerWrapper
from tfraft.clusters.local.own_adapters import blaming, describe_failure
from tfraft.core.base import Base
from tfraft.core.configuration import ServerId
from tfraft.core.effects import Save, Saved
from tfraft.core.entry import Entries
from tfraft.errors import CorruptState, DataError, SettingError, StorageFailed, TfRaftError
from tfraft.node.arguments import check_snapshots, check_state
from tfraft.port_checks import Methods, describe_value
from tfraft.ports import OnSaved, OwnSnapshots, OwnState, SnapshotStore, StateManager
from tfraft.server.node_storage import SAVED_MARKER, StateKind, state_file

STATE_METHODS: Final[Methods] = {"create": ("directory",)}
FIRST_SAVE_S: Final = 10.0
"""If the first save takes longer, the adapter has forgotten its callback. The cluster would wait for ever."""


def own_storage(own: OwnState, directory: Path, server_id: ServerId) -> tuple[StateManager, SnapshotStore]:
    """The user's state manager, and the user's snapshot store or else ours. Raises TfRaftError."""
    name = type(own).__name__
    path = state_file(StateKind.OWN, directory, server_id)
    with blaming(f"{name}.create"):
        state = own.create(_made(path))
    check_state(f"the result of {name}.create", state, trims=True)
    if not isinstance(own, OwnSnapshots):
        return _CheckedState(state, path), FileSnapshotStore(path.parent)
    with blaming(f"{name}.create_snapshots"):
        snapshots = own.create_snapshots(_made(path.with_name("snapshots")))
    check_snapshots(f"the result of {name}.create_snapshots", snapshots)
    return _CheckedState(state, path), snapshots


def _made(directory: Path) -> Path:
    with as_data_error(directory, "made a directory"):
        make_directory(directory)
    return directory


def _check_saved(method: str, saved: object) -> None:
    match saved:
        case None | Saved(current_term=int(), voted_for=str() | None, base=Base(), entries=Entries()):
            return
        case Saved():
            raise SettingError(f"{method} must return a Saved with an int, a str or None, a Base, and Entries.of(...)")
        case _:
            raise SettingError(f"{method} must return a Saved or None, not {describe_value(saved)}")


class _CheckedState(StateManagerWrapper):
    """Refuses an adapter that finds nothing after a save: its node could vote twice. It may be the wrong adapter."""

    def __init__(self, state: StateManager, directory: Path) -> None:
        super().__init__(state)
        self._name = type(state).__name__
        self._directory = directory
        self._marker = directory.with_name(SAVED_MARKER)
        self._has_saved = False

    def load(self) -> Saved | None:
        self._has_saved = self._marker.exists()
        with blaming(f"{self._name}.load"):
            saved = self._state.load()
        _check_saved(f"{self._name}.load", saved)
        if self._has_saved and saved is None:
            raise CorruptState(f"{self._name}.load finds no state in {self._directory}, although one was saved there")
        return saved

    def save(self, save: Save, on_saved: OnSaved) -> None:
        if self._has_saved:
            _Write(f"{self._name}.save", on_saved).run(partial(self._state.save, save))
        else:
            first = _Write(f"{self._name}.save", partial(self._mark, on_saved))
            first.limit(FIRST_SAVE_S)
            first.run(partial(self._state.save, save))

    def trim(self, base: Base, on_trimmed: OnSaved) -> None:
        _Write(f"{self._name}.trim", on_trimmed).run(partial(self._state.trim, base))

    def close(self) -> None:
        with blaming(f"{self._name}.close"):
            self._state.close()

    def _mark(self, on_saved: OnSaved, error: TfRaftError | None) -> None:
        """The marker must be durable before the node relies on its first save."""
        if error is None:
            try:
                with as_data_error(self._marker, "written"):
                    replace_file(Files(), self._marker, b"")
                self._has_saved = True
            except DataError as failure:
                error = failure
        on_saved(error)


class _Write:
    """One call of the user's `method`. Any mistake in it becomes a failed write, which stops the node with a reason."""

    def __init__(self, method: str, on_done: OnSaved) -> None:
        self._method = method
        self._on_done: OnSaved | None = on_done
        self._loop = asyncio.get_running_loop()
        self._thread_id = threading.get_ident()
        self._timer: asyncio.TimerHandle | None = None

    def limit(self, seconds: float) -> None:
        self._timer = self._loop.call_later(seconds, self._fail, f"has not called its callback after {seconds:g} s")

    def run(self, write: Callable[[OnSaved], None]) -> None:
        try:
            write(self._callback)
        except Exception as error:
            if self._on_done is None:
                raise
            self._finish(StorageFailed(describe_failure(self._method, error)))

    def _callback(self, error: object) -> None:
        if threading.get_ident() != self._thread_id:
            advice = "must call its callback on the event loop: use loop.call_soon_threadsafe"
            self._loop.call_soon_threadsafe(self._fail, advice)
        elif isinstance(error, TfRaftError | None):
            self._finish(error)
        else:
            self._fail(f"must pass None or a StorageFailed to its callback, not {error!r}")

    def _fail(self, mistake: str) -> None:
        self._finish(StorageFailed(f"{self._method} {mistake}"))

    def _finish(self, error: TfRaftError | None) -> None:
        if self._timer is not None:
            self._timer.cancel()
        on_done = self._on_done
        self._on_done = None
        if on_done is not None:
            on_done(error)
