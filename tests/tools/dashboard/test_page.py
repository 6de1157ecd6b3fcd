"""The dashboard in a real browser: observing a cluster, injecting and removing faults, and viewing its history."""

from __future__ import annotations

import re
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from pathlib import Path

import pytest
from playwright.async_api import HttpCredentials, Locator, Page, expect

from tests.support.page_servers import trace_server
from tests.support.people import cheap, password_of, users
from tests.support.project import SOURCE
from tests.tools.dashboard.chromium import DESK, PHONE, browsing, run, take_picture
from tfraft.adapters.network.access.guard import Guard
from tfraft.clusters.local.memory import MemoryCluster
from tfraft.core.config import RaftConfig
from tfraft.tools.dashboard.cluster_view import OwnCluster
from tfraft.tools.dashboard.page_server import ClusterPageServer, Dashboard

pytestmark = pytest.mark.process

CALM = RaftConfig(election_timeout_s=1.0, heartbeat_interval_s=0.1)
"""Long enough that only the test itself causes elections, even on a busy machine."""
LIMIT_S = 200.0
"""A browser needs several times as long on a busy machine; each step has a deadline of its own."""


@asynccontextmanager
async def dashboard(nodes: int = 3) -> AsyncIterator[tuple[MemoryCluster, str]]:
    """A cluster, and the URL of its dashboard."""
    cluster = MemoryCluster(nodes, config=CALM)
    async with Dashboard(cluster, "127.0.0.1:0") as panel, cluster:
        yield cluster, panel.url


def leader_in(page: Page) -> Locator:
    return page.locator(".node[data-role=leader]")


@pytest.mark.ci
def test_kill_button_of_the_leader_causes_an_election() -> None:
    async def story() -> None:
        async with dashboard() as (_, url), browsing(url, "election") as page:
            await page.get_by_label("Command").fill('SET greeting "hello world"')
            await page.keyboard.press("Enter")
            steps = page.locator(".requests .steps")
            await expect(steps).to_have_text(re.compile("stored on n1 n2 n3"))
            await expect(steps.locator("[data-done]")).to_have_count(4)

            name = await leader_in(page).get_attribute("data-node")
            await leader_in(page).click()
            await page.locator("#inspector").get_by_role("button", name="Kill").click()
            await expect(page.locator(f"[data-node={name}][data-role=down]")).to_be_visible()
            await expect(page.locator(".node[data-role=candidate]").first).to_be_visible()
            await take_picture(page, "candidate")
            await expect(leader_in(page)).to_be_visible()
            assert await leader_in(page).get_attribute("data-node") != name
            await expect(page.get_by_role("log")).to_contain_text("→ candidate of term 2")

    run(story(), limit_s=LIMIT_S)


@pytest.mark.slow
def test_command_line_is_hidden_until_it_can_send() -> None:
    async def story() -> None:
        async with dashboard() as (_, url), browsing(url, "before-the-first-frame") as page:
            await page.add_init_script("window.requestAnimationFrame = () => 0")
            await page.reload()
            await expect(page.locator("#client textarea")).to_be_attached()
            assert await page.locator("#client textarea").is_hidden()

    run(story(), limit_s=LIMIT_S)


@pytest.mark.slow
def test_start_button_starts_a_killed_node() -> None:
    async def story() -> None:
        async with dashboard() as (cluster, url), browsing(url, "started") as page:
            await expect(leader_in(page)).to_be_visible()
            await cluster.kill_node("n1")
            node = page.locator(".node[data-node=n1]")
            await expect(node).to_have_attribute("data-role", "down")
            await node.focus()
            await page.keyboard.press("Enter")
            await page.locator("#inspector").get_by_role("button", name="Start").click()
            await expect(node).to_have_attribute("data-role", "follower")

    run(story(), limit_s=LIMIT_S)


@pytest.mark.slow
def test_line_drawn_through_the_picture_partitions_the_cluster() -> None:
    async def story() -> None:
        async with dashboard() as (cluster, url), browsing(url, "parted", dark=True) as page:
            await expect(leader_in(page)).to_be_visible()
            boxes = [await page.locator(f".node[data-node={name}] .body").bounding_box() for name in ("n1", "n2", "n3")]
            top, right, left = (box for box in boxes if box is not None)
            height = (top["y"] + top["height"] + right["y"]) / 2 + 20
            await page.mouse.move(left["x"], height)
            await page.mouse.down()
            await page.mouse.move(right["x"] + right["width"], height, steps=3)
            await expect(page.locator(".cut-preview")).to_contain_text("have a quorum")
            await page.mouse.up()
            await expect(page.locator(".link[data-cut]")).to_have_count(2)
            assert sorted(map(sorted, cluster.network.groups)) == [["n1"], ["n2", "n3"]]
            await page.get_by_role("button", name="Heal the network").click()
            await expect(page.locator(".link[data-cut]")).to_have_count(0)

    run(story(), limit_s=LIMIT_S)


@pytest.mark.slow
def test_read_only_user_sees_the_cluster_without_buttons_for_changes(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    cheap(monkeypatch)

    async def story() -> None:
        cluster = MemoryCluster(3, config=CALM)
        stage = OwnCluster(cluster, "tf-raft", [])
        monkeypatch.setattr(stage, "guard", Guard(users=users(tmp_path)))
        login: HttpCredentials = {"username": "rita", "password": password_of("rita")}
        async with (
            ClusterPageServer(stage, "127.0.0.1:0") as panel,
            cluster,
            browsing(panel.url, "reader", login=login) as page,
        ):
            await leader_in(page).click()
            await expect(page.locator("#health")).to_contain_text("healthy")
            await expect(page.locator("#role")).to_contain_text("Your role is read")
            await expect(page.get_by_role("button", name="Stories")).to_be_visible()
            for name in ("Make leader", "Snapshot", "Remove", "Add a node", "Send", "Kill"):
                await expect(page.get_by_role("button", name=name)).to_be_hidden()

    run(story(), limit_s=LIMIT_S)


@pytest.mark.slow
def test_user_who_may_write_but_gets_no_events_sees_the_reply(tmp_path, monkeypatch):
    cheap(monkeypatch)

    async def story():
        cluster = MemoryCluster(1, config=CALM)
        stage = OwnCluster(cluster, "tf-raft", [])
        monkeypatch.setattr(stage, "guard", Guard(users=users(tmp_path)))
        login = {"username": "will", "password": password_of("will")}
        async with (
            ClusterPageServer(stage, "127.0.0.1:0") as panel,
            cluster,
            browsing(panel.url, "writer", login=login) as page,
        ):
            await expect(leader_in(page)).to_be_visible()
            await page.get_by_label("Command").fill("INCR k")
            await page.keyboard.press("Enter")
            await expect(page.locator(".requests")).to_contain_text("(integer) 1")

    run(story(), limit_s=LIMIT_S)


@pytest.mark.slow
def test_uncommitted_write_of_an_isolated_leader_is_lost_in_the_experiment() -> None:
    async def story() -> None:
        cluster = MemoryCluster(3, config=CALM, slow_motion=True)
        async with Dashboard(cluster, "127.0.0.1:0") as panel, cluster, browsing(panel.url, "alone") as page:
            await expect(leader_in(page)).to_be_visible()
            await page.get_by_label("Command").fill("SET a 1")
            await page.keyboard.press("Enter")
            await expect(page.locator(".requests")).to_contain_text("OK")
            await cluster.set_pace(0.01)
            name = await leader_in(page).get_attribute("data-node")
            await leader_in(page).click()
            await page.locator("#inspector").get_by_role("button", name="Isolate").click()
            await page.get_by_label("Command").fill("SET a 2")
            await page.keyboard.press("Enter")
            steps = page.locator(".requests li").last.locator(".steps")
            await expect(steps).to_contain_text(f"stored on {name}committed")
            await expect(steps.locator("[data-done]")).to_have_count(2)
            await cluster.set_pace(1)
            await expect(page.get_by_role("log")).to_contain_text(
                re.compile("leader of term [2-9]")
            )  # Votes may split.
            await page.get_by_role("button", name="Heal the network").click()
            await expect(page.get_by_role("log")).to_contain_text(re.compile(f"{name} drops .*and stores"))

    run(story(), limit_s=LIMIT_S)


@pytest.mark.slow
def test_link_can_be_cut_or_slowed_with_the_keyboard() -> None:
    async def story() -> None:
        async with dashboard() as (cluster, url), browsing(url, "keys", PHONE) as page:
            await page.locator(".node[data-node=n1]").focus()
            await page.keyboard.press("Enter")
            await expect(page.locator(".link[tabindex]")).to_have_count(2)
            await page.get_by_role("button", name="Cut n1 – n3").focus()
            await page.keyboard.press("Enter")
            await expect(page.locator(".link[data-cut]")).to_have_count(1)
            assert sorted(cluster.network.cuts) == [("n1", "n3"), ("n3", "n1")]
            await page.get_by_role("button", name="Cut n1 – n2").focus()
            await page.keyboard.press("Shift+Enter")
            await expect(page.locator(".link[data-slow]")).to_contain_text("200 ms")
            assert cluster.network.slow_links == [("n1", "n2", 200)]

    run(story(), limit_s=LIMIT_S)


@pytest.mark.slow
def test_history_of_a_live_cluster_is_read_only() -> None:
    async def story() -> None:
        async with dashboard() as (cluster, url), browsing(url, "past") as page:
            await expect(leader_in(page)).to_be_visible()
            await cluster.set("a", "1")
            last = page.get_by_role("gridcell", name="index 2, term 1").first
            await expect(last).to_be_visible()
            await page.get_by_role("button", name="More controls").click()
            await page.get_by_label("Position in the history").fill("0")
            await expect(page.get_by_role("alert")).to_contain_text("the past of a running cluster")
            await expect(last).to_be_hidden()
            await expect(page.get_by_role("button", name="Kill")).to_be_hidden()
            await page.keyboard.press("l")
            await expect(page.get_by_role("alert")).to_be_hidden()
            await expect(last).to_be_visible()

    run(story(), limit_s=LIMIT_S)


def test_trace_is_played_on_a_phone_in_steps_and_with_the_slider() -> None:
    async def story() -> None:
        trace = SOURCE / "tools" / "dashboard" / "static" / "stories" / "first_election.jsonl"
        async with (
            trace_server(trace) as panel,
            browsing(panel.url, "trace", PHONE, dark=True) as page,
        ):
            caption = page.locator("#caption")
            await expect(caption).to_contain_text("three servers start")
            await expect(leader_in(page)).to_have_count(0)
            position = page.get_by_label("Position in the history")
            await position.fill("1")
            await expect(leader_in(page)).to_have_attribute("data-node", "s1")
            await position.fill("0")
            await expect(leader_in(page)).to_have_count(0)
            await caption.get_by_role("button", name="next").click()
            await expect(caption).to_contain_text("three servers start")
            await caption.get_by_role("button", name="next").click()
            await expect(caption).to_contain_text("s2 has not voted in term 1 yet")
            assert await page.evaluate("document.documentElement.scrollWidth") <= PHONE[0]

    run(story(), limit_s=LIMIT_S)


@pytest.mark.slow
def test_page_shows_that_its_server_is_unreachable() -> None:
    async def story() -> None:
        cluster = MemoryCluster(3, config=CALM)  # It continues, or the page might still see its nodes stop.
        async with AsyncExitStack() as server:
            panel = await server.enter_async_context(Dashboard(cluster, "127.0.0.1:0"))
            async with cluster, browsing(panel.url, "gone", may_complain=True) as page:
                await expect(leader_in(page)).to_be_visible()
                await server.aclose()
                await expect(page.get_by_role("alert")).to_contain_text("does not answer")
                await expect(page.locator("#health .dot[data-healthy]")).to_have_count(0)
                await expect(leader_in(page)).to_be_visible()

    run(story(), limit_s=LIMIT_S)


@pytest.mark.slow
@pytest.mark.parametrize(("size", "dark"), [(DESK, True), (PHONE, False)], ids=["desk-dark", "phone-light"])
def test_fifteen_nodes_fit_on_the_screen(size: tuple[int, int], dark: bool) -> None:
    async def story() -> None:
        name = "fifteen-desk" if size == DESK else "fifteen-phone"
        async with dashboard(15) as (_, url), browsing(url, name, size, dark=dark) as page:
            await expect(leader_in(page)).to_be_visible()
            await expect(page.locator(".node")).to_have_count(15)
            assert await page.evaluate("document.documentElement.scrollWidth") <= size[0]

    run(story(), limit_s=LIMIT_S)


@pytest.mark.slow
def test_problems_are_shown_next_to_the_figures() -> None:
    async def story() -> None:
        async with dashboard() as (cluster, url), browsing(url, "doctor") as page:
            await cluster.kill_node("n1")
            await page.get_by_role("button", name="Operate").click()
            trips = page.get_by_role("table", name="Round trips")
            await expect(trips.get_by_role("cell", name=re.compile("[0-9] [µm]s")).first).to_be_visible()
            await expect(trips.get_by_role("cell", name="unknown").first).to_be_visible()
            doctor = page.get_by_role("region", name="Doctor")
            await expect(doctor).to_contain_text("If one more server fails, the cluster stops.")
            await expect(doctor).to_contain_text("Start n1")
            await take_picture(page, "doctor")

    run(story(), limit_s=LIMIT_S)


@pytest.mark.slow
def test_fork_continues_from_a_past_moment_and_links_back_to_the_original() -> None:
    async def story() -> None:
        cluster = MemoryCluster(3, config=CALM, slow_motion=True)
        async with Dashboard(cluster, "127.0.0.1:0") as panel, cluster, browsing(panel.url, "fork") as page:
            await expect(leader_in(page)).to_be_visible()
            await cluster.set("a", "1")
            # The second entry is the session of the client.
            await expect(page.get_by_role("gridcell", name="index 3, term 1")).to_have_count(3)
            await page.keyboard.press(" ")
            await cluster.set("a", "2")
            await page.get_by_role("button", name="fork here").click()

            await expect(page.locator("#origin")).to_contain_text("a fork of tf-raft as it was at")
            await page.locator(".node").first.click()
            await page.get_by_role("button", name="Kill").click()
            await expect(page.locator(".node[data-role=down]")).to_have_count(1)
            for rate in ("0.5×", "1×"):
                await page.get_by_role("button", name="Faster").click()
                await expect(page.get_by_label("Speed").get_by_role("status")).to_have_text(rate)
            await page.get_by_label("Command").fill("GET a")
            await page.keyboard.press("Enter")
            await expect(page.locator(".requests")).to_contain_text('answered"1"')

            await page.get_by_role("link", name="Back to the original").click()
            await expect(page.get_by_role("gridcell", name="index 4, term 1")).to_have_count(3)
            await expect(page.locator(".node[data-role=down]")).to_have_count(0)

    run(story(), limit_s=LIMIT_S)
