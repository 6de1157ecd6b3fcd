"""Whatever a reader does in an exercise, the page shows the state of the cluster, and the moves that fit it."""

import re
from contextlib import asynccontextmanager
from itertools import combinations
from random import Random

import pytest
from playwright.async_api import expect

from tests.tools.dashboard.chromium import browsing, run
from tests.tools.dashboard.test_tab import ANSWER_MS, LIMIT_S
from tests.tools.dashboard.test_tab_lessons import EXERCISES, MAX_STEPS, PHONE, Reader

pytestmark = [pytest.mark.slow, pytest.mark.timeout(LIMIT_S)]

WITHOUT_BUGS = """async () => {
    const tab = document.querySelector("script[src$='tab.js']").src;
    const { BASICS } = await import(new URL("guide/basics.js", tab));
    const { EXTENSIONS } = await import(new URL("guide/extensions.js", tab));
    for (const { steps } of [...BASICS, ...EXTENSIONS]) steps.splice(0, Infinity, ...steps.filter(({ bug }) => !bug));
}"""
"""Bugs are recordings, which leave the cluster of the exercise unchanged."""
SHOWN_SERVERS = """nodes => Object.fromEntries(nodes.map((node) => {
    const cells = [...document.querySelectorAll(`#data [data-server=${node.dataset.node}] .cell`)];
    const log = cells.map((cell) => [Number(cell.dataset.index), cell.dataset.state, cell.textContent]);
    const { role } = node.dataset;
    return [node.dataset.node, role === "down" ? null : { role, term: node.querySelector(".term").textContent, log }];
}))"""
ENDED_BY = {1: "Kill", 3: "Kill", 4: "Kill", 5: "Kill", 7: "Stop", 8: "Kill", 10: "Kill"}
WITH_CUTS = {2, 9, 12}
WITH_DELAYS = 6
WITH_SNAPSHOTS = 10
ONE_OF_EACH_KIND = (3, 6, 7, 9, 10, 11)
"""Lessons whose exercises kill, delay, stop, cut off, take snapshots, and lose messages."""


@asynccontextmanager
async def exercise(url, number):
    """A reader who has reached the exercise of a lesson."""
    async with browsing(f"{url}/#lesson={number}", f"moves-{number}", PHONE, dark=number % 2 == 0, site=url) as page:
        reader = Reader(page)
        await expect(reader.forward).to_be_visible(timeout=ANSWER_MS)
        await page.evaluate(WITHOUT_BUGS)
        for _ in range(3 * MAX_STEPS):
            await reader.go_on()
            if await page.locator(".exercise").is_visible():
                break
        await wait_for_turn(page)
        yield reader


async def wait_for_turn(page):
    await expect(page.locator("#guide menu .strong")).to_have_attribute("aria-disabled", "false", timeout=ANSWER_MS)
    await expect(page.locator("[data-movable]")).to_be_visible()


async def press(page, label):
    await page.locator(".moves").get_by_role("button", name=label, exact=True).press("Enter")
    await wait_for_turn(page)


async def ask(page, path):
    return await page.evaluate("async (path) => (await fetch(path)).json()", f"v1/{path}")


def state_of_entry(status, index):
    if index < status["first_index"]:
        return "snapshot"
    limits = {"applied": status["last_applied"], "committed": status["commit_index"], "stored": status["last_index"]}
    return next((state for state, limit in limits.items() if index <= limit), "missing")


async def true_server(page, server, status):
    """What SHOWN_SERVERS should find for a server."""
    if status is None:
        return None
    cells = page.locator(f"#data [data-server={server}] .cell")
    indexes = await cells.evaluate_all("cells => cells.map((cell) => Number(cell.dataset.index))")
    assert status["last_index"] <= indexes[-1]
    entries = (await ask(page, f"nodes/{server}/log"))["entries"]
    terms = {entry["index"]: str(entry["term"]) for entry in entries}
    log = [[index, state_of_entry(status, index), terms.get(index, "")] for index in indexes]
    return {"role": status["role"], "term": f"term {status['current_term']}", "log": log}


def is_cut(network, pair):
    is_split = any(len(set(pair) & set(group)) == 1 for group in network.get("groups", []))
    return is_split or any(set(cut) == set(pair) for cut in network.get("cuts", []))


async def check_page(page, number):
    """Compare the picture, the sentence and the buttons with what the cluster reports."""
    report = await ask(page, "status")
    statuses = {node["id"]: node["status"] for node in report["nodes"]}
    servers = {server: await true_server(page, server, status) for server, status in statuses.items()}
    assert await page.locator(".node").evaluate_all(SHOWN_SERVERS) == servers

    cuts = {pair: is_cut(report["cluster"]["network"], pair) for pair in combinations(servers, 2)}
    shown_cuts = await page.locator(".link").evaluate_all("links => links.map((link) => 'cut' in link.dataset)")
    assert shown_cuts == list(cuts.values())

    running = [server for server in servers if servers[server]]
    leaders = [server for server in running if servers[server]["role"] == "leader"]
    sentence = await page.locator(".exercise .state").inner_text()
    assert re.match(rf"Running: {len(running)} of {len(servers)}\. ({'|'.join(leaders) or 'There is no'}) ", sentence)
    await expect(page.locator("[data-failed], #guide .error:not(:empty)")).to_have_count(0)

    labels = await page.locator(".moves button").all_inner_texts()
    for server in servers:
        verbs = [label.removesuffix(f" {server}") for label in labels if label.endswith(f" {server}")]
        if number in ENDED_BY:
            expected = [ENDED_BY[number] if server in running else "Start"]
            if number == WITH_SNAPSHOTS and server in running:
                expected.append("Snapshot")
            assert verbs == expected
        if number in WITH_CUTS:
            is_alone = all(cut for pair, cut in cuts.items() if server in pair)
            assert verbs in ([["Connect"], []] if is_alone else [["Cut off"]])


async def menu_of(page, selector):
    """The labels that a click on a server or a link offers."""
    handle = page.locator(f"{selector} .handle")
    if not await handle.count():
        return []
    await handle.click()
    labels = await page.locator("#move-menu:popover-open button").all_inner_texts()
    await page.keyboard.press("Escape")
    return labels


async def check_menus(reader, number):
    """Each server and each link offers those moves of the panel that concern it."""
    labels = await reader.page.locator(".moves button").all_inner_texts()
    servers = await reader.servers()
    running = await reader.servers(":not([data-role=down])")
    for ends in [*combinations(servers, 1), *combinations(servers, 2)]:
        if number == WITH_DELAYS:
            expected = labels if set(ends) <= set(running) else []
        elif number in ENDED_BY and len(ends) == 2:
            expected = []
        else:
            expected = [label for label in labels if label.endswith(ends)]
        name = " ".join(ends)
        offered = await menu_of(reader.page, f"#picture :is([data-node='{name}'], [data-link='{name}'])")
        assert [re.sub(r".* messages (by )?", "", label) for label in offered] == expected


@pytest.mark.parametrize(
    ("number", "moves"),
    [
        *((number, 4) for number in ONE_OF_EACH_KIND),
        *(pytest.param(number, 12, marks=pytest.mark.campaign) for number in EXERCISES),
    ],
)
def test_page_agrees_with_the_cluster_after_each_random_move(lessons_url, number, moves):
    rng = Random(number)

    async def story():
        async with exercise(lessons_url, number) as reader:
            await check_page(reader.page, number)
            for _ in range(moves):
                label = rng.choice(await reader.page.locator(".moves button").all_inner_texts())
                print(label)  # A failure shows the sequence.
                await press(reader.page, label)
                await check_page(reader.page, number)
            await check_menus(reader, number)

    run(story(), limit_s=LIMIT_S)


def test_first_server_that_starts_after_all_were_killed_is_shown_running(lessons_url):
    async def story():
        async with exercise(lessons_url, 5) as reader:
            for label in ("Kill s1", "Kill s2", "Kill s3", "Start s1"):
                await press(reader.page, label)
            assert await reader.servers("[data-role=down]") == ["s2", "s3"]

    run(story(), limit_s=LIMIT_S)


def test_added_server_keeps_its_moves_when_only_a_server_that_missed_it_runs(lessons_url):
    async def story():
        async with exercise(lessons_url, 8) as reader:
            stale = (await reader.servers())[0]
            await press(reader.page, f"Kill {stale}")
            await press(reader.page, "Add a server")
            kills = [f"Kill {server}" for server in await reader.servers(":not([data-role=down])")]
            for label in [*kills, f"Start {stale}"]:
                await press(reader.page, label)
                await check_page(reader.page, 8)

    run(story(), limit_s=LIMIT_S)


def test_menu_of_a_link_works_with_the_keyboard(lessons_url):
    async def story():
        async with exercise(lessons_url, 9) as reader:
            link = reader.page.get_by_role("button", name="Link s1 \N{EN DASH} s3")
            await link.press("Enter")
            await reader.look("moves-menu")
            await reader.page.keyboard.press("ArrowDown")
            await reader.page.keyboard.press("Enter")
            await wait_for_turn(reader.page)
            await expect(link).to_be_focused()
            assert await menu_of(reader.page, ".node[data-node=s3]") == ["Connect s3"]

    run(story(), limit_s=LIMIT_S)


@pytest.mark.process
def test_exercise_explains_the_terms_of_a_server_that_was_cut_off(lessons_url):
    async def story():
        url = f"{lessons_url}/#lesson=2&step=6"
        async with browsing(url, "term-jump", PHONE, site=lessons_url) as page:
            reader = Reader(page)
            for _ in range(3 * MAX_STEPS):
                await reader.go_on()
                if await page.locator(".exercise").is_visible():
                    break
            await wait_for_turn(page)
            report = await ask(page, "status")
            term = report["cluster"]["term"]
            follower = next(node["id"] for node in report["nodes"] if node["id"] != report["cluster"]["leader"])
            state = page.locator(".exercise .state")
            await press(page, f"Cut off {follower}")
            for value in range(1, 20):
                await press(page, f"Send SET b {value}")
                if value >= 3 and "failed election" in await state.inner_text():
                    break
            await expect(state).to_contain_text(f"{follower} is in term")
            await press(page, f"Connect {follower}")
            await expect(state).to_contain_text(f"of {report['cluster']['leader']} jumped from {term} to")
            await expect(state).to_be_in_viewport()

    run(story(), LIMIT_S)


async def send_read_behind_a_write(reader, fault):
    """Get `b = 1` confirmed, take the majority away with two moves, and send another write and a read."""
    await press(reader.page, "Send SET b 1")
    followers = await reader.servers("[data-role=follower]")
    for label in (*(f"{fault} {server}" for server in followers), "Send SET b 2", "Send GET b"):
        await press(reader.page, label)
    return followers


@pytest.mark.parametrize(("number", "fault"), [(5, "Kill"), (12, "Cut off")])
def test_write_that_waits_stays_in_sight_behind_a_later_read(lessons_url, number, fault):
    async def story():
        async with exercise(lessons_url, number) as reader:
            await send_read_behind_a_write(reader, fault)
            await expect(reader.page.locator("#asker > text")).to_have_text(
                ["client", "GET b", "waiting …", "SET b 2 waits"]
            )
            await reader.look(f"waiting-write-{number}")

    run(story(), limit_s=LIMIT_S)


@pytest.mark.parametrize(("number", "fault", "repair"), [(5, "Kill", "Start"), (12, "Cut off", "Connect")])
def test_exercise_explains_why_a_read_may_miss_a_write_that_waited(lessons_url, number, fault, repair):
    async def story():
        async with exercise(lessons_url, number) as reader:
            followers = await send_read_behind_a_write(reader, fault)
            await press(reader.page, f"{repair} {followers[0]}")
            state = reader.page.locator(".exercise .state")
            await expect(state).to_contain_text("SET b 2 and GET b were waiting at the same time")
            await reader.look(f"concurrent-read-{number}")

    run(story(), limit_s=LIMIT_S)


def test_exercise_explains_a_write_if_and_only_if_it_is_in_the_log_twice(lessons_url):
    async def story():
        async with exercise(lessons_url, 4) as reader:
            (leader,) = await reader.servers("[data-role=leader]")
            (follower,) = await reader.servers("[data-role=follower]")
            for label in (f"Kill {follower}", "Send SET b 1", f"Kill {leader}", f"Start {leader}", f"Start {follower}"):
                await press(reader.page, label)
            log = await reader.page.evaluate("(id) => window.tfraftApp.live.history.latest.nodes[id].log", leader)
            copies = [str(entry["index"]) for entry in log if entry["command"] == "SET b 1"]
            state = await reader.page.locator(".exercise .state").inner_text()
            assert (f"repeated it, so it is in entries {' and '.join(copies)}." in state) == (len(copies) == 2)
            await reader.look("repeated-write")

    run(story(), limit_s=LIMIT_S)


def test_earlier_step_keeps_its_request_after_many_commands(lessons_url):
    async def story():
        async with exercise(lessons_url, 2) as reader:
            for value in range(1, 5):
                await press(reader.page, f"Send SET b {value}")
            await reader.page.get_by_role("button", name="Back").click()
            await expect(reader.page.locator("#asker > text")).to_have_text(["client", "SET a 2", "answer: OK", ""])

    run(story(), limit_s=LIMIT_S)


async def expect_hint(page, hint):
    await expect(page.locator(".exercise .state")).to_contain_text(hint)


def test_upgrade_with_an_outage_is_not_solved_until_it_is_done_again(lessons_url):
    async def story():
        async with exercise(lessons_url, 7) as reader:
            page = reader.page
            (down,) = await reader.servers("[data-role=down]")
            await press(page, f"Start {down}")
            (leader,) = await reader.servers("[data-role=leader]")
            await press(page, f"Stop {leader}")
            for server in await reader.servers(":not([data-role=down])"):
                await press(page, f"Stop {server}")
            await expect_hint(page, "the upgrade starts over")
            for server in ("s1", "s2", "s3"):
                await press(page, f"Start {server}")
            await expect_hint(page, "Still to be restarted without an outage: s1 and s2.")
            await reader.look("upgrade-with-an-outage")
            await expect(reader.result).to_be_hidden()
            for label in ("Stop s1", "Start s1", "Stop s2", "Start s2"):
                await press(page, label)
            await expect(reader.result).to_contain_text("Solved")

    run(story(), limit_s=LIMIT_S)


def test_cutting_off_the_leader_gets_a_hint_in_the_exercise_on_pre_vote(lessons_url):
    async def story():
        async with exercise(lessons_url, 9) as reader:
            (leader,) = await reader.servers("[data-role=leader]")
            await press(reader.page, f"Cut off {leader}")
            await expect_hint(reader.page, f"But {leader} was the leader")
            await reader.look("leader-cut-off")
            await press(reader.page, f"Connect {leader}")
            await expect_hint(reader.page, f"But there was an election after {leader} was cut off")

    run(story(), limit_s=LIMIT_S)


def test_delay_that_comes_after_the_election_gets_a_hint_on_how_to_go_on(lessons_url):
    async def story():
        async with exercise(lessons_url, 6) as reader:
            for label in ("3 s", "0 s", "0.1 s"):
                await press(reader.page, label)
            await expect_hint(
                reader.page, "before this delay. Make elections fail again, and then choose a short delay"
            )

    run(story(), limit_s=LIMIT_S)


@pytest.mark.parametrize(
    ("number", "moves", "hint"),
    [
        (2, ["Send SET b 1"], "all three servers have that entry"),
        (4, ["Send SET b 1"], "a majority has stored that write"),
        (6, ["0.1 s"], "arrive before any timer runs out"),
        (8, ["Send SET a 2"], "fewer than two servers are down"),
        (12, ["Send SET b 1", "Send GET b"], "all three servers have this value"),
    ],
)
def test_obvious_move_that_reaches_no_goal_gets_a_hint(lessons_url, number, moves, hint):
    async def story():
        async with exercise(lessons_url, number) as reader:
            for label in moves:
                await press(reader.page, label)
            await expect_hint(reader.page, hint)

    run(story(), limit_s=LIMIT_S)
