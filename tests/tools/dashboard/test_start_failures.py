"""A page that cannot start says why."""

import pytest
from playwright.async_api import expect

from tests.tools.dashboard.chromium import browsing, run
from tests.tools.dashboard.test_site import of_the_built_site
from tfraft import MemoryCluster
from tfraft.learn.lessons.dashboard import DashboardWithLessons

pytestmark = [pytest.mark.process, pytest.mark.ci]

LIMIT_S = 200.0
WORKER = "**/workers/*"
SILENT_WORKER = "window.tfraftWorker = new MessageChannel().port1"


def check_notice(url, pattern, response, notice):
    """Open a page on which the requests that match `pattern` get this response."""

    async def story():
        async with browsing("about:blank", "start-failure", may_complain=True) as page:
            await page.route(pattern, lambda route: route.fulfill(**response))
            await page.goto(url)
            await expect(page.get_by_text(notice)).to_be_visible()

    run(story(), LIMIT_S)


@pytest.mark.parametrize(
    ("pattern", "response", "notice"),
    [
        (WORKER, {"status": 502}, "status 502"),
        (WORKER, {"body": ""}, "tf-raft does not answer"),
        (WORKER, {"body": '{"failed": "MemoryError"}\n'}, "could not start in this browser: MemoryError"),
        ("**/lab.js", {"status": 404}, "or a file that it needs, did not load"),
    ],
    ids=["refused", "closed", "failed", "missing-file"],
)
def test_lesson_says_why_it_cannot_start(lessons_url, pattern, response, notice):
    check_notice(f"{lessons_url}/", pattern, response, notice)


def test_dashboard_reports_a_script_that_the_browser_cannot_parse(lessons_url):
    script = {"body": "newer syntax", "content_type": "text/javascript"}
    check_notice(lessons_url.removesuffix("learn"), "**/world.js", script, "The browser may be too old")


@of_the_built_site
def test_site_reports_that_its_python_is_missing(site):
    check_notice(f"{site}/", "**/worker.js", {"status": 404}, "the worker did not load")


@of_the_built_site
@pytest.mark.parametrize(
    ("file", "response"),
    [
        ("packages.zip", {"status": 503}),
        ("packages.zip", {"body": "<p>Log in to use this network.</p>"}),
        ("python_stdlib.zip", {"status": 503}),
        ("pyodide.asm.wasm.deflated", {"body": "cut off"}),
    ],
    ids=["packages", "other-content", "library", "damaged-python"],
)
def test_site_names_the_file_whose_download_has_failed(site, file, response):
    check_notice(f"{site}/", f"**/{file}", response, f"{file} did not load. Check your connection.")


def test_lesson_reports_a_worker_that_stays_silent(lessons_url):
    async def story():
        async with browsing("about:blank", "start-silent", may_complain=True) as page:
            await page.clock.install()
            await page.add_init_script(SILENT_WORKER)
            await page.goto(f"{lessons_url}/")
            await page.clock.fast_forward(20_000)
            await expect(page.get_by_text("has not answered for 20 seconds")).to_be_visible()

    run(story(), LIMIT_S)


def test_lesson_reports_that_its_process_cannot_start(monkeypatch, tmp_path):
    async def story():
        monkeypatch.setattr("sys.executable", str(tmp_path / "removed-python"))
        cluster = MemoryCluster(1)
        async with (
            DashboardWithLessons(cluster, "127.0.0.1:0") as dashboard,
            cluster,
            browsing(dashboard.lessons_url, "start-no-process", may_complain=True) as page,
        ):
            await expect(page.locator(".ended")).to_contain_text("cannot start a process")

    run(story(), LIMIT_S)
