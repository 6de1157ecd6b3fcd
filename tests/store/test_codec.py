"""What can be read from an encoded command without decoding it."""

import pytest

from tfraft.store import codec


@pytest.mark.parametrize("count", [1, 15, 16, 65_535, 65_536])
def test_words_are_counted_with_each_size_of_header(count):
    assert codec.count_words(codec.encode([b"word"] * count)) == count
