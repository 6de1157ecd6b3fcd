"""COMMAND returns the same data as a real Redis. Client libraries use it to find the keys of a command."""

import asyncio
import shlex

import pytest

from tests.resp.resp_lab import lab, request
from tests.whole.differential.lines import RIGHT
from tests.whole.differential.resp3 import read_whole

DETAILS = ("name", "arity", "flags", "first key", "last key", "step", "categories")
OTHERS = """
    WATCH a b
    PUBLISH a b
    SPUBLISH a b
    SSUBSCRIBE a b
    SUNSUBSCRIBE a b
    EVAL x 2 a b c
    EVALSHA x 1 a b c
    EVAL x 0
    EVAL x 0 a
    EVAL x 3 a
    EVAL x y a
    EVAL x
    BLPOP a b 0
    BLMOVE a b LEFT LEFT 0
    BRPOPLPUSH a b 0
    BLMPOP 0 2 a b LEFT COUNT 3
    BLMPOP 0 4 a b LEFT
    BZPOPMIN a b 0
    BZMPOP 0 2 a b MIN COUNT 3
    SINTERCARD 2 a b LIMIT 3
    SINTERCARD 0 a
    SINTERCARD 3 a
    SINTERCARD x a
    SET k v GET
    OBJECT HELP
    PFADD a b
    PFCOUNT a b
    PFMERGE a b c
    XREAD COUNT 1 STREAMS a b 0 0
    XREAD a b c
    XREADGROUP GROUP streams c STREAMS a >
    XREADGROUP GROUP g c STREAMS a b c 0 0 0
    XGROUP SETID a g 0
    XGROUP DESTROY a g
    XGROUP CREATECONSUMER a g c
    XGROUP DELCONSUMER a g c
    XINFO GROUPS a
"""


def asked(*commands):
    """Our replies to these commands, in RESP3."""

    async def scenario():
        async with lab() as one:
            client = await one.client()
            await client.replies_to(request("HELLO", "3"))
            return [read_whole(await client.replies_to(request(*command))) for command in commands]

    return asyncio.run(scenario())


def plain(reply):
    """The reply as a Python value. The members of a set have no order. We do not show the flag no_multi."""
    members = tuple(plain(member) for member in reply.members)
    return frozenset(members) - {b"no_multi"} if reply.marker == b"~" else members or reply.text


def table_of(entries):
    """The data returned by COMMAND, by command and subcommand."""
    table = {}
    for entry in entries:
        table[entry[0]] = dict(zip(DETAILS, entry, strict=False))
        table |= table_of(entry[9] or ())
    return table


def test_each_command_has_the_arity_flags_and_key_positions_of_redis(redis):
    theirs = table_of(plain(redis.call([b"COMMAND"])))
    [reply] = asked(["COMMAND"])
    ours = table_of(plain(reply))
    common = ours.keys() & theirs.keys()
    assert len(common) > 150
    assert {name: ours[name] for name in common} == {name: theirs[name] for name in common}


@pytest.mark.parametrize("how", ["GETKEYS", "GETKEYSANDFLAGS"])
def test_command_getkeys_returns_the_keys_found_by_redis(redis, how):
    lines = [line.format(key="k", other="o").strip() for line in (*RIGHT.values(), *OTHERS.strip().splitlines())]
    commands = [["COMMAND", how, *shlex.split(line)] for line in lines]
    theirs = dict(zip(lines, (plain(redis.call([word.encode() for word in one])) for one in commands), strict=True))
    ours = dict(zip(lines, map(plain, asked(*commands)), strict=True))
    known = [line for line in lines if theirs[line] != b"ERR Invalid command specified"]
    assert len(known) > 80
    assert {line: ours[line] for line in known} == {line: theirs[line] for line in known}
