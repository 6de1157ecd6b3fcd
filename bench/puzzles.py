"""`python -m bench.puzzles [FOLDER]`: how long the page of the puzzles takes for its list, and for a click.

It needs Chromium, and the site in FOLDER, by default `build/site`. A click is timed until the new picture is there.
"""

import sys
import time
from functools import partial
from http.server import ThreadingHTTPServer
from random import Random
from shutil import which
from statistics import median
from threading import Thread

from playwright.sync_api import Page, sync_playwright

from tests.tools.dashboard.chromium import QUIET
from website.build import SiteFiles

PATIENCE_MS = 60_000
MOVES = 60
TIMED_MOVES = 10
GAMES = ("example=free_play", "bug=a-change-needs-no-entry-of-the-term", "bug=a-vote-that-comes-twice-counts-twice")
VERBS = ("deliver", "timeout", "propose", "query")
"""These moves make the servers work most."""
CLICK = """(line) => new Promise((done) => {
    const board = document.getElementById("board");
    const began = performance.now();
    new MutationObserver(() => board.ariaBusy === "false" && done(performance.now() - began))
        .observe(board, { attributeFilter: ["aria-busy"] });
    document.querySelector(`[data-line="${line}"]`).click();
})"""


def click_times_ms(page: Page) -> list[float]:
    """The times of the last moves of a random game."""
    chance = Random(1)
    times = []
    page.locator("#board[aria-busy=false] [data-line]").first.wait_for()
    for _ in range(MOVES):
        lines = page.locator("[data-line]").evaluate_all("(buttons) => buttons.map((one) => one.dataset.line)")
        verb = chance.choice([verb for verb in VERBS if any(line.startswith(verb) for line in lines)])
        times.append(page.evaluate(CLICK, chance.choice([line for line in lines if line.startswith(verb)])))
    return times[-TIMED_MOVES:]


def main(folder: str) -> None:
    """Print the times, beginning with an empty cache."""
    server = ThreadingHTTPServer(("127.0.0.1", 0), partial(SiteFiles, directory=folder))
    Thread(target=server.serve_forever, daemon=True).start()
    url = f"http://127.0.0.1:{server.server_port}/live/puzzles.html"
    with server, sync_playwright() as playwright:
        page = playwright.chromium.launch(executable_path=which("chromium"), args=list(QUIET)).new_page()
        page.set_default_timeout(PATIENCE_MS)
        began = time.monotonic()
        page.goto(url)
        page.locator("#puzzles a").first.wait_for()
        print(f"{time.monotonic() - began:5.1f} s   the list is shown")
        page.locator(".progress").wait_for(state="detached")
        print(f"{time.monotonic() - began:5.1f} s   Python has loaded")
        for game in GAMES:
            page.goto(f"{url}#{game}")
            page.locator("#board:visible").wait_for()
            times = click_times_ms(page)
            print(f"{median(times):5.0f} ms  a click near move {MOVES}, at most {max(times):.0f} ms: {game}")
        server.shutdown()


if __name__ == "__main__":
    main(sys.argv[1] if sys.argv[1:] else "build/site")
