"""The debugger of the course in a real browser."""

import asyncio
import re
import signal
import sys
from contextlib import asynccontextmanager

import pytest
from playwright.async_api import expect

from tests.learn.course.final.nodes import MISTAKES, PROGRESS_MISTAKES, SAFETY_MISTAKES, edited
from tests.learn.course.final.other_languages import GO, needs_go
from tests.tools.dashboard.accessibility import serious_faults
from tests.tools.dashboard.browser import Browser
from tests.tools.dashboard.chromium import browsing, run, take_picture
from tfraft.learn.course.syllabus import NODE

pytestmark = pytest.mark.process

LIMIT_S = 300.0
COMMITS = "if r.isMajority(copies) && r.termAt(index) == r.Term {\n"
PRINT = '\t\tfmt.Fprintln(os.Stderr, "entry", index, "of term", r.termAt(index), "has", copies, "copies")\n'
REQUEST = "def on_request(me, client, number, command):\n"


@asynccontextmanager
async def debugger(path, code, scene):
    path.write_text(code, encoding="utf-8")
    command = sys.executable, "-m", "tfraft", "learn", "debug", "node", path.name, "--scene", scene
    process = await asyncio.create_subprocess_exec(*command, cwd=path.parent, stdout=asyncio.subprocess.PIPE)
    try:
        yield re.search(r"http://127\.0\.0\.1\S+", (await process.stdout.readuntil(b"stops it")).decode())[0]
    finally:
        process.send_signal(signal.SIGTERM)
        await process.communicate()


async def press(page, key):
    await page.keyboard.press(key)
    await expect(page.locator("body")).to_have_attribute("aria-busy", "false")


@needs_go
def test_student_finds_and_repairs_the_mistake_of_figure_8_in_go(tmp_path):
    path, wrong = tmp_path / "node.go", edited(GO, COMMITS, "if r.isMajority(copies) {\n" + PRINT)

    async def story():
        async with debugger(path, wrong, "figure-8") as url, browsing(url, "debugger-repaired", (1440, 900)) as page:
            event, verdict = page.locator("#event"), page.locator("#verdict")
            await expect(event).to_contain_text(re.compile("s3 receives .*leader in term 4"))
            await page.locator("#server").get_by_role("button", name="s1").click()
            for _ in range(20):
                if "commits" not in await event.inner_text():
                    await press(page, "Shift+ArrowLeft")
            await expect(page.locator("#printed")).to_have_text("entry 2 of term 1 has 2 copies")
            await expect(page.locator("#server dt:text-is('commitIndex') + dd ins")).to_have_text("2")
            await take_picture(page, "debugger")
            assert await serious_faults(page) == []

            await press(page, "s")
            await expect(event).to_contain_text("s2 receives AppendEntries from s1")
            reply = page.locator("#in-flight li", has_text="s2 → s1")
            await reply.get_by_role("button", name="Drop").click()
            await expect(event).to_contain_text("a message from s2 to s1 is dropped")
            await expect(reply).to_have_count(0)
            await expect(verdict).to_contain_text("No guarantee is violated so far.")

            path.write_text(GO + "oops", encoding="utf-8")
            await press(page, "r")
            await expect(verdict).to_contain_text(re.compile(r"node\.go:\d+:\d+: syntax error"))
            path.write_text(GO, encoding="utf-8")
            await press(page, "r")
            await expect(event).to_contain_text("a message from s2 to s1 is dropped")
            await verdict.get_by_role("button", name="Back to the recorded run").click()
            await expect(verdict).to_have_text("This scene passes.")

    run(story(), LIMIT_S)


@pytest.mark.parametrize("size", [(1366, 657), (1440, 900)], ids=str)
def test_stall_opens_at_its_cause_with_its_repeats_folded_and_its_actions_and_picture_in_view(tmp_path, size):
    node = edited(NODE.answer, *PROGRESS_MISTAKES["a deposed leader has no timer"])

    async def story():
        async with debugger(tmp_path / "node.py", node, "only-one") as url, browsing(url, "stall-end", size) as page:
            event, fold = page.locator("#event"), page.locator("#rows .fold button").last
            await expect(event).to_contain_text(re.compile("s1 receives RequestVote.*follower in term"))
            await expect(page.locator("#picture svg")).to_be_in_viewport(ratio=1)
            await expect(page.locator("#actions")).to_be_in_viewport(ratio=1)
            assert await page.evaluate("document.documentElement.scrollHeight") == size[1]
            await take_picture(page, f"debugger-stall-{size[0]}")
            await page.get_by_role("button", name="no timer left").click()
            await expect(page.locator("#server")).to_contain_text("s1 has no timer")
            assert await serious_faults(page) == []

            await press(page, "End")
            await press(page, "ArrowLeft")
            await expect(page.locator("#rows [aria-current] + .fold")).to_have_count(1)
            await fold.click()
            await expect(fold).to_have_attribute("aria-expanded", "true")
            await fold.click()
            await expect(fold).to_have_attribute("aria-expanded", "false")

    run(story(), LIMIT_S)


def test_logs_open_at_the_entry_that_the_symptom_names(tmp_path):
    node = edited(NODE.answer, *SAFETY_MISTAKES["entries of old terms are committed by counting"])

    async def story():
        async with debugger(tmp_path / "node.py", node, "figure-8") as url, browsing(url, "named-entry") as page:
            await expect(page.locator("#verdict")).to_contain_text("without entry 2 ")
            await expect(page.locator("#logs [data-marked]")).to_have_text("2")

    run(story(), LIMIT_S)


def test_moves_survive_a_rerun_and_their_file_can_be_checked(tmp_path):
    path, wrong = tmp_path / "node.py", MISTAKES["two votes in a term"]

    async def check():
        command = sys.executable, "-m", "tfraft", "learn", "check", "node", "--moves", "moves.json"
        return await (await asyncio.create_subprocess_exec(*command, cwd=tmp_path)).wait()

    async def story():
        async with debugger(path, wrong, "a leader is elected") as url, browsing(url, "debugger-moves") as page:
            verdict, server = page.locator("#verdict"), page.locator("#server")
            await page.locator("#rows li", has_text="s3 starts").click()
            for name in ("s1", "s2"):
                await expect(page.locator("body")).to_have_attribute("aria-busy", "false")
                await server.get_by_role("button", name=name).click()
                await server.get_by_role("button", name="Fire election").click()
                await expect(page.locator("#event")).to_contain_text(f"{name} timer election")
            await page.get_by_role("button", name="Let 100 ms pass").click()
            await expect(verdict).to_contain_text("Symptom:")
            async with page.expect_download() as download:
                await page.get_by_role("button", name="Save moves").click()
            await (await download.value).save_as(tmp_path / "moves.json")
            assert await check() == 6

            path.write_text(wrong.replace('"election"', '"timeout"'), encoding="utf-8")
            await press(page, "r")
            await expect(verdict).to_contain_text("Move 1 of 3 (fire) is no longer possible")
            assert await check() == 2

            path.write_text(NODE.answer, encoding="utf-8")
            await press(page, "r")
            await expect(verdict).to_contain_text("No guarantee is violated so far.")
            await expect(page.locator("#event")).to_contain_text("100 ms have passed")
            assert await check() == 0

    run(story(), LIMIT_S)


@pytest.mark.parametrize(
    ("code", "text"),
    [
        ("1 / 0", "has raised ZeroDivisionError"),
        ("import time; time.sleep(600)", "on_request() on s1 has not returned in"),
        ("import os; os._exit(3)", "it has ended the process with exit code 3"),
    ],
)
def test_node_that_fails_after_a_move_is_reported_and_the_page_goes_on(tmp_path, code, text):
    node = edited(NODE.answer, REQUEST, f"{REQUEST}    if command[1] == 'x': {code}\n    print('<img src=x>')\n")

    async def story():
        async with (
            debugger(tmp_path / "node.py", node, "a leader is elected") as url,
            browsing(url, "debugger-phone", (390, 1800), may_complain="exit" in code) as page,
        ):
            for key in "xy":
                await page.locator("#rows li", has_text="s1 starts").click()
                await expect(page.locator("#event")).to_contain_text("s1 starts")
                await page.get_by_label("Key").fill(key)
                await page.get_by_role("button", name="Send to s1").click()
                await expect(page.locator(".banners")).to_contain_text(text if key == "x" else "No guarantee")
            await expect(page.locator("#printed")).to_have_text("<img src=x>")

    run(story(), LIMIT_S)


def test_page_goes_on_to_the_run_of_a_scene_that_fails(tmp_path):
    node = MISTAKES["the same with a no-op and small messages"].replace("previous + 2", "previous + 6")

    async def story():
        async with debugger(tmp_path / "node.py", node, "a leader is elected") as url, browsing(url, "runs") as page:
            await page.locator("#scene").select_option(label="an entry of an earlier term is on a majority (Figure 8)")
            await expect(page.locator("#rows [aria-current]")).to_have_attribute("data-mark", "first sign")
            await expect(page.locator("#run")).not_to_have_value("1")

    run(story(), LIMIT_S)


def test_only_the_page_can_ask_and_it_cannot_name_a_command(tmp_path):
    async def story():
        async with debugger(tmp_path / "node.py", NODE.answer, "a leader is elected") as url:
            browser, play = Browser(url), {"type": "play", "scene": "figure-8"}
            answers = [
                await browser.post("/v1/debugger", play),
                await browser.post("/v1/debugger", play | {"command": ["true"]}),
                await browser.post("/v1/debugger", play, **{"X-Tfraft-Token": ""}),
                await browser.post("/v1/debugger", play, Origin="http://other.example"),
                await browser.get("/", Host="other.example"),
            ]
            assert [answer.status for answer in answers] == [200, 400, 403, 403, 421]

    run(story(), LIMIT_S)
