"""The table of the job queues shows each kind of failure."""

import pytest

from tests.whole.programs.__main__ import is_documented
from tests.whole.programs.failures import FAILURES
from tests.whole.programs.matrix import Cell, table_of


@pytest.mark.parametrize(
    ("cell", "text"),
    [
        (Cell(resumed_s=20.0), "20 s"),
        (Cell(resumed_s=0.2, repeated=2), "1 s (+2)"),
        (Cell(resumed_s=20.1), "**fails: 21 s**"),
        (Cell(resumed_s=1.0, lost=3), "**fails: 3 lost**"),
        (Cell(resumed_s=1.0, held=1), "**fails: 1 held until a restart**"),
        (Cell(resumed_s=1.0, has_exited=True), "**fails: worker exits**"),
        (Cell(resumed_s=1.0, can_exit=True), "**fails: worker can exit**"),
        (Cell(resumed_s=1.0, has_started=False), "**fails: does not start**"),
        (Cell(lost=1), "**fails: 1 lost, stuck**"),
    ],
)
def test_cell_shows_its_time_or_why_it_fails(cell, text):
    assert str(cell) == text


@pytest.mark.parametrize(
    ("queue", "held", "excused"),
    [
        ("dramatiq", 1, ["killed", "frozen", "cut-off", "follower", "no-quorum", "rolling", "staggered"]),
        ("dramatiq", 2, []),
        ("rq", 1, []),
    ],
)
def test_only_one_held_job_of_dramatiq_is_excused_and_only_where_a_connection_breaks(queue, held, excused):
    cell = Cell(resumed_s=1.0, held=held)
    assert [failure.name for failure in FAILURES if is_documented("proxy", queue, failure.title, cell)] == excused


def test_table_has_a_row_for_each_queue_and_counts_the_failures():
    column = {"rq": Cell(jobs=10, resumed_s=2.0), "huey": Cell(jobs=5, lost=1, resumed_s=1.0)}
    assert table_of({"no quorum": column}) == [
        "| queue | no quorum |",
        "|---|---|",
        "| rq | 2 s |",
        "| huey | **fails: 1 lost** |",
        "",
        "1 of 2 cells pass. Acknowledged jobs: 15. Lost: 1.",
    ]
