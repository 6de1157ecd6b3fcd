"""The driver of the notebook on elections simulates what its settings say."""

from dataclasses import replace

import pytest

from examples.election_times import GIVE_UP_MS, WAN, WAN_TWO_FAILED, Trial


def test_seed_decides_the_result():
    assert Trial(WAN, seed=1).run() == Trial(WAN, seed=1).run() != Trial(WAN, seed=2).run()


@pytest.mark.parametrize("changes", [{"loss": 1.0}, {"cut_links": [("s2", "s1"), ("s3", "s1")]}])
def test_trial_without_a_majority_is_given_up(changes):
    assert Trial(replace(WAN_TWO_FAILED, **changes), seed=0).run() == GIVE_UP_MS


@pytest.mark.parametrize(
    ("changes", "expected_ms"),
    [
        ({}, 300 + 3 * 10),
        ({"pre_vote": True}, 300 + 5 * 10),
        ({"save_ms": (7, 7)}, 300 + 3 * 10 + 2 * 7),
        ({"link_latency_ms": {("s4", "s1"): (25, 25)}}, 300 + 2 * 10 + 25),
        ({"cut_links": [("s4", "s1")]}, 300 + 3 * 10),
    ],
)
def test_election_without_a_rival_takes_a_timeout_its_messages_and_its_saves(changes, expected_ms):
    trial = Trial(replace(WAN, timeout_ms=(300, 300), latency_ms=(10, 10), **changes), seed=0)
    for server in "s2", "s3", "s4":
        trial.servers[server].state.election_deadline = 5.0
    assert trial.run() == pytest.approx(expected_ms)


def test_timer_of_a_fast_clock_expires_early():
    trial = Trial(replace(WAN, timeout_ms=(300, 300), clock_speeds={"s3": 3}), seed=0)
    trial.step()
    assert (trial.now_s, trial.servers["s3"].state.current_term) == (pytest.approx(0.1), 2)


@pytest.mark.parametrize(
    ("changes", "error"),
    [
        ({"cut_links": ("s1", "s2")}, "a link is a pair of the servers s0 to s4, .* not 's1'"),
        ({"cut_links": [("s1", "n2")]}, "a link is a pair of the servers s0 to s4, .*'n2'"),
        ({"clock_speeds": {"s5": 2}}, "the servers are s0 to s4, not 's5'"),
    ],
)
def test_mistyped_server_or_link_is_refused(changes, error):
    with pytest.raises(ValueError, match=error):
        replace(WAN, **changes)
