"""`cluster.toml`, which describes the contents of a data directory. No I/O.

format = 1
cluster_id = "5a0c…"
kind = "rpc"
state = "json"

[[nodes]]
id = "n1"
address = "127.0.0.1:50051"
started = true
"""

from enum import StrEnum
from typing import Annotated

import msgspec

from tfraft.adapters.state.json import FILE_FRIENDLY
from tfraft.adapters.state.json_format import refuse_damaged
from tfraft.core.configuration import ServerId
from tfraft.errors import FOR_LOCAL_CLUSTERS, CorruptState
from tfraft.server.directory_file import parse_fields, toml_table
from tfraft.server.node_storage import StateKind
from tfraft.support.record import prepare_decoding, record

FORMAT = 1


class ClusterKind(StrEnum):
    """Where the nodes run and how they communicate."""

    MEMORY = "memory"
    RPC = "rpc"
    TCP = "tcp"


@record
class NodeRecord:
    """A node of the cluster. `address` is empty if there is no network; `started` is set once the node has run.

    A node that has run may have voted: it may come back only with its saved state."""

    server_id: ServerId
    address: str = ""
    started: bool = False


@record
class ClusterFile:
    """The contents of `cluster.toml`."""

    cluster_id: str
    kind: ClusterKind
    state: StateKind
    nodes: tuple[NodeRecord, ...] = ()

    def encode(self) -> bytes:
        """The file as TOML. Equal values give equal bytes."""
        header = {"format": FORMAT, "cluster_id": self.cluster_id, "kind": self.kind, "state": self.state}
        nodes = [{"id": node.server_id, "address": node.address, "started": node.started} for node in self.nodes]
        return "\n[[nodes]]\n".join(map(toml_table, [header, *nodes])).encode()


class _Node(msgspec.Struct, forbid_unknown_fields=True):
    id: Annotated[str, msgspec.Meta(pattern=rf"^{FILE_FRIENDLY}\Z")]
    address: str
    started: bool


@prepare_decoding
class _File(msgspec.Struct, forbid_unknown_fields=True):
    format: Annotated[int, msgspec.Meta(ge=1)]
    cluster_id: Annotated[str, msgspec.Meta(min_length=1)]
    kind: ClusterKind
    state: StateKind
    nodes: list[_Node] = []


def decode(text: bytes, name: str) -> ClusterFile:
    """The inverse of `ClusterFile.encode`. `name` is the file's name, for messages.

    Raises `CorruptState`, which names the line or the field, and `ForeignData` for a newer format."""
    try:
        file = parse_fields(text, name, _File, FORMAT)
        ids = [node.id for node in file.nodes]
        if duplicates := sorted({server for server in ids if ids.count(server) > 1}):
            refuse_damaged(name, f"it names {duplicates[0]} twice")
    except CorruptState as error:
        # The usual advice does not fit, since this file has no votes.
        raise CorruptState(f"{error.damage}. Nothing was changed. Correct the file, {FOR_LOCAL_CLUSTERS}") from None
    nodes = tuple(NodeRecord(node.id, node.address, node.started) for node in file.nodes)
    return ClusterFile(file.cluster_id, file.kind, file.state, nodes)
