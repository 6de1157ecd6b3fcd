"""`python -m bench.complexity` measures every command, and marks those that grow too fast."""

import pytest

from bench.complexity import SMALL, Case, Data, all_cases, row_for
from tfraft.store import COMMANDS, registry


def test_every_command_of_the_store_has_a_case():
    measured = [registry.resolve(case.call.encode().split()) for case in all_cases()]
    missing = {command.name for command in COMMANDS.values()} - {command.name for command in measured}
    assert missing == {"EVALMETHOD", "EVALMETHOD_RO"}


@pytest.mark.ci
@pytest.mark.lua
def test_no_case_measures_an_error():
    data = Data(SMALL)
    for case in all_cases():
        data.seconds_for(case, repetitions=1)


@pytest.mark.parametrize(("complexity", "mark"), [("O(1)", "steeper"), ("O(log N)", "steeper"), ("O(N)", "")])
def test_command_that_takes_50_times_as_long_is_marked_unless_it_is_linear(complexity, mark):
    assert row_for(Case("SETBIT string 7 1", "", "", complexity), 20e-6, 1000e-6)[-1] == mark
