"""Trace files in a real browser: one that breaks off, and one that is too large."""

import os
import subprocess
import sys

import pytest
from playwright.async_api import expect

from tests.support.page_servers import trace_server
from tests.support.systems import needs_unix
from tests.tools.dashboard.chromium import browsing, run
from tests.tools.dashboard.test_learning import LIMIT_S, STORIES
from tests.tools.dashboard.test_page import dashboard
from tests.tools.dashboard.test_proxy import unused_address

pytestmark = [pytest.mark.slow, pytest.mark.process]

STORY = STORIES / "first_election.jsonl"
FIRST_CAPTION = "three servers start"
DROP = """(text) => {
    const dataTransfer = new DataTransfer();
    dataTransfer.items.add(new File([text], "story.trace"));
    document.dispatchEvent(new DragEvent("drop", { dataTransfer }));
}"""


@pytest.fixture
def large_trace(tmp_path):
    """A story, followed by zeros that take no room on the disk."""
    trace = tmp_path / "a long run.trace"
    trace.write_bytes(STORY.read_bytes())
    os.truncate(trace, 559_000_000)
    return trace


def warning_of_replay(trace):
    """What `replay` writes to its standard error before it prints its address."""
    command = [sys.executable, "-m", "tfraft", "replay", str(trace), "--dashboard", unused_address()]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        first_line = process.stdout.readline()
        process.kill()
        assert "http://" in first_line
        return process.stderr.read()


async def expect_to_play(trace):
    async with trace_server(trace) as panel, browsing(panel.url, "trace-file") as page:
        await expect(page.locator("#caption")).to_contain_text(FIRST_CAPTION)


def test_trace_whose_last_line_is_still_being_written_plays(tmp_path):
    trace = tmp_path / "demo.trace"
    trace.write_bytes(STORY.read_bytes()[:-10])
    run(expect_to_play(trace), limit_s=LIMIT_S)


def test_replay_gives_no_warning_for_a_small_trace():
    assert warning_of_replay(STORY) == ""


@needs_unix("the advice uses head")
def test_commands_in_the_warning_of_replay_play_the_beginning_of_a_large_trace(large_trace, tmp_path):
    warning, _, copy, play = warning_of_replay(large_trace).splitlines()
    assert "too large" in warning
    subprocess.run(["sh", "-c", copy], cwd=tmp_path, check=True)
    run(expect_to_play(tmp_path / play.removeprefix("  tf-raft replay ")), limit_s=LIMIT_S)


def test_page_says_what_to_do_with_a_file_that_is_too_large(large_trace):
    async def story():
        async with trace_server(STORY) as panel, browsing(panel.url, "large-trace") as page:
            await page.get_by_role("button", name="Stories").click()
            await page.get_by_label("Trace file").set_input_files(large_trace)
            # The browser first reads all 559 MB. On a busy machine, that outlasts the usual wait for an element.
            await expect(page.get_by_role("dialog")).to_contain_text("too large", timeout=LIMIT_S * 1000)
            await expect(page.get_by_role("dialog").locator("code")).to_contain_text("head -c 50000000 FILE")

    run(story(), limit_s=LIMIT_S)


def test_page_calls_an_empty_file_empty(tmp_path):
    async def story():
        async with trace_server(STORY) as panel, browsing(panel.url, "empty-trace") as page:
            await page.get_by_role("button", name="Stories").click()
            await page.get_by_label("Trace file").set_input_files(tmp_path / "empty.trace")
            await expect(page.get_by_role("dialog")).to_contain_text("This file is empty.")

    (tmp_path / "empty.trace").touch()
    run(story(), limit_s=LIMIT_S)


def test_file_chooser_offers_the_traces_of_the_manual():
    async def story():
        async with trace_server(STORY) as panel, browsing(panel.url, "trace-chooser") as page:
            await page.get_by_role("button", name="Stories").click()
            accepted = await page.get_by_label("Trace file").get_attribute("accept")
            assert ".trace" in accepted.split(",")

    run(story(), limit_s=LIMIT_S)


def test_tab_operate_shows_no_figures_of_the_live_cluster_while_a_trace_is_open():
    async def story():
        async with dashboard() as (_, url), browsing(f"{url}#operate", "trace-operate", site=url) as page:
            figures = page.locator("#operate .figures")
            await expect(figures).to_be_visible()
            await page.evaluate(DROP, STORY.read_text("utf-8"))
            await expect(page.get_by_text("A recorded trace has no figures")).to_be_visible()
            await expect(figures).to_be_hidden()
            await page.get_by_role("button", name="Show the live cluster").click()
            await expect(figures).to_be_visible()

    run(story(), limit_s=LIMIT_S)
