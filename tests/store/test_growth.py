"""The commands that are refused when memory or disk space is short."""

import pytest

from tfraft.store import codec
from tfraft.store.growth import adds_data
from tfraft.store.transactions import transaction
from tfraft.support.batch_format import join_commands


def encoded(line):
    return codec.encode(line.encode().split())


@pytest.mark.parametrize(
    "line",
    [
        "SET DEL 1",
        "sset colours red",
        "XGROUP CREATE stream group 0",
        "BITFIELD bits SET u8 0 1",
        "TF.IN 12 RPUSH list item",
        "TF.IN 0 " * 20 + "DEL a",
    ],
)
def test_command_that_adds_data_is_recognized(line):
    assert adds_data(encoded(line))


@pytest.mark.parametrize(
    "line",
    [
        "del a",
        "TTL a",
        "RENAME a b",
        "xgroup destroy stream group",
        "XAUTOCLAIM stream group consumer 0 0",
        "BITFIELD bits GET u8 0",
        "SCRIPT LOAD return",
        "EVAL return 0",
        "TF.NULLARRAY LPOP list 5",
        "TF.IN 12 TF.ZPOPMIN zset 2",
        "TF.WAIT BLPOP list 0 ticket",
        "TF.DELIVERED ticket",
        "TF.RETURN ticket",
        "SET too-few",
        "UNKNOWN",
    ],
)
def test_other_commands_pass(line):
    assert not adds_data(encoded(line))


@pytest.mark.parametrize("line", ["RPOPLPUSH a b", "LMOVE a b LEFT LEFT", "BRPOPLPUSH a b 0", "BLMOVE a b LEFT LEFT 0"])
def test_workers_may_move_a_job_to_another_list(line):
    assert not adds_data(encoded(line))


@pytest.mark.parametrize("command", [b"", b"garbage"])
def test_bytes_that_are_no_command_pass(command):
    assert not adds_data(command)


@pytest.mark.parametrize(("second", "expected"), [("GET a", False), ("INCR b", True)])
def test_transaction_adds_data_if_one_of_its_commands_does(second, expected):
    command = codec.encode(transaction([(b"a", 1)], [encoded("DEL a"), encoded(second)]))
    assert adds_data(command) is adds_data(join_commands([command])) is expected
