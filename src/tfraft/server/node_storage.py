"""Creates the storage of a node, for its Raft state and its snapshots, by the kind that the cluster uses.

wal      n1/         a write-ahead log, and the snapshots beside it
json     n1.json     a human-readable file, with n1.….snapshot beside it
"""

from enum import StrEnum
from pathlib import Path
from typing import Any, Final

from tfraft.adapters.state.json import LocalStateManager, state_path
from tfraft.adapters.state.json_format import Codec
from tfraft.adapters.state.memory import MemoryDisk, MemorySnapshotStore, MemoryStateManager
from tfraft.adapters.state.segments_on_disk import METADATA_NAME
from tfraft.adapters.state.snapshots import FileSnapshotStore
from tfraft.adapters.state.wal import WalStateManager
from tfraft.core.configuration import ServerId
from tfraft.ports import SnapshotStore, StateManager
from tfraft.store import codec
from tfraft.store.envelope import CommandEnvelope
from tfraft.store.transactions import apart, together


class StateKind(StrEnum):
    """The storage adapter of the nodes."""

    MEMORY = "memory"
    JSON = "json"
    WAL = "wal"


def show_command(data: bytes) -> dict[str, Any]:
    """A store command from the log as readable JSON values. Raises UnicodeDecodeError if it is not UTF-8."""
    entry = CommandEnvelope.decode(data)
    fields: dict[str, Any] = {"time_ms": entry.time_ms}
    if entry.client_id:
        fields["client_id"] = entry.client_id
        fields["sequence_num"] = entry.sequence_num
        fields["lowest_unanswered"] = entry.lowest_unanswered
    if entry.in_order:
        fields["in_order"] = True
    commands = [[word.decode() for word in codec.decode(command)] for command in apart(entry.command)]
    if len(commands) == 1:
        fields["command"] = commands[0]
    else:
        fields["commands"] = commands
    return fields


def read_command(fields: dict[str, Any]) -> bytes:
    """The inverse of `show_command`."""
    numbers = {name: value for name, value in fields.items() if name not in ("command", "commands")}
    if "command" in fields:
        command = _encode(fields["command"])
    else:
        command = together([_encode(words) for words in fields["commands"]])
    return CommandEnvelope(command=command, **numbers).encode()


def _encode(words: list[str]) -> bytes:
    return codec.encode([word.encode() for word in words])


STORE_CODEC: Final = Codec(to_json=show_command, from_json=read_command)
"""For `LocalStateManager`: writes a command of the store as a list of words, or in base64 if it is not UTF-8."""


def create_storage(
    kind: StateKind, server_id: ServerId, directory: Path, cluster_id: str, disk: MemoryDisk, *, is_store: bool = True
) -> tuple[StateManager, SnapshotStore]:
    """The state manager and the snapshot store of this server. `disk` is used for the kind MEMORY only.

    `is_store` says whether the log contains commands of the key-value store, which JSON files show as words."""
    match kind:
        case StateKind.MEMORY:
            return MemoryStateManager(disk), MemorySnapshotStore(disk)
        case StateKind.JSON:
            command_codec = STORE_CODEC if is_store else None
            state = LocalStateManager(server_id, directory, cluster_id=cluster_id, codec=command_codec)
            return state, FileSnapshotStore(directory, server_id)
        case StateKind.WAL:
            log_directory = directory / server_id
            return WalStateManager(server_id, log_directory, cluster_id=cluster_id), FileSnapshotStore(log_directory)


def state_file(kind: StateKind, directory: Path, server_id: ServerId) -> Path:
    """The file that must exist once a server has run. Raises SettingError if the id cannot be a file name."""
    json_file = state_path(directory, server_id)  # Also for a write-ahead log, because this checks the id.
    return directory / server_id / METADATA_NAME if kind is StateKind.WAL else json_file


def is_durable(state: StateManager) -> bool:
    """Whether the state outlives the process."""
    return not isinstance(state, MemoryStateManager)
