"""The explanations of sections of the dissertation."""

import re

import pytest

from tests.support.project import SOURCE
from tfraft.learn.museum.registry import EXHIBITS
from tfraft.trace.sections import SECTIONS, TERMS, citation, sections_in, sections_of

CITED = re.compile(r'"§([0-9.]+)(?: / §([0-9.]+))?"')


def test_each_cited_section_has_an_explanation() -> None:
    files = [*SOURCE.glob("trace/*.py"), *SOURCE.glob("node/**/*.py"), *SOURCE.glob("tools/dashboard/static/text/*.js")]
    files = [file for file in files if file.name not in ("sections.py", "dissertation.js")]  # They cite the paper, too.
    cited = {number for file in files for pair in CITED.findall(file.read_text(encoding="utf-8")) for number in pair}
    assert cited - {""} <= SECTIONS.keys()
    assert {exhibit.section.removeprefix("§") for exhibit in EXHIBITS.values()} <= SECTIONS.keys()


def test_each_raft_term_belongs_to_a_section() -> None:
    assert set(TERMS.values()) <= SECTIONS.keys()


def test_all_sections_cited_in_a_text_are_found() -> None:
    assert [section.number for section in sections_in("§3.6.2 / §6.4")] == ["3.6.2", "6.4"]


@pytest.mark.parametrize(("word", "number"), [("Terms", "3.3"), ("entries", ""), ("Joint  Consensus", "4.3")])
def test_a_raft_term_is_found_in_any_case_and_in_plural(word: str, number: str) -> None:
    assert [section.number for section in sections_of(word)] == ([number] if number else [])


def test_citation_gives_the_sections_of_the_paper_beside_those_of_the_dissertation() -> None:
    assert citation("§3.6.2 and Figure 3.7") == "Dissertation §3.6.2 and Figure 3.7 · paper §5.4.2, Figure 8"
    assert citation("§4.1 and §4.2.1") == "Dissertation §4.1 and §4.2.1 · paper §6"
    assert citation("§9.6") == "Dissertation §9.6 · not in the paper"


@pytest.mark.parametrize(
    ("words", "numbers"), [("figure 3.6", ["3.5"]), ("Fig. 3.6", ["3.5"]), ("figure 7", ["3.5"]), ("figure 4.3", [])]
)
def test_number_of_a_figure_is_not_taken_for_that_of_a_section(words, numbers):
    assert [section.number for section in sections_of(words)] == numbers
