"""A script cannot deny its writes by returning an error with which servers refuse scripts."""

import pytest

from tests.support.script_lab import Leader, encoded
from tfraft.errors import AFTER_WRITES
from tfraft.store import Store

pytestmark = pytest.mark.lua

ERROR = b"-NOSCRIPT No matching script."
FAIL = " return redis.error_reply('NOSCRIPT No matching script.')"


@pytest.mark.parametrize(
    ("call", "end"), [("'INCR', 'n'", AFTER_WRITES), ("'PUBLISH', 'news', 'x'", AFTER_WRITES), ("'GET', 'n'", b"\r\n")]
)
def test_leader_marks_such_an_error_if_the_script_has_had_an_effect(call, end):
    assert Leader().evaluate(f"redis.call({call})" + FAIL) == ERROR + end


def test_store_without_a_node_keeps_the_reply_of_earlier_releases():
    assert Store().apply(encoded("EVAL", "redis.call('INCR', 'n')" + FAIL, 0)) == ERROR + b"\r\n"
