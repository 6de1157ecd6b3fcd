"""Each change of a record is refused, or reads back what was stored. `record_changes.py` is the oracle."""

import random

import pytest

from tests.objects.record_changes import PARTS, REFUSED, SAME, run


def sample(part, size, seed):
    cases = PARTS[part]()
    return random.Random(seed).sample(cases, min(size, len(cases)))


def test_no_change_in_a_small_sample_is_misread():
    _, mistakes = run(case for part in PARTS for case in sample(part, 6, seed=1))
    assert mistakes == []


@pytest.mark.ci
@pytest.mark.parametrize("part", PARTS)
def test_no_change_in_a_large_sample_is_misread(part):
    _, mistakes = run(sample(part, 200, seed=2))
    assert mistakes == []


@pytest.mark.slow
@pytest.mark.parametrize("part", PARTS)
def test_no_change_is_misread(part):
    counts, mistakes = run(PARTS[part]())
    assert mistakes == []
    assert counts[SAME] > 0
    assert counts[REFUSED] > 0
