"""Sizes and durations in diagnoses."""

from tfraft.tools.doctor.formatting import duration, size


def test_size_just_below_a_larger_unit_has_no_exponent():
    assert size(999 << 20) == "999 MiB"
    assert size(1010 << 20) == "0.986 GiB"


def test_duration_just_below_a_second_has_no_exponent():
    assert duration(0.9996) == "1 s"
