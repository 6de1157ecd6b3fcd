"""A reload, Back or a link opens a lesson at the step in its address, with the cluster that the step describes."""

import re

import pytest
from playwright.async_api import expect

from tests.tools.dashboard.chromium import browsing, run
from tests.tools.dashboard.lesson_claims import check_claim, look
from tests.tools.dashboard.test_tab import LIMIT_S, START_MS
from tests.tools.dashboard.test_tab_lessons import EXERCISES, Reader

pytestmark = [pytest.mark.slow, pytest.mark.process, pytest.mark.timeout(1200)]

LAST_EXPERIMENTS = {1: 4, 2: 6, 3: 3, 4: 4, 5: 3, 6: 3, 7: 3, 8: 4, 9: 3, 10: 3, 11: 3, 12: 4}


async def at_step(page, step):
    await expect(page.locator("#guide .place")).to_have_text(re.compile(f"^{step} of"), timeout=START_MS)
    await expect(Reader(page).forward).to_have_attribute("aria-disabled", "false", timeout=START_MS)


@pytest.mark.parametrize("server", ["lessons_url", "site"])
def test_reload_and_back_return_to_the_step_of_the_reader(request, server):
    site = request.getfixturevalue(server)

    async def story():
        async with browsing(f"{site}/", "returning", site=site) as page:
            reader = Reader(page)
            await reader.go_on()
            await reader.watch("returning")
            await reader.go_on()
            assert page.url == f"{site}/#introduction&step=3"
            await page.reload()
            await at_step(page, 3)
            assert await reader.data() == ["order1 = cake"] * 3

            await page.get_by_role("link", name="Lessons", exact=True).click()
            await page.go_back()
            await at_step(page, 3)
            assert await reader.data() == ["order1 = cake"] * 3

            await page.get_by_role("link", name="Introduction", exact=True).click()
            await at_step(page, 1)

    run(story(), LIMIT_S)


def test_link_to_the_end_of_the_introduction_has_its_whole_past(lessons_url):
    async def story():
        async with browsing(f"{lessons_url}/#introduction&step=8", "returning-end", site=lessons_url) as page:
            await at_step(page, 8)
            assert await Reader(page).data() == ["order1 = cake\norder2 = bread\norder3 = tea"] * 3
            for _ in range(4):
                await page.get_by_role("button", name="Back").click()
            await expect(Reader(page).result).to_be_visible()
            await expect(page.locator("#data")).not_to_contain_text("order3")

    run(story(), LIMIT_S)


@pytest.mark.parametrize("number", EXERCISES)
def test_last_experiment_of_a_lesson_keeps_its_claim_when_a_link_opens_it(lessons_url, number):
    step = LAST_EXPERIMENTS[number]

    async def story():
        async with browsing(f"{lessons_url}/#lesson={number}&step={step}", "returning", site=lessons_url) as page:
            await at_step(page, step)
            before = await look(page)
            await Reader(page).watch("returning")
            check_claim(number, step, before, await look(page, before))

    run(story(), LIMIT_S)


def test_wrong_step_opens_the_first_one(lessons_url):
    async def story():
        async with browsing(f"{lessons_url}/#lessons", "wrong-step", site=lessons_url) as page:
            for step in ("0", "-1", "99", "2.5", "x", ""):
                await page.goto(f"{lessons_url}/#lesson=9&step={step}")
                await expect(page).to_have_url(f"{lessons_url}/#lesson=9")
            await at_step(page, 1)

    run(story(), LIMIT_S)


def test_button_after_a_failed_step_starts_at_the_first_one(lessons_url):
    def refuse_faults(route):
        body = route.request.post_data.replace("groups", "absent")  # The cluster refuses such a partition.
        return route.continue_(post_data=body)

    async def story():
        async with browsing(f"{lessons_url}/#lessons", "failed-step", site=lessons_url) as page:
            await page.route("**/messages?*", refuse_faults)
            await page.goto(f"{lessons_url}/#lesson=9&step=3")
            async with page.expect_event("load", timeout=START_MS):
                await page.get_by_role("button", name="Start the lesson again").click(timeout=START_MS)
            await at_step(page, 1)

    run(story(), LIMIT_S)
