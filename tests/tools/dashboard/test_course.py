"""The course in the browser: the code of a student is checked in the tab, and cannot harm the page."""

import zlib
from base64 import urlsafe_b64encode

import pytest
from playwright.async_api import expect

from tests.learn.course.classroom.leaks import leaks_in
from tests.learn.course.final.stages import after_milestone
from tests.learn.course.solutions import changed, with_functions
from tests.tools.dashboard.chromium import browsing, run, take_picture
from tfraft.learn.course.classroom.starter import copy_package
from tfraft.learn.course.steps.order import STEPS
from tfraft.learn.course.syllabus import NODE, milestones_of
from website.course import build as course

pytestmark = [pytest.mark.slow, pytest.mark.process, pytest.mark.timeout(1200)]

LIMIT_S = 900.0
CHECK_MS = 300_000
"""A check takes seconds, and much longer on a busy machine. Python has to start first."""
SIZES = (1440, 1024, 390)
SOLUTION = STEPS["election"].answer
VOTES = "2 * len(me.votes_granted) > len(me.servers)"


def packed(code):
    """The code in the encoding of shared links."""
    compressor = zlib.compressobj(wbits=-zlib.MAX_WBITS)
    return urlsafe_b64encode(compressor.compress(code.encode()) + compressor.flush()).decode().rstrip("=")


async def write(page, code):
    """Replace the content of the editor, using only the keyboard."""
    await page.get_by_role("textbox", name="Your code").focus()
    await page.keyboard.press("Control+a")
    await page.keyboard.insert_text(code)


def test_wrong_election_is_explained_and_passes_after_the_correction(site):
    async def story():
        async with browsing(f"{site}/learn/", "course", (1440, 900), site=site) as page:
            await write(page, changed("election", VOTES, VOTES.replace(">", ">=")))
            await page.keyboard.press("Control+Enter")
            await expect(page.locator("#explanation")).to_contain_text("s1 has 2 of 4 votes", timeout=CHECK_MS)
            await expect(page.locator(".cm-lintRange-error")).to_have_text(f"if {VOTES.replace('>', '>=')}:")
            replay = page.frame_locator("#replay")
            await expect(replay.locator(".node")).to_have_count(4, timeout=CHECK_MS)
            for width in SIZES:
                await page.set_viewport_size({"width": width, "height": 900})
                assert await page.locator("html").evaluate("page => page.scrollWidth") <= width
                await take_picture(page, f"course-{width}")

            await write(page, SOLUTION)
            await page.keyboard.press("Control+Enter")
            await expect(page.locator("#status")).to_contain_text("Everything passed", timeout=CHECK_MS)

            await page.reload()
            await expect(page.get_by_role("button", name="1 election")).to_have_attribute("data-finished", "")
            await expect(page.get_by_role("textbox", name="Your code")).to_contain_text("election: a solution")

    run(story(), limit_s=LIMIT_S)


def test_first_function_leads_to_the_next_one_in_results_that_the_keyboard_reaches(site):
    async def story():
        async with browsing(f"{site}/learn/", "course-first", (1440, 900), site=site) as page:
            await write(page, with_functions("election", "on_election_timeout") + "\n")
            await page.keyboard.press("Control+Enter")
            await expect(page.locator("#next")).to_contain_text("worked up to on_request_vote()", timeout=CHECK_MS)
            await expect(page.locator("#scenes li")).to_have_count(0)
            await page.keyboard.press("Escape")
            await page.keyboard.press("Tab")
            await expect(page.get_by_role("region", name="Results")).to_be_focused()
            await take_picture(page, "course-first-function")

    run(story(), limit_s=LIMIT_S)


def test_endless_loop_is_reported_with_its_line_and_the_next_check_works(site):
    async def story():
        async with browsing(f"{site}/learn/", "course-endless", site=site) as page:
            await write(page, changed("election", "me.request_votes()", "sum(range(10**15))"))
            await page.keyboard.press("Control+Enter")
            await expect(page.locator("#explanation")).to_contain_text("sum(range(10**15))", timeout=CHECK_MS)

            await write(page, changed("election", "me.request_votes()", "bytes(10**9)"))
            await page.keyboard.press("Control+Enter")
            await expect(page.locator("#explanation")).to_contain_text("has raised MemoryError", timeout=CHECK_MS)

    run(story(), limit_s=LIMIT_S)


def test_code_from_a_link_runs_only_after_confirmation_and_without_network_access(site):
    code = f"""
import js
request = js.XMLHttpRequest.new()
request.open("GET", "{site}/learn/steps.json", False)
request.send()
"""

    async def story():
        async with browsing(f"{site}/learn/", "course-link", site=site, may_complain=True) as page:
            await write(page, SOLUTION)
            await page.goto(f"{site}/learn/#step=election&code={packed(code)}")
            await expect(page.get_by_role("textbox", name="Your code")).to_contain_text("request.send()")
            await page.get_by_role("button", name="Check it").click()
            await expect(page.locator("#explanation")).to_contain_text("NetworkError", timeout=CHECK_MS)
            await expect(page.locator("#explanation")).to_contain_text("request.send()")

            await page.get_by_role("button", name="Back to my code").click()
            await expect(page.get_by_role("textbox", name="Your code")).to_contain_text("election: a solution")

    run(story(), limit_s=LIMIT_S)


def test_code_of_a_student_replicates_commands_and_elects_another_leader(site):
    async def story():
        async with browsing(f"{site}/learn/", "course-run", site=site) as page:
            await with_finished(page, STEPS["persistence"])
            await page.get_by_role("link", name="Run your Raft").click()
            await expect(page.get_by_text("These nodes run your code for persistence")).to_be_visible(timeout=CHECK_MS)
            leader = page.locator(".node[data-role=leader]")
            await expect(leader).to_have_count(1, timeout=CHECK_MS)

            await page.locator("#client textarea").fill("SET greeting hello")
            await page.keyboard.press("Enter")
            await expect(page.locator("#client")).to_contain_text("OK", timeout=CHECK_MS)
            first = await leader.get_attribute("data-node")
            await page.get_by_role("button", name="Kill").click()
            await expect(leader).not_to_have_attribute("data-node", first, timeout=CHECK_MS)
            await page.locator("#client textarea").fill("GET greeting")
            await page.keyboard.press("Enter")
            await expect(page.locator("#client")).to_contain_text('"hello" ·', timeout=CHECK_MS)

    run(story(), limit_s=LIMIT_S)


async def with_finished(page, *steps):
    """Reload the page of a reader who has finished these steps."""
    store = "([key, value]) => localStorage.setItem(`tf-raft learn ${location.pathname}${key}`, JSON.stringify(value))"
    for step in steps:
        code = f"# my {step.name}\n{step.answer}"
        await page.evaluate(store, [f"{step.name}/code", code])
        await page.evaluate(store, [f"{step.name}/passed", [[code, 1]]])
    await page.reload()


def test_third_step_begins_with_the_code_of_the_reader(site):
    async def story():
        async with browsing(f"{site}/learn/#step=persistence", "course-carry", site=site) as page:
            await with_finished(page, STEPS["election"], STEPS["log"])
            await page.get_by_role("button", name="Check", exact=True).click()
            await expect(page.locator("#next")).to_contain_text("save these three", timeout=CHECK_MS)
            await expect(page.get_by_role("textbox", name="Your code")).to_contain_text("# my election")

    run(story(), limit_s=LIMIT_S)


def test_whole_node_is_written_one_milestone_at_a_time(site):
    async def story():
        async with browsing(f"{site}/learn/#step=node", "course-milestones", (1440, 900), site=site) as page:
            await with_finished(page, STEPS["election"], STEPS["log"], STEPS["persistence"])
            await page.get_by_role("button", name="Check", exact=True).click()
            await expect(page.locator("#next")).to_contain_text("To write now: milestone 1", timeout=CHECK_MS)
            await expect(page.locator("#explanation")).to_be_hidden()

            await write(page, after_milestone(1).replace('me.set_timer("heartbeat", 50)', ""))
            await page.keyboard.press("Control+Enter")
            await expect(page.locator("#explanation")).to_be_visible(timeout=CHECK_MS)
            await expect(page.locator("#scenes li")).to_have_count(len(milestones_of(NODE)["elections"]))
            await take_picture(page, "course-milestone-begun")

            await write(page, after_milestone(1))
            await page.keyboard.press("Control+Enter")
            await expect(page.locator("#next")).to_contain_text("elections, is reached", timeout=CHECK_MS)
            await page.get_by_role("button", name="Hint").click()
            await expect(page.locator("#hints")).to_contain_text("Follow one SET")
            for width in (390, 1440):
                await page.set_viewport_size({"width": width, "height": 900})
                assert await page.locator("html").evaluate("page => page.scrollWidth") <= width
                await take_picture(page, f"course-milestone-reached-{width}")

    run(story(), limit_s=LIMIT_S)


def test_whole_node_is_checked_and_runs_as_a_cluster(site):
    async def story():
        async with browsing(f"{site}/learn/#step=node", "course-node", (1440, 900), site=site) as page:
            await write(page, NODE.answer.replace("        me.voted_for = candidate\n", ""))
            await page.keyboard.press("Control+Enter")
            await expect(page.locator("#explanation")).to_contain_text("two leaders in one", timeout=CHECK_MS)
            leaders = page.frame_locator("#replay").locator(".node[data-role=leader]")
            await expect(leaders).to_have_count(2, timeout=CHECK_MS)
            for width in (390, 1440):
                await page.set_viewport_size({"width": width, "height": 900})
                assert await page.locator("html").evaluate("page => page.scrollWidth") <= width
                await take_picture(page, f"course-node-failed-{width}")

            await write(page, NODE.answer)
            await page.keyboard.press("Control+Enter")
            await expect(page.locator("#status")).to_contain_text("Everything passed", timeout=CHECK_MS)
            await page.get_by_role("link", name="Run your Raft").click()
            await expect(page.locator(".node[data-role=leader]")).to_have_count(1, timeout=CHECK_MS)
            await page.locator("#client textarea").fill("SET greeting hello")
            await page.keyboard.press("Enter")
            await expect(page.locator("#client")).to_contain_text("OK", timeout=CHECK_MS)

    run(story(), limit_s=LIMIT_S)


def test_site_for_a_class_has_no_solutions_and_hints(site_folder, tmp_path):
    copy_package(tmp_path / "tfraft", with_answers=False)  # What packages.zip is compiled from.
    course.build(tmp_path / "learn", with_answers=False)
    assert leaks_in(tmp_path) == []
    # The rest is the same on both sites.
    assert {"/".join(name.split("/")[:3]) for name in leaks_in(site_folder)} == {
        "learn/steps.json",
        "live/tab/packages.zip",
    }
