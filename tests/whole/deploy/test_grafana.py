"""The queries of the Grafana dashboard, run with promtool on what real clusters report once a minute."""

import asyncio
import json
import re
import subprocess
from contextlib import AsyncExitStack, suppress

import pytest
from prometheus_client.parser import text_string_to_metric_families

from tests.support.bank import Bank
from tests.support.cluster_lab import QuickCluster
from tests.support.programs import needs_program
from tests.support.project import ROOT
from tests.support.recorder import DEADLINE_S, run
from tests.tools.dashboard.browser import Browser
from tests.tools.dashboard.test_api import CALM
from tfraft.tools.dashboard.page_server import Dashboard

pytestmark = [
    pytest.mark.process,
    needs_program("promtool"),
]

PANELS = json.loads((ROOT / "deploy" / "grafana-dashboard.json").read_text("utf-8"))["panels"]
TARGETS = {panel["title"]: panel["targets"][0] for panel in PANELS}
SCRAPED_S = 180 * 300 / 210
"""Turns a rate into a count: Prometheus extends the 180 s between the scrapes to 210 s, and divides by five minutes."""
FAILURES = {"first": 500, "second": 30}


async def send_failures(cluster, count):
    """Send a command that the cluster has never had, and a call of an object; both fail."""
    await cluster.set("text", "no number")
    host, _, port = cluster.members[0].redis.rpartition(":")
    reader, writer = await asyncio.open_connection(host, port)
    writer.write(b"INCR text\r\n" * count)
    for _ in range(count):
        await reader.readline()
    writer.close()
    with suppress(KeyError):
        await Bank.using(cluster.as_client().with_timeout(DEADLINE_S)).close("nobody")


async def scrapes_of(name):
    """Four scrapes of a cluster. The failures happen between the second and the third."""
    cluster = QuickCluster(3, config=CALM, state="wal", redis_port=0, objects=[Bank])
    async with AsyncExitStack() as stack:
        browser = Browser((await stack.enter_async_context(Dashboard(cluster, "127.0.0.1:0"))).url)
        await stack.enter_async_context(cluster)
        await cluster.set("a", 1)
        before = (await browser.get("/metrics")).body.decode()
        await send_failures(cluster, FAILURES[name])
        after = (await browser.get("/metrics")).body.decode()
    return [before, before, after, after]


@pytest.fixture(scope="module")
def series():
    """What Prometheus stores if one job scrapes two clusters, whose servers have the same names."""
    values = {}
    for name in FAILURES:
        scrapes = run(scrapes_of(name))
        for minute, text in enumerate(scrapes):
            for family in text_string_to_metric_families(text):
                for sample in family.samples:
                    if sample.labels.get("command", "INCR") not in ("INCR", "GET"):
                        continue  # promtool loads at most 10,000 samples.
                    labels = {"job": "tf-raft", "instance": name, **sample.labels}
                    pairs = ",".join(f"{label}={json.dumps(value)}" for label, value in labels.items())
                    values.setdefault(f"{sample.name}{{{pairs}}}", ["_"] * len(scrapes))[minute] = f"{sample.value:f}"
    return {name: " ".join(words) for name, words in values.items()}


def assert_result(series, query, expected, folder, at="3m30s"):
    """Check that `query` has one value without labels; by default, half a minute after the fourth scrape."""
    story = {
        "interval": "1m",
        "input_series": [{"series": name, "values": values} for name, values in series.items()],
        "promql_expr_test": [{"expr": query, "eval_time": at, "exp_samples": [{"value": expected}]}],
    }
    (folder / "test.yml").write_text(json.dumps({"tests": [story]}))
    ran = subprocess.run(["promtool", "test", "rules", str(folder / "test.yml")], capture_output=True, text=True)
    assert ran.returncode == 0, ran.stdout + ran.stderr


def by_legend(title):
    """A query for the number of lines in a panel that have the same legend."""
    labels = re.findall(r"\{\{(\w+)\}\}", TARGETS[title]["legendFormat"])
    return f"count by ({', '.join(labels)}) ({TARGETS[title]['expr']})"


@pytest.mark.parametrize("title", TARGETS)
def test_panel_shows_both_clusters_with_one_scrape_a_minute(series, title, tmp_path):
    assert_result(series, f"count(count by (cluster_id) ({TARGETS[title]['expr']}))", 2, tmp_path)


@pytest.mark.parametrize("title", TARGETS)
def test_each_line_of_a_panel_has_its_own_legend(series, title, tmp_path):
    assert_result(series, f"max({by_legend(title)})", 1, tmp_path)


@pytest.mark.parametrize(("choice", "cluster"), [("max", "first"), ("min", "second")])
def test_first_failures_of_a_command_are_shown(series, choice, cluster, tmp_path):
    shown = f"round({choice}({TARGETS['Failed Redis commands']['expr']}) * {SCRAPED_S})"
    assert_result(series, shown, FAILURES[cluster], tmp_path)


def test_first_failure_of_an_object_is_shown(series, tmp_path):
    assert_result(series, f"round(max({TARGETS['Calls of objects']['expr']}) * {SCRAPED_S})", 1, tmp_path)


def test_failures_between_a_restart_and_the_next_scrape_are_shown(series, tmp_path):
    scrapes = {name: values.split() for name, values in series.items()}
    restarted = {name: f"{first} {second} stale {last}" for name, (first, second, _, last) in scrapes.items()}
    shown = f"round(max({TARGETS['Failed Redis commands']['expr']}) * {SCRAPED_S})"
    assert_result(restarted, shown, FAILURES["first"], tmp_path)


def test_failures_from_before_the_first_scrape_are_not_shown_as_recent(series, tmp_path):
    only_afterwards = {name: "_ _ " + values.split(" ", 2)[2] for name, values in series.items()}
    assert_result(only_afterwards, f"max({TARGETS['Failed Redis commands']['expr']}) or vector(0)", 0, tmp_path)


def test_old_counter_makes_no_spike_after_a_gap(tmp_path):
    counter = 'tfraft_resp_commands_total{node="n1",command="SET",outcome="ok"}'
    series = {'tfraft_up{node="n1"}': "1x14", counter: "1000000 _x10 1000660+60x3"}
    assert_result(series, f"max({TARGETS['Redis commands']['expr']}) <= bool 1", 1, tmp_path, at="14m")


def test_clusters_without_an_id_are_not_added_up(series, tmp_path):
    in_memory = {re.sub(r'cluster_id="\w+"', 'cluster_id=""', name): values for name, values in series.items()}
    shown = f"round(max({TARGETS['Failed Redis commands']['expr']}) * {SCRAPED_S})"
    assert_result(in_memory, shown, FAILURES["first"], tmp_path)


def test_servers_that_do_not_report_their_cluster_are_shown(series, tmp_path):
    without_ids = {name: values for name, values in series.items() if not name.startswith("tfraft_cluster_info")}
    assert_result(without_ids, f"count({TARGETS['Term']['expr']})", 6, tmp_path)
