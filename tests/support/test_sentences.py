"""Lists and long texts in sentences."""

import pytest

from tfraft.support.sentences import join_names, shortened


@pytest.mark.parametrize(("names", "text"), [("", ""), ("a", "a"), ("ab", "a and b"), ("abc", "a, b and c")])
def test_only_the_last_name_follows_an_and(names, text):
    assert join_names(iter(names)) == text


@pytest.mark.parametrize(("text", "shown"), [("abc", "abc"), ("abcd", "ab…")])
def test_the_ellipsis_counts_as_a_character(text, shown):
    assert shortened(text, 3) == shown
