"""§9.4: how fast the complete algorithm elects a leader in a simulated WAN (Figure 9.9)."""

from statistics import mean

import pytest

from examples.election_times import WAN, WAN_TWO_FAILED, election_times_ms
from tests.support.systems import TAKES_SECONDS

pytestmark = TAKES_SECONDS

TRIALS = 1000
"""The standard errors of the means are then 1 % and 2 %."""


def test_average_election_takes_about_475_ms_when_one_of_five_servers_has_failed():
    assert mean(election_times_ms(WAN, TRIALS)) == pytest.approx(475, rel=0.1)


def test_average_election_takes_about_650_ms_when_two_of_five_servers_have_failed():
    assert mean(election_times_ms(WAN_TWO_FAILED, TRIALS)) == pytest.approx(650, rel=0.1)
