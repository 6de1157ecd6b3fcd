"""The page and the HTTP API direct a cluster with manual elections."""

import asyncio
import json
import os
import shlex
import sys

import pytest
from playwright.async_api import expect

from tests.support.changed_core import let_half_commit
from tests.support.systems import needs_unix
from tests.tools.dashboard.browser import Browser
from tests.tools.dashboard.chromium import browsing, run
from tests.tools.dashboard.test_page import LIMIT_S, dashboard, leader_in
from tests.tools.dashboard.test_proxy import unused_address
from tests.whole.e2e.processes import PATIENCE_S
from tfraft import open_cluster
from tfraft.tools.dashboard.page_server import Dashboard

pytestmark = [pytest.mark.slow, pytest.mark.process]


def test_api_refuses_a_timeout_unless_elections_are_manual():
    async def story():
        async with dashboard() as (_, url):
            response = await Browser(url).post("/v1/nodes/n2:timeout", {})
            assert response.status // 100 == 4
            assert b"--manual" in response.body

    run(story(), limit_s=LIMIT_S)


def test_page_stages_a_lost_write():
    async def story():
        cluster = open_cluster("memory", 3, manual=True)
        async with Dashboard(cluster, "127.0.0.1:0") as panel, cluster, browsing(panel.url, "manual") as page:
            await expect(leader_in(page)).to_be_visible()
            await cluster.partition([["n1"]])
            await page.get_by_label("Send to").select_option("n1")
            await page.get_by_label("Command").fill("SET x 1")
            await page.keyboard.press("Enter")
            await expect(page.locator(".requests")).to_contain_text("stored, not committed: entry 2 of term 1 is on n1")
            await page.locator(".node", has_text="n3").click()
            for timer in await page.locator(".node .timer").all():
                await expect(timer).to_have_attribute("stroke-dasharray", "0 100")
            await page.locator("[data-verb=timeout]").click()
            await expect(page.locator(".requests")).to_contain_text("entry 2 of term 1 is lost")

    run(story(), limit_s=LIMIT_S)


def test_first_screen_tells_that_an_entry_is_overwritten():
    async def story():
        cluster = open_cluster("memory", 3, manual=True)
        async with Dashboard(cluster, "127.0.0.1:0") as panel, cluster, browsing(panel.url, "overwritten") as page:
            await expect(leader_in(page)).to_be_visible()
            await cluster.partition([["n1"]])
            await cluster.execute_on("n1", ["SET", "x", "1"])
            await cluster.time_out("n3")
            await cluster.heal()
            await expect(page.locator("[data-view=simple] #feed")).to_contain_text("n1 drops entry 2 (SET x 1)")

    run(story(), limit_s=LIMIT_S)


LABELLED_MESSAGES = """async () => {
    const { history } = tfraftApp.live;
    const from = history.tracker.messages.length;
    while (history.tracker.messages.length < from + 60) await new Promise(requestAnimationFrame);
    return history.tracker.messages.slice(from).filter(({ routine }) => !routine).map(({ kind }) => kind);
}"""
"""The kinds of those among the next 60 messages that the picture shows with a label."""
ENTRIES_AND_REFUSALS = """() => tfraftApp.live.history.tracker.messages
    .filter(({ term, fields }) => term === 2 && (fields.entries?.count || fields.success === false))
    .map(({ kind }) => kind)"""


def test_held_entries_neither_travel_nor_are_refused():
    """Step (b) of figure_8.txt."""

    async def story():
        cluster = open_cluster("memory", 5, manual=True)
        async with Dashboard(cluster, "127.0.0.1:0") as panel, cluster, browsing(panel.url, "held") as page:
            await expect(leader_in(page)).to_be_visible()
            await cluster.partition([["n1", "n2"]])
            await cluster.kill_node("n1")
            await cluster.inject("hold", "n5", amount=2)
            await cluster.time_out("n5")
            await cluster.execute_on("n5", ["SET", "x", "5"])
            await page.wait_for_function("() => tfraftApp.live.history.latest.nodes.n5.last === 3")
            assert await page.evaluate(LABELLED_MESSAGES) == []
            assert await page.evaluate(ENTRIES_AND_REFUSALS) == []
            await expect(page.locator(".node[data-node=n5]")).to_have_attribute("data-role", "leader")
            await expect(page.locator("#picture > .remark")).not_to_contain_text("busy")

    run(story(), limit_s=LIMIT_S)


def test_picture_catches_up_with_a_cluster_that_has_no_leader():
    async def story():
        cluster = open_cluster("memory", 5, manual=True)
        async with Dashboard(cluster, "127.0.0.1:0") as panel, cluster, browsing(panel.url, "leaderless") as page:
            await expect(leader_in(page)).to_be_visible()
            for node in ("n1", "n4", "n5"):
                await cluster.kill_node(node)
            await cluster.time_out("n2")
            remark = page.get_by_text("slow motion ·")
            await expect(remark).to_be_visible()
            await expect(page.locator(".node[data-node=n2]")).to_contain_text("2 votes, needs 3")
            await expect(remark).to_be_hidden()

    run(story(), limit_s=LIMIT_S)


@needs_unix("it uses a pseudo-terminal")
def test_page_shows_the_last_answer_of_a_talk_until_one_more_enter(tmp_path):
    import pexpect

    async def story():
        async with browsing(f"http://{address}/", "end-of-talk") as page:
            child.sendline()
            await asyncio.to_thread(child.expect_exact, "Press Enter to stop the cluster")
            await expect(leader_in(page)).to_have_attribute("data-node", "n2")

    address = unused_address()
    (tmp_path / "talk").write_text("TIMEOUT n2\n")
    command = f"exec {shlex.quote(sys.executable)} -m tfraft start --manual --step --dashboard {address} < talk"
    with pexpect.spawn("sh", ["-c", command], cwd=tmp_path, env=os.environ, timeout=PATIENCE_S) as child:
        child.expect_exact("> TIMEOUT n2")
        run(story(), limit_s=LIMIT_S)
        child.sendline()
        child.expect(pexpect.EOF)


def test_page_gives_the_verdict_of_the_prompt_for_five_nodes_without_a_leader():
    async def story():
        cluster = open_cluster("memory", 5, manual=True)
        async with Dashboard(cluster, "127.0.0.1:0") as panel, cluster, browsing(panel.url, "five") as page:
            await cluster.kill_node("n1")
            await cluster.start_node("n1")
            await expect(page.locator("#health")).to_contain_text("no leader · quorum 3 of 5 · can lose 2 nodes")

    run(story(), limit_s=LIMIT_S)


def test_buttons_follow_the_quorums_of_a_changed_core(monkeypatch):
    async def story():
        cluster = open_cluster("memory", 4, manual=True)
        async with Dashboard(cluster, "127.0.0.1:0") as panel, cluster, browsing(panel.url, "flexible") as page:
            await expect(leader_in(page)).to_be_visible()
            await cluster.kill_node("n4")
            await page.locator(".node[data-node=n3]").click()
            await expect(page.locator("[data-verb=kill]")).to_contain_text("2 of 4 left: a quorum")
            await page.locator(".node[data-node=n1]").click()
            await expect(page.locator("[data-verb=kill]")).to_contain_text("no quorum left")

    let_half_commit(monkeypatch)
    run(story(), limit_s=LIMIT_S)


def test_preview_of_a_partition_names_the_quorum_and_changes_nothing():
    async def story():
        async with dashboard() as (cluster, url):
            response = await Browser(url).post("/v1/network:preview", {"groups": [["n1"]]})
            assert json.loads(response.body) == {"holds": True, "connected": ["n2", "n3"], "of": 3}
            assert cluster.network.groups == []

    run(story(), limit_s=LIMIT_S)
