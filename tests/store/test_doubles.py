"""Scores are read like C's strtod reads them, with the exceptions of Redis."""

from math import inf

import pytest

from tfraft.store.numbers import parse_double, parse_limit

NUMBERS = [
    (b"1", 1.0),
    (b"-2.5", -2.5),
    (b"+.5e1", 5.0),
    (b"5.", 5.0),
    (b"0x1.8p1", 3.0),
    (b"-0x.8", -0.5),
    (b"inf", inf),
    (b"-Infinity", -inf),
    (b"1e-320", 1e-320),
    (b"0e-999", 0.0),
    (b"0x0p-9999", 0.0),
]
NOT_NUMBERS = [b"x", b"nan", b"1 ", b"1e", b"1_0", b"0x", b"--1", "١".encode()]
OUT_OF_RANGE = [(b"1e999", inf), (b"-0x1p9999", -inf), (b"0x1p9999", inf), (b"1e-999", 0.0), (b"0x1p-9999", 0.0)]


@pytest.mark.parametrize("parse", [parse_double, parse_limit])
@pytest.mark.parametrize(("text", "number"), NUMBERS)
def test_a_number_is_rounded_to_the_nearest_double(parse, text, number):
    assert parse(text) == number


@pytest.mark.parametrize("parse", [parse_double, parse_limit])
@pytest.mark.parametrize("text", NOT_NUMBERS)
def test_other_texts_are_not_numbers(parse, text):
    assert parse(text) is None


@pytest.mark.parametrize(("text", "limit"), OUT_OF_RANGE)
def test_numbers_out_of_range_are_only_accepted_as_limits(text, limit):
    assert (parse_double(text), parse_limit(text)) == (None, limit)


@pytest.mark.parametrize(("text", "limit"), [(b"", 0.0), (b" \t1", 1.0), (b"2\0x", 2.0)])
def test_limits_can_be_empty_or_start_with_spaces(text, limit):
    assert (parse_double(text), parse_limit(text)) == (None, limit)
