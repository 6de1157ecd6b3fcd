"""The page of the course recovers while Python loads, shows its results, and says what happens to the code.

The stories use only what all engines offer, see `engines.py`.
"""

from functools import partial
from http.server import ThreadingHTTPServer
from threading import Event, Thread

import pytest
from playwright.async_api import expect

from tests.learn.course.solutions import changed
from tests.tools.dashboard.chromium import PHONE, browsing, run
from tests.tools.dashboard.engines import visit, wait_for
from tests.tools.dashboard.test_course import CHECK_MS, LIMIT_S, SOLUTION, VOTES, packed, write
from tests.tools.dashboard.test_course_verdicts import WRONG
from tests.tools.dashboard.test_no_lost_code import click
from tests.tools.dashboard.test_storage import editor, first_tab
from website.build import SiteFiles

pytestmark = [pytest.mark.slow, pytest.mark.process, pytest.mark.timeout(1200)]

in_two_engines = pytest.mark.parametrize("engine", ["chromium", "firefox"])

UPLOAD = """(code) => {
    const chosen = new DataTransfer();
    chosen.items.add(Object.assign(new File([], "mine.py"), { text: async () => code }));
    const input = document.getElementById("file");
    input.files = chosen.files;
    input.dispatchEvent(new Event("change"));
}"""
IS_IN_VIEW = """async (selector) => {
    for (let frame = 0; frame < 3; frame++) await new Promise(requestAnimationFrame);
    const element = document.querySelector(selector);
    const { left, top, height } = element.getBoundingClientRect();
    return element.contains(document.elementFromPoint(left + 5, top + height / 2));
}"""
WAIT_FOR_REPLAY = """async () => {
    const frame = document.getElementById("replay");
    const { URL, readyState } = frame.contentDocument;
    if (URL === "about:blank" || readyState !== "complete") await new Promise((done) => (frame.onload = done));
}"""
TWO_MISTAKES = changed("election", "me.current_term += 1", "me.current_term += 0").replace(VOTES, "True")


class Network:
    """Serves the site under any first folder. Requests for the file `ending` fail or wait until `is_back` is set."""

    def __init__(self):
        self.url = ""
        self.ending = "no file"
        self.waits = False
        self.is_back = Event()


class UnreliableFiles(SiteFiles):
    def __init__(self, *arguments, network, directory):
        self.network = network
        super().__init__(*arguments, directory=directory)

    def translate_path(self, path):
        return super().translate_path(path.split("/", 2)[-1])

    def do_GET(self):
        if self.path.endswith(self.network.ending) and not self.network.is_back.is_set():
            if not self.network.waits:
                return self.send_error(503)
            self.network.is_back.wait(LIMIT_S)
        return super().do_GET()


@pytest.fixture
def network(site_folder):
    network = Network()
    files = partial(UnreliableFiles, network=network, directory=site_folder)
    with ThreadingHTTPServer(("127.0.0.1", 0), files) as server:
        server.handle_error = lambda *_: None  # The page ends its other downloads when one fails.
        network.url = f"http://127.0.0.1:{server.server_port}"
        thread = Thread(target=server.serve_forever)
        thread.start()
        try:
            yield network
        finally:
            network.is_back.set()
            server.shutdown()
            thread.join()


async def upload(page, code):
    await wait_for(page, "[data-step][aria-pressed=true]")
    await page.evaluate(UPLOAD, code)


async def check(page, code, status):
    await upload(page, code)
    await page.click("#check")
    await wait_for(page, "#status", status)


async def text_of(page, selector):
    return await page.evaluate("(selector) => document.querySelector(selector)?.innerText", selector)


@in_two_engines
@pytest.mark.parametrize("file", ["packages.zip", "checks.py", "sandbox.html"])
def test_file_that_fails_is_reported_and_check_loads_it_again(network, engine, file):
    network.ending = file

    async def story(page):
        await wait_for(page, "#status", "Press Check to try again")
        network.is_back.set()
        await check(page, SOLUTION, "Everything passed")

    visit(engine, network.url, "site/learn/", story, "course-retry", may_complain=True)


def test_download_that_stalls_ends_the_check_with_a_message(site):
    async def story():
        async with first_tab(site) as page:
            await page.clock.install()
            await page.reload()
            await click(page, "Check")
            await page.clock.fast_forward(20_000)
            await expect(page.locator("#status")).to_contain_text("stopped arriving")
            await expect(page.locator("#check")).to_have_text("Check")

    run(story(), LIMIT_S)


def test_python_loads_again_when_the_browser_is_back_online(network):
    network.ending = "packages.zip"

    async def story():
        async with browsing(f"{network.url}/site/learn/", "course-online", may_complain=True) as page:
            await expect(page.locator("#status")).to_contain_text("did not load")
            await page.context.set_offline(True)
            network.is_back.set()
            await page.context.set_offline(False)
            await expect(page.locator("#status")).to_have_text("Python is ready.", timeout=CHECK_MS)

    run(story(), LIMIT_S)


@in_two_engines
def test_check_and_stop_while_python_loads_leave_no_bar_and_keep_the_earlier_code(network, engine):
    network.ending = "packages.zip"
    network.waits = True

    async def story(page):
        await upload(page, "# my election")
        await page.click("[data-step=persistence]")
        await page.click("#check")
        await page.click("#check")
        network.is_back.set()
        await wait_for(page, "#progress[hidden]")
        await wait_for(page, ".cm-content", "def ")
        await page.type(".cm-content", " ")
        stored = await page.evaluate("() => localStorage[`tf-raft learn ${location.pathname}persistence/code`]")
        assert "# my election" in stored

    visit(engine, network.url, "site/learn/", story, "course-stop")


@in_two_engines
def test_status_names_the_failure_that_is_explained(site, engine):
    async def story(page):
        await check(page, TWO_MISTAKES, "checks failed")
        title = (await text_of(page, "#explanation p")).partition("“")[2].partition("”")[0]
        assert (await text_of(page, "#status")).endswith(f"is for “{title}”.")

    visit(engine, site, "learn/", story, "course-several")


@in_two_engines
def test_failed_checks_add_nothing_to_the_history(site, engine):
    async def story(page):
        before = await page.evaluate("() => history.length")
        for number in range(3):
            await check(page, f"{WRONG}# {number}", "failed")
            await page.evaluate(WAIT_FOR_REPLAY)
        assert await page.evaluate("() => history.length") == before

    visit(engine, site, "learn/", story, "course-history")


@in_two_engines
@pytest.mark.parametrize("size", [(1280, 600), PHONE])
def test_pass_and_its_download_are_in_view_with_all_hints_open(site, engine, size):
    async def story(page):
        await page.set_viewport_size({"width": size[0], "height": size[1]})
        await upload(page, SOLUTION)
        for _ in range(6):
            await page.click("#hint")
        await check(page, SOLUTION, "Everything passed")
        assert await page.evaluate(IS_IN_VIEW, "#status")
        assert await page.evaluate(IS_IN_VIEW, "#download-passed")

    visit(engine, site, "learn/", story, f"course-passed-{size[0]}")


def test_copied_link_is_confirmed_in_view_on_a_phone(site):
    async def story():
        async with first_tab(site) as page:
            await page.set_viewport_size({"width": PHONE[0], "height": PHONE[1]})
            await page.context.grant_permissions(["clipboard-write"])
            await click(page, "Copy link")
            await expect(page.get_by_text("is copied")).to_be_in_viewport(ratio=0.9)

    run(story(), LIMIT_S)


@in_two_engines
def test_course_opens_at_the_step_where_it_was_left(site, engine):
    async def story(page):
        await wait_for(page, "#summary", "log:")
        await page.goto(f"{site}/museum/")
        await page.goto(f"{site}/learn/")
        await wait_for(page, "#summary", ":")
        assert (await text_of(page, "#summary")).lower().startswith("log:")

    visit(engine, site, "learn/#step=log", story, "course-return")


@in_two_engines
def test_link_that_is_cut_off_is_reported(site, engine):
    link = f"#step=election&code={packed(SOLUTION)}"

    async def story(page):
        for length in (9, 17, 20, 21, 100, 101, 102, 103, len(link) - 2):
            await page.goto(f"{site}/museum/")
            await page.goto(f"{site}/learn/{link[:length]}")
            await wait_for(page, "#summary", ":")
            assert "cut off" in await text_of(page, "#work"), length

    visit(engine, site, "museum/", story, "course-cut-link")


def test_whole_replay_is_in_sight_beside_the_open_task(site):
    async def story(page):
        await check(page, TWO_MISTAKES, "failed")
        await page.evaluate(WAIT_FOR_REPLAY)
        await page.locator("#replay").evaluate("(frame) => frame.scrollIntoView()")
        await expect(page.locator("#replay")).to_be_in_viewport(ratio=0.99)
        for part in ("#picture", "#logs", "#playback"):
            await expect(page.frame_locator("#replay").locator(part)).to_be_in_viewport(ratio=0.99)

    visit("chromium", site, "learn/", story, "course-replay")


@in_two_engines
def test_code_that_cannot_run_has_no_replay(site, engine):
    async def story(page):
        await check(page, "def (", "cannot run")
        assert await page.evaluate("() => document.querySelector('#replay:not([hidden])')") is None

    visit(engine, site, "learn/", story, "course-syntax")


@pytest.mark.parametrize(("answer", "promise"), [("true", "has agreed to keep"), ("false", "may delete it")])
def test_page_promises_only_the_storage_that_the_browser_grants(site, answer, promise):
    script = f"navigator.storage.persist = async () => ((window.hasAsked = true), {answer})"

    async def story():
        async with first_tab(site, script=script) as page:
            await write(page, "# mine")
            await page.wait_for_function("() => window.hasAsked")
            await expect(page.get_by_text(promise)).to_be_visible()

    run(story(), LIMIT_S)


@in_two_engines
def test_two_sites_of_one_origin_share_no_code(network, engine):
    async def story(page):
        await upload(page, "# of the first site")
        await page.goto(f"{network.url}/second/learn/")
        await wait_for(page, ".cm-content", "def on_election_timeout")
        await upload(page, "# of the second site")
        await page.goto(f"{network.url}/first/learn/")
        await wait_for(page, ".cm-content", "# of the first site")

    visit(engine, network.url, "first/learn/", story, "course-two-sites")


def test_code_of_an_earlier_release_stays_for_the_second_site(network):
    async def story():
        async with first_tab(network.url, "first/learn/") as page:
            await page.evaluate("""localStorage["tf-raft learn"] = '{"election": {"code": "# old"}}'""")
            await page.reload()
            await write(page, "# new")
            await page.goto(f"{network.url}/second/learn/")
            await expect(editor(page)).to_have_text("# old")

    run(story(), LIMIT_S)


@pytest.mark.parametrize("button", ["Download", "Copy link"])
def test_placeholder_is_not_given_out_as_code(site, button):
    async def story():
        async with first_tab(site) as page:
            await upload(page, "# my election")
            await page.click("[data-step=persistence]")
            await expect(editor(page)).to_contain_text("when Python has started")
            await page.evaluate("URL.createObjectURL = null")  # A download would now raise an error.
            await click(page, button)
            await expect(page.locator("#note")).to_contain_text("This step has no code yet")

    run(story(), LIMIT_S)


def test_double_click_does_not_stop_the_check_that_it_starts(site):
    async def story():
        async with first_tab(site) as page:
            await expect(editor(page)).not_to_be_empty()
            await page.locator("#check").dblclick()
            await expect(page.locator("#check")).to_have_text("Stop")

    run(story(), LIMIT_S)
