"""What the doctor concludes from the metrics of the servers."""

from dataclasses import replace

import pytest

from tests.support.node_lab import Lab
from tfraft.adapters.state.wal import manager as wal
from tfraft.server.health.cluster_status import ClusterStatus
from tfraft.tools.doctor.disks import writes_refused
from tfraft.tools.doctor.facts import Facts
from tfraft.tools.doctor.rules import examine

NOW_S, DAY_S = 1e9, 86400


def found(name, **metrics):
    status = replace(Lab().node.status(), clock_s=NOW_S)
    statuses = {server: replace(status, server_id=server, metrics=own) for server, own in metrics.items()}
    return [f"{one.severity}: {one.what}" for one in examine(Facts(ClusterStatus({}, statuses))) if one.name == name]


def expires(days, kind="server"):
    return [("certificate_expiry_timestamp_seconds", {"certificate": kind}, NOW_S + days * DAY_S)]


def warns_in(days):
    return [("certificate_warning_timestamp_seconds", {"certificate": "server"}, NOW_S + days * DAY_S)]


@pytest.mark.parametrize(
    ("a", "texts"),
    [
        (expires(1) + warns_in(0.8), []),
        (expires(0.125) + warns_in(-0.075), ["warning: The certificate of a expires in 3 h."]),
        (expires(31), []),
        (expires(29), ["warning: The certificate of a expires in 29 days."]),
        (expires(-1), ["critical: The certificate of a has expired."]),
        (expires(0.5, "authority"), ["warning: The certificate authority of a expires in 12 h."]),
    ],
)
def test_certificates_are_reported_from_the_time_that_a_server_gives_or_else_30_days_before_they_expire(a, texts):
    assert found("certificate-expires", a=a, b=expires(300), c=[]) == texts


def classes(**schemas):
    own = [("object_schema", {"object": name}, schema) for name, schema in schemas.items()]
    return [("object_classes", {}, len(own)), *own]


@pytest.mark.parametrize(
    ("b", "texts"),
    [
        (classes(Bank=2), []),
        (classes(), ["warning: b lacks the class of the replicated object Bank."]),
        (classes(Bank=1), ["warning: b lacks schema 2 of the replicated object Bank."]),
    ],
)
def test_server_that_lacks_an_object_of_another_is_reported(b, texts):
    assert found("objects-missing", a=classes(Bank=2), b=b) == texts


def test_cluster_without_objects_is_reported_once_a_client_calls_one():
    called = [*classes(), ("object_calls_total", {"object": "", "outcome": "error"}, 1)]
    assert [len(found("objects-missing", a=a, b=classes())) for a in (classes(), called)] == [0, 1]


def test_comparison_is_overdue_after_an_hour():
    a, b = ([("state_uncompared_seconds", {}, seconds)] for seconds in (3000, 9 * 3600))
    assert found("comparison-overdue", a=a, b=b) == ["note: The state of b has not been compared for 9 h."]


@pytest.mark.parametrize(("mib", "texts"), [(5, []), (175, ["note: Sessions keep 175 MiB of replies on each server."])])
def test_many_replies_in_sessions_are_reported(mib, texts):
    assert found("kept-replies", a=[("session_reply_bytes", {}, mib << 20)]) == texts


def test_refusal_of_writes_names_the_replies_in_sessions():
    metrics = [("writes_refused", {"reason": "memory"}, 1), ("session_reply_bytes", {}, 5 << 20)]
    leader = replace(Lab().node.status(), role="leader", metrics=metrics)
    (diagnosis,) = writes_refused(Facts(ClusterStatus({}, {leader.server_id: leader})))
    assert "sessions keep 5 MiB of replies, as for clients that were killed" in diagnosis.why


def test_call_of_an_unknown_object_is_reported_only_for_a_while():
    called = [*classes(), ("object_calls_total", {"object": "", "outcome": "error"}, 1)]
    ages = [("object_unknown_call_age_seconds", {}, age_s) for age_s in (10, 400)]
    assert [len(found("objects-missing", a=[*called, age])) for age in ages] == [1, 0]


@pytest.mark.parametrize(("fast_syncs", "pause_s", "count"), [(0, 0, 1), (1000, 0, 0), (0, 301, 0)])
def test_disk_is_reported_until_it_is_no_longer_slow(fast_syncs, pause_s, count, monkeypatch, tmp_path):
    def take(seconds):
        clock[0] += seconds

    clock = [0.0]
    monkeypatch.setattr(wal, "perf_counter", lambda: clock[0])
    monkeypatch.setattr(wal.LogFiles, "sync_data", lambda files, seconds: take(seconds))
    files = wal.MeteredFiles()
    for seconds in [2.0] * 50 + [0.001] * fast_syncs:
        files.sync_data(seconds)
    take(pause_s)
    assert len(found("slow-disk", a=list(files.samples(tmp_path)))) == count
