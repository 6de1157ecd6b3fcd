"""A real browser for a test. Errors in its console, and requests to other servers, fail the test."""

from __future__ import annotations

import asyncio
import os
import shutil
import sys
from collections.abc import AsyncIterator, Coroutine
from contextlib import asynccontextmanager
from typing import Any, Final

from playwright.async_api import Browser, HttpCredentials, Page, Playwright, async_playwright, expect

from tests.support.programs import do_without
from tests.support.project import ROOT
from tests.support.recorder import run_on

PICTURES: Final = ROOT / "build" / "screenshots"
DEADLINE_MS: Final = 25_000
DESK: Final = (1280, 800)
PHONE: Final = (360, 740)
QUIET: Final = (
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-gpu",
    "--disable-quic",
    "--disable-sync",
    "--no-first-run",
)
"""Disables the network requests of Chromium at startup, such as those for updates."""


expect.set_options(timeout=DEADLINE_MS)


def find_chromium() -> str:
    """The path of Chromium. Without it, the tests are skipped, but fail on CI."""
    # The whole browser loads its address bar for each profile, which takes two seconds. The shell has the same engine.
    found = map(shutil.which, ("chromium-headless-shell", "chromium", "chromium-browser", "google-chrome"))
    program = next(filter(None, found), None)
    if program is None:
        do_without("NOT TRIED IN A BROWSER: there is no chromium here. On Debian: apt-get install chromium")
    return program


class Chromium:
    """A browser, and the event loop of its tests. The first test starts both."""

    def __init__(self) -> None:
        self._runner: asyncio.Runner | None = None
        self._playwright: Playwright | None = None
        self._browser: Browser | None = None

    @property
    def browser(self) -> Browser:
        """The browser; it is there while a test runs."""
        assert self._browser is not None, "run the test with `run` of this file"
        return self._browser

    def run(self, story: Coroutine[Any, Any, None], limit_s: float) -> None:
        """Run a test."""
        try:
            if self._runner is None:
                program = find_chromium()
                self._runner = asyncio.Runner()
                self._runner.run(self._start(program))
            run_on(self._runner, story, limit_s)
        finally:
            story.close()

    def close(self) -> None:
        """End the browser, if a test has started it."""
        if self._runner is not None:
            self._runner.run(self._end())
            self._runner.close()
            self._runner = None

    async def _start(self, program: str) -> None:
        self._playwright = await async_playwright().start()
        self._browser = await self._playwright.chromium.launch(executable_path=program, args=list(QUIET))

    async def _end(self) -> None:
        if self._browser is not None:
            await self._browser.close()
        if self._playwright is not None:
            await self._playwright.stop()
        self._browser = self._playwright = None


CHROMIUM: Final = Chromium()
"""The browser of this process. The tests of a module share it, because its start takes as long as a short test."""
run: Final = CHROMIUM.run


@asynccontextmanager
async def browsing(
    url: str,
    name: str,
    size: tuple[int, int] = DESK,
    *,
    dark: bool = False,
    may_complain: bool = False,
    login: HttpCredentials | None = None,
    site: str = "",
) -> AsyncIterator[Page]:
    """The page at `url`; a final screenshot is stored as build/screenshots/`name`.png.

    The page may load only resources below `site`, or below `url` by default."""
    complaints: list[str] = []
    # The storage, the cache and the windows of a profile are its own, and are removed with it.
    profile = await CHROMIUM.browser.new_context(
        viewport={"width": size[0], "height": size[1]},
        color_scheme="dark" if dark else "light",
        http_credentials=login,
    )
    page = await profile.new_page()
    page.set_default_timeout(DEADLINE_MS)
    page.on("pageerror", lambda error: complaints.append(str(error)))
    page.on("console", lambda said: complaints.append(said.text) if said.type == "error" else None)
    page.on("request", lambda asked: None if is_ours(asked.url, site or url) else complaints.append(asked.url))
    try:
        await page.goto(url)
        yield page
    finally:
        await take_picture(page, name)
        await profile.close()
    assert may_complain or not complaints, complaints


def is_ours(asked: str, url: str) -> bool:
    """Whether the URL belongs to the dashboard or the page itself."""
    return asked.startswith((url, "blob:", "data:"))


async def take_picture(page: Page, name: str) -> None:
    """Store a screenshot of the page if the test is failing, or if the variable SCREENSHOTS is set."""
    if sys.exception() is None and not os.environ.get("SCREENSHOTS"):
        return
    PICTURES.mkdir(parents=True, exist_ok=True)
    await page.screenshot(path=PICTURES / f"{name}.png")
