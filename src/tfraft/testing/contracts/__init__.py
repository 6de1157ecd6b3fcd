"""The tests that every adapter must pass, ours and yours. They need pytest; nothing else in tf-raft imports them.

Derive a class whose name starts with `Test` from a contract, and add the methods that create your adapter:

    class TestSqlite(StateManagerContract):
        def create(self, directory):
            return SqliteState(directory / "raft.db")
"""

import pytest

# Before the imports, so that a failed assertion shows its values, as in a test file.
pytest.register_assert_rewrite(
    f"{__name__}.network", f"{__name__}.snapshot_store", f"{__name__}.state_machine", f"{__name__}.state_manager"
)

from tfraft.testing.contracts.network import NetworkContract  # noqa: E402
from tfraft.testing.contracts.snapshot_store import SnapshotStoreContract  # noqa: E402
from tfraft.testing.contracts.state_machine import StateMachineContract  # noqa: E402
from tfraft.testing.contracts.state_manager import StateManagerContract  # noqa: E402

__all__ = ["NetworkContract", "SnapshotStoreContract", "StateMachineContract", "StateManagerContract"]
