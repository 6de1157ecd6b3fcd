"""Each lesson says what its picture shows and can be solved, and the pages work in all three browser engines."""

import pytest

from tests.tools.dashboard.chromium import take_picture
from tests.tools.dashboard.engines import ENGINES, visit, wait_for
from tests.tools.dashboard.lesson_claims import CLAIMS, INTRODUCTION, check_claim, look
from tests.tools.dashboard.lesson_server import started_tf_raft
from tests.tools.dashboard.test_tab_lessons import EXERCISES, MAX_STEPS, label_of

pytestmark = [
    pytest.mark.process,
    pytest.mark.timeout(1200),
    # Selenium's class for WebKitGTK uses deprecated arguments of Selenium.
    pytest.mark.filterwarnings("ignore:setting .* in RemoteConnection:DeprecationWarning"),
]

FORWARD = "#guide menu .strong"
WITHOUT_ANIMATIONS = """(selector) => {
    const button = document.querySelector(selector);
    window.setInterval(() => {
        const { live } = window.tfraftApp;
        if (live) live.history.maxDelay = { election: 0, write: 0 };
        if (button.textContent === "Skip ›") button.click();
    }, 30);
}"""
"""Turns slow motion off, and skips to each stop of a recording. `test_tab_lessons.py` keeps the slow motion."""


async def count(page, selector):
    return await page.evaluate("(selector) => document.querySelectorAll(selector).length", selector)


async def press(page, selector):
    """Click, and wait until the lesson waits for the reader again."""
    await page.click(selector)
    await wait_for(page, f"{FORWARD}[aria-disabled=false]", unless="Skip ›")


async def watch(page):
    """Run an experiment or a bug to its end."""
    for _ in range(MAX_STEPS):
        await press(page, FORWARD)
        if await count(page, "#guide [data-phase=done]"):
            return
    pytest.fail("the step has too many stops")


async def solve(page, moves):
    pressed = []
    reached = 0
    for move in moves.split(", "):
        before = await look(page)
        pressed.append(await label_of(page, move.removesuffix(" ✓"), pressed))
        await press(page, f"//div[@class='moves']//button[starts-with(., '{pressed[-1]}')]")
        print(f"--- {pressed[-1]}\n{await look(page, before)}")
        reached += move.endswith("✓")
        assert await count(page, "#guide [data-reached]") == reached, pressed
    await wait_for(page, "#guide .result", "Solved")


def take(engine, site, lesson):
    async def story(page):
        await wait_for(page, FORWARD)
        await page.evaluate(WITHOUT_ANIMATIONS, FORWARD)
        await wait_for(page, FORWARD, "Next ›")
        checked = []
        for step in range(2, MAX_STEPS):
            await press(page, FORWARD)
            if await count(page, "#guide fieldset[hidden]"):
                break
            before = await look(page)
            await watch(page)
            if await count(page, "[data-step=experiment]"):
                check_claim(lesson, step, before, await look(page, before))
                checked.append(step)
            if engine == "firefox":
                await take_picture(page, f"lesson-{lesson}-{step}-{engine}")
        assert checked == [step for number, step in CLAIMS if number == lesson]
        if lesson != INTRODUCTION:
            await solve(page, EXERCISES[lesson])

    path = "#introduction" if lesson == INTRODUCTION else f"#lesson={lesson}"
    visit(engine, site, path, story, f"lesson-{lesson}")


@pytest.mark.parametrize("engine", [pytest.param("chromium", marks=pytest.mark.ci), "firefox"])
def test_introduction_is_true(lessons_url, engine):
    take(engine, lessons_url, INTRODUCTION)


@pytest.mark.ci
@pytest.mark.parametrize(("engine", "lesson"), [*(("chromium", lesson) for lesson in EXERCISES), ("firefox", 11)])
def test_lesson_is_true_and_can_be_solved(lessons_url, engine, lesson):
    take(engine, lessons_url, lesson)


@pytest.mark.slow
def test_lesson_works_in_webkit(lessons_url):
    take("webkit", lessons_url, 11)


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
def test_lesson_of_the_site_works(site, engine):
    take(engine, site, 3)


async def write_a_key(page):
    await wait_for(page, "#client:not([hidden]) textarea:enabled")
    await wait_for(page, ".node[data-role=leader]")
    await page.type("#client textarea", "SET greeting hello\n")
    await wait_for(page, "#client", "OK")


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
def test_dashboard_shows_a_leader_and_takes_a_write(tmp_path, engine):
    with started_tf_raft(tmp_path) as started:
        visit(engine, started.lessons_url.removesuffix("/learn"), "", write_a_key, "dashboard")
        assert started.enter("GET greeting") == "hello"


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
def test_dashboard_of_the_site_shows_a_leader_and_takes_a_write(site, engine):
    async def story(page):
        await wait_for(page, ".banners", "This is a real Raft cluster")
        await write_a_key(page)

    visit(engine, site, "#cluster", story, "site-dashboard")
