"""The alert rules, run with promtool on typical metrics of clusters."""

import json
import subprocess

import pytest

from tests.support.programs import needs_program
from tests.support.project import ROOT

pytestmark = [
    pytest.mark.process,
    needs_program("promtool"),
]


def server(node, leads, up=True, job="tf-raft", cluster="a" * 32):
    """The metrics of a server. `leads` is whether its cluster has a leader."""
    labels = f'job="{job}",instance="{node}:7070"'
    own = f'{labels},node="{node}"'
    ending = "x100" if up else "x20 stale"
    return {
        f"up{{{labels}}}": "1x100" if up else "1x20 0x80",
        f"tfraft_up{{{own}}}": f"1{ending}",
        f"tfraft_has_leader{{{own}}}": f"{int(leads)}{ending}",
        f'tfraft_cluster_info{{{own},cluster_id="{cluster}"}}': f"1{ending}",
    }


def cluster(leads, up=True, job="tf-raft", letter="a"):
    servers = [server(f"{letter}{number}", leads, up, job, letter * 32) for number in (1, 2, 3)]
    return {name: values for one in servers for name, values in one.items()}


DOWN_FROM_THE_BEGINNING = {'up{job="tf-raft",instance="a1:7070"}': "0x100"}
DISCARDED_CLUSTER = {
    f'tfraft_cluster_info{{job="tf-raft",instance="a3:7070",node="a3",cluster_id="{cluster_id}"}}': values
    for cluster_id, values in (("old", "1x8 stale"), ("a" * 32, "_x9 1x11 stale"))
}
OF_ONE_PROCESS = {
    'up{job="demo",instance="h:7070"}': "1x100",
    'tfraft_up{job="demo",instance="h:7070",node="n1"}': "1x100",
    'tfraft_up{job="demo",instance="h:7070",node="n2"}': "0x100",
    'tfraft_has_leader{job="demo",instance="h:7070",node="n1"}': "1x100",
    'tfraft_cluster_info{job="demo",instance="h:7070",node="n1",cluster_id="c"}': "1x100",
    'tfraft_cluster_info{job="demo",instance="h:7070",node="n2",cluster_id="c"}': "1x100",
}
OF_A_NODE = 'job="tf-raft",instance="h:7070",node="n1"'
SLOW_SYNCS = {
    f'tfraft_wal_fsync_duration_seconds_bucket{{{OF_A_NODE},le="{bound}"}}': f"0+{count}x100"
    for bound, count in (("0.1", 90), ("0.25", 100), ("+Inf", 100))
}


@pytest.mark.parametrize(
    ("series", "firing"),
    [
        (cluster(True) | cluster(True, letter="b"), {}),
        (cluster(True) | cluster(False, letter="b"), {"TfRaftNoLeader": 1}),
        (cluster(True) | cluster(True, up=False, letter="b"), {"TfRaftNoLeader": 1, "TfRaftDown": 3}),
        (cluster(True, up=False), {"TfRaftNoLeader": 1, "TfRaftDown": 3}),
        (cluster(True, up=False, job="store"), {"TfRaftNoLeader": 1, "TfRaftDown": 3}),
        (DOWN_FROM_THE_BEGINNING, {"TfRaftNoLeader": 1, "TfRaftDown": 1}),
        (cluster(True) | server("a3", True, up=False), {"TfRaftDown": 1}),
        (cluster(True) | server("a3", True, up=False) | DISCARDED_CLUSTER, {"TfRaftDown": 1}),
        (OF_ONE_PROCESS, {"TfRaftDown": 1}),
        (
            {
                f"tfraft_leader_changes_total{{{OF_A_NODE}}}": "1+1x100",
                f"tfraft_failovers_total{{{OF_A_NODE}}}": "0x100",
            },
            {},
        ),
        ({f"tfraft_failovers_total{{{OF_A_NODE}}}": "1+1x100"}, {"TfRaftLeaderChanges": 1}),
        (
            {
                f'tfraft_problem{{{OF_A_NODE},problem="x",severity="{severity}"}}': "1x100"
                for severity in ("critical", "warning", "note")
            },
            {"TfRaftCriticalProblem": 1, "TfRaftProblem": 1},
        ),
        (SLOW_SYNCS, {"TfRaftSlowDisk": 1}),
        ({f'tfraft_peer_match_lag_entries{{{OF_A_NODE},peer="n2"}}': "0+100x100"}, {"TfRaftFollowerBehind": 1}),
        (
            {
                f"tfraft_is_leader{{{OF_A_NODE}}}": "1x100",
                f'tfraft_writes_refused{{{OF_A_NODE},reason="disk"}}': "1x100",
            },
            {"TfRaftWritesRefused": 1},
        ),
        (
            {
                f'tfraft_certificate_expiry_timestamp_seconds{{{OF_A_NODE},certificate="{kind}"}}': f"{left_s}x100"
                for kind, left_s in (("server", 29 * 86400), ("authority", 31 * 86400))
            },
            {"TfRaftCertificateExpires": 1},
        ),
        (
            {
                f'tfraft_certificate_{name}_timestamp_seconds{{{OF_A_NODE},certificate="{kind}"}}': f"{at_s}x100"
                for kind, warning_s in (("server", 70000), ("authority", 0))
                for name, at_s in (("expiry", 86400), ("warning", warning_s))
            },
            {"TfRaftCertificateExpires": 1},
        ),
        (
            {
                f'tfraft_object_condition{{{OF_A_NODE},object="{name}",condition="{condition}"}}': "1x100"
                for name, condition in (("A", "failed"), ("B", "refused"), ("C", "migrating"), ("D", "ready"))
            },
            {"TfRaftObjectNotServed": 2},
        ),
    ],
    ids=[
        "two healthy clusters",
        "one of two clusters has no leader",
        "one of two clusters is down",
        "the only cluster is down",
        "a cluster with its own job name is down",
        "a cluster was never up",
        "one of three servers is down",
        "a server that was a cluster of its own before is down",
        "one of the nodes of a process is down",
        "repeated transfers",
        "repeated failovers",
        "findings of the doctor",
        "a slow disk",
        "a follower that lags behind",
        "a leader without disk space",
        "a certificate that expires soon",
        "a fresh certificate for one day, and an authority in the last fifth of its lifetime",
        "a failed migration and a refused class",
    ],
)
def test_alerts_fire_for_each_cluster_separately(series, firing, tmp_path):
    counted = {
        "expr": 'count by (alertname) (ALERTS{alertstate="firing"})',
        "eval_time": "15m",
        "exp_samples": [{"labels": f'{{alertname="{name}"}}', "value": count} for name, count in firing.items()],
    }
    story = {
        "interval": "15s",
        "input_series": [{"series": name, "values": values} for name, values in series.items()],
        "promql_expr_test": [counted],
    }
    rules = str(ROOT / "deploy" / "prometheus-alerts.yml")
    (tmp_path / "test.yml").write_text(
        json.dumps({"rule_files": [rules], "evaluation_interval": "15s", "tests": [story]})
    )
    ran = subprocess.run(["promtool", "test", "rules", str(tmp_path / "test.yml")], capture_output=True, text=True)
    assert ran.returncode == 0, ran.stdout + ran.stderr
