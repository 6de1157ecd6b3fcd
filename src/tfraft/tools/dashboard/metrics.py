"""Metrics for Prometheus: names, descriptions and current values.

This table is the only place where metrics are described: /metrics, and the alert rules and the Grafana dashboard in
deploy/, are generated from it. Names and units follow the conventions of Prometheus. Labels never contain keys or other
values chosen by clients.

Prometheus' `rate` ignores the first value of a series, which may be 500 failures. So counters are served from 0.

A sample that is missing from the table is served without a type, so that it cannot make all other metrics fail.
"""

import re
from collections.abc import Iterable, Iterator, Mapping
from itertools import product
from typing import Final, get_args

from prometheus_client import GC_COLLECTOR, PLATFORM_COLLECTOR, PROCESS_COLLECTOR, CollectorRegistry, generate_latest
from prometheus_client.metrics_core import Metric
from prometheus_client.registry import Collector

from tfraft.core.configuration import ServerId
from tfraft.core.messages import Message
from tfraft.core.state import Role
from tfraft.node.reporting.status import NodeStatus, ObjectCondition, Sample
from tfraft.store import COMMANDS

PREFIX: Final = "tfraft_"
CONTENT_TYPE: Final = "text/plain; version=0.0.4; charset=utf-8"
UNDECLARED: Final = "Not declared in METRICS of tfraft/tools/dashboard/metrics.py."

METRICS: Final[Mapping[str, tuple[str, str]]] = {
    "build_info": ("gauge", "1, with the version of tf-raft."),
    "up": ("gauge", "Whether the node is running and answers."),
    "problem": ("gauge", "1 for each finding of `tf-raft doctor`, by its name and severity, as seen from this server."),
    "is_leader": ("gauge", "Whether the node is the leader."),
    "has_leader": ("gauge", "Whether the node has a leader."),
    "role": ("gauge", "1 for the current role of the node, 0 for the others."),
    "term": ("gauge", "The current term (§3.3)."),
    "first_log_index": ("gauge", "The index of the first entry in the log; those before are in a snapshot."),
    "last_log_index": ("gauge", "The index of the last entry in the log."),
    "commit_index": ("gauge", "The commit index of the node."),
    "applied_index": ("gauge", "The index of the last entry that is applied to the store."),
    "voters": ("gauge", "The number of voters in the node's configuration."),
    "cluster_info": ("gauge", "1, with the id of the cluster that the node belongs to."),
    "cluster_version": ("gauge", "The version of the cluster, as far as the node knows."),
    "newest_cluster_version": ("gauge", "The newest cluster version that the node supports."),
    "writes_refused": (
        "gauge",
        "Whether the node lacks disk space or memory, so that the leader refuses writes that add data.",
    ),
    "leader_changes_total": ("counter", "Number of leader changes that the node has seen."),
    "failovers_total": (
        "counter",
        "Leader changes that the node has seen, except transfers and its first leader.",
    ),
    "elections_total": ("counter", "Elections in which the node was a candidate, by result."),
    "proposals_total": ("counter", "Client requests at this node, by outcome. Unknown ones may yet commit."),
    "proposals_inflight": ("gauge", "Client requests in the log of this node that are not committed yet."),
    "commit_duration_seconds": (
        "histogram",
        "The time from appending an entry on the leader to its commit, for a sample of entries.",
    ),
    "apply_duration_seconds": ("histogram", "The time to apply the committed entries of a turn."),
    "overloaded": ("gauge", "Whether requests arrive faster than the node serves them, or did within 60 s."),
    "backlog_seconds": ("gauge", "How long the oldest write or read has waited for its turn."),
    "late_requests_total": ("counter", "Writes and reads that were refused because they could not begin in time."),
    "slow_command_seconds": ("gauge", "The longest duration of each command in the slow log of the node."),
    "slow_command_age_seconds": ("gauge", "The time since each of these commands last entered the slow log."),
    "wal_fsync_duration_seconds": ("histogram", "The time to sync a write to the log."),
    "wal_recent_fsync_seconds": ("gauge", "The 99th percentile of the last 1,000 syncs within 5 minutes, or 0."),
    "wal_bytes_total": ("counter", "Bytes written to the log on disk."),
    "wal_segments": ("gauge", "Number of log files."),
    "wal_size_bytes": ("gauge", "Total size of the log files."),
    "disk_free_bytes": ("gauge", "Free space on the disk of the log."),
    "disk_size_bytes": ("gauge", "The size of the disk of the log."),
    "snapshot_size_bytes": ("gauge", "The size of the latest snapshot; 0 if there is none."),
    "snapshot_duration_seconds": ("gauge", "Duration of the latest snapshot taken by this node; 0 before the first."),
    "snapshot_index": ("gauge", "The last index in the latest snapshot."),
    "peer_match_lag_entries": ("gauge", "Number of entries that a follower lacks, according to its leader."),
    "peer_rtt_seconds": ("gauge", "The latest round trip time to a follower, including its disk."),
    "peer_inflight": ("gauge", "Unanswered messages with entries to a follower."),
    "messages_sent_total": ("counter", "Messages sent to other servers, by kind."),
    "messages_dropped_total": ("counter", "Messages dropped because the queue was full or the server unreachable."),
    "log_time_ahead_seconds": ("gauge", "How far log time is ahead of the wall clock; 0 if it is not."),
    "store_keys": ("gauge", "Number of keys in the store."),
    "store_commands_total": ("counter", "Commands executed from the log, counting each command of a shared entry."),
    "sessions": ("gauge", "Client sessions, in which a repeated write is executed once (§6.3)."),
    "session_reply_bytes": ("gauge", "Replies that sessions keep until their clients confirm them, or they expire."),
    "watches": ("gauge", "Watches of Python clients that wait at this node. Equal ones of a client count once."),
    "watch_resets_total": ("counter", "Watches that had to start again, because the history lacked their changes."),
    "locks": ("gauge", "Locks and elections that clients hold, wait for or observe; only at the leader."),
    "lock_clients": ("gauge", "Holders, waiters and observers of locks; at most three for each client."),
    "object_classes": ("gauge", "The number of classes of replicated objects that the node has."),
    "object_schema": ("gauge", "The schema version of each class of replicated objects."),
    "object_condition": (
        "gauge",
        "1 for the current condition of each class: unknown, ready, pending, migrating, failed, refused or outdated.",
    ),
    "object_calls_total": (
        "counter",
        "Methods that the node has run, by object and outcome. The object is empty if the node lacks its class.",
    ),
    "object_unknown_call_age_seconds": ("gauge", "The time since the last call of an object that the node lacks."),
    "state_uncompared_seconds": ("gauge", "How long a comparison of the state with another voter has been due, or 0."),
    "certificate_expiry_timestamp_seconds": (
        "gauge",
        "When the certificate of the server expires, and that of its authority, in seconds since 1970.",
    ),
    "certificate_warning_timestamp_seconds": (
        "gauge",
        "When the warning of that expiry begins: 30 days or a fifth of the lifetime before it, whichever is less.",
    ),
    "process_resident_memory_bytes": ("gauge", "Memory of the node's process."),
    "memory_limit_bytes": ("gauge", "The server's max_memory_bytes, also if that is the default; 0: no limit."),
    "container_memory_limit_bytes": ("gauge", "The memory limit of the server's container, if it has one."),
    "resp_connections": ("gauge", "Redis clients that are connected."),
    "resp_commands_total": ("counter", "Commands of Redis clients, by name and outcome. Refused ones did not run."),
    "resp_command_duration_seconds": ("histogram", "The time from a command to its reply, for a sample of commands."),
    "resp_errors_total": ("counter", "Error replies to Redis clients, by error code."),
    "resp_received_bytes_total": ("counter", "Bytes received from Redis clients."),
    "resp_sent_bytes_total": ("counter", "Bytes sent to Redis clients."),
}
"""The type and description of each metric, by its name without prefix."""

_ERROR_CODES: Final = (
    *("ERR", "WRONGTYPE", "EXECABORT", "NOSCRIPT", "NOGROUP", "BUSYGROUP", "BUSYKEY"),
    *("NOAUTH", "NOPERM", "WRONGPASS", "BUSY", "CLUSTERDOWN", "OOM", "TRYAGAIN", "UNKNOWN"),
)
"""The usual codes of error replies. The list cannot be complete, since a script may reply with any code."""

Statuses = Mapping[ServerId, NodeStatus | None]


def exposition(statuses: Statuses, version: str, problems: Iterable[Sample] = ()) -> bytes:
    """The metrics of these nodes and of this process, in the text format of Prometheus."""
    registry = CollectorRegistry(auto_describe=False)
    for collector in (_Nodes(statuses, version, problems), PROCESS_COLLECTOR, PLATFORM_COLLECTOR, GC_COLLECTOR):
        registry.register(collector)
    return generate_latest(registry)


class _Nodes(Collector):
    """Reads the counters that the nodes already have, instead of counting again for Prometheus."""

    def __init__(self, statuses: Statuses, version: str, problems: Iterable[Sample]) -> None:
        self._problems = problems
        self._statuses = statuses
        self._version = version

    def collect(self) -> Iterator[Metric]:
        families = {
            name: Metric(PREFIX + name.removesuffix("_total"), text, kind) for name, (kind, text) in METRICS.items()
        }
        families["build_info"].add_sample(f"{PREFIX}build_info", {"version": self._version}, 1)
        # All nodes of a process belong to one cluster. So a node that does not answer gets another's `cluster_info`.
        known = [sample for status in self._statuses.values() if status for sample in samples_of(status)]
        info: Sample = next((sample for sample in known if sample[0] == "cluster_info"), ("cluster_info", {}, 1))
        for node, status in self._statuses.items():
            samples: list[Sample] = [("up", {}, status is not None)]
            samples += _with_zeros(status) if status else [info]
            for name, labels, value in samples:
                _add_sample(families, name, {"node": node, **labels}, value)
        for name, labels, value in self._problems:
            _add_sample(families, name, labels, value)
        yield from (family for family in families.values() if family.samples)


def _with_zeros(status: NodeStatus) -> list[Sample]:
    """All measurements of a node, and a 0 for each series of a counter that has not counted anything yet.

    A node does not report these itself: they are over a thousand, and its status is requested every second."""
    samples = list(samples_of(status))
    reported = {(name, frozenset(labels.items())) for name, labels, _ in samples}
    return samples + [zero for zero in _zeros(status) if (zero[0], frozenset(zero[1].items())) not in reported]


def _zeros(status: NodeStatus) -> Iterator[Sample]:
    peers = sorted({*status.voters, *status.old_voters, *status.learners} - {status.server_id})
    for kind, peer in product(get_args(Message), peers):
        yield "messages_sent_total", {"kind": kind.__name__, "peer": peer}, 0
    for name, labels, _ in status.metrics:
        if name == "object_classes":
            yield "object_calls_total", {"object": "", "outcome": "error"}, 0
        elif name == "object_schema":
            for outcome in ("ok", "error"):
                yield "object_calls_total", {"object": labels["object"], "outcome": outcome}, 0
        elif name == "resp_connections":
            for command, outcome in product(_redis_commands(), ("ok", "failed", "refused")):
                yield "resp_commands_total", {"command": command, "outcome": outcome}, 0
            for code in _ERROR_CODES:
                yield "resp_errors_total", {"code": code}, 0


def _redis_commands() -> list[str]:
    # Imported only for a node with a Redis port, which the lessons in a browser never have.
    from tfraft.resp.commands.registry import CONNECTION_COMMANDS

    names = {command.name for command in COMMANDS.values()}
    for command in CONNECTION_COMMANDS.values():
        names.add(command.name)
        names.update(subcommand.name for subcommand in command.subcommands.values())
    return sorted(names)


def _add_sample(families: dict[str, Metric], name: str, labels: dict[str, str], value: float) -> None:
    """Add a sample to its metric in `families`, or to a new one if it is not declared."""
    family = family_of(name)
    if family not in METRICS:
        name = re.sub(r"[^a-zA-Z0-9_]", "_", name)  # Older versions of prometheus_client refuse other characters.
        family = name
        families.setdefault(family, Metric(PREFIX + name, UNDECLARED, "untyped"))
    families[family].add_sample(PREFIX + name, labels, value)


def family_of(name: str) -> str:
    """The metric that a sample belongs to: a histogram has several samples with different suffixes."""
    for ending in ("_bucket", "_sum", "_count"):
        family = name.removesuffix(ending)
        if family in METRICS and METRICS[family][0] == "histogram":
            return family
    return name


def samples_of(status: NodeStatus) -> Iterable[Sample]:
    """All measurements of a node."""
    yield "is_leader", {}, status.role == Role.LEADER.value
    yield "has_leader", {}, status.leader_id is not None
    for role in Role:
        yield "role", {"role": role.value}, status.role == role.value
    yield "term", {}, status.current_term
    yield "first_log_index", {}, status.first_index
    yield "last_log_index", {}, status.last_index
    yield "commit_index", {}, status.commit_index
    yield "applied_index", {}, status.last_applied
    yield "voters", {}, len(status.voters)
    yield "cluster_version", {}, status.cluster_version
    yield "newest_cluster_version", {}, status.newest_version
    yield "log_time_ahead_seconds", {}, status.log_time_ahead_s
    yield "snapshot_size_bytes", {}, status.snapshot_bytes
    yield "snapshot_index", {}, status.snapshot_index
    for peer in status.peers:
        labels = {"peer": peer.server_id}
        yield "peer_match_lag_entries", labels, status.last_index - peer.match_index
        yield "peer_inflight", labels, peer.inflight
        if peer.answered_s is not None:
            yield "peer_rtt_seconds", labels, peer.answered_s
    for served in status.objects:
        for condition in ObjectCondition:
            labels = {"object": served.name, "condition": condition.value}
            yield "object_condition", labels, served.condition == condition
    if not any(name == "cluster_info" for name, _, _ in status.metrics):
        yield "cluster_info", {"cluster_id": status.cluster_id}, 1
    if not any(name == "writes_refused" for name, _, _ in status.metrics):
        yield "writes_refused", {"reason": "disk"}, 0
    yield from status.metrics


def by_name(status: NodeStatus) -> dict[str, float]:
    """All measurements by name and labels, such as `tfraft_role{role="leader"}`, for programs without Prometheus."""
    return {f"{PREFIX}{name}{_labels(labels)}": float(value) for name, labels, value in samples_of(status)}


def _labels(labels: Mapping[str, str]) -> str:
    pairs = ",".join(f'{name}="{value}"' for name, value in labels.items())
    return f"{{{pairs}}}" if pairs else ""
