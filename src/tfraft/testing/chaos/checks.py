"""The checks after a run: all servers have exactly the same state, and the history is linearizable."""

from collections.abc import Mapping, Sequence

from tfraft.adapters.network.grpc.admin import AdminClient
from tfraft.core.base import Snapshot
from tfraft.core.configuration import ServerId
from tfraft.store.sessions import Sessions
from tfraft.store.store import Store
from tfraft.testing.judge.explanation import explain
from tfraft.testing.judge.history import Operation
from tfraft.testing.judge.linearizability import judge


async def state_at(address: str) -> tuple[int, str]:
    """The index of the last entry that the node at this address has applied, and a digest of its complete state.

    Raises Unavailable."""
    admin = AdminClient(address)
    sessions = Sessions(Store())
    try:
        parts = [part async for part in admin.backup()]
    finally:
        await admin.close()
    snapshot = parts.pop(0)
    assert isinstance(snapshot, Snapshot)
    sessions.restore(part for part in parts if isinstance(part, bytes))
    return snapshot.base.index, sessions.digest()


async def differences(addresses: Mapping[ServerId, str]) -> list[str]:
    """A sentence for each server whose state differs from another one's at the same index. Raises Unavailable."""
    found: dict[int, tuple[ServerId, str]] = {}
    messages = []
    for server_id, address in addresses.items():
        index, digest = await state_at(address)
        other, expected = found.setdefault(index, (server_id, digest))
        if digest != expected:
            messages.append(f"{other} and {server_id} have different states at index {index}")
    return messages


def linearizability_errors(operations: Sequence[Operation]) -> list[str]:
    """A sentence for the first impossible answer, or one that says that the history could not be decided."""
    verdict = judge(operations)
    if verdict.impossible:
        return [explain(verdict.impossible).sentence]
    if verdict.undecided:
        return [f"{verdict.undecided} parts of the history need too many steps to be checked"]
    return []
