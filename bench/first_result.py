"""`python -m bench.first_result [FOLDER]`: how long a new visitor of the site waits for a result.

It needs Chromium, and the site in FOLDER, by default `build/site`. The files come over the loopback interface, so add
the time that your network needs for the download.
"""

import sys
import time
from functools import partial
from http.server import ThreadingHTTPServer
from shutil import which
from threading import Thread

from playwright.sync_api import Page, sync_playwright

from tests.tools.dashboard.chromium import QUIET
from website.build import SiteFiles

PATIENCE_MS = 60_000


def command(page: Page) -> None:
    """The first write of the live cluster is answered."""
    page.locator("#client textarea").fill("SET greeting hello")
    page.keyboard.press("Enter")
    page.locator("#client output", has_text="OK").wait_for()


def experiment(page: Page) -> None:
    """The first experiment of the introduction has reached its first stop."""
    for label in ("Next ›", "Send the order ›"):
        page.get_by_role("button", name=label, exact=True).click()
    page.locator("#subtitles .stop p").wait_for()


def check(page: Page) -> None:
    """The starter file of the course is checked."""
    page.locator(".cm-content").press("Control+Enter")
    page.locator("#status", has_text="Write the code").wait_for()


def main(folder: str) -> None:
    """Print the time for each part of the site, with an empty cache."""
    server = ThreadingHTTPServer(("127.0.0.1", 0), partial(SiteFiles, directory=folder))
    Thread(target=server.serve_forever, daemon=True).start()
    with server, sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=which("chromium"), args=list(QUIET))
        for address, result in (("#cluster", command), ("#introduction", experiment), ("learn/", check)):
            with browser.new_page() as page:
                page.set_default_timeout(PATIENCE_MS)
                began = time.monotonic()
                page.goto(f"http://127.0.0.1:{server.server_port}/{address}")
                result(page)
                print(f"{time.monotonic() - began:5.1f} s  {result.__doc__}")
        server.shutdown()


if __name__ == "__main__":
    main(sys.argv[1] if sys.argv[1:] else "build/site")
