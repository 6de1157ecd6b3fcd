"""Decoding only the new entries of a shown log gives the same result as decoding all of it."""

import json
import random

import pytest

from tfraft.learn.course.final.log_decoder import LogDecoder

ENTRIES = (1, 12, [1, "a,b"], [1, "a]"], {"term": 2, "command": ["SET", "x", "]"]}, [[1], 2])


def texts(rng):
    """Logs that grow, lose their end or their start, stay the same, or are no list."""
    log = []
    for _ in range(300):
        kept = rng.choice((log, log, log, log[:-1], log[1:], []))
        log = kept + rng.choices(ENTRIES, k=rng.randrange(3))
        shown = rng.choice((log,) * 9 + (None, {"a": 1}, {"a": 1, "b": 2}, "a", "a,b"))
        yield json.dumps(shown, separators=rng.choice(((",", ":"),) * 5 + ((" , ", ": "),))).encode()


@pytest.mark.parametrize("seed", range(3))
def test_each_result_is_that_of_json_and_stays_unchanged(seed):
    given = list(texts(random.Random(seed)))
    decoder = LogDecoder()
    assert [decoder.decode(text) for text in given] == [json.loads(text) for text in given]


def test_entries_of_a_growing_log_are_decoded_once():
    decoder = LogDecoder()
    before = decoder.decode(b'[[1,"a"]]')
    assert decoder.decode(b'[[1,"a"],[1,"b"]]')[0] is before[0]
