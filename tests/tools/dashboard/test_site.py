"""The site as a whole: its files, the navigation bar, the gallery of bugs, and the task of the course."""

import asyncio
import re
from dataclasses import replace
from html import unescape
from urllib.parse import unquote, urlsplit

import pytest
from playwright.async_api import expect

from tests.support.systems import takes_long
from tests.tools.dashboard.chromium import browsing, run, take_picture
from tests.tools.dashboard.test_tab import ANSWER_MS, LIMIT_S, START_MS
from tfraft.clusters.local.fork import Fork
from tfraft.learn.course.steps.order import STEPS
from tfraft.learn.lessons.bug_stories import STORIES
from tfraft.learn.lessons.cluster import TabCluster, data_of
from tfraft.learn.lessons.runs import trace_of_bug
from tfraft.learn.museum.exhibit import Chapter
from tfraft.learn.museum.registry import CHAPTERS, EXHIBITS
from tfraft.store import codec
from tfraft.store.store import Store
from website.course.task import task_and_code
from website.frame import PARTS
from website.museum.build import gallery
from website.museum.first_bugs import FIRST_BUGS

BUG = "any-log-is-good-enough"
WIDTHS = (1440, 390)


def of_the_built_site(test):
    return pytest.mark.slow(pytest.mark.process(pytest.mark.timeout(1200)(test)))


async def look(page, name):
    """Take a picture at each width, at which the whole navigation bar must fit."""
    for width in WIDTHS:
        await page.set_viewport_size({"width": width, "height": 850})
        assert await page.evaluate("document.documentElement.scrollWidth") <= width
        assert await page.locator("#site").evaluate("bar => bar.scrollWidth") <= width
        await take_picture(page, f"site-{name}-{width}")


@of_the_built_site
def test_site_is_ready_for_github_pages(site_folder):
    assert (site_folder / ".nojekyll").exists()
    assert list(site_folder.rglob("*.doctree")) == []


@of_the_built_site
def test_each_page_has_the_navigation_bar_and_links_only_to_files_of_the_site(site_folder):
    in_frames = {"sandbox.html", "replay.html"}
    for path in site_folder.rglob("*.html"):
        page = path.read_text(encoding="utf-8")
        if path.name in in_frames or 'http-equiv="refresh"' in page:
            continue
        assert page.count('<nav id="site"') == 1, path
        folder = site_folder / "live" if "<base " in page else path.parent
        for link in map(urlsplit, set(re.findall(r'<\w+ [^>]*?\b(?:href|src)="([^"]*)"', page))):
            target = (folder / unquote(unescape(link.path))).resolve()
            assert link.scheme or (target.exists() and target.is_relative_to(site_folder.resolve())), (path, link)


@of_the_built_site
@pytest.mark.parametrize("name", ["index.html", "live/index.html", "learn/index.html"])
def test_page_that_is_opened_from_disk_shows_only_a_notice(site_folder, name):
    async def story():
        async with browsing((site_folder / name).as_uri(), "site-from-disk", may_complain=True) as page:
            await expect(page.get_by_role("heading")).to_have_text("This page needs a web server")
            await expect(page.locator("main")).to_be_hidden()

    run(story(), limit_s=LIMIT_S)


@of_the_built_site
def test_navigation_bar_leads_through_all_parts(site):
    headings = {
        "Manual": "tf-raft",
        "Course": "Write your own Raft",
        "Museum": "The museum of bugs",
        "Puzzles": "Puzzles: break Raft",
        "Cluster": "Live cluster",
        "Lessons": "Twelve lessons",
        "Introduction": "Raft in three minutes",
    }
    assert headings.keys() == PARTS.keys()

    async def story():
        async with browsing(f"{site}/museum/", "site", site=site) as page:
            for name, heading in headings.items():
                await page.locator("#site").get_by_role("link", name=name).click()
                await expect(page.get_by_role("heading", name=heading).first).to_be_visible()
                await expect(page.locator("#site [aria-current]")).to_have_text(name)
                await look(page, name.lower())

    run(story(), limit_s=LIMIT_S)


@of_the_built_site
@pytest.mark.parametrize(("address", "part"), [("", "Introduction"), ("?nodes=5", "Cluster"), ("live/", "Cluster")])
def test_address_without_a_fragment_opens_its_part(site, address, part):
    async def story():
        async with browsing(f"{site}/{address}", "site-first", site=site) as page:
            await expect(page.locator("#site [aria-current]")).to_have_text(part, timeout=START_MS)

    run(story(), limit_s=LIMIT_S)


@of_the_built_site
def test_bug_in_the_gallery_plays_beside_its_description(site):
    async def story():
        async with browsing(f"{site}/museum/", "site-bug", site=site) as page:
            await expect(page.get_by_role("article")).to_have_count(len(EXHIBITS))
            await page.get_by_role("link", name="A directory is not synced").click()
            await expect(page.locator("#guide")).to_contain_text("its directory entry is not", timeout=START_MS)
            await expect(page.locator("#caption")).to_contain_text("The bug: A directory is not synced")
            await look(page, "bug")

    run(story(), limit_s=LIMIT_S)


@of_the_built_site
def test_bug_with_a_scene_plays_on_the_page_of_the_puzzles(site):
    async def story():
        async with browsing(f"{site}/museum/", "site-scene", site=site) as page:
            await page.get_by_role("link", name="Any log is good enough").click()
            await expect(page.locator("#steps .hint")).to_have_text("Move 0 of 8", timeout=START_MS)

    run(story(), limit_s=LIMIT_S)


def test_new_bug_of_a_new_topic_gets_a_card_with_its_text_formatted():
    bug = replace(EXHIBITS[BUG], name="a-pre-vote-is-lost", lesson="`match_index` < 3 is <b>lost</b>.")
    page = gallery((Chapter("Feeds & watches", {bug.name: bug}), Chapter("Empty")), {bug.name: trace_of_bug(BUG)})
    assert re.findall(r'<section id="(.*?)"><h2>(.*?)</h2>', page) == [("feeds-watches", "Feeds &amp; watches")]
    assert '#bug=a-pre-vote-is-lost">A pre-vote is lost</a>' in page
    assert "<code>match_index</code> &lt; 3 is &lt;b&gt;lost&lt;/b&gt;." in page
    assert "Dissertation §3.6.1 · paper §5.4.1" in page


def test_data_of_a_server_is_short_whatever_it_stores():
    store = Store()
    for words in ([b"SET", b"a", b"\xff" + b"x" * 10_000], [b"RPUSH", b"b", b"1"], [b"MSET", *b"c 1 d 2 e 3".split()]):
        store.apply(codec.encode(words))
    assert data_of(store) == [f"a = \ufffd{'x' * 30}…", "b = (list)", "c = 1", "d = 2", "and 1 more"]


def test_data_that_arrives_in_a_snapshot_is_reported():
    async def story():
        reports = asyncio.Queue()
        async with TabCluster(3, lambda *report: reports.put_nowait(report)) as cluster:
            behind, other = (one.server_id for one in cluster.members if one.server_id != cluster.leader[0])
            await cluster.kill_node(behind)
            await cluster.execute([b"SET", b"a", b"1"])
            snapshot = await cluster.take_snapshot(cluster.leader[0])
            await cluster.take_snapshot(other)
            await cluster.start_node(behind)
            while await reports.get() != (behind, snapshot.base.index, ["a = 1"]):
                pass

    asyncio.run(asyncio.wait_for(story(), ANSWER_MS / 1000))


@pytest.mark.slow
def test_trace_of_a_lesson_omits_no_heartbeat():
    async def story():
        async with TabCluster(5, lambda *report: None) as cluster:
            steps = asyncio.Queue()
            cluster.watch(steps.put_nowait)
            events = [await steps.get() for _ in range(500)]
        with_messages = [step for step in events if step.message]
        sent = {step.message.id for step in with_messages if step.node == step.message.from_}
        arrived = {step.message.id for step in with_messages[100:] if step.node == step.message.to}
        assert arrived
        assert arrived <= sent

    asyncio.run(asyncio.wait_for(story(), ANSWER_MS / 1000))


def test_servers_of_the_tab_and_of_its_forks_are_named_as_in_the_course():
    async def story():
        async with TabCluster(3, lambda *report: None) as cluster:
            await cluster.add()
            async with Fork(cluster, cluster.moment()) as fork:
                await fork.set_pace(1.0)
                await fork.add()
                assert [member.server_id for member in fork.members] == ["s1", "s2", "s3", "s4", "s5"]

    asyncio.run(asyncio.wait_for(story(), ANSWER_MS / 1000))


@takes_long
def test_gallery_opens_with_the_bugs_for_learners_which_include_those_of_the_lessons():
    page = gallery(CHAPTERS, dict.fromkeys(EXHIBITS, ""))
    assert re.findall('<article id="(.*?)"', page.partition("</section>")[0]) == list(FIRST_BUGS)
    assert STORIES.keys() <= set(FIRST_BUGS)


@pytest.mark.slow
def test_leader_of_basic_raft_keeps_its_role_without_a_majority():
    async def story():
        async with TabCluster(3, lambda *report: None, is_basic=True) as cluster:
            leader, term = cluster.leader
            other, *rest = (one.server_id for one in cluster.members if one.server_id != leader)
            steps = asyncio.Queue()
            cluster.watch(steps.put_nowait)
            await cluster.partition([[leader], [other], rest])
            while (await steps.get()).state.get("term", 0) < term + 2:  # With PreVote, it would never change.
                pass
            assert (await cluster.status(leader)).role == "leader"

    asyncio.run(asyncio.wait_for(story(), ANSWER_MS / 1000))


@pytest.mark.parametrize("name", STEPS)
def test_task_of_a_step_is_formatted_for_the_page(name):
    task, code = task_and_code(STEPS[name].start)
    assert "<dt><code>" in task
    assert "paper" in task
    assert not re.search("`|tf-raft learn", task)
    assert code.partition("\n")[2] == STEPS[name].start.partition('\n"""\n')[2]
