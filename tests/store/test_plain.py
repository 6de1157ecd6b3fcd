"""Replies converted to values for JSON."""

import json
from math import inf

import pytest

from tfraft.store import replies
from tfraft.store.plain import reply_as_json


@pytest.mark.parametrize(
    ("reply", "value"),
    [
        (replies.OK, "OK"),
        (replies.NIL, None),
        (replies.integer(7), 7),
        (replies.double(0.1), 0.1),
        (replies.double(inf), "inf"),
        (replies.bulk("ключ".encode()), "ключ"),
        (replies.error(b"ERR no"), "ERR no"),
        (replies.array([replies.bulk(b"a"), replies.array([replies.TRUE])]), ["a", [True]]),
    ],
)
def test_a_reply_becomes_the_corresponding_json_value(reply: bytes, value: object) -> None:
    assert reply_as_json(replies.parse(reply)) == (value, False)
    assert json.dumps(value)


def test_all_strings_are_in_base64_if_one_is_not_valid_utf8() -> None:
    reply = replies.array([replies.bulk(b"\xff"), replies.bulk(b"a"), replies.integer(1)])
    assert reply_as_json(replies.parse(reply)) == (["/w==", "YQ==", 1], True)
