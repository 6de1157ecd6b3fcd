"""tf-raft: the Raft consensus algorithm, and a replicated key-value store based on it.

    async with MemoryCluster(3) as cluster:
        await cluster.set("greeting", "hello world")

The names in `__all__` are public. Each one is imported when it is first used, because many programs need only a few of
them, and importing gRPC alone takes as long as everything else.
"""

from importlib import import_module
from typing import TYPE_CHECKING

from tfraft.version import __version__

if TYPE_CHECKING:
    from tfraft.adapters.checksum import crc32c
    from tfraft.adapters.encoding import from_bytes, to_bytes
    from tfraft.adapters.network.grpc.server import GrpcServer
    from tfraft.adapters.network.memory import MemoryNetwork, MemoryServer
    from tfraft.adapters.network.tcp.server import TcpServer
    from tfraft.adapters.network.wire.entries import MalformedMessage
    from tfraft.adapters.state.json import LocalStateManager
    from tfraft.adapters.state.memory import MemoryDisk, MemorySnapshotStore, MemoryStateManager
    from tfraft.adapters.state.snapshots import FileSnapshotStore
    from tfraft.adapters.state.wal import WalStateManager
    from tfraft.client.asynchronous import AsyncClient
    from tfraft.client.blocking import Client
    from tfraft.client.changes import ChangeKind, KeyChange
    from tfraft.client.locking.elections import AsyncElection, BlockingElection
    from tfraft.client.locking.leases import AsyncLease, Lease
    from tfraft.client.locking.locks import AsyncLock, BlockingLock, LockOwner
    from tfraft.client.sending.routing import ClusterClient
    from tfraft.client.watchers import AsyncWatcher, Watcher
    from tfraft.clusters.cluster import Cluster, ClusterInfo, Member, NodeState
    from tfraft.clusters.local.memory import MemoryCluster
    from tfraft.clusters.local.open import open_cluster
    from tfraft.clusters.local.processes import GrpcCluster, TcpCluster
    from tfraft.clusters.remote.connect import aconnect, connect
    from tfraft.clusters.trace.recording import Recording
    from tfraft.core.base import Base, Snapshot
    from tfraft.core.config import IN_PROCESS, RaftConfig
    from tfraft.core.configuration import Configuration
    from tfraft.core.effects import Save, Saved
    from tfraft.core.entry import Entries, Entry, EntryKind
    from tfraft.core.messages import Message, Reply
    from tfraft.core.requests import (
        AddServer,
        Answer,
        AnswerStatus,
        ClientQuery,
        ClientRequest,
        Consistency,
        NodeRequest,
        RemoveServer,
        TransferLeadership,
        UpdateServer,
    )
    from tfraft.dashboard.page_server import Dashboard
    from tfraft.embedded.node import EmbeddedNode
    from tfraft.embedded.replicated import Replicated
    from tfraft.errors import (
        CommandError,
        CorruptSnapshot,
        CorruptState,
        DataError,
        DataLocked,
        ExecutionFailed,
        ForeignData,
        LeaseLost,
        LockNotAcquired,
        MethodFailed,
        NotLeader,
        OutcomeUnknown,
        Overloaded,
        Refused,
        ResultUnknown,
        SessionExpired,
        SettingError,
        SnapshotNotWritten,
        StorageFailed,
        TfRaftError,
        TypeMismatch,
        Unavailable,
        WatchedKeyChanged,
    )
    from tfraft.node.node import RaftNode
    from tfraft.node.reporting.status import Event, EventKind, LogEntry, NodeStatus
    from tfraft.node.settings import NodeSettings
    from tfraft.objects.definition import OldData, command, query
    from tfraft.objects.values.markers import NotRenamedFrom, StoredAs
    from tfraft.ports import (
        Handler,
        OnAnswer,
        OnRead,
        OnReply,
        OnSaved,
        OnSnapshot,
        PeerConnection,
        PeerFactory,
        Server,
        SnapshotStore,
        SnapshotWriter,
        StateMachine,
        StateManager,
    )
    from tfraft.server.config.transports import peer_factory
    from tfraft.server.durable_node import start_node
    from tfraft.server.node_storage import STORE_CODEC
    from tfraft.store.store import Store

__all__ = [
    "IN_PROCESS",
    "STORE_CODEC",
    "AddServer",
    "Answer",
    "AnswerStatus",
    "AsyncClient",
    "AsyncElection",
    "AsyncLease",
    "AsyncLock",
    "AsyncWatcher",
    "Base",
    "BlockingElection",
    "BlockingLock",
    "ChangeKind",
    "Client",
    "ClientQuery",
    "ClientRequest",
    "Cluster",
    "ClusterClient",
    "ClusterInfo",
    "CommandError",
    "Configuration",
    "Consistency",
    "CorruptSnapshot",
    "CorruptState",
    "Dashboard",
    "DataError",
    "DataLocked",
    "EmbeddedNode",
    "Entries",
    "Entry",
    "EntryKind",
    "Event",
    "EventKind",
    "ExecutionFailed",
    "FileSnapshotStore",
    "ForeignData",
    "GrpcCluster",
    "GrpcServer",
    "Handler",
    "KeyChange",
    "Lease",
    "LeaseLost",
    "LocalStateManager",
    "LockNotAcquired",
    "LockOwner",
    "LogEntry",
    "MalformedMessage",
    "Member",
    "MemoryCluster",
    "MemoryDisk",
    "MemoryNetwork",
    "MemoryServer",
    "MemorySnapshotStore",
    "MemoryStateManager",
    "Message",
    "MethodFailed",
    "NodeRequest",
    "NodeSettings",
    "NodeState",
    "NodeStatus",
    "NotLeader",
    "NotRenamedFrom",
    "OldData",
    "OnAnswer",
    "OnRead",
    "OnReply",
    "OnSaved",
    "OnSnapshot",
    "OutcomeUnknown",
    "Overloaded",
    "PeerConnection",
    "PeerFactory",
    "RaftConfig",
    "RaftNode",
    "Recording",
    "Refused",
    "RemoveServer",
    "Replicated",
    "Reply",
    "ResultUnknown",
    "Save",
    "Saved",
    "Server",
    "SessionExpired",
    "SettingError",
    "Snapshot",
    "SnapshotNotWritten",
    "SnapshotStore",
    "SnapshotWriter",
    "StateMachine",
    "StateManager",
    "StorageFailed",
    "Store",
    "StoredAs",
    "TcpCluster",
    "TcpServer",
    "TfRaftError",
    "TransferLeadership",
    "TypeMismatch",
    "Unavailable",
    "UpdateServer",
    "WalStateManager",
    "WatchedKeyChanged",
    "Watcher",
    "__version__",
    "aconnect",
    "command",
    "connect",
    "crc32c",
    "from_bytes",
    "open_cluster",
    "peer_factory",
    "query",
    "start_node",
    "to_bytes",
]

_MODULES = {
    "tfraft.adapters.checksum": ["crc32c"],
    "tfraft.adapters.encoding": ["from_bytes", "to_bytes"],
    "tfraft.adapters.network.grpc.server": ["GrpcServer"],
    "tfraft.adapters.network.memory": ["MemoryNetwork", "MemoryServer"],
    "tfraft.adapters.network.tcp.server": ["TcpServer"],
    "tfraft.adapters.network.wire.entries": ["MalformedMessage"],
    "tfraft.adapters.state.json": ["LocalStateManager"],
    "tfraft.adapters.state.memory": ["MemoryDisk", "MemorySnapshotStore", "MemoryStateManager"],
    "tfraft.adapters.state.snapshots": ["FileSnapshotStore"],
    "tfraft.adapters.state.wal": ["WalStateManager"],
    "tfraft.client.asynchronous": ["AsyncClient"],
    "tfraft.client.blocking": ["Client"],
    "tfraft.client.changes": ["ChangeKind", "KeyChange"],
    "tfraft.client.locking.elections": ["AsyncElection", "BlockingElection"],
    "tfraft.client.locking.leases": ["AsyncLease", "Lease"],
    "tfraft.client.locking.locks": ["AsyncLock", "BlockingLock", "LockOwner"],
    "tfraft.client.sending.routing": ["ClusterClient"],
    "tfraft.client.watchers": ["AsyncWatcher", "Watcher"],
    "tfraft.clusters.cluster": ["Cluster", "ClusterInfo", "Member", "NodeState"],
    "tfraft.clusters.local.memory": ["MemoryCluster"],
    "tfraft.clusters.local.open": ["open_cluster"],
    "tfraft.clusters.local.processes": ["GrpcCluster", "TcpCluster"],
    "tfraft.clusters.remote.connect": ["aconnect", "connect"],
    "tfraft.clusters.trace.recording": ["Recording"],
    "tfraft.core.base": ["Base", "Snapshot"],
    "tfraft.core.config": ["IN_PROCESS", "RaftConfig"],
    "tfraft.core.configuration": ["Configuration"],
    "tfraft.core.effects": ["Save", "Saved"],
    "tfraft.core.entry": ["Entries", "Entry", "EntryKind"],
    "tfraft.core.messages": ["Message", "Reply"],
    "tfraft.core.requests": [
        "AddServer",
        "Answer",
        "AnswerStatus",
        "ClientQuery",
        "ClientRequest",
        "Consistency",
        "NodeRequest",
        "RemoveServer",
        "TransferLeadership",
        "UpdateServer",
    ],
    "tfraft.dashboard.page_server": ["Dashboard"],
    "tfraft.embedded.node": ["EmbeddedNode"],
    "tfraft.embedded.replicated": ["Replicated"],
    "tfraft.errors": [
        "CommandError",
        "CorruptSnapshot",
        "CorruptState",
        "DataError",
        "DataLocked",
        "ExecutionFailed",
        "ForeignData",
        "LeaseLost",
        "LockNotAcquired",
        "MethodFailed",
        "NotLeader",
        "OutcomeUnknown",
        "Overloaded",
        "Refused",
        "ResultUnknown",
        "SessionExpired",
        "SettingError",
        "SnapshotNotWritten",
        "StorageFailed",
        "TfRaftError",
        "TypeMismatch",
        "Unavailable",
        "WatchedKeyChanged",
    ],
    "tfraft.node.node": ["RaftNode"],
    "tfraft.node.settings": ["NodeSettings"],
    "tfraft.node.reporting.status": ["Event", "EventKind", "LogEntry", "NodeStatus"],
    "tfraft.objects.definition": ["OldData", "command", "query"],
    "tfraft.objects.values.markers": ["NotRenamedFrom", "StoredAs"],
    "tfraft.ports": [
        "Handler",
        "OnAnswer",
        "OnRead",
        "OnReply",
        "OnSaved",
        "OnSnapshot",
        "PeerConnection",
        "PeerFactory",
        "Server",
        "SnapshotStore",
        "SnapshotWriter",
        "StateMachine",
        "StateManager",
    ],
    "tfraft.server.durable_node": ["start_node"],
    "tfraft.server.node_storage": ["STORE_CODEC"],
    "tfraft.server.config.transports": ["peer_factory"],
    "tfraft.store.store": ["Store"],
}
_MODULE_OF = {name: module for module, names in _MODULES.items() for name in names}


if not TYPE_CHECKING:  # Otherwise, type checkers would accept any name.

    def __getattr__(name: str) -> object:
        """Import a public name when it is first used (PEP 562)."""
        if name not in _MODULE_OF:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        value = getattr(import_module(_MODULE_OF[name]), name)
        globals()[name] = value
        return value


def __dir__() -> list[str]:
    return sorted({*globals(), *__all__})
