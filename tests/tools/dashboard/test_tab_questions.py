"""The questions of the lessons cannot be answered by their form, and a repair shows the leader's true indexes."""

import re
from collections import Counter

import pytest
from playwright.async_api import expect

from tests.tools.dashboard.chromium import browsing, run
from tests.tools.dashboard.test_site import of_the_built_site
from tests.tools.dashboard.test_tab import ANSWER_MS, LIMIT_S, START_MS
from tests.tools.dashboard.test_tab_lessons import DESK, PHONE, Reader

QUESTIONS = """async () => {
    const tab = document.querySelector("script[src$='/tab.js']").src;
    const load = (name) => import(new URL(`guide/${name}.js`, tab));
    const { INTRODUCTION } = await load("introduction");
    const { BASICS } = await load("basics");
    const { EXTENSIONS } = await load("extensions");
    const voters = ["s1", "s2", "s3"];
    const nodes = Object.fromEntries(voters.map((id) => [id, { role: "leader", term: 1, last: 4 }]));
    const now = { leader: "s1", followers: ["s2", "s3"], down: ["s3"], running: voters, voters, nodes, term: 2 };
    return [INTRODUCTION, ...BASICS, ...EXTENSIONS]
        .flatMap(({ steps }) => steps)
        .map((step) => (typeof step === "function" ? step(now) : step))
        .filter(({ question }) => question)
        .map(({ question, choices, right, whyNot }) => ({ question, choices, right, whyNot }));
}"""
MAX_LUCK = 0.42
"""The share of right answers that a rule such as "take the longest" may get. Guessing gets a third."""


@pytest.fixture(scope="module")
def questions(lessons_url):
    found = []

    async def story():
        async with browsing(f"{lessons_url}/", "questions") as page:
            await expect(Reader(page).forward).to_be_visible(timeout=START_MS)
            found.extend(await page.evaluate(QUESTIONS))

    run(story(), limit_s=LIMIT_S)
    assert found
    return found


@of_the_built_site
def test_each_question_explains_at_least_two_wrong_choices_and_has_one_right(questions):
    for question in questions:
        assert len(question["choices"]) >= 3, question
        assert question["whyNot"].count("") == 1, question


@of_the_built_site
def test_position_does_not_reveal_the_right_choice(questions):
    positions = Counter(question["right"] for question in questions)
    assert max(positions.values()) <= MAX_LUCK * len(questions), positions


@of_the_built_site
def test_length_does_not_reveal_the_right_choice(questions):
    ranks = Counter()
    for question in questions:
        lengths = [len(choice) for choice in question["choices"]]
        ranks[sorted(lengths).index(lengths[question["right"]])] += 1
    assert max(ranks.values()) <= MAX_LUCK * len(questions), ranks


@of_the_built_site
@pytest.mark.parametrize("size", [DESK, PHONE], ids=str)
def test_repair_stops_at_each_change_of_next_index_and_match_index(lessons_url, size):
    async def story():
        async with browsing(f"{lessons_url}/#lesson=2", "repair", size, site=lessons_url) as page:
            reader = Reader(page)
            for step in (2, 3):
                await reader.go_on()
                await reader.watch(f"repair-{step}")
            await reader.go_on()
            (late,) = await reader.servers("[data-role=down]")
            indexes = page.locator("#data .indexes", has_text=late)
            for sentence, shown in (
                (r"Refusal\. The next index is 6, .* has entry 5", "next 6, match 4"),
                (r"Step back\. .* next index to 5, .* stays at 4", "next 5, match 4"),
                (r"Match\. .* match index is 5, and the next index 6", "next 6, match 5"),
            ):
                await reader.go_on()
                await expect(page.locator(".stop")).to_have_text(re.compile(sentence), timeout=ANSWER_MS)
                await expect(indexes).to_have_text(f"{late}: {shown}")
                await expect(indexes).to_be_in_viewport(ratio=1)
                await reader.look(f"repair-{sentence[:4].lower()}", is_checked=False)

    run(story(), limit_s=LIMIT_S)
