"""The introduction and the lessons next to a cluster in the tab of a browser."""

import re

import pytest
from playwright.async_api import expect

from tests.dashboard.accessibility import serious_faults
from tests.dashboard.chromium import browsing, run, take_picture
from tests.dashboard.geometry import faults_of_picture
from tests.dashboard.test_site import WIDTHS, of_the_built_site
from tests.dashboard.test_tab import ANSWER_MS, LIMIT_S, START_MS
from tests.docs.lessons import LESSONS
from website.tab.lessons import lessons

DESK, PHONE = (1440, 900), (390, 844)
MAX_STEPS = 10
LAST_BASIC = 6
READ = """async () => {
    const { clusterTime } = await import("./live/tab/tab.js");
    const look = async (frames) => {
        for (let frame = 0; frame < frames; frame++) await new Promise(requestAnimationFrame);
        const text = (id) => document.getElementById(id).innerText;
        return [await clusterTime(), text("guide"), text("data"), document.getElementById("asker").textContent];
    };
    return [await look(10), await look(60)];
}"""
"""The time in the cluster and the texts of the page, when the reader starts to read and many frames later."""
EXERCISES = {
    1: "leader, Kill, leader, Kill, leader, allow actions that lose the quorum, Kill",
    2: "follower, Isolate, SET b 1, SET b 2, SET b 3, solved, Heal the network",
    3: "down, Start, Make leader",
    4: "follower, Make leader, changed, follower, Make leader",
    5: "SET b 2, follower, Kill, follower, allow actions that lose the quorum, Kill, running, Kill, solved, Start",
    6: "down, Start, −, leader, Kill, solved, +",
    7: "down, Start, leader, Stop",
    8: "Add a node, Add a node",
    9: "leader, Isolate",
    10: "SET b 1, follower, Snapshot",
    11: "leader, Kill, INCR visits",
    12: "leader, Isolate, GET a",
}
"""What a reader does who follows the text of each exercise: servers to select, buttons to press, commands to send."""
SERVERS = {
    "leader": "[data-role=leader]",
    "follower": "[data-role=follower]",
    "down": "[data-role=down]",
    "running": ":not([data-role=down])",
}


class Reader:
    def __init__(self, page, *, skips=True):
        self.page = page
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
        assert await faults_of_picture(self.page) == [], picture
        if is_checked:
            assert await serious_faults(self.page) == []

    async def data(self):
        """The data of each server, without the names of the servers."""
        return sorted(await self.page.locator("#data .values").all_inner_texts())

    async def press(self, label):
        """Press the button that is drawn with this label at both widths."""
        button = self.page.locator(":is(main, footer) :is(button, label)").filter(
            has_text=re.compile(rf"^\s*{re.escape(label)}"), visible=True
        )
        for width in WIDTHS:
            await self.page.set_viewport_size({"width": width, "height": 900})
            await expect(button.first).to_be_visible(timeout=ANSWER_MS)
        await button.first.click()

    async def exercise(self, actions):
        """Do these actions; returns the labels of the buttons that were pressed."""
        page, pressed, chosen = self.page, set(), ""
        for action in actions.split(", "):
            if action in SERVERS:
                chosen = await page.locator(f".node{SERVERS[action]}").first.get_attribute("data-node")
                await page.locator(f".node[data-node={chosen}]").press("Enter")
                await expect(page.locator("#inspector h2")).to_contain_text(chosen)
            elif action == "solved":
                await expect(self.result).to_contain_text("Solved", timeout=ANSWER_MS)
            elif action == "changed":
                await expect(page.locator(f".node[data-node={chosen}][data-role=leader]")).to_be_visible(
                    timeout=ANSWER_MS
                )
            elif action[:3] in ("SET", "GET", "INC"):
                await page.get_by_label("Command", exact=True).fill(action)
                await self.press("Send")
                await expect(page.locator(".requests output").last).to_contain_text(" · ", timeout=ANSWER_MS)
                pressed.add("Send")
            else:
                await self.press(action)
                await expect(page.locator("#cluster-actions .outcome")).not_to_contain_text("…", timeout=ANSWER_MS)
                pressed.add(action)
                if action == "Kill":
                    await expect(page.locator(f".node[data-node={chosen}][data-role=down]")).to_be_visible(
                        timeout=ANSWER_MS
                    )
        await expect(self.result).to_contain_text("Solved", timeout=ANSWER_MS)
        return pressed


def test_each_lesson_cites_the_paper_and_shows_code():
    assert len(list(lessons())) == len(LESSONS)
    for lesson in lessons():
        assert re.fullmatch(r"Dissertation §.* · (paper .*|not in the paper)", lesson["sections"])
        assert '<code class="language-python">' in lesson["code"]


@of_the_built_site
def test_introduction_waits_for_a_slow_reader(site):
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
        async with browsing(f"{site}/#introduction", "introduction", DESK, site=site) as page:
            reader = Reader(page, skips=False)
            await expect(reader.guide).to_contain_text("A shop keeps its orders", timeout=ANSWER_MS)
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
@pytest.mark.parametrize("number", [pytest.param(one, marks=[pytest.mark.campaign] * (one != 3)) for one in EXERCISES])
def test_lesson_asks_before_each_experiment_and_its_exercise_names_the_buttons_that_solve_it(site, number):
    async def story():
        async with browsing(f"{site}/#lesson={number}", "lesson", PHONE if number % 2 else DESK, site=site) as page:
            reader = Reader(page)
            await expect(reader.guide.get_by_role("heading")).to_contain_text(f"{number}. ", timeout=ANSWER_MS)
            await reader.go_on()
            for step in range(2, MAX_STEPS):
                if "Your turn" in await reader.guide.inner_text():
                    break
                await reader.guide.locator("label:not([data-right])").first.click()
                is_bug = await reader.forward.inner_text() == "Run it with the bug ›"
                await reader.watch(f"lesson-{number}-{step}")
                await expect(page.locator(".stop[data-harm]")).to_have_count(int(is_bug))
                if number <= LAST_BASIC:
                    await expect(page.locator(".node[data-role=pre-candidate]")).to_have_count(0)
                await expect(reader.result).to_contain_text("Not quite", timeout=ANSWER_MS)
                await reader.look(f"lesson-{number}-{step}")
                await reader.go_on()
            await expect(reader.result).to_be_hidden()
            if number == 10:
                assert await reader.data() == ["a = 2"] * 3
            await reader.look(f"lesson-{number}-exercise")
            pressed = await reader.exercise(EXERCISES[number])
            assert set(await reader.guide.locator("kbd").all_inner_texts()) == pressed
            await reader.forward.click()
            following = f"{number + 1}. " if number < len(LESSONS) else "Write your own Raft"
            await expect(page.get_by_role("heading", name=following)).to_be_visible(timeout=ANSWER_MS)

    run(story(), limit_s=LIMIT_S)
