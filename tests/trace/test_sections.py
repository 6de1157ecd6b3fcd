"""The explanations of sections of the dissertation."""

import re

import pytest

from tests.support.project import SOURCE
from tfraft.testing.museum.registry import EXHIBITS
from tfraft.trace.sections import SECTIONS, TERMS, sections_in, sections_of

CITED = re.compile(r'"§([0-9.]+)(?: / §([0-9.]+))?"')


def test_each_cited_section_has_an_explanation() -> None:
    files = [*SOURCE.glob("trace/*.py"), *SOURCE.glob("node/*.py"), *SOURCE.glob("dashboard/static/text/*.js")]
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
