"""The page of the puzzles in a browser. The tests use `tf-raft start`, unless the site makes a difference."""

import re
import subprocess
import sys

import pytest
from playwright.async_api import expect

from tests.learn.puzzles.solutions import SOLUTIONS, after
from tests.tools.dashboard.chromium import DESK, PHONE, browsing, run
from tests.tools.dashboard.engines import visit, wait_for
from tests.tools.dashboard.test_tab import LIMIT_S, START_MS
from tfraft.learn.puzzles.game import address_of
from tfraft.learn.puzzles.puzzle import PUZZLES
from tfraft.learn.scenes import shipped_scenes

pytestmark = [pytest.mark.slow, pytest.mark.process, pytest.mark.timeout(1200)]

FIRST, _, TWO_VOTES, _, ANY_LOG, *_ = PUZZLES
ELECTED = ["timeout s1", "deliver"]


@pytest.fixture(params=["start", "site"])
def folder_url(request):
    """The folder of the page, from `tf-raft start` and on the site."""
    if request.param == "start":
        return request.getfixturevalue("lessons_url")
    return f"{request.getfixturevalue('site')}/live"


@pytest.fixture
def on_page(lessons_url, request):
    """Runs `story(page)` at an address of the page."""

    def show(address, story, size=DESK):
        async def visit_page():
            url = f"{lessons_url}/puzzles.html{address}"
            async with browsing(url, request.node.originalname, size, site=lessons_url) as page:
                await page.locator("h1:visible").wait_for(timeout=START_MS)
                await story(page)

        run(visit_page(), LIMIT_S)

    return show


async def at_move(page, number):
    await expect(page.locator("#steps .hint")).to_have_text(re.compile(rf"Move {number}\b"), timeout=START_MS)


async def click(page, *lines):
    """Press the buttons of these lines, one after the other."""
    for line in lines:
        position = await page.locator("#steps .hint").inner_text()
        button = page.locator(f'[data-line="{line}"]')
        if not await button.is_visible():
            await page.locator(f'details:has([data-line="{line}"]) summary').click()
        await button.click()
        await at_move(page, int(position.split()[1]) + 1)


async def press(page, label):
    await page.get_by_role("button", name=label, exact=True).click()


async def is_on_screen(locator, size):
    box = await locator.bounding_box()
    return 0 <= box["x"] <= size[0] - box["width"] and 0 <= box["y"] <= size[1] - box["height"]


# --- Winning ---


def test_all_puzzles_are_won_by_clicks_and_marked_in_the_list(folder_url):
    async def story():
        async with browsing(f"{folder_url}/puzzles.html", "puzzles", site=folder_url) as page:
            await page.locator("#puzzles a").first.click()
            for bug, puzzle in PUZZLES.items():
                await expect(page.locator("#card:visible")).to_contain_text(puzzle.rule, timeout=START_MS)
                await click(page, *SOLUTIONS[bug])
                await expect(page.locator("[data-verdict=won]")).to_contain_text("With the rule, s")
                await page.locator("[data-verdict=won] a").click()
            await expect(page.locator("#puzzles [data-progress=won]:visible")).to_have_count(len(PUZZLES))

    run(story(), LIMIT_S)


@pytest.mark.parametrize("engine", ["firefox", "webkit"])
def test_puzzle_is_won_in_other_browsers(engine, folder_url):
    async def story(page):
        for number, line in enumerate(SOLUTIONS[TWO_VOTES]):
            await wait_for(page, "#board[aria-busy=false] #steps", f"Move {number}")
            await page.click(f'[data-line="{line}"]')
        await wait_for(page, "[data-verdict=won]", "s3 would have refused s2 at move 5")

    visit(engine, folder_url, f"puzzles.html#bug={TWO_VOTES}", story, "puzzle")


def test_six_moves_take_twelve_keys(on_page):
    async def story(page):
        for number, keys in enumerate(["1t", "2t", "3d", "3d", "1↓↓d", "2↓↓d"], 1):
            for key in keys:
                await page.keyboard.press(key.replace("↓", "ArrowDown"))
            await at_move(page, number)
        await expect(page.locator("[data-verdict=won]")).to_be_visible()

    on_page(f"#bug={TWO_VOTES}", story)


# --- Ways back ---


def test_game_continues_after_the_browser_has_gone_back(on_page):
    async def story(page):
        await page.locator(f'a[href="#bug={TWO_VOTES}"]').click()
        await click(page, *SOLUTIONS[TWO_VOTES][:5])
        await page.go_back()
        await page.locator("[data-progress=started]").click()
        await at_move(page, 5)

    on_page("", story)


def test_show_me_keeps_the_game_and_wins_nothing(on_page):
    async def story(page):
        await click(page, "crash s2")
        await press(page, "Show me")
        await at_move(page, 0)
        for number in (1, 2):
            await press(page, "Next")
            await at_move(page, number)
        await expect(page.locator("[data-verdict=harm]")).to_be_visible()
        await press(page, "My game")
        await expect(page.locator("#text")).to_have_value(re.compile(r"crash s2\n$"))

    on_page(f"#bug={FIRST}", story)


def test_stepping_through_a_friends_win_and_going_on_from_it_keeps_the_own_game(on_page):
    friends = address_of(bug=TWO_VOTES, scene=after(SOLUTIONS[TWO_VOTES], bug=TWO_VOTES).text)

    async def story(page):
        await click(page, "crash s3")
        await page.goto(page.url.partition("#")[0] + friends)
        await at_move(page, 6)
        for label, number in [("Undo", 5), ("Next", 6), ("Undo", 5)]:
            await press(page, label)
            await at_move(page, number)
        await click(page, "crash s1")
        await page.get_by_role("link", name="All puzzles").click()
        await page.locator("[data-progress=started]").click()
        await expect(page.locator("#text")).to_have_value(re.compile(r"s3\ncrash s3\n$"))

    on_page(f"#bug={TWO_VOTES}", story)


def test_undo_after_a_typo_deletes_no_line_and_ctrl_z_doubles_none(on_page):
    async def story(page):
        await page.locator("#text").focus()
        await page.keyboard.press("Control+End")
        await page.keyboard.type("timeout s1\ndeliver\ncut s9\ncrash s2\ncrash s3\n")
        await expect(page.locator("[data-verdict=error]")).to_contain_text("Line 5")
        await press(page, "Undo")
        await at_move(page, 1)
        await page.locator("#text").press("Control+z")
        text = await page.locator("#text").input_value()
        assert [text.count(line) for line in ("cluster", "cut s9", "crash s2", "crash s3")] == [1, 1, 1, 1]

    on_page(f"#bug={ANY_LOG}", story)


# --- What the page says ---


def test_no_button_lets_the_cluster_run_by_itself(on_page):
    async def story(page):
        await expect(page.locator('[data-line="timeout s1"]')).to_be_visible()
        await expect(page.locator('[data-line^="settle"], [data-line^="run"]')).to_have_count(0)

    on_page(f"#bug={FIRST}", story)


def test_outdated_leader_is_explained(on_page):
    async def story(page):
        await click(page, *ELECTED, "cut s1", "timeout s2", "deliver", "propose s2 w1", "deliver")
        await expect(page.get_by_label("Server s1", exact=True)).to_contain_text("s2 has won term 2, which is no harm")

    on_page(f"#bug={ANY_LOG}", story)


def test_hint_says_what_to_try_and_the_edit_is_shown(on_page):
    async def story(page):
        await page.get_by_text("A hint").click()
        await expect(page.get_by_text("Let two servers time out")).to_be_visible()
        await page.get_by_text("What was changed in the code").click()
        await expect(page.get_by_text("- and raft.voted_for in")).to_be_visible()

    on_page(f"#bug={TWO_VOTES}", story)


def test_each_move_is_told_and_the_instruction_stays(on_page):
    async def story(page):
        for lines, sentence in [
            ([*ELECTED, "timeout s1"], "s1 sends Heartbeat"),
            (["propose s2 w1"], "refused, ask the leader s1"),
            (["crash s3", "restart s3"], "s3 starts as a follower"),
        ]:
            await click(page, *lines)
            await expect(page.locator("#news")).to_contain_text(sentence)
        await expect(page.get_by_text("Nothing happens unless you click")).to_be_visible()

    on_page("#example=free_play", story)


def test_deliver_all_stops_before_the_replies(on_page):
    async def story(page):
        await click(page, "timeout s1")
        await press(page, "Deliver all")
        await expect(page.get_by_label("Messages to s1").locator(".letter")).to_have_count(2)

    on_page("#example=free_play", story)


def test_broken_rule_makes_room_for_the_next_move(on_page):
    async def story(page):
        await click(page, *SOLUTIONS[TWO_VOTES][:5])
        await expect(page.locator("[data-verdict=broken]")).to_be_visible()
        await click(page, "crash s2")
        await expect(page.locator("#news")).to_have_text(re.compile(r"^s2 crashes"))

    on_page(f"#bug={TWO_VOTES}", story, PHONE)


def test_word_of_a_button_leads_to_its_verb_and_lines_have_numbers(on_page):
    async def story(page):
        await page.locator("#text").fill("cluster s1\nwrite s1 x")
        await expect(page.locator("[data-verdict=error]")).to_have_text(
            re.compile(r"^Line 2.*Did you mean propose\? $")
        )
        await expect(page.locator("#numbers")).to_have_text("1 2")

    on_page("#example=free_play", story)


@pytest.mark.parametrize(
    ("address", "title"), [("#bug=any-log-is-good", "This link does not open"), ("#example=figure_3_7", "Figure 3.7")]
)
def test_title_says_what_is_shown(on_page, address, title):
    on_page(address, lambda page: expect(page.locator("#card h1")).to_have_text(title))


def test_first_visit_explains_the_picture(on_page):
    async def story(page):
        await click(page, "timeout s1", "deliver ->", "deliver ->")
        for word in ("no-op", "dashed border", "striped"):
            await expect(page.locator("#legend b", has_text=word)).to_be_visible()
        await expect(page.locator(".letter").last).to_contain_text(re.compile(r"nothing committed.*entry 1term 1"))

    on_page(f"#bug={FIRST}", story)


def test_text_of_a_link_stays_text(on_page):
    markup = "<img src=x onerror=alert(1)>"

    async def story(page):
        await expect(page.locator("#card blockquote")).to_have_text(markup)
        await expect(page.locator("[data-verdict=error]")).to_contain_text(markup)
        await expect(page.locator("main img")).to_have_count(0)

    on_page(address_of(scene=f"# {markup}\ncluster s1\n{markup}"), story)


def test_phone_shows_the_next_goal_and_whole_menus_in_legible_letters(on_page):
    smallest_font = """() => Math.min(...[...document.querySelectorAll("#board *")]
        .filter((one) => one.checkVisibility()).map((one) => parseFloat(getComputedStyle(one).fontSize)))"""

    async def story(page):
        await click(page, "timeout s3", "deliver ->", "deliver ->")
        assert await page.evaluate(smallest_font) >= 12
        await page.get_by_label("Server s3", exact=True).get_by_text("More").click()
        assert await page.evaluate("document.documentElement.scrollWidth") <= PHONE[0]
        for button in await page.locator("details[open] button").all():
            await button.scroll_into_view_if_needed()
            assert await is_on_screen(button, PHONE)
        await click(page, "propose s3 w1")
        await page.get_by_text("Next puzzle").click()
        await expect(page.locator(".goal:visible")).to_contain_text("a read that misses it")
        assert await is_on_screen(page.locator(".goal"), PHONE)

    on_page(f"#bug={FIRST}", story, PHONE)


# --- Ways to the page ---


def test_list_is_shown_before_python_has_loaded(site):
    async def story():
        async with browsing(f"{site}/museum/", "puzzle-list", site=site, may_complain=True) as page:
            await page.context.route("**/worker.js", lambda route: route.abort())
            await page.get_by_role("link", name="Puzzles", exact=True).click()
            await expect(page.locator("#puzzles a:visible")).to_have_count(len(PUZZLES))

    run(story(), LIMIT_S)


@pytest.mark.parametrize("folder", ["", "live/"])
def test_old_link_to_a_bug_plays_its_scene(site, folder):
    async def story():
        async with browsing(f"{site}/{folder}#bug={ANY_LOG}&at=1", "old-bug-link", site=site) as page:
            await expect(page.locator("#steps .hint")).to_have_text("Move 0 of 8", timeout=START_MS)

    run(story(), LIMIT_S)


def test_lesson_links_to_its_puzzle(lessons_url):
    async def story():
        async with browsing(f"{lessons_url}/#lesson=3", "lesson-puzzle", site=lessons_url) as page:
            link = page.get_by_text("Break Raft yourself")
            await expect(link).to_have_attribute("href", f"{lessons_url}/puzzles.html#bug={ANY_LOG}", timeout=START_MS)

    run(story(), LIMIT_S)


def test_command_opens_a_scene_of_a_file():
    command = [sys.executable, "-m", "tfraft", "scene", shipped_scenes()["split_vote"], "--page"]

    async def story(url):
        async with browsing(url, "scene-page", site=url.partition("#")[0]) as page:
            await at_move(page, 0)
            await press(page, "Next")
            await at_move(page, 1)

    with subprocess.Popen(command, stdout=subprocess.PIPE, encoding="utf-8") as process:
        try:
            process.stdout.readline()
            run(story(process.stdout.readline().strip()), LIMIT_S)
        finally:
            process.kill()
