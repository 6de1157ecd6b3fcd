"""What the dashboard says about health, speed, members, partitions and its own source is true, also in the past."""

import re
from contextlib import AsyncExitStack, asynccontextmanager
from functools import partial
from urllib.parse import urlsplit

import pytest
from playwright.async_api import expect

from tests.tools.dashboard.chromium import DESK, PHONE, browsing, run
from tests.tools.dashboard.test_first_screen import press
from tests.tools.dashboard.test_page import CALM, LIMIT_S, leader_in
from tests.tools.dashboard.test_trace_files import FIRST_CAPTION, STORY
from tfraft import TcpCluster
from tfraft.clusters.local.memory import MemoryCluster
from tfraft.tools.dashboard.page_server import Dashboard

pytestmark = [pytest.mark.process, pytest.mark.slow]

in_memory = partial(MemoryCluster, slow_motion=True)
on_desk_and_phone = pytest.mark.parametrize("size", [DESK, PHONE], ids=["desk", "phone"])


@asynccontextmanager
async def opened(name, size=DESK, nodes=3, kind=in_memory, **options):
    """A cluster, and its page with all controls."""
    cluster = kind(nodes, config=CALM)
    async with (
        Dashboard(cluster, "127.0.0.1:0") as panel,
        cluster,
        browsing(panel.url, f"{name}-{size[0]}", size, **options) as page,
    ):
        await expect(leader_in(page)).to_be_visible()
        await press(page, "More controls")
        yield cluster, page


def follower_of(cluster):
    return next(member.server_id for member in cluster.members if member.server_id != cluster.leader[0])


async def go_to_event(page, text):
    await press(page, "Pause")
    await page.locator("#feed li", has_text=text).last.get_by_role("button").click()


async def choose_file(page, path):
    await press(page, "Stories")
    await page.get_by_label("Trace file").set_input_files(path)


async def expect_nodes(page, names):
    await expect(page.locator(".log-row button.name")).to_have_text(names)
    await expect(page.locator(".node")).to_have_count(len(names))


@on_desk_and_phone
def test_cluster_with_a_cut_link_can_lose_no_node_and_shows_the_cut_in_the_past(size):
    async def story():
        async with opened("cut-link", size) as (cluster, page):
            await cluster.cut(cluster.leader[0], follower_of(cluster))
            await expect(page.locator("#health")).to_contain_text("degraded · quorum 2 of 3 · can lose 0 nodes")
            await expect(page.get_by_role("log")).to_contain_text("are lost")
            await press(page, "Pause")
            await expect(page.locator("#health")).to_contain_text("3 of 3 run, but a link is cut")

    run(story(), LIMIT_S)


@pytest.mark.parametrize(("fault", "amount"), [("lose", 1), ("slow-disk", 5)])
def test_follower_that_could_not_vote_in_time_is_not_counted(fault, amount):
    async def story():
        async with opened(fault) as (cluster, page):
            await cluster.inject(fault, follower_of(cluster), amount=amount)
            await expect(page.locator("#health")).to_contain_text("degraded · quorum 2 of 3 · can lose 0 nodes")

    run(story(), LIMIT_S)


@pytest.mark.parametrize(("kind", "size"), [(in_memory, DESK), (TcpCluster, PHONE)], ids=["memory", "tcp"])
def test_snapshot_button_empties_the_log_of_its_node(kind, size):
    async def story():
        async with opened("snapshot", size, kind=kind) as (cluster, page):
            await cluster.set("a", "1")
            await expect(page.get_by_role("gridcell", name="applied: SET a 1")).to_have_count(3)
            await page.locator(".node[data-node=n2]").click()
            await page.get_by_role("button", name="Snapshot shortens its log").click()
            await expect(page.get_by_role("gridcell", name="n2, index 3, snapshot")).to_be_visible()
            assert await cluster.log("n2") == []

    run(story(), LIMIT_S)


@on_desk_and_phone
def test_reloaded_page_says_that_time_is_slowed_and_can_end_that(size):
    async def story():
        async with opened("slowed", size) as (cluster, page):
            await cluster.set_pace(0.01)
            await page.reload()
            await expect(page.locator("#pace")).to_contain_text("Time is slowed to 0.01×")
            await expect(page.locator("#pace")).to_be_in_viewport()
            await press(page, "Normal speed")
            await expect(page.locator("#pace")).to_be_hidden()
            assert cluster.pace == 1

    run(story(), LIMIT_S)


@pytest.mark.parametrize("is_killed", [False, True], ids=["running", "killed"])
def test_past_shows_the_members_of_its_moment(is_killed):
    async def story():
        async with opened("members") as (cluster, page):
            await cluster.add()
            await expect(page.get_by_role("log")).to_contain_text("n4")
            leaving = follower_of(cluster)
            if is_killed:
                await cluster.kill_node(leaving)
            await cluster.remove(leaving)
            await page.reload()
            await expect(page.get_by_role("log")).to_contain_text("no longer part")
            await press(page, "More controls")
            await press(page, "Pause")
            await expect(page.get_by_role("alert")).to_contain_text("the past")
            await expect_nodes(page, [member.server_id for member in cluster.members])
            await page.locator("#feed li[data-action=BecomeLeader] button").first.click()
            await expect_nodes(page, ["n1", "n2", "n3"])

    run(story(), LIMIT_S)


def test_server_that_was_removed_before_the_first_visit_is_not_drawn():
    async def story():
        cluster = in_memory(3, config=CALM)
        async with Dashboard(cluster, "127.0.0.1:0") as panel, cluster:
            await cluster.remove(follower_of(cluster))
            async with browsing(panel.url, "removed-early") as page:
                await press(page, "More controls")
                await expect(page.get_by_role("log")).to_contain_text("no longer part")
                await go_to_event(page, "no longer part")
                await expect(page.get_by_role("alert")).to_contain_text("the past")
                await expect_nodes(page, [member.server_id for member in cluster.members])

    run(story(), LIMIT_S)


@on_desk_and_phone
def test_logs_before_the_first_visit_are_shown_as_unknown(size):
    async def story():
        async with opened("unknown-logs", size) as (_, page):
            await expect(page.get_by_role("gridcell", name="index 1, term")).to_have_count(3)
            await go_to_event(page, "leader of term")
            await expect(page.locator(".log-row[data-unknown]")).to_have_count(3)
            await expect(page.locator("#inspector")).to_contain_text("logunknown")

    run(story(), LIMIT_S)


def test_entry_does_not_exist_before_it_was_appended():
    async def story():
        async with opened("entry-before") as (cluster, page):
            await cluster.inject("slow", "n1", amount=0.001)
            await cluster.set("a", "1")
            await page.get_by_role("gridcell", name="applied: SET a 1").first.click()
            await expect(page.locator("#inspector")).to_contain_text("It is committed")
            await go_to_event(page, "delayed by")
            await expect(page.locator("#inspector")).to_contain_text("It does not exist yet")

    run(story(), LIMIT_S)


def test_trace_of_a_live_cluster_can_be_saved_on_a_phone_and_opens_as_a_recording(tmp_path):
    async def story():
        async with opened("recording", PHONE) as (_, page):
            await expect(page.get_by_role("button", name="save trace")).to_be_in_viewport(ratio=1)
            async with page.expect_download() as download:
                await press(page, "save trace")
            await (await download.value).save_as(tmp_path / "old.trace")
            await choose_file(page, tmp_path / "old.trace")
            await expect(page.get_by_role("alert")).to_contain_text("This is a recorded trace")

    run(story(), LIMIT_S)


def test_past_of_a_stopped_server_is_not_called_that_of_a_running_cluster():
    async def story():
        cluster = in_memory(3, config=CALM)
        async with AsyncExitStack() as server:
            panel = await server.enter_async_context(Dashboard(cluster, "127.0.0.1:0"))
            async with cluster, browsing(panel.url, "stopped-past", may_complain=True) as page:
                await press(page, "More controls")
                await press(page, "Pause")
                await server.aclose()
                await expect(page.get_by_role("alert")).to_contain_text("does not answer. This is the past that")

    run(story(), LIMIT_S)


def test_second_isolated_leader_leaves_the_first_isolated():
    async def story():
        async with opened("isolated-twice", nodes=5) as (_, page):
            await press(page, "Fewer controls")
            await press(page, "Isolate the leader")
            await expect(page.locator("#health .leader")).to_have_text(re.compile("term ([2-9]|1[0-9])"))
            await press(page, "Isolate the leader")
            await expect(page.locator(".link[data-cut]")).to_have_count(7)

    run(story(), LIMIT_S)


def test_node_that_is_added_while_another_is_isolated_joins_the_majority():
    async def story():
        async with opened("added-meanwhile") as (cluster, page):
            await page.locator(f".node[data-node={follower_of(cluster)}]").click()
            await page.locator("#inspector").get_by_role("button", name="Isolate").click()
            await expect(page.locator(".link[data-cut]")).to_have_count(2)
            await press(page, "Add a node")
            await expect(page.locator(".outcome")).to_contain_text("n4 added")

    run(story(), LIMIT_S)


def test_node_that_cannot_be_added_is_shown_behind_its_partition():
    async def story():
        async with opened("not-added", may_complain=True) as (cluster, page):
            await cluster.partition([["n1", "n2", "n3"]])
            await press(page, "Add a node")
            await expect(page.locator(".outcome")).to_contain_text("the network is partitioned: n1,n2,n3 | n4")

    run(story(), LIMIT_S)


def test_same_file_can_be_chosen_twice():
    async def story():
        async with opened("file-twice") as (_, page):
            await choose_file(page, STORY)
            await expect(page.locator("#caption")).to_contain_text(FIRST_CAPTION)
            await press(page, "LIVE")
            await expect(page.locator("#caption")).to_be_hidden()
            await press(page, "Stories")
            # Playwright reports a change for any choice. A browser does so only if the field had another value.
            await expect(page.get_by_label("Trace file")).to_have_value("")

    run(story(), LIMIT_S)


def test_line_that_is_no_step_is_reported(tmp_path):
    async def story():
        async with opened("null-line") as (_, page):
            await choose_file(page, tmp_path / "damaged.trace")
            await expect(page.get_by_role("dialog")).to_contain_text("Line 2 of the trace is damaged.")

    (tmp_path / "damaged.trace").write_bytes(STORY.read_bytes().replace(b"\n", b"\nnull\n", 1))
    run(story(), LIMIT_S)


def test_page_of_a_fork_says_after_a_restart_that_the_fork_has_ended():
    async def story():
        first, second = in_memory(1, config=CALM), in_memory(1, config=CALM)
        async with AsyncExitStack() as server:
            panel = await server.enter_async_context(Dashboard(first, "127.0.0.1:0"))
            url = panel.url
            async with first, browsing(url, "ended-fork", may_complain=True) as page:
                await press(page, "More controls")
                await press(page, "Fork here")
                await expect(page.locator("#origin")).to_be_visible()
                await server.aclose()
                async with Dashboard(second, urlsplit(url).netloc), second:
                    await expect(page.get_by_role("alert")).to_contain_text("This fork has ended")
                    await page.reload()
                    await expect(page.get_by_role("heading")).to_have_text("This fork has ended")
                    await page.get_by_role("link", name="Open the dashboard").click()
                    await expect(leader_in(page)).to_be_visible()

    run(story(), LIMIT_S)


@on_desk_and_phone
def test_focused_follower_has_an_outline(size):
    async def story():
        async with opened("focus", size) as (cluster, page):
            await page.keyboard.press("Tab")
            node = page.locator(f".node[data-node={follower_of(cluster)}]")
            await node.focus()
            await expect(node).to_have_css("outline-style", "solid")

    run(story(), LIMIT_S)


def test_list_of_events_is_one_stop_for_tab_and_is_walked_with_the_arrows():
    async def story():
        async with opened("event-keys") as (_, page):
            events = page.get_by_role("list", name="Events")
            await events.focus()
            await page.keyboard.press("ArrowUp")
            await page.keyboard.press("ArrowUp")
            await expect(events.locator(":focus")).to_have_count(1)
            await page.keyboard.press("Tab")
            await expect(page.get_by_role("button", name="Previous event")).to_be_focused()

    run(story(), LIMIT_S)
