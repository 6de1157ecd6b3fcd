"""The checks after a run: all servers have exactly the same state, and the history is linearizable."""

from collections.abc import Mapping, Sequence

from tfraft.adapters.network.grpc.admin_client import AdminClient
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
    """An error message for each server whose state differs from that of another server at the same index.

    Raises Unavailable."""
    first_at_index: dict[int, tuple[ServerId, str]] = {}
    messages = []
    for server_id, address in addresses.items():
        index, digest = await state_at(address)
        other, expected = first_at_index.setdefault(index, (server_id, digest))
        if digest != expected:
            messages.append(f"{other} and {server_id} have different states at index {index}")
    return messages


def linearizability_errors(operations: Sequence[Operation]) -> list[str]:
    """An error message if an answer is impossible, or if the history is too hard to check; otherwise empty."""
    verdict = judge(operations)
    if verdict.impossible:
        return [explain(verdict.impossible).sentence]
    if verdict.undecided:
        return [f"{verdict.undecided} parts of the history need too many steps to be checked"]
    return []
