"""Generates files for monitoring from the table of metrics: alert rules for Prometheus, and a Grafana dashboard.

python -m tfraft.dashboard.deploy deploy
"""

import json
import sys
from collections.abc import Iterable
from pathlib import Path
from typing import Any, Final

from tfraft.dashboard.metrics import METRICS, PREFIX
from tfraft.record import record
from tfraft.security.tls import WARN_BEFORE


@record
class Alert:
    """An alert that fires when `expression` has been true for `duration`."""

    name: str
    expression: str
    duration: str
    severity: str
    summary: str
    remedy: str


_TARGETS: Final = 'up{job=~".*tf-?raft.*"}'
"""The targets of Prometheus, by job name. A server that is down has no other metrics."""

_UP: Final = "max by (job, namespace, instance) (up)"
_SEEN: Final = "max by (job, namespace, instance, cluster_id) (last_over_time(tfraft_cluster_info[1d]))"
"""The servers seen within the last day, whatever the name of their job."""

_INFO: Final = "max by (job, namespace, instance, node, cluster_id) (tfraft_cluster_info)"
_KNOWS_LEADER: Final = "(tfraft_has_leader or tfraft_is_leader or tfraft_up == 0)"
_ON_NODE: Final = "on (job, namespace, instance, node)"

_NO_LEADER: Final = (
    # Per cluster, so that the leader of one does not hide that another has none.
    f"max by (job, namespace, cluster_id) ({_KNOWS_LEADER} * {_ON_NODE} group_left (cluster_id) {_INFO}"
    f" or {_ON_NODE} {_KNOWS_LEADER}) == 0"
    # If no server is running, there are none of our metrics, and comparing an empty result is never true.
    f" or max by (job, namespace, cluster_id) ({_UP} * on (job, namespace, instance) group_right () {_SEEN}) == 0"
    f" or on (job, namespace) max by (job, namespace) ({_TARGETS}) == 0"
)

ALERTS: Final = (
    Alert(
        *("TfRaftNoLeader", _NO_LEADER, "30s", "critical"),
        "There is no leader: writes and linearizable reads wait.",
        "Use tf-raft status to see which servers are running and connected; a majority is needed.",
    ),
    Alert(
        "TfRaftDown",
        f"tfraft_up == 0 or {_TARGETS} == 0 or up == 0 and on (job, namespace, instance) {_SEEN}",
        *("1m", "warning"),
        "A server is not running, or does not answer.",
        "Start it again with its data, or replace it with a new id.",
    ),
    Alert(
        *("TfRaftWritesRefused", "tfraft_writes_refused == 1"),
        *("1m", "critical"),
        "A server has no disk or no memory left, so writes that add data are refused.",
        "Free space, or change the limit: min_free_disk_bytes, max_memory_bytes.",
    ),
    Alert(
        "TfRaftObjectNotServed",
        'tfraft_object_condition{condition=~"failed|refused"} == 1',
        "30s",
        "critical",
        "The migration of a replicated object has failed on a server, or its class does not fit the stored data.",
        "Stop the deploy, and roll that server back. tf-raft doctor shows the reason.",
    ),
    Alert(
        *("TfRaftLeaderChanges", "increase(tfraft_leader_changes_total[10m]) > 3", "0s", "warning"),
        "The leader changes repeatedly.",
        "Compare the latency of the disk and of the network with the election timeout.",
    ),
    Alert(
        "TfRaftSlowDisk",
        "histogram_quantile(0.99, rate(tfraft_wal_fsync_duration_seconds_bucket[5m])) > 0.1",
        *("5m", "warning"),
        "The disk takes more than 100 ms to make a write durable.",
        "Use a separate disk for the log, or a longer election timeout.",
    ),
    Alert(
        "TfRaftFollowerBehind",
        "tfraft_peer_match_lag_entries > 1000 and deriv(tfraft_peer_match_lag_entries[5m]) > 0",
        *("5m", "warning"),
        "A follower is behind its leader, and the gap is growing.",
        "Check whether its disk, processor or network connection is slower than those of the others.",
    ),
    Alert(
        "TfRaftCertificateExpires",
        f"tfraft_certificate_expiry_timestamp_seconds - time() < {WARN_BEFORE.days} * 86400",
        *("5m", "warning"),
        f"The certificate of a server, or that of its authority, expires within {WARN_BEFORE.days} days.",
        "Replace its files, for example with tf-raft cert. No restart is needed.",
    ),
)

PANELS: Final = (
    ("Leader", "tfraft_is_leader", "{{node}}", "short"),
    ("Term", "tfraft_term", "{{node}}", "short"),
    ("Committed commands per second", "rate(tfraft_store_commands_total[1m])", "{{node}}", "ops"),
    (
        *(
            "Commit latency, 99th percentile",
            "histogram_quantile(0.99, rate(tfraft_commit_duration_seconds_bucket[1m]))",
        ),
        *("{{node}}", "s"),
    ),
    (
        *(
            "Disk sync latency, 99th percentile",
            "histogram_quantile(0.99, rate(tfraft_wal_fsync_duration_seconds_bucket[1m]))",
        ),
        *("{{node}}", "s"),
    ),
    ("Replication lag in entries", "tfraft_peer_match_lag_entries", "{{peer}}", "short"),
    ("Round trip time to followers", "tfraft_peer_rtt_seconds", "{{peer}}", "s"),
    ("Requests by outcome", "sum by (outcome) (rate(tfraft_proposals_total[1m]))", "{{outcome}}", "ops"),
    ("Redis commands", "sum by (command) (rate(tfraft_resp_commands_total[1m]))", "{{command}}", "ops"),
    (
        "Failed Redis commands",
        'sum by (command, outcome) (rate(tfraft_resp_commands_total{outcome!="ok"}[1m]))',
        *("{{command}} {{outcome}}", "ops"),
    ),
    ("Redis clients", "tfraft_resp_connections", "{{node}}", "short"),
    ("Watches", "tfraft_watches", "{{node}}", "short"),
    ("Locks", "tfraft_locks", "{{node}}", "short"),
    (
        "Calls of objects",
        "sum by (object, outcome) (rate(tfraft_object_calls_total[1m]))",
        *("{{object}} {{outcome}}", "ops"),
    ),
    ("Keys", "tfraft_store_keys", "{{node}}", "short"),
    ("Memory", "tfraft_process_resident_memory_bytes", "{{node}}", "bytes"),
)
"""Title, expression, legend and unit of each chart."""


def alert_rules() -> str:
    """The alert rules for Prometheus, as JSON, which is valid YAML."""
    rules = [
        {
            "alert": alert.name,
            "expr": alert.expression,
            "for": alert.duration,
            "labels": {"severity": alert.severity},
            "annotations": {"summary": alert.summary, "description": alert.remedy},
        }
        for alert in ALERTS
    ]
    return _text({"groups": [{"name": "tf-raft", "rules": rules}]})


def grafana() -> str:
    """The dashboard for import into Grafana, with a variable for the Prometheus data source."""
    return _text(
        {
            "title": "tf-raft",
            "uid": "tf-raft",
            "schemaVersion": 39,
            "refresh": "10s",
            "time": {"from": "now-30m", "to": "now"},
            "templating": {"list": [{"name": "prometheus", "type": "datasource", "query": "prometheus"}]},
            "panels": [_panel(number, *panel) for number, panel in enumerate(PANELS)],
        }
    )


def _panel(number: int, title: str, expression: str, legend: str, unit: str) -> dict[str, Any]:
    return {
        "id": number + 1,
        "type": "timeseries",
        "title": title,
        "description": _meaning(expression),
        "datasource": {"type": "prometheus", "uid": "${prometheus}"},
        "gridPos": {"x": 8 * (number % 3), "y": 8 * (number // 3), "w": 8, "h": 8},
        "fieldConfig": {"defaults": {"unit": unit}, "overrides": []},
        "targets": [{"refId": "A", "expr": expression, "legendFormat": legend}],
    }


def _meaning(expression: str) -> str:
    """The descriptions of the metrics in an expression."""
    return " ".join(summary for name, (_, summary) in METRICS.items() if PREFIX + name in expression)


def _text(document: object) -> str:
    return json.dumps(document, indent=2, ensure_ascii=False) + "\n"


FILES: Final = {"prometheus-alerts.yml": alert_rules, "grafana-dashboard.json": grafana}


def main(arguments: Iterable[str]) -> None:
    """Write the files to the given directory."""
    (directory,) = map(Path, arguments)
    directory.mkdir(parents=True, exist_ok=True)
    for name, make in FILES.items():
        (directory / name).write_text(make(), encoding="utf-8")


if __name__ == "__main__":
    main(sys.argv[1:])
