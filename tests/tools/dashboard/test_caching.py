"""HTTP caching: after an upgrade, a browser must neither mix modules of two versions, nor show an old response."""

import re
from contextlib import asynccontextmanager

import pytest

from tests.support.cluster_lab import QuickCluster, run
from tests.support.systems import TAKES_SECONDS
from tests.tools.dashboard.browser import Browser
from tfraft.tools.dashboard.page_server import Dashboard

pytestmark = TAKES_SECONDS


@asynccontextmanager
async def dashboard():
    cluster = QuickCluster(1)
    async with Dashboard(cluster, "127.0.0.1:0") as panel, cluster:
        yield Browser(panel.url)


async def answer_to(path, **headers):
    async with dashboard() as browser:
        return await browser.get(path, **headers)


@pytest.mark.parametrize("path", ["/app.js", "/view/page.js", "/style/base.css", "/stories/index.json", "/index.html"])
def test_page_files_are_revalidated_each_time(path):
    answer = run(answer_to(path))
    assert (answer.status, answer.headers.get("cache-control")) == (200, "no-cache")


@pytest.mark.parametrize(
    "path",
    ["/", "/v1/status", "/v1/trace", "/openapi.json", "/livez", "/readyz", "/metrics", "/nothing", "/v1/nothing"],
)
def test_api_responses_are_not_cached(path):
    assert run(answer_to(path)).headers.get("cache-control") == "no-store"


def test_refusals_are_not_cached():
    answer = run(answer_to("/", Host="elsewhere.example"))
    assert (answer.status, answer.headers.get("cache-control")) == (421, "no-store")


async def test_page_loads_modules_from_urls_with_the_current_version():
    async with dashboard() as browser:
        page = (await browser.get("/")).body.decode()
        loaded = re.findall(r'(?:href|src)="([^"]+)"', page)
        assert {re.sub(r"^static/[0-9a-f]{16}/", "", path) for path in loaded} >= {"app.js", "style/base.css"}
        for path in loaded:
            assert re.match(r"static/[0-9a-f]{16}/", path)
            answer = await browser.get(f"/{path}")
            assert (answer.status, "immutable" in answer.headers["cache-control"]) == (200, True)


def test_changed_module_changes_the_version(tmp_path, monkeypatch):
    from tfraft.tools.dashboard import page_files

    monkeypatch.setattr(page_files, "STATIC", tmp_path)
    versions = set()
    for content in ("one", "two"):  # Of the same size, and possibly written within the same second.
        tmp_path.joinpath("app.js").write_text(content, encoding="utf-8")
        versions.add(page_files.version.__wrapped__())
    assert len(versions) == 2
