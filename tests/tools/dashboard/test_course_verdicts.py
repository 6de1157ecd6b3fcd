"""In the browser, a verdict belongs to the code that has earned it."""

import json

import pytest
from playwright.async_api import expect

from tests.learn.course.solutions import changed
from tests.tools.dashboard.chromium import run
from tests.tools.dashboard.test_course import CHECK_MS, LIMIT_S, SOLUTION, VOTES, packed, with_finished, write
from tests.tools.dashboard.test_no_lost_code import STARTERS, click, confirm
from tests.tools.dashboard.test_storage import another_tab, bring_back, editor, first_tab, step
from tfraft.learn.course.steps.order import STEPS

pytestmark = [pytest.mark.slow, pytest.mark.process, pytest.mark.timeout(1200)]

WRONG = changed("election", VOTES, VOTES.replace(">", ">="))
UPLOAD_AT_FIRST_RESULT = """(code) => {
    const observer = new MutationObserver(() => {
        observer.disconnect();
        const chosen = new DataTransfer();
        chosen.items.add(Object.assign(new File([], "wrong.py"), { text: async () => code }));
        const input = document.getElementById("file");
        input.files = chosen.files;
        input.dispatchEvent(new Event("change"));
    });
    observer.observe(document.getElementById("scenes"), { subtree: true, attributeFilter: ["data-passed"] });
}"""
"""The upload is complete before the next result arrives, however fast the check is."""


async def expect_finished(page, name, is_finished=True):
    await expect(page.locator(f"[data-step={name}][data-finished]")).to_have_count(int(is_finished), timeout=CHECK_MS)


async def pass_election(page):
    await write(page, SOLUTION)
    await click(page, "Check")
    await expect(page.locator("#status")).to_contain_text("Everything passed", timeout=CHECK_MS)


def test_pass_ends_with_start_again_and_returns_with_the_marked_version(site):
    async def story():
        async with first_tab(site, has_python=True) as page:
            await pass_election(page)
            await click(page, "Start again")
            await confirm(page, "Start again")
            await expect_finished(page, "election", False)
            await expect(page.locator("#status")).to_be_empty()
            await click(page, "Versions")
            await expect(page.get_by_role("option", name="✓ passed")).to_have_attribute("value", SOLUTION)
            await confirm(page, "Bring it back")
            await expect_finished(page, "election")

    run(story(), LIMIT_S)


def test_pass_is_hidden_in_all_tabs_while_the_code_differs(site):
    async def story():
        async with first_tab(site, has_python=True) as page:
            await pass_election(page)
            other = await another_tab(page)
            await editor(other).press("x")
            await expect(page.locator("#status")).to_contain_text("not the code that passed")
            await expect(page.locator("#scenes")).to_be_hidden()
            await editor(other).press("Control+z")
            await expect(page.locator("#status")).to_contain_text("Everything passed")

    run(story(), LIMIT_S)


def test_code_that_is_uploaded_during_a_check_does_not_get_its_pass(site):
    async def story():
        async with first_tab(site, has_python=True) as page:
            await write(page, SOLUTION)
            await page.evaluate(UPLOAD_AT_FIRST_RESULT, WRONG)
            await click(page, "Check")
            await expect(page.locator("#status")).to_contain_text("not the code that passed", timeout=CHECK_MS)
            await expect_finished(page, "election", False)

    run(story(), LIMIT_S)


def test_changed_code_is_not_offered_to_be_run(site):
    async def story():
        async with first_tab(site) as page:
            await with_finished(page, STEPS["election"], STEPS["log"])
            await expect(page.get_by_role("link", name="Run your Raft")).to_be_visible()
            await write(page, STARTERS["election"])
            await expect(page.get_by_role("link", name="Run your Raft")).to_be_hidden()

    run(story(), LIMIT_S)


def test_version_that_passed_outlasts_many_similar_ones(site):
    async def story():
        async with first_tab(site) as page:
            await with_finished(page, STEPS["election"])
            for number in range(25):
                await editor(page).press("Control+End")
                await page.keyboard.insert_text(f"# {number}\n")
                await editor(page).blur()
            await write(page, "# other")
            await click(page, "Versions")
            await expect(page.get_by_role("option", name="✓ passed")).to_have_count(1)

    run(story(), LIMIT_S)


def test_each_version_is_named_by_its_own_change(site):
    async def story():
        async with first_tab(site) as page:
            for code in (SOLUTION, f"{SOLUTION}# second", f"{SOLUTION}# third", "# other"):
                await write(page, code)
                await editor(page).blur()
            await click(page, "Versions")
            await expect(page.get_by_role("option")).to_contain_text(["# third", "# second"])

    run(story(), LIMIT_S)


def test_code_of_a_link_that_passes_finishes_no_step(site):
    async def story():
        async with first_tab(site, f"learn/#step=election&code={packed(SOLUTION)}", has_python=True) as page:
            await click(page, "Check it")
            await expect(page.locator("#status")).to_contain_text("finishes no step", timeout=CHECK_MS)
            await expect_finished(page, "election", False)

    run(story(), LIMIT_S)


def test_pass_of_the_last_release_stays_only_for_code_that_passes(site):
    codes = json.dumps({"election": {"code": SOLUTION}, "log": {"code": STARTERS["log"]}})
    script = f"""localStorage["tf-raft learn"] = {codes!r};
        localStorage["tf-raft learn/election/finished"] = localStorage["tf-raft learn/log/finished"] = "true";"""

    async def story():
        async with first_tab(site, script=script, has_python=True) as page:
            await expect(step(page, "log")).to_be_visible()
            await expect_finished(page, "log", False)  # The steps are checked in their order.
            await expect_finished(page, "election")

    run(story(), LIMIT_S)


def test_versions_of_the_last_release_can_be_brought_back_after_new_ones(site):
    script = f"localStorage['tf-raft learn/election/versions'] = {json.dumps([['# old', 1]])!r}"

    async def story():
        async with first_tab(site, script=script) as page:
            await write(page, "# new")
            await editor(page).blur()
            await bring_back(page, "# old")

    run(story(), LIMIT_S)
