"""The lessons on a slow machine, and on a connection that loses a request."""

import pytest
from playwright.async_api import expect

from tests.tools.dashboard.chromium import browsing, run
from tests.tools.dashboard.test_tab import LIMIT_S, START_MS

pytestmark = [pytest.mark.slow, pytest.mark.process, pytest.mark.timeout(1200)]

FREEZE_S = 3
FREEZE = f"""() => {{
    window.hasStopped = false;
    tfraftTime.addEventListener("change", () => (window.hasStopped ||= !tfraftTime.isRunning));
    const end = performance.now() + {FREEZE_S * 1000};
    while (performance.now() < end);
}}"""


@pytest.mark.parametrize("is_delivered", [False, True], ids=["request", "response"])
def test_lesson_goes_on_after_a_loss_and_repeats_no_command(lessons_url, is_delivered):
    lost = []

    async def lose_once(route):
        if lost or "leader:transfer" not in route.request.post_data:
            return await route.continue_()
        lost.append(route.request.url)
        if is_delivered:
            await route.fetch()
        return await route.abort()

    async def story():
        url = f"{lessons_url}/#lesson=7&step=2"
        async with browsing(url, "lost-request", site=lessons_url, may_complain=True) as page:
            await page.route("**/messages?*", lose_once)
            await page.get_by_role("button", name="the leader ›").click(timeout=START_MS)
            await expect(page.locator("#guide .result")).to_contain_text("a candidate at once", timeout=START_MS)
            transfers = "() => tfraftApp.live.history.moments.filter(({ event }) => event.action === 'TimeoutNow')"
            assert (len(lost), len(await page.evaluate(f"() => ({transfers})().map(({{ at }}) => at)"))) == (1, 1)

    run(story(), LIMIT_S)


def test_cluster_waits_for_a_page_that_has_fallen_behind(lessons_url):
    async def story():
        async with browsing(f"{lessons_url}/#cluster", "behind", site=lessons_url) as page:
            await page.wait_for_function("() => window.tfraftApp?.live?.history.moments.length", timeout=START_MS)
            await page.evaluate(FREEZE)
            await page.wait_for_function("() => window.hasStopped && tfraftTime.isRunning")

    run(story(), LIMIT_S)


@pytest.mark.parametrize(
    ("address", "action"), [("lesson=1&step=4", "Repair everything"), ("lesson=7&step=3", "Stop s")]
)
def test_experiment_ends_with_a_throttled_processor(lessons_url, address, action):
    async def story():
        async with browsing(f"{lessons_url}/#{address}", "throttled", site=lessons_url) as page:
            button = page.locator("#guide button", has_text=action)
            await button.wait_for(timeout=START_MS)
            session = await page.context.new_cdp_session(page)
            await session.send("Emulation.setCPUThrottlingRate", {"rate": 30})
            await button.evaluate("(button) => button.click()")
            await expect(page.locator("#guide [data-phase=done]")).to_be_attached(timeout=300_000)

    run(story(), 600)
