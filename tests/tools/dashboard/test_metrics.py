"""Metrics for Prometheus: each has a description, and the files in deploy/ use only existing ones."""

import ast
import asyncio
import re
from dataclasses import replace

import pytest
from prometheus_client.parser import text_string_to_metric_families

from tests.support.cluster_lab import QuickCluster, leader_of, until
from tests.support.project import ROOT, from_root, source_files, syntax_tree
from tests.support.recorder import run_virtually
from tests.tools.dashboard.browser import Browser
from tests.tools.dashboard.test_api import CALM
from tfraft.core.requests import TransferLeadership
from tfraft.tools.dashboard.app import why_not_ready
from tfraft.tools.dashboard.metrics import METRICS, PREFIX, UNDECLARED, by_name, exposition, family_of
from tfraft.tools.dashboard.page_server import Dashboard
from website.monitoring import ALERTS, FILES, PANELS

ADVICE = "declare it in METRICS of src/tfraft/tools/dashboard/metrics.py"


async def test_metrics_include_all_nodes_even_stopped_ones() -> None:
    cluster = QuickCluster(3, config=CALM, state="wal", redis_port=0)
    async with Dashboard(cluster, "127.0.0.1:0") as dashboard, cluster:
        browser = Browser(dashboard.url)
        await cluster.set("a", "1")

        async def is_ready():
            return (await browser.get("/readyz")).status == 200

        await until(is_ready)
        leader, term = leader_of(cluster)
        text = (await browser.get("/metrics")).body.decode()
        await cluster.kill_node(leader)
        unready = await browser.get("/readyz")
        assert (unready.status, leader in unready.body.decode()) == (503, True)
        assert f'tfraft_up{{node="{leader}"}} 0.0' in (await browser.get("/metrics")).body.decode()
        assert (await browser.get("/livez")).body == b"ok\n"
    families = {family.name: family for family in text_string_to_metric_families(text)}
    assert [name for name, family in families.items() if family.documentation == UNDECLARED] == [], ADVICE
    ours = {name.removesuffix("_total") for name in METRICS}
    rare = {"slow_command_seconds", "messages_dropped"}
    rare |= {"object_schema", "state_uncompared_seconds", "certificate_expiry_timestamp_seconds"}
    rare |= {"certificate_warning_timestamp_seconds", "container_memory_limit_bytes", "memory_limit_bytes"}
    rare |= {"object_condition", "problem", "object_unknown_call_age_seconds", "slow_command_age_seconds"}
    assert {name.removeprefix(PREFIX) for name in families if name.startswith(PREFIX)} >= ours - rare
    samples = {(one.name, one.labels.get("node")): one.value for one in families["tfraft_term"].samples}
    assert samples["tfraft_term", leader] >= term
    for name in ("wal_fsync_duration_seconds", "apply_duration_seconds"):
        counts = [one.value for one in families[PREFIX + name].samples if one.name.endswith("count")]
        assert min(counts) > 0, name
    assert min(one.value for one in families["tfraft_wal_segments"].samples) >= 1


async def test_counters_are_served_before_they_first_count():
    cluster = QuickCluster(1, config=CALM, redis_port=0)
    async with Dashboard(cluster, "127.0.0.1:0") as dashboard, cluster:

        async def counters():
            text = (await Browser(dashboard.url).get("/metrics")).body.decode()
            return sorted(re.findall(r"^(tfraft_\w+_total\S*) ", text, re.MULTILINE))

        await cluster.set("text", "no number")
        before = await counters()
        host, _, port = cluster.members[0].redis.rpartition(":")
        reader, writer = await asyncio.open_connection(host, port)
        for line in (b"INCR text", b"LPOP text", b"GET", b"CLIENT ID", b"XINFO STREAM text", b"PING", b"NOSUCH"):
            writer.write(line + b"\r\n")
            await reader.readline()
        writer.close()
        assert await counters() == before


@pytest.mark.parametrize(
    ("name", "served"), [("steps_total", "steps_total"), ("term_count", "term_count"), ("log-steps", "log_steps")]
)
def test_undeclared_metric_is_served_without_a_type_beside_the_others(name, served):
    async def story():
        async with QuickCluster(1) as cluster:
            return await cluster.status("n1")

    status = run_virtually(story())
    before = exposition({"n1": status}, "1").decode().splitlines()
    after = exposition({"n1": replace(status, metrics=[*status.metrics, (name, {}, 3)])}, "1").decode().splitlines()
    assert [line for line in after if PREFIX in line] == [
        *(line for line in before if PREFIX in line),
        f"# HELP tfraft_{served} {UNDECLARED}",
        f"# TYPE tfraft_{served} untyped",
        f'tfraft_{served}{{node="n1"}} 3.0',
    ]


def sample_names(tree):
    """The literal names in `(name, {labels}, value)` and in `histogram.samples(name)`."""
    for node in ast.walk(tree):
        match node:
            case ast.Tuple([ast.Constant(str(name)), ast.Dict() | ast.Name("labels"), _]):
                yield name
            case ast.Call(ast.Attribute(attr="samples"), [ast.Constant(str(name))]):
                yield name


def test_each_metric_in_the_source_is_declared():
    """This also finds the metrics that appear only after rare events."""
    paths = [path for path in source_files() if re.search(rb"\[Sample\]", path.read_bytes())]
    found = {name: from_root(path) for path in paths for name in sample_names(syntax_tree(path))}
    assert {"resp_errors_total", "commit_duration_seconds"} <= found.keys()
    assert {name: path for name, path in found.items() if family_of(name) not in METRICS} == {}, ADVICE


def test_metric_names_follow_the_conventions_of_prometheus() -> None:
    """Counters end in _total, times are in seconds, and sizes in bytes."""
    for name, (kind, text) in METRICS.items():
        assert name.endswith("_total") == (kind == "counter")
        assert name.endswith("_seconds") or "duration" not in name
        assert text.endswith(".")


@pytest.mark.parametrize("expression", [alert.expression for alert in ALERTS] + [panel.expression for panel in PANELS])
def test_metrics_in_alerts_and_panels_exist(expression: str) -> None:
    for name in re.findall(r"tfraft_([a-z_]+)", expression):
        assert family_of(name) in METRICS


@pytest.mark.parametrize("name", FILES)
def test_deployed_files_are_up_to_date_with_the_table_of_metrics(name: str) -> None:
    """Run `python -m website.monitoring` to update them."""
    assert (ROOT / "deploy" / name).read_text(encoding="utf-8") == FILES[name]()


def test_stopped_node_is_not_ready() -> None:
    assert why_not_ready({}) == ""
    assert why_not_ready({"n1": None}) == "n1 is not running, or does not answer"


def test_crash_of_the_leader_counts_as_a_failover_but_a_transfer_does_not() -> None:
    async def story() -> list[float]:
        async with QuickCluster(3) as cluster:

            async def failovers_at_n3() -> float:
                await cluster.set("a", 1)
                await asyncio.sleep(1)
                return by_name(await cluster.status("n3"))["tfraft_failovers_total"]

            counts = []
            for name in ("n1", "n3", "n2"):
                await cluster.ask(TransferLeadership(name))
                counts.append(await failovers_at_n3())
            await cluster.kill_node("n2")
            return [*counts, await failovers_at_n3()]

    assert run_virtually(story()) == [0, 0, 0, 1]
