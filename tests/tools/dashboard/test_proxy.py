"""The pages behind a proxy that has HTTPS outside, and keeps its own name in Host, as Codespaces does."""

import asyncio
import re
import shlex
import socket
import ssl
import subprocess
import sys
from contextlib import asynccontextmanager, contextmanager, suppress
from urllib.parse import urlsplit

import psutil
import pytest
from playwright.async_api import expect

from tests.support import recorder
from tests.support.certificates import of_server
from tests.support.project import ROOT, SOURCE
from tests.tools.dashboard.browser import Browser
from tests.tools.dashboard.chromium import CHROMIUM, browsing, run, take_picture
from tests.tools.dashboard.test_lesson_workers import wait_for_lesson
from tests.tools.dashboard.test_page import LIMIT_S, dashboard, leader_in
from tfraft.cli.options import checked_hosts
from tfraft.errors import SettingError
from tfraft.learn.course.syllabus import NODE

pytestmark = [pytest.mark.process, pytest.mark.slow]

NAME = "proxy.localhost"
"""Browsers resolve this name to loopback, but tf-raft does not know it."""
OF_A_BROWSER = "text/html,application/xhtml+xml,*/*;q=0.8"
TF_RAFT = [sys.executable, "-m", "tfraft"]
NO_CLIENTS = {"TFRAFT_RESP_PORT": "off", "TFRAFT_PYTHON_PORT": "off"}


@contextmanager
def serving(command, folder):
    """The first URL that the command prints."""
    pipe = subprocess.PIPE
    with subprocess.Popen(command, cwd=folder, stdin=pipe, stdout=pipe, stderr=subprocess.STDOUT, text=True) as process:
        try:
            printed = ""
            for line in process.stdout:
                printed += line
                if found := re.search(r"http://127\.0\.0\.1:\d+", line):
                    yield found[0]
                    return
            pytest.fail(f"the command has printed no URL:\n{printed}")
        finally:
            for child in psutil.Process(process.pid).children(recursive=True):
                with suppress(psutil.NoSuchProcess):
                    child.kill()
            process.kill()


def unused_address():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return f"127.0.0.1:{listener.getsockname()[1]}"


async def copy(reader, writer):
    with suppress(OSError):
        while data := await reader.read(65536):
            writer.write(data)
            await writer.drain()
    writer.close()


@asynccontextmanager
async def page_behind_proxy(url, folder):
    """A page of the browser, and the address of a proxy for `url`."""

    async def relay(reader, writer):
        inner_reader, inner_writer = await asyncio.open_connection("127.0.0.1", urlsplit(url).port)
        await asyncio.gather(copy(reader, inner_writer), copy(inner_reader, writer))

    of_server(folder, "proxy", [NAME])
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(folder / "proxy.crt", folder / "proxy.key")
    proxy = await asyncio.start_server(relay, "127.0.0.1", 0, ssl=tls)
    profile = await CHROMIUM.browser.new_context(ignore_https_errors=True)
    try:
        yield await profile.new_page(), f"https://{NAME}:{proxy.sockets[0].getsockname()[1]}"
    finally:
        await profile.close()
        proxy.close()


async def printed_remedy(url, kind):
    """The words of the remedy on the page of the refusal."""
    refusal = await Browser(url).get("/", Host=NAME, Accept=OF_A_BROWSER)
    return shlex.split(re.search(f'<pre id="{kind}">(.*)</pre>', refusal.body.decode())[1])


@pytest.mark.parametrize("kind", ["option", "make"])
def test_printed_remedy_leads_to_a_lesson_and_to_an_action_on_the_dashboard(kind, tmp_path, monkeypatch):
    for name, value in NO_CLIENTS.items():
        monkeypatch.setenv(name, value)
    remedy = []

    async def read_remedy(url):
        async with page_behind_proxy(url, tmp_path) as (page, outside):
            for path in ("/", "/learn/"):
                assert (await page.goto(outside + path)).status == 421
                await expect(page.get_by_role("heading")).to_have_text("This host name is not allowed yet")
            await take_picture(page, "unknown-host")
            remedy.extend(shlex.split(await page.locator(f"#{kind}").inner_text()))

    async def use_pages(url):
        async with page_behind_proxy(url, tmp_path) as (page, outside):
            await page.goto(f"{outside}/learn")
            await wait_for_lesson(page)
            await page.get_by_role("link", name="Your cluster").click()
            await expect(leader_in(page)).to_be_visible()
            await page.get_by_role("button", name="Kill the leader").click()
            await expect(page.locator(".node[data-role=down]")).to_have_count(1)
            await expect(page.get_by_role("link", name="New to Raft?")).to_have_js_property("href", f"{outside}/learn/")
        assert (await Browser(url).get("/learn/", Host="other.example")).status == 421

    with serving([*TF_RAFT, "start"], tmp_path) as url:
        run(read_remedy(url), LIMIT_S)
    if kind == "make":
        monkeypatch.setenv("MAKEFLAGS", "")
        # The test must not install anything into the environment that it runs in.
        command = [*remedy, f"MAKE_PY=exec {sys.executable} -m tfraft", "--directory", str(ROOT)]
    else:
        command = [*TF_RAFT, "start", *remedy]
    with serving(command, tmp_path) as url:
        run(use_pages(url), LIMIT_S)


@pytest.mark.parametrize(
    "words",
    [
        "serve --id n1 --data-dir data --founders {address} --listen {address} --resp-listen off",
        "replay story.trace",
        "learn run",
        "learn debug node --scene figure-8",
        "learn check election --replay",
    ],
    ids=lambda words: " ".join(words.split()[:2]),
)
def test_printed_option_works_for_each_command_that_serves_a_page(words, tmp_path):
    (tmp_path / "story.trace").write_bytes((SOURCE / "tools/dashboard/static/stories/split_vote.jsonl").read_bytes())
    if "node" in words:
        (tmp_path / "node.py").write_text(NODE.answer, encoding="utf-8")
    if "election" in words:
        subprocess.run([*TF_RAFT, "learn", "new", "election"], cwd=tmp_path, check=True, capture_output=True)

    async def story():
        async with dashboard(1) as (_, url):
            option = await printed_remedy(url, "option")
        command = [*TF_RAFT, *words.format(address=unused_address()).split(), *option]
        with serving(command, tmp_path) as url:
            assert [(await Browser(url).get("/", Host=host)).status for host in (NAME, "other.example")] == [200, 421]

    recorder.run(story(), limit_s=LIMIT_S)


def test_lesson_asks_for_its_output_in_the_way_that_the_proxy_of_jupyter_streams(lessons_url):
    async def story():
        async with browsing("about:blank", "lesson-accept", may_complain=True) as page:
            async with page.expect_request("**/workers/*") as request:
                await page.goto(f"{lessons_url}/")
            assert await (await request.value).header_value("Accept") == "text/event-stream"

    run(story(), LIMIT_S)


def test_lesson_names_the_option_if_the_proxy_hides_its_name_in_host(lessons_url):
    async def as_proxy(route):
        headers = {**route.request.headers, "origin": f"https://{NAME}"}
        await route.fulfill(response=await route.fetch(headers=headers))

    async def story():
        async with browsing("about:blank", "lesson-refused", may_complain=True) as page:
            await page.route("**/workers/*", as_proxy)
            await page.goto(f"{lessons_url}/")
            await expect(page.locator(".ended")).to_contain_text("--http-hosts NAME")

    run(story(), LIMIT_S)


@pytest.mark.parametrize("accept", ["*/*", "application/json", "text/html, image/gif, image/jpeg, */*; q=0.2"])
def test_program_gets_the_refusal_as_json(accept):
    async def story():
        async with dashboard(1) as (_, url):
            refusal = await Browser(url).get("/", Host=NAME, Accept=accept)
            assert (refusal.status, refusal.document["type"]) == (421, "urn:tf-raft:this-host-name-is-not-allowed")

    recorder.run(story())


@pytest.mark.parametrize("host", ["<b>", "a;b", "$(a)", "-a"])
def test_remedy_repeats_only_a_plain_host_name(host):
    async def story():
        async with dashboard(1) as (_, url):
            refusal = await Browser(url).get("/", Host=host, Accept=OF_A_BROWSER)
            assert b'<pre id="option">--http-hosts NAME</pre>' in refusal.body

    recorder.run(story())


@pytest.mark.parametrize("text", ["https://raft.example", "raft.example:443", "*", "a,,b"])
def test_option_refuses_what_is_no_host_name(text):
    with pytest.raises(SettingError, match="takes host names"):
        checked_hosts(text)
