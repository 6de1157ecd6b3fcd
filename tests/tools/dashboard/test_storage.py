"""What the pages store in the browser survives a second tab, and a storage that is full or forbidden."""

import json
from contextlib import asynccontextmanager

import pytest
from playwright.async_api import expect

from tests.tools.dashboard.chromium import browsing, run
from tests.tools.dashboard.test_character_keys import SWITCH, TAKEN
from tests.tools.dashboard.test_course import CHECK_MS, LIMIT_S, SOLUTION, packed, write
from tests.tools.dashboard.test_tab import START_MS

pytestmark = [pytest.mark.slow, pytest.mark.process, pytest.mark.timeout(1200)]

FORBID = "Object.defineProperty(window, 'localStorage', { get() { throw new DOMException('No.', 'SecurityError'); } })"
FILL = """() => {
    let filler = "";
    for (let size = 2 ** 24; size >= 1; size /= 2) {
        try {
            localStorage.setItem("filler", filler + "x".repeat(size));
            filler += "x".repeat(size);
        } catch {}
    }
}"""
MAKE_ROOM = "localStorage.removeItem('filler')"
MISS_EVENTS = "addEventListener('storage', (event) => event.stopImmediatePropagation())"
"""A page in the back/forward cache gets no events. Playwright switches that cache off, so the tests imitate it."""
RETURN_FROM_CACHE = "dispatchEvent(new PageTransitionEvent('pageshow', { persisted: true }))"
HOLD_PYTHON = """if (location.pathname.endsWith("/learn/")) {
    const load = fetch;
    fetch = (address) => (String(address).includes("/live/tab/") ? new Promise(() => {}) : load(address));
}"""
"""The course waits for Python for ever. The editor works meanwhile, and each tab saves seconds of processor time."""
SOLVE_LESSON_2 = "async () => (await import('./tab/guide/solved.js')).markSolved(2)"

without_storage = pytest.mark.parametrize("refusal", [FORBID, f"({FILL})()"], ids=["forbidden", "full"])


def editor(page):
    return page.get_by_role("textbox", name="Your code")


def warning(page):
    return page.get_by_role("alert").filter(has_text="has not saved your code")


def step(page, name):
    return page.locator(f"[data-step={name}]")


@asynccontextmanager
async def first_tab(site, path="learn/", script="", *, has_python=False):
    """A page of the site, in which `script` has run before the page's own scripts."""
    async with browsing("about:blank", "storage", site=site) as page:
        await page.add_init_script(f"if (window === top) {{ {script} }}")
        if not has_python:
            await page.context.add_init_script(HOLD_PYTHON)
        await page.goto(f"{site}/{path}")
        yield page


async def another_tab(page, url=None):
    other = await page.context.new_page()
    await other.goto(url or page.url)
    return other


async def write_in_another_tab(page, name, code):
    """Returns when the code has reached the storage of `page`, which another process may keep."""
    other = await another_tab(page, page.url.partition("#")[0] + f"#step={name}")
    await other.evaluate(MAKE_ROOM)
    await write(other, code)
    await other.close()
    await is_stored(page, code)


async def is_stored(page, text):
    await page.wait_for_function("text => Object.values(localStorage).some((one) => one.includes(text))", arg=text)


async def expect_saved(page, name, code):
    """A new tab shows this code for the step."""
    await expect(editor(await another_tab(page, page.url.partition("#")[0] + f"#step={name}"))).to_have_text(code)


async def bring_back(page, line):
    """Choose the newest version that begins with this line."""
    await page.get_by_role("button", name="Versions").click()
    versions = page.get_by_role("combobox", name="Version")
    await versions.select_option(await versions.locator("option", has_text=line).first.get_attribute("value"))
    await page.get_by_role("button", name="Bring it back").click()
    await expect(editor(page)).to_contain_text(line)


async def asks_before_leaving(page):
    questions = []

    async def leave(dialog):
        questions.append(dialog.type)
        await dialog.accept()

    page.on("dialog", leave)
    await page.goto("about:blank")
    return questions == ["beforeunload"]


def test_older_tab_continues_with_the_code_of_another_tab(site):
    async def story():
        async with first_tab(site) as page:
            await write(page, "# old")
            await write_in_another_tab(page, "election", "# new")
            await expect(editor(page)).to_have_text("# new")
            await page.keyboard.type("er")
            await is_stored(page, "# newer")
            await expect_saved(page, "election", "# newer")

    run(story(), LIMIT_S)


def test_undo_does_not_remove_the_work_of_another_tab(site):
    async def story():
        async with first_tab(site) as page:
            await write(page, "# old")
            await write_in_another_tab(page, "election", "# new")
            await expect(editor(page)).to_have_text("# new")
            await editor(page).press("Control+z")
            await expect(editor(page)).to_have_text("# new")

    run(story(), LIMIT_S)


def test_code_that_another_tab_has_replaced_is_an_earlier_version_even_after_a_reload(site):
    async def story():
        async with first_tab(site) as page:
            await write(page, "# mine")
            await write_in_another_tab(page, "election", "# an experiment")
            await page.reload()
            await bring_back(page, "# mine")
            await bring_back(page, "# an experiment")

    run(story(), LIMIT_S)


def test_replaced_code_outlasts_many_later_versions(site):
    async def story():
        async with first_tab(site) as page:
            await write(page, "# mine\n# all\n# of it")
            for number in range(25):
                await write(page, f"# try {number}")
                await editor(page).blur()
            await bring_back(page, "# mine")

    run(story(), LIMIT_S)


def test_start_again_says_that_the_code_stays_and_keeps_it(site):
    async def story():
        async with first_tab(site) as page:
            await write(page, "# mine")
            await page.get_by_role("button", name="Start again").click()
            await expect(page.get_by_role("dialog")).to_contain_text("Your code is not erased")
            await page.get_by_role("dialog").get_by_role("button", name="Start again").click()
            await expect(editor(page)).not_to_contain_text("# mine")
            await page.reload()
            await bring_back(page, "# mine")

    run(story(), LIMIT_S)


@without_storage
def test_newest_version_is_offered_first_each_time_without_storage(site, refusal):
    async def story():
        async with first_tab(site, script=refusal) as page:
            for code in ("# first", "# second", "# third"):
                await write(page, code)
                await editor(page).blur()
            for _ in range(2):
                await page.get_by_role("button", name="Versions").click()
                await expect(page.get_by_role("option")).to_contain_text(["# second", "# first"])
                await page.get_by_role("button", name="Cancel").click()

    run(story(), LIMIT_S)


def test_page_from_the_back_forward_cache_shows_the_code_of_another_tab(site):
    async def story():
        async with first_tab(site, script=MISS_EVENTS) as page:
            await write(page, "# old")
            await write_in_another_tab(page, "election", "# new")
            await page.evaluate(RETURN_FROM_CACHE)
            await expect(editor(page)).to_have_text("# new")

    run(story(), LIMIT_S)


def test_tab_does_not_overwrite_code_that_it_has_not_shown(site):
    async def story():
        async with first_tab(site, script=MISS_EVENTS) as page:
            await write(page, "# old")
            await write_in_another_tab(page, "election", "# new")
            await page.keyboard.type("er")
            await expect(warning(page)).to_be_visible()
            await expect(editor(page)).to_have_text("# older")
            await expect_saved(page, "election", "# new")

    run(story(), LIMIT_S)


def test_code_of_a_link_stays_in_sight_while_another_tab_saves_the_same_step(site):
    async def story():
        async with first_tab(site, f"learn/#step=election&code={packed('# shared')}") as page:
            other = await another_tab(page, f"{site}/learn/")
            await write(other, "# mine")
            await other.get_by_role("button", name="Hint").click()
            await expect(page.locator("#hints li")).to_have_count(1)
            await expect(editor(page)).to_have_text("# shared")
            await page.get_by_role("button", name="Back to my code").click()
            await expect(editor(page)).to_have_text("# mine")

    run(story(), LIMIT_S)


def test_check_that_ends_later_keeps_the_code_of_another_tab(site):
    async def story():
        async with first_tab(site, has_python=True) as page:
            other = await another_tab(page)
            await write(page, SOLUTION)
            await expect(editor(other)).to_contain_text("election: a solution")
            await page.keyboard.press("Control+Enter")
            await expect(page.locator("#scenes [data-passed]").first).to_be_visible(timeout=CHECK_MS)
            await write(other, "# new")
            await expect(page.get_by_role("button", name="Check", exact=True)).to_be_visible(timeout=CHECK_MS)
            await expect_saved(page, "election", "# new")

    run(story(), LIMIT_S)


def test_step_that_waits_for_python_takes_the_code_of_another_tab(site):
    async def story():
        async with first_tab(site) as page:
            await write(page, "# election")
            await step(page, "persistence").click()
            other = await another_tab(page, f"{site}/learn/#step=persistence&code={packed('# new')}")
            await other.get_by_role("button", name="Replace my code with it").click()
            await expect(editor(page)).to_have_text("# new")
            await write(page, "# newer")
            await expect(editor(other)).to_have_text("# newer")

    run(story(), LIMIT_S)


def test_code_of_an_earlier_release_can_be_continued(site):
    known = json.dumps({"election": {"code": "# old", "finished": True}, "log": {"code": "# log"}})

    async def story():
        async with first_tab(site, script=f"localStorage['tf-raft learn'] ??= {known!r}") as page:
            await expect(editor(page)).to_have_text("# old")
            await expect(step(page, "election")).to_have_attribute("data-finished", "")
            await write(page, "# new")
            await page.reload()
            await expect(editor(page)).to_have_text("# new")
            await expect_saved(page, "log", "# log")

    run(story(), LIMIT_S)


def test_code_that_an_open_tab_of_an_earlier_release_saves_is_a_version(site):
    known = json.dumps({"election": {"code": "# from the old tab"}})

    async def story():
        async with first_tab(site) as page:
            await write(page, "# from the new tab")
            await (await another_tab(page)).evaluate("known => localStorage.setItem('tf-raft learn', known)", known)
            await is_stored(page, "# from the old tab")
            await bring_back(page, "# from the old tab")

    run(story(), LIMIT_S)


def test_code_outlasts_a_cleared_storage_with_a_warning(site):
    async def story():
        async with first_tab(site) as page:
            await write(page, "# mine")
            await (await another_tab(page)).evaluate("localStorage.clear()")
            await expect(warning(page)).to_be_visible()
            await step(page, "log").click()
            await step(page, "election").click()
            await expect(editor(page)).to_have_text("# mine")

    run(story(), LIMIT_S)


@without_storage
def test_unsaved_code_and_its_warning_outlast_a_change_of_the_step(site, refusal):
    async def story():
        async with first_tab(site, script=refusal) as page:
            await write(page, "# mine")
            await step(page, "log").click()
            await expect(warning(page)).to_contain_text("for: election.")
            await expect(warning(page)).to_be_in_viewport()
            await step(page, "election").click()
            await expect(editor(page)).to_have_text("# mine")

    run(story(), LIMIT_S)


@without_storage
def test_page_asks_before_unsaved_code_is_left(site, refusal):
    async def story():
        async with first_tab(site, script=refusal) as page:
            await write(page, "# mine")
            await step(page, "log").click()
            assert await asks_before_leaving(page)

    run(story(), LIMIT_S)


@without_storage
def test_unsaved_hints_are_counted_but_are_no_reason_to_ask(site, refusal):
    async def story():
        async with first_tab(site, script=refusal) as page:
            await page.get_by_role("button", name="Hint").click(click_count=2)
            await expect(page.locator("#hints li")).to_have_count(2)
            await expect(warning(page)).to_be_hidden()
            assert not await asks_before_leaving(page)

    run(story(), LIMIT_S)


def test_unsaved_code_is_not_offered_to_be_run(site):
    known = json.dumps({"persistence": {"code": "# old", "finished": True}})

    async def story():
        async with first_tab(site, "learn/#step=election", f"localStorage['tf-raft learn'] = {known!r}") as page:
            await expect(page.get_by_role("link", name="Run your Raft")).to_be_visible()
            await page.evaluate(FILL)
            await write(page, "# mine")
            await expect(page.get_by_role("link", name="Run your Raft")).to_be_hidden()

    run(story(), LIMIT_S)


def test_storage_with_room_again_gets_the_unsaved_steps_and_keeps_those_of_another_tab(site):
    async def story():
        async with first_tab(site) as page:
            await page.evaluate(FILL)
            await write(page, "# my election")
            await write_in_another_tab(page, "log", "# my log")
            await step(page, "node").click()
            await write(page, "# my node")
            await expect(warning(page)).to_be_hidden()
            for name in ("election", "log", "node"):
                await expect_saved(page, name, f"# my {name}")
            assert not await asks_before_leaving(page)

    run(story(), LIMIT_S)


def test_unsaved_code_and_that_of_another_tab_for_the_same_step_are_both_kept(site):
    async def story():
        async with first_tab(site) as page:
            await page.evaluate(FILL)
            await write(page, "# first")
            await write_in_another_tab(page, "election", "# second")
            await page.keyboard.type(" tab")
            await expect(editor(page)).to_have_text("# first tab")
            await expect(warning(page)).to_be_visible()
            await expect_saved(page, "election", "# second")

    run(story(), LIMIT_S)


def test_list_of_lessons_ticks_one_that_another_tab_has_solved(site):
    async def story():
        async with first_tab(site, "live/#lessons") as page:
            await expect(page.locator(".lessons li")).to_have_count(12, timeout=START_MS)
            other = await another_tab(page)
            await other.evaluate(SOLVE_LESSON_2)
            await expect(page.get_by_role("link", name="✓")).to_have_attribute("href", "#lesson=2")

    run(story(), LIMIT_S)


@pytest.mark.parametrize(
    ("solve", "ticks"), [(SOLVE_LESSON_2, 0), ("localStorage['tfraft-lesson-2'] = 'solved'", 1)], ids=["new", "old"]
)
def test_second_site_of_an_origin_shows_only_the_ticks_of_earlier_releases(site, solve, ticks):
    second = f"{site}/second"

    async def story():
        async with first_tab(site, "live/#lessons") as page:
            await page.evaluate(solve)
            await page.route(f"{second}/**", lambda route: route.continue_(url=route.request.url.replace(second, site)))
            await page.goto(f"{second}/live/#lessons")
            await expect(page.locator(".lessons li")).to_have_count(12, timeout=START_MS)
            await expect(page.get_by_role("link", name="✓")).to_have_count(ticks)

    run(story(), LIMIT_S)


@without_storage
def test_list_of_lessons_ticks_a_solved_one_without_storage(site, refusal):
    async def story():
        async with first_tab(site, "live/#cluster", refusal) as page:
            await page.evaluate(SOLVE_LESSON_2)
            await page.get_by_role("link", name="Lessons", exact=True).click()
            await expect(page.get_by_role("link", name="✓")).to_have_attribute("href", "#lesson=2", timeout=START_MS)

    run(story(), LIMIT_S)


async def switch_character_keys_off(page):
    await page.get_by_role("button", name="Help").click(timeout=START_MS)
    await page.get_by_label(SWITCH).uncheck()


def test_character_keys_are_switched_off_in_all_tabs(site):
    async def story():
        async with first_tab(site, "live/") as page:
            await page.get_by_role("button", name="Help").click(timeout=START_MS)
            await switch_character_keys_off(await another_tab(page))
            await expect(page.get_by_label(SWITCH)).not_to_be_checked()

    run(story(), LIMIT_S)


@without_storage
def test_character_keys_are_switched_off_without_storage_and_without_an_error(site, refusal):
    async def story():
        async with first_tab(site, "live/", refusal) as page:
            await switch_character_keys_off(page)
            assert await page.evaluate(TAKEN, ["?"]) == []

    run(story(), LIMIT_S)
