"""Which commands conflict."""

import pytest

from tfraft.store.written_keys import conflict, written_keys


@pytest.mark.parametrize(
    ("first", "second", "expected"),
    [
        ("SET a 1", "del b a", True),
        ("SET a b", "SET b a", False),
        ("SET a 1", "GET a", False),
        ("SET a 1", "SET a", False),
        ("SET a 1", "UNKNOWN a", False),
        ("SET a 1", "SORT b STORE a", True),
        ("SET a 1", "TF.IN 1 MOVE a 0", True),
        ("SET a 1", "EVAL script 1 a", True),
        ("SET a 1", "EVAL script 0 a", False),
        ("SWAPDB 0 1", "SET a 1", True),
        ("FLUSHALL", "GET a", False),
    ],
)
def test_writes_conflict_if_they_share_a_key(first, second, expected):
    keys, others = (set(written_keys(line.encode().split())) for line in (first, second))
    assert conflict(keys, others) == conflict(others, keys) == expected
