"""A server that is out of memory only accepts commands that free some."""

import pytest

from tfraft.store import Store, codec
from tfraft.store.freeing import freeing_part, frees
from tfraft.store.transactions import replies_in, together

DELETE, WRITE = codec.encode([b"del", b"a"]), codec.encode([b"SET", b"DEL", b"1"])


@pytest.mark.parametrize(
    ("command", "frees_memory"),
    [
        (DELETE, True),
        (WRITE, False),
        (codec.encode([b"DELAY", b"a"]), False),
        (codec.encode([b"UNLINK", *[b"key"] * 20]), True),
        (codec.encode([b"TF.WAIT", b"BLPOP", b"list", b"0", b"ticket"]), True),
        (codec.encode([b"TF.LEAVE", b"ticket"]), True),
        (codec.encode([b"TF.NULLARRAY", b"LPOP", b"list", b"5"]), True),
        (codec.encode([b"UNLINK", *[b"key"] * 70_000]), True),
        (codec.encode([b"TF.DELIVERED", b"ticket"]), True),
        (codec.encode([b"TF.IN", b"12", b"TF.ZPOPMIN", b"zset", b"2"]), True),
        (codec.encode([b"DELEX", b"lock", b"IFEQ", b"token"]), True),
        (codec.encode([b"xgroup", b"destroy", b"stream", b"group"]), True),
        (codec.encode([b"XGROUP", b"CREATE", b"stream", b"group", b"0"]), False),
        (together([DELETE, DELETE]), True),
        (together([DELETE, WRITE]), False),
        (b"garbage", False),
    ],
    ids=[
        "delete",
        "write",
        "another name",
        "many words",
        "waiting",
        "leaving",
        "for RESP2",
        "very many words",
        "confirmation",
        "twin in another database",
        "conditional",
        "subcommand",
        "another subcommand",
        "deletes",
        "mixed",
        "garbage",
    ],
)
def test_frees_recognizes_commands_that_free_memory(command: bytes, frees_memory: bool) -> None:
    assert frees(command) is frees_memory


def test_freeing_part_keeps_only_the_commands_of_a_batch_that_free_memory(store: Store) -> None:
    store.apply(codec.encode([b"SET", b"a", b"0"]))
    part = freeing_part(together([WRITE, DELETE, WRITE]), b"OOM no memory")
    assert replies_in(store.apply(part)) == [b"-OOM no memory\r\n", b":1\r\n", b"-OOM no memory\r\n"]
    assert store.apply(codec.encode([b"DBSIZE"])) == b":0\r\n"


@pytest.mark.parametrize("command", [WRITE, together([WRITE, WRITE]), b"garbage"])
def test_freeing_part_is_empty_if_no_command_frees_memory(command: bytes) -> None:
    assert freeing_part(command, b"OOM") == b""
