"""Chromium on Linux uses the pages that Windows' Python serves under Wine. `make windows` runs these tests."""

import asyncio
import os
import re
from contextlib import asynccontextmanager
from urllib.request import urlopen

import pytest
from playwright.async_api import expect

from tests.learn.course.final.nodes import SAFETY_MISTAKES, edited
from tests.tools.dashboard.chromium import CHROMIUM, browsing, run
from tests.tools.dashboard.lesson_server import started_tf_raft
from tests.tools.dashboard.test_tab_lessons import take_lesson
from tfraft.learn.course.syllabus import NODE

WINDOWS_PYTHON = os.environ.get("WINDOWS_PYTHON")
LIMIT_S = 280.0

pytestmark = [
    pytest.mark.campaign(needs="Wine"),
    pytest.mark.skipif(not WINDOWS_PYTHON, reason="needs Wine: run `make windows`"),
]


@pytest.fixture(scope="module", autouse=True)
def end_of_the_browser():
    yield
    CHROMIUM.close()


@asynccontextmanager
async def served_by_windows(folder, *arguments):
    """Run tf-raft under Wine, and yield the address that it prints."""
    command = ["wine", WINDOWS_PYTHON, "-m", "tfraft", *arguments]
    pipe = asyncio.subprocess.PIPE
    merged = asyncio.subprocess.STDOUT
    process = await asyncio.create_subprocess_exec(*command, cwd=folder, stdin=pipe, stdout=pipe, stderr=merged)
    try:
        url = await address_in(process.stdout)
        await asyncio.to_thread(wait_for_web_server, url)
        yield url
    finally:
        if process.returncode is None:
            process.kill()
        await process.communicate(b"")


def wait_for_web_server(url):
    """The first request imports it. Under Wine, that can use up the browser's time for a page."""
    urlopen(url, timeout=LIMIT_S).close()


async def address_in(output):
    printed = ""
    async for line in output:
        printed += line.decode()
        if found := re.search(r"http://127\.0\.0\.1\S+", printed):
            return found[0]
    pytest.fail(f"tf-raft ended without an address:\n{printed}")


@pytest.mark.parametrize("network", ["memory", "TCP"])
def test_dashboard_writes_a_key_and_reads_it_after_killing_the_leader(tmp_path, network):
    async def story():
        serving = served_by_windows(tmp_path, "start", network)
        async with serving as url, browsing(url, f"windows-{network}") as page:
            leader = page.locator(".node[data-role=leader]")
            await expect(leader).to_be_visible()
            await page.get_by_label("Command").fill("SET name Zoë")
            await page.keyboard.press("Enter")
            await expect(page.locator(".requests")).to_contain_text("OK")

            await leader.click()
            await page.locator("#inspector").get_by_role("button", name="Kill").click()
            await expect(page.locator(".node[data-role=down]")).to_be_visible()
            await expect(leader).to_be_visible()
            await page.get_by_label("Command").fill("GET name")
            await page.keyboard.press("Enter")
            await expect(page.locator(".requests li", has_text="GET name")).to_contain_text("Zoë")

    run(story(), LIMIT_S)


def test_lesson_can_be_completed(tmp_path):
    with started_tf_raft(tmp_path, ("wine", WINDOWS_PYTHON)) as started:
        wait_for_web_server(f"{started.lessons_url}/")
        take_lesson(started.lessons_url, 3)


def test_debugger_shows_a_mistake_and_reruns_the_repaired_node(tmp_path):
    path = tmp_path / "node.py"
    wrong = edited(NODE.answer, *SAFETY_MISTAKES["entries of old terms are committed by counting"])
    path.write_text(wrong, encoding="utf-8", newline="\r\n")

    async def story():
        serving = served_by_windows(tmp_path, "learn", "debug", "node", path.name, "--scene", "figure-8")
        async with serving as url, browsing(url, "windows-debugger") as page:
            verdict = page.locator("#verdict")
            await expect(verdict).to_contain_text("without entry 2 ")
            path.write_text(NODE.answer, encoding="utf-8", newline="\r\n")
            await page.keyboard.press("r")
            await expect(verdict).to_have_text("This scene passes.")

    run(story(), LIMIT_S)
