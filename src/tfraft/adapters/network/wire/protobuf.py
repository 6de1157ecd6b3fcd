"""Converts messages between servers to and from raft.proto. No I/O here.

Fields are copied by name, so a new field of a record needs only a field of the same name in raft.proto.
Messages that no server sends raise `MalformedMessage`, as in the binary format (see `messages.validate_message`).
"""

from collections.abc import Callable
from dataclasses import fields
from typing import Any

from tfraft.adapters.network import raft_pb2 as pb
from tfraft.adapters.network.wire.entries import unpack_configuration, unpack_entries
from tfraft.adapters.network.wire.messages import validate_message
from tfraft.core.base import Base, Snapshot
from tfraft.core.entry import NO_ENTRIES
from tfraft.core.messages import (
    AppendEntries,
    AppendEntriesReply,
    InstallSnapshot,
    InstallSnapshotReply,
    Message,
)


def read[M: Message](record: type[M], message: object, **converted: object) -> M:
    """A `record` with the fields of the protobuf `message`, except for those in `converted`."""
    copied = {field.name: getattr(message, field.name) for field in fields(record) if field.name not in converted}
    values: dict[str, Any] = copied | converted
    return record(**values)


def write[P](kind: Callable[..., P], reply: Message) -> P:
    """A protobuf message of this `kind` with the fields of `reply`."""
    return kind(**{field.name: getattr(reply, field.name) for field in fields(reply)})


def read_append_entries(message: pb.AppendEntries) -> AppendEntries:
    """Decode an AppendEntries. Raises `MalformedMessage`."""
    entries = unpack_entries(message.entries) if message.entries else NO_ENTRIES
    return validate_message(read(AppendEntries, message, entries=entries))


def read_snapshot(message: pb.Snapshot) -> Snapshot:
    """Decode the description of a snapshot. Raises `MalformedMessage`."""
    configuration = unpack_configuration(message.configuration)
    base = Base(message.index, message.term, configuration, message.configuration_index)
    return Snapshot(base, message.size_bytes, message.checksum)


def write_snapshot(snapshot: Snapshot) -> pb.Snapshot:
    """Encode the description of a snapshot."""
    base = snapshot.base
    return pb.Snapshot(
        index=base.index,
        term=base.term,
        configuration=base.configuration.encode(),
        configuration_index=base.configuration_index,
        size_bytes=snapshot.size_bytes,
        checksum=snapshot.checksum,
    )


def read_install_snapshot(message: pb.InstallSnapshot) -> InstallSnapshot:
    """Decode a piece of a snapshot. Raises `MalformedMessage`."""
    return read(InstallSnapshot, message, snapshot=read_snapshot(message.snapshot), size_bytes=len(message.data))


def write_install_snapshot_reply(reply: InstallSnapshotReply | AppendEntriesReply) -> pb.InstallSnapshotResult:
    """Encode a follower's reply to a piece: the position it wants next, or that the snapshot is installed."""
    if isinstance(reply, AppendEntriesReply):
        return pb.InstallSnapshotResult(installed=write(pb.AppendEntriesReply, reply))
    return pb.InstallSnapshotResult(wanted=write(pb.InstallSnapshotReply, reply))
