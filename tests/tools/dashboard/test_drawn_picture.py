"""The dashboard of a live cluster shows no effect before its cause. For the lessons, see `test_tab_lessons.py`."""

from dataclasses import replace

import pytest
from playwright.async_api import expect

from tests.tools.dashboard.chromium import browsing, run
from tests.tools.dashboard.drawn_picture import MODULES, ORACLE, faults_of_frames, judged_answers, watch_frames
from tests.tools.dashboard.test_page import CALM, LIMIT_S, dashboard, leader_in
from tfraft import Dashboard, MemoryCluster
from tfraft.core.config import IN_PROCESS

pytestmark = pytest.mark.slow

CAUGHT_UP = """() => {
    const { history, player } = window.tfraftApp.live;
    const latest = history.moments.at(-1);
    const running = Object.values(history.latest.nodes).filter(({ role }) => role !== "down");
    const applied = new Set(running.map((node) => node.applied));
    return latest.at - latest.event.t < 0.01 && player.live && applied.size === 1;
}"""
REPLAY_WRITE = """
    const { LiveSession } = await module("model/session.js");
    const { CommandLineView } = await module("view/command_line.js");
    const events = window.tfraftApp.live.history.moments.map(({ event }) => event);
    const appended = events.find(({ log }) => log?.commands?.includes(command));
    const committed = events.find(({ state }) => state?.commit >= appended.state.last);
    // The page sets its clock by the events. So it is behind by the time that they need, and an answer is faster.
    const answeredAt = appended.t - 0.001;
    const arrivalOf = ({ t }) => (t < appended.t ? t : Math.max(t, answeredAt + lateS));

    const clock = { present: answeredAt - 0.1 };
    const session = new LiveSession(clock);
    const view = new CommandLineView(document.createElement("form"));
    const oracle = new PictureOracle(session.history, true);
    const { history, player } = session;
    const frame = () => {
        while (events.length && arrivalOf(events[0]) <= clock.present) history.add(events.shift());
        session.pass(0);
        const world = history.world(history.countAt(player.at));
        view.show({ history, player, world, t: history.timeAt(player.at), status: {}, present: true, hasEvents: true });
        const exchange = view.latestAt(player.at);
        if (exchange) oracle.watchClient(player.at, exchange);
    };
    frame();
    const tag = events.findLast((event) => event.tag).tag;
    crypto.getRandomValues = () => tag.split("-");
    const answered = view.send(command);
    frame();
    await answered;
    for (clock.present = answeredAt; clock.present < committed.t + lateS + 5; clock.present += 1 / 60) frame();
    return [oracle.answers, oracle.faults()];
"""
"""Shows the recorded events of a write again, on a clock of the test. The command line sends the write again, with the
same tag, only to get its OK."""


async def write(page, command):
    await page.get_by_label("Command").fill(command)
    await page.keyboard.press("Enter")
    await expect(page.locator(".requests li", has_text=command).locator("output")).to_contain_text("OK")
    await page.wait_for_function(CAUGHT_UP)


def test_writes_and_an_election_are_drawn_in_the_order_of_their_causes():
    async def story():
        async with dashboard() as (cluster, url), browsing(url, "drawn") as page:
            await expect(leader_in(page)).to_be_visible()
            await write(page, "SET first 0")
            await watch_frames(page)
            await write(page, "SET a 1")
            leader = await cluster.wait_for_leader()
            await cluster.kill_node(leader)
            await expect(page.locator(f".node[data-role=leader]:not([data-node={leader}])")).to_be_visible()
            await write(page, "SET b 2")
            await cluster.start_node(leader)
            await write(page, "SET c 3")
            assert (await judged_answers(page), await faults_of_frames(page)) == (3, [])

    run(story(), LIMIT_S)


def test_idle_cluster_loses_no_message_although_its_trace_omits_some():
    omitted_and_shown = """() => {
        const { history, player } = window.tfraftApp.live;
        const omitted = history.tracker.messages.filter(({ arrived, sent }) => !arrived && sent.at < player.at - 2);
        return omitted.filter(({ sent }) => sent.at > window.watchedFrom).length > 0;
    }"""

    async def story():
        # Five servers with the heartbeats of `tf-raft start`, which are more than a trace takes.
        cluster = MemoryCluster(5, config=replace(CALM, heartbeat_interval_s=IN_PROCESS.heartbeat_interval_s))
        async with Dashboard(cluster, "127.0.0.1:0") as panel, cluster, browsing(panel.url, "idle") as page:
            await expect(leader_in(page)).to_be_visible()
            await watch_frames(page)
            await page.evaluate("window.watchedFrom = window.tfraftApp.live.player.at")
            await page.wait_for_function(omitted_and_shown)
            assert await faults_of_frames(page) == []

    run(story(), LIMIT_S)


@pytest.mark.parametrize("late_s", [0, 0.3, 1, 4])
def test_ok_waits_for_the_commit_even_if_the_events_come_after_the_answer(late_s):
    async def story():
        async with dashboard() as (_, url), browsing(url, "early-answer") as page:
            await expect(leader_in(page)).to_be_visible()
            await write(page, "SET first 0")
            await write(page, "SET a 1")
            script = f"async ([command, lateS]) => {{ {ORACLE} {MODULES} {REPLAY_WRITE} }}"
            assert await page.evaluate(script, ["SET a 1", late_s]) == [1, []]

    run(story(), LIMIT_S)
