"""No ordinary use becomes more costly, or less successful, than costs.txt records."""

import pytest

from tests.whole.costs.table import COSTS, recorded_rows
from tests.whole.costs.uses import costs_of

pytestmark = pytest.mark.ci

ADVICE = "if this is intended, run `python -m tests.whole.costs.table`, and explain the difference in your commit"
ROWS = [pytest.param(row, marks=[pytest.mark.lua] if "EVAL" in row.use.command else []) for row in recorded_rows()]


@pytest.mark.parametrize("row", ROWS, ids=lambda row: " ".join(map(str, row.use)))
def test_no_cost_grows_by_a_fifth_and_no_failure_is_new(row):
    costs, outcomes = costs_of(row.use)
    compared = zip(COSTS, row.costs, costs, strict=True)
    grown = {name: (before, now) for name, before, now in compared if now > before and 5 * now >= 6 * before}
    new_failures = outcomes - row.outcomes
    del new_failures["OK"]
    assert (grown, new_failures) == ({}, {}), ADVICE
