"""Simulator runs in the tab of a browser: the bugs of the museum, and random seeds."""

import re
from io import StringIO

import pytest
from playwright.async_api import expect

from tests.tools.dashboard.chromium import browsing, run
from tests.tools.dashboard.test_site import of_the_built_site
from tests.tools.dashboard.test_tab import LIMIT_S, START_MS
from tfraft.learn.lessons.runs import trace_of, trace_of_bug
from tfraft.learn.museum.registry import EXHIBITS
from tfraft.testing.simulator.seeds import run_seed
from tfraft.testing.simulator.trace import Trace

BUG = "a-leader-that-is-removed-goes-on"
SEED = 7
MINUTES = 0.05


@pytest.mark.slow
@pytest.mark.process
@pytest.mark.timeout(1200)
def test_tab_computes_the_same_runs_as_a_terminal_and_plays_them_from_a_link(site):
    of_seed = StringIO()
    run_seed(SEED, duration_s=60 * MINUTES, trace=Trace(of_seed))

    async def story():
        async with browsing(f"{site}/live/#bug={BUG}&at=1", "tab-bug", site=site) as page:
            await expect(page.locator("#cluster")).to_contain_text(BUG, timeout=START_MS)
            await page.get_by_label("Position in the history").fill("1")
            await expect(page.locator("#caption[data-kind=violation]")).to_contain_text("This breaks the rule")

            traces = [
                await page.evaluate("path => fetch(path).then((response) => response.text())", path)
                for path in (f"bugs/{BUG}.jsonl", f"seeds/{SEED}.jsonl?minutes={MINUTES}")
            ]
            assert traces == [trace_of_bug(BUG), of_seed.getvalue()]

    run(story(), limit_s=LIMIT_S)


@of_the_built_site
@pytest.mark.parametrize(
    ("name", "caption", "leaders"),
    [
        ("a-leader-that-is-removed-goes-on", "s1 still leads, although its removal is committed", 1),
        ("a-restored-backup-talks-to-the-old-members", "would drop committed entries up to 4. This breaks", 1),
    ],
)
def test_run_of_a_card_ends_with_what_the_card_says(site, name, caption, leaders):
    async def story():
        async with browsing(f"{site}/museum/", f"card-{name}", site=site) as page:
            await page.locator(f"#{name} h3 a").click()
            await expect(page.locator("#guide")).to_contain_text(EXHIBITS[name].ending, timeout=START_MS)
            await page.get_by_label("Position in the history").fill("1")
            await expect(page.locator("#caption")).to_contain_text(caption)
            await expect(page.locator(".node[data-role=leader]")).to_have_count(leaders)

    run(story(), limit_s=LIMIT_S)


@of_the_built_site
def test_run_of_a_disk_shows_its_files_step_by_step(site):
    async def story():
        async with browsing(f"{site}/#bug=a-file-gets-its-name-before-it-is-synced", "disk-bug", site=site) as page:
            caption = page.locator("#caption")
            await expect(caption).to_contain_text("1 of 8", timeout=START_MS)
            for number in range(2, 9):
                await caption.get_by_role("button", name="next ›").click()
                await expect(caption).to_contain_text(f"{number} of 8")
            await expect(caption).to_contain_text(
                re.compile(r"metadata.json: cut from \d+ bytes to 0.*refuses", re.DOTALL)
            )

    run(story(), limit_s=LIMIT_S)


@of_the_built_site
def test_run_of_a_seed_is_not_called_a_live_cluster(site):
    async def story():
        async with browsing(f"{site}/#seed={SEED}&minutes={MINUTES}", "seed-link", site=site) as page:
            await expect(page.locator(".progress:has(select)")).to_be_attached(timeout=START_MS)
            await expect(page.locator(".top h1")).to_have_text("Simulated run")
            await expect(page.get_by_text("Send it a command")).to_be_hidden()

    run(story(), limit_s=LIMIT_S)


def test_progress_of_a_seed_increases_until_its_end():
    shares = []
    trace, _ = trace_of(f"seeds/{SEED}.jsonl?minutes={MINUTES}", shares.append)
    assert trace.startswith("{")
    assert shares == sorted(shares)
    assert 0.5 < shares[-1] <= 1


@pytest.mark.parametrize(
    ("address", "reason"),
    [
        ("bugs/any-log-is-good.jsonl", "Did you mean any-log-is-good-enough"),
        ("seeds/seven.jsonl", "'seven'"),
        ("seeds/7.jsonl?minutes=1.2.3", "'1.2.3'"),
        ("seeds/7.jsonl?minutes=1000", "up to 10 simulated minutes"),
        ("seeds/7.txt", "the number of a seed"),
    ],
)
def test_invalid_run_is_refused_with_a_reason(address, reason):
    trace, refusal = trace_of(address, lambda share: None)
    assert trace is None
    assert reason in refusal
