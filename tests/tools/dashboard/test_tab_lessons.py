"""The introduction and the lessons in a browser, from `tf-raft start` and on the site."""

import json
import re

import pytest
from playwright.async_api import expect

from tests.project.docs.lessons import LESSONS
from tests.tools.dashboard.accessibility import serious_faults
from tests.tools.dashboard.chromium import browsing, run, take_picture
from tests.tools.dashboard.drawn_picture import faults_of_frames, watch_frames
from tests.tools.dashboard.geometry import faults_of_picture
from tests.tools.dashboard.lesson_claims import check_claim, look
from tests.tools.dashboard.test_site import of_the_built_site
from tests.tools.dashboard.test_tab import ANSWER_MS, LIMIT_S, START_MS
from website.excerpts import EXCERPTS, lessons

DESK, PHONE = (1440, 900), (390, 844)
SMALL_PHONES = [(390, 720), (360, 640)]
MAX_STEPS = 10
LAST_BASIC = 6
READ = """async () => {
    const { clusterTime } = await import(document.querySelector("script[src$='/tab.js']").src);
    const look = async (frames) => {
        for (let frame = 0; frame < frames; frame++) await new Promise(requestAnimationFrame);
        const text = (id) => document.getElementById(id).innerText;
        return [await clusterTime(), text("guide"), text("data"), document.getElementById("asker").textContent];
    };
    return [await look(10), await look(60)];
}"""
"""The time in the cluster and the texts of the page, when the reader starts to read and many frames later."""
EXERCISES = {
    1: "Kill follower, Kill follower, Kill follower, Kill leader, Start down ✓",
    2: "Send SET, Cut off follower, Send SET, Send SET, Send SET ✓, Connect ✓",
    3: "Start down, Kill follower, Send SET, Kill leader, Start first ✓",
    4: "Send SET, Kill follower, Send SET ✓, Start first, "
    "Kill follower, Send SET, Kill leader, Start last, Start down ✓",
    5: "Send GET, Send SET ✓, Kill leader, Kill leader, Kill ✓, Start down, Send GET, Start down ✓",
    6: "0.3 s, 3 s ✓, 0 s, 3 s, 0.1 s ✓",
    7: "Start down, Stop unused, Start down, Stop leader ✓, Start down ✓",
    8: "Add a server, Kill follower, Send SET, Add a server, Kill follower, Send SET ✓",
    9: "Cut off leader, Connect, Cut off follower, Connect ✓, Cut off leader ✓",
    10: "Kill follower, Send SET, Start down, Kill follower, Send SET, Snapshot leader, Start down ✓",
    11: "to follower, from leader, to leader ✓",
    12: "Send SET, Send GET, Cut off leader, Send SET, Send GET ✓, Cut off follower, Send GET ✓",
}
"""The buttons that a reader presses, with moves that must not count. A tick marks each move that reaches a goal.

A last word may stand for a server: one with that role, the first or the last one killed, or an unused follower."""
ROLES = {"leader", "follower", "down"}
MAX_CONTROLS = 7


async def servers_of(page, selector):
    script = "(selector) => [...document.querySelectorAll(selector)].map((one) => one.dataset.node)"
    return await page.evaluate(script, f".node{selector}")


async def label_of(page, move, pressed):
    """The start of the label of a move in EXERCISES, after these buttons were pressed."""
    verb, _, word = move.rpartition(" ")
    killed = [label.split()[-1] for label in pressed if label.startswith("Kill")]
    if word in ROLES:
        return f"{verb} {(await servers_of(page, f'[data-role={word}]'))[0]}"
    if word in ("first", "last"):
        return f"{verb} {killed[0 if word == 'first' else -1]}"
    if word == "unused":
        servers = await servers_of(page, "[data-role=follower]")
        return f"{verb} {next(one for one in servers if one not in ' '.join(pressed))}"
    return move


class Reader:
    def __init__(self, page, *, skips=True, other_sizes=()):
        """The picture of each pause is also measured in windows of the `other_sizes`."""
        self.page = page
        self.other_sizes = other_sizes
        self.skips = skips
        self.guide = page.locator("#guide")
        self.forward = page.locator("#guide menu .strong")
        self.answer = page.locator("#asker .answer")
        self.result = page.locator("#guide .result")

    async def go_on(self):
        """Press the main button with the keyboard, and wait until the lesson waits for the reader again."""
        await expect(self.forward).to_have_attribute("aria-disabled", "false", timeout=START_MS)
        await self.forward.press("Enter")
        await expect(self.forward).to_have_attribute("aria-disabled", "false", timeout=ANSWER_MS)
        if self.skips:
            await self.forward.evaluate("button => button.textContent === 'Skip ›' && button.click()")
        await expect(self.forward).not_to_have_text("Skip ›", timeout=ANSWER_MS)

    async def watch(self, picture):
        """Start an experiment or a bug, and go on at each stop. Returns what is shown there."""
        await self.go_on()
        stops = []
        while not await self.result.is_visible():
            assert len(stops) < MAX_STEPS
            await expect(self.forward).to_have_text("Continue ›")
            sentence = await self.page.locator(".stop").inner_text()
            await expect(self.page.locator("#announcer")).to_contain_text(sentence)
            await self.look(f"{picture}-stop-{len(stops) + 1}", is_checked=not stops)
            stops.append((sentence.split(".")[0], await self.data(), await self.answer.text_content()))
            await self.go_on()
        await expect(self.page.locator("#announcer")).to_contain_text((await self.result.inner_text()).split("\n")[0])
        return stops

    async def read(self, picture):
        """Take a long time to read: nothing may change meanwhile."""
        before, after = await self.page.evaluate(READ)
        assert before == after
        await self.look(picture, is_checked=False)

    async def look(self, picture, *, is_checked=True):
        texts = await self.page.locator(":is(#guide, #subtitles) p").all_inner_texts()
        assert not re.search(r"`|\*\*|undefined|\[|NaN", " ".join(texts))
        await expect(self.page.locator("[data-failed], #guide .error:not(:empty)")).to_have_count(0)
        width = self.page.viewport_size["width"]
        assert await self.page.evaluate("document.documentElement.scrollWidth") <= width
        await take_picture(self.page, f"{picture}-{width}")
        await self.measure(picture)
        if is_checked:
            assert await serious_faults(self.page) == []

    async def measure(self, picture):
        """No part of the picture may cover another one."""
        assert await faults_of_picture(self.page) == [], picture
        own_size = self.page.viewport_size
        for width, height in self.other_sizes:
            await self.page.set_viewport_size({"width": width, "height": height})
            assert await faults_of_picture(self.page) == [], f"{picture} at {width} by {height}"
        await self.page.set_viewport_size(own_size)

    async def data(self):
        """The data of each server, without the names of the servers."""
        return sorted(await self.page.locator("#data .values").all_inner_texts())

    async def servers(self, selector=""):
        return await servers_of(self.page, selector)

    async def solve(self, moves):
        """Make these moves with the keyboard, and check after each which goals count as reached."""
        pressed, reached = [], 0
        for move in moves.split(", "):
            await expect(self.result).to_be_hidden()
            label = await label_of(self.page, move.removesuffix(" ✓"), pressed)
            button = self.guide.get_by_role("button", name=re.compile(f"^{re.escape(label)}")).first
            pressed.append(await button.inner_text())
            await button.press("Enter")
            await expect(self.forward).to_have_attribute("aria-disabled", "false", timeout=ANSWER_MS)
            await self.measure(", ".join(pressed))
            reached += move.endswith("✓")
            assert await self.guide.locator("[data-reached]").count() == reached, pressed
        await expect(self.result).to_contain_text("Solved")
        await expect(self.page.locator("#announcer")).to_contain_text("Solved")
        await expect(self.guide.locator(".moves:focus-within")).to_be_visible()

    async def look_at_exercise(self, picture):
        """At both sizes, the page has only the buttons of the exercise, in sight with its goals and the picture."""
        for width, height in (DESK, PHONE):
            await self.page.set_viewport_size({"width": width, "height": height})
            await self.page.evaluate("scrollTo(0, 0)")
            await self.look(picture)
            controls = self.page.locator("button, input, select").filter(visible=True)
            moves = await self.guide.locator(".moves button[aria-disabled=false]").count()
            assert await controls.count() == moves + len(("Back", "Next"))
            assert moves <= MAX_CONTROLS
            for part in ("#picture", ".goals", ".moves"):
                await expect(self.page.locator(part)).to_be_in_viewport(ratio=1)


def test_excerpts_in_the_package_are_those_of_the_tutorial():
    assert json.loads(EXCERPTS.read_text("utf-8")) == list(lessons()), "run: make reference"


def test_each_lesson_cites_the_paper_and_shows_code():
    assert len(list(lessons())) == len(LESSONS)
    for lesson in lessons():
        assert re.fullmatch(r"Dissertation §.* · (paper .*|not in the paper)", lesson["sections"])
        assert '<code class="language-python">' in lesson["code"]


@of_the_built_site
def test_introduction_waits_for_a_slow_reader(lessons_url):
    one, two, three = "order1 = cake", "order1 = cake\norder2 = bread", "order1 = cake\norder2 = bread\norder3 = tea"
    data_after = [
        [one, one, one],
        [one, one, one],
        [one, two, two],
        [one, two, f"{two}\nSET order3 tea\nonly in the log"],
        [one, three, three],
        [three, three, three],
    ]
    # With the numbers of servers that lack it, and that have applied it.
    first_write = [
        ("Request", 2, 0, "waiting …"),
        ("Acknowledgement", 1, 0, "waiting …"),
        ("Commit", 1, 1, "waiting …"),
        ("Reply", 1, 1, "answer: OK"),
    ]

    async def story():
        async with browsing(f"{lessons_url}/", "introduction", DESK) as page:
            reader = Reader(page, skips=False, other_sizes=SMALL_PHONES)
            await expect(reader.guide).to_contain_text("A shop keeps its orders", timeout=ANSWER_MS)
            await watch_frames(page)
            for number, data in enumerate(data_after, 2):
                await reader.go_on()
                await reader.read(f"introduction-{number}-before")
                await reader.guide.locator("label[data-right]").click()
                stops = await reader.watch(f"introduction-{number}")
                shown = [(word, values.count(""), values.count(one), answer) for word, values, answer in stops]
                assert shown == (first_write if number == 2 else [])
                await expect(reader.result).to_contain_text("You were right", timeout=ANSWER_MS)
                await reader.read(f"introduction-{number}")
                assert await reader.data() == data
                await expect(reader.answer).to_have_text("waiting …" if number == 5 else "answer: OK")
            assert await faults_of_frames(page) == []

            for _ in range(3):
                await page.get_by_role("button", name="Back").click()
            await expect(reader.guide).to_contain_text("4 of 8")
            await expect(page.locator("#data")).not_to_contain_text("order3")

    run(story(), limit_s=LIMIT_S)


@of_the_built_site
def test_introduction_tells_the_truth_to_a_reader_who_skips(site):
    async def story():
        async with browsing(f"{site}/live/#lesson=2", "introduction-skipped", PHONE, site=site) as page:
            reader = Reader(page)
            await reader.go_on()
            await reader.forward.click()  # The reader leaves in the middle of this experiment.
            await page.get_by_role("link", name="Introduction", exact=True).click()
            await reader.go_on()
            told = []
            for number in range(2, 8):
                if number == 2:
                    await reader.watch("introduction-2")
                else:
                    await reader.forward.dblclick()
                await expect(reader.result).to_be_visible(timeout=ANSWER_MS)
                await expect(page.locator("#picture")).to_be_in_viewport(ratio=1)
                await reader.look(f"introduction-{number}", is_checked=False)
                told.append(await reader.result.inner_text())
                await reader.go_on()
            before, after = map(int, re.search(r"It was term (\d+), and now it is term (\d+)", told[1]).groups())
            assert before < after
            await expect(reader.guide).to_contain_text("the three ideas of Raft")

            await page.get_by_role("link", name="experiment with a cluster").click()
            await expect(reader.guide).to_be_hidden()
            await expect(page.locator("#data")).not_to_contain_text("order", timeout=ANSWER_MS)
            await expect(page.get_by_role("button", name="Kill")).to_be_enabled(timeout=ANSWER_MS)

    run(story(), limit_s=LIMIT_S)


@of_the_built_site
@pytest.mark.parametrize(
    ("server", "number"),
    [
        *(("lessons_url", number) for number in EXERCISES),
        ("site", 3),
        *(pytest.param("site", number, marks=pytest.mark.campaign) for number in EXERCISES if number != 3),
    ],
)
def test_lesson_asks_before_each_experiment_and_notices_when_its_exercise_is_solved(request, server, number):
    take_lesson(request.getfixturevalue(server), number)


def take_lesson(site, number):
    async def story():
        async with browsing(f"{site}/#lesson={number}", "lesson", PHONE if number % 2 else DESK, site=site) as page:
            reader = Reader(page, other_sizes=SMALL_PHONES)
            await expect(reader.guide.get_by_role("heading")).to_contain_text(f"{number}. ", timeout=ANSWER_MS)
            await reader.go_on()
            await watch_frames(page)
            for step in range(2, MAX_STEPS):
                if "Your turn" in await reader.guide.inner_text():
                    break
                await reader.guide.locator("label:not([data-right])").first.click()
                is_bug = await reader.forward.inner_text() == "Run it with the bug ›"
                await reader.measure(f"lesson-{number}-{step}-before")
                before = await look(page)
                await reader.watch(f"lesson-{number}-{step}")
                if not is_bug:
                    check_claim(number, step, before, await look(page, before))
                await expect(page.locator(".stop[data-harm]")).to_have_count(int(is_bug))
                if number <= LAST_BASIC:
                    await expect(page.locator(".node[data-role=pre-candidate]")).to_have_count(0)
                await expect(reader.result).to_contain_text("Not quite", timeout=ANSWER_MS)
                await reader.look(f"lesson-{number}-{step}")
                await reader.go_on()
            await expect(reader.result).to_be_hidden()
            if number == 10:
                assert await reader.data() == ["a = 2"] * 3
            assert all(re.fullmatch(r"s\d", server) for server in await reader.servers())
            await reader.look_at_exercise(f"lesson-{number}-exercise")
            await reader.read(f"lesson-{number}-exercise")
            await reader.solve(EXERCISES[number])
            await reader.look_at_exercise(f"lesson-{number}-solved")
            assert await faults_of_frames(page) == []
            await reader.forward.click()
            following = f"{number + 1}. " if number < len(LESSONS) else "Write your own Raft"
            await expect(page.get_by_role("heading", name=following)).to_be_visible(timeout=ANSWER_MS)
            await page.get_by_role("link", name="Lessons", exact=True).click()
            await expect(page.get_by_role("link", name="✓")).to_have_attribute("href", f"#lesson={number}")

    run(story(), limit_s=LIMIT_S)
