"""TF.EXEC has the same replies and results as MULTI and EXEC in Redis, also with WATCH."""

from __future__ import annotations

import shlex
from collections.abc import Iterator
from itertools import product
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tests.whole.differential.comparison import compare
from tests.whole.differential.grammar_keys import GRAMMAR, command
from tests.whole.differential.lines import RIGHT, odd_lines
from tests.whole.differential.pair import Pair
from tests.whole.differential.real_redis import Command, Connection
from tests.whole.differential.start import COMPARED
from tests.whole.differential.words import KEYS, render
from tfraft.store import codec
from tfraft.store.registry import resolve

IN_TRANSACTIONS = [name for name, grammar in GRAMMAR.items() if grammar.in_transactions]
COMMANDS = st.lists(st.sampled_from(IN_TRANSACTIONS).flatmap(command), max_size=6)
# Commands with an invalid name or number of arguments are refused before they are queued, and abort the transaction.
QUEUED = COMMANDS.map(lambda commands: [words for words in commands if not isinstance(resolve(words), bytes)])
TYPED_KEYS = ["s", "h", "t", "l", "z", "x", "none"]
SOME_KEYS = {"s", "S", "h", "t", "T", "l", "x"}
WATCHED = st.lists(st.sampled_from(KEYS), max_size=2)


@pytest.mark.slow
@given(watched=WATCHED, before=COMMANDS, queued=QUEUED)
@settings(COMPARED, max_examples=150)
def test_a_transaction_returns_the_replies_of_redis(
    redis: Connection, watched: list[bytes], before: list[Command], queued: list[Command]
) -> None:
    """The reply is nil if a command between WATCH and EXEC has changed a watched key."""
    pair = Pair.furnished(redis)
    versions = _watch(pair, watched)
    for position, words in enumerate(before):
        pair.run(render(words, position))
    queued = [render(words, len(before) + position) for position, words in enumerate(queued)]

    *_, theirs = redis.call_all([[b"MULTI"], *queued, [b"EXEC"]])
    pairs = [word for key, version in zip(watched, versions, strict=True) for word in (key, version)]
    ours = pair.ours.run([b"TF.EXEC", b"%d" % len(watched), *pairs, *map(codec.encode, queued)])

    assert (ours.marker, len(ours.members)) == (theirs.marker, len(theirs.members))
    elapsed_ms = redis.now_ms() - pair.start_ms
    # Nil has no members, whichever commands were queued.
    for words, their_reply, our_reply in zip(queued, theirs.members, ours.members, strict=False):
        compare(words, their_reply, our_reply, elapsed_ms)
    pair.compare_states()


@pytest.fixture(scope="module")
def watchers(redis_socket: Path) -> Iterator[dict[str, Connection]]:
    """A connection to Redis for each key."""
    connections = {key: Connection(redis_socket) for key in {*TYPED_KEYS, *SOME_KEYS}}
    yield connections
    for connection in connections.values():
        connection.close()


@pytest.mark.slow
@pytest.mark.parametrize("name", RIGHT)
def test_a_command_invalidates_watched_keys_like_redis(
    redis: Connection, watchers: dict[str, Connection], name: str
) -> None:
    """A command without effect, such as SREM of a missing member, does not abort a transaction."""
    pair = Pair.furnished(redis)
    for key, other in product(TYPED_KEYS, TYPED_KEYS if "{other}" in RIGHT[name] else [""]):
        line = RIGHT[name].format(key=key, other=other)
        pair = _compare_touches(pair, watchers, line, {key, other} - {""})


@pytest.mark.slow
@pytest.mark.parametrize("name", RIGHT)
def test_a_command_with_unusual_arguments_invalidates_watched_keys_like_redis(
    redis: Connection, watchers: dict[str, Connection], name: str
) -> None:
    """For example, SMOVE of a member that both sets have changes only the first one."""
    pair = Pair.furnished(redis)
    for line in odd_lines(name):
        pair = _compare_touches(pair, watchers, line, SOME_KEYS)


BLOCKING = """
    BLPOP none l 0
    BLPOP none 0
    BLPOP none s 0
    BLPOP l x
    BLPOP l -1
    BLPOP l nan
    BLPOP l inf
    BLPOP s x
    BRPOP l 1.5
    BRPOP l 9223372036854776
    BLMOVE l to LEFT RIGHT 0
    BLMOVE none l LEFT RIGHT 0
    BLMOVE l s LEFT RIGHT 0
    BLMOVE l to x RIGHT x
    BLMOVE l to LEFT RIGHT x
    BLMOVE none s LEFT RIGHT -1
    BRPOPLPUSH l l 0
    BRPOPLPUSH none l 0
    BRPOPLPUSH l to x
    BLMPOP 0 2 none l LEFT COUNT 2
    BLMPOP 0 1 none LEFT
    BLMPOP x 1 l LEFT
    BLMPOP x 0 l LEFT
    BLMPOP -1 1 l LEFT COUNT 0
    BLMPOP 0 1 s LEFT
    BZPOPMIN none z 0
    BZPOPMAX z 0
    BZPOPMAX none 0
    BZPOPMIN s x
    BZPOPMIN s 0
    BZMPOP 0 2 none z MIN COUNT 2
    BZMPOP x 0 z MIN
    BZMPOP -1 1 z MIN
    BZMPOP 0 1 none MIN
    XREAD BLOCK 0 STREAMS none x $ $
    XREAD BLOCK 0 STREAMS x 3
    XREADGROUP GROUP g c BLOCK 0 STREAMS x >
    XREADGROUP GROUP g c BLOCK 0 STREAMS X >
"""


@pytest.mark.parametrize("line", BLOCKING.strip().splitlines())
def test_a_blocking_command_in_a_transaction_returns_the_reply_of_redis(redis: Connection, line: str) -> None:
    pair = Pair.furnished(redis)
    words = [word.encode() for word in shlex.split(line)]
    *_, theirs = redis.call_all([[b"MULTI"], words, [b"EXEC"]])
    assert pair.ours.run([b"TF.EXEC", b"0", codec.encode(words)]) == theirs
    pair.compare_states()


def _compare_touches(pair: Pair, watchers: dict[str, Connection], line: str, watched: set[str]) -> Pair:
    """Check that the command changes the versions of exactly those keys whose watchers in Redis get nil from EXEC.

    Returns a pair with the initial keys."""
    for key in watched:
        watchers[key].call([b"WATCH", key.encode()])
    before = _versions(pair, watched)
    pair.run([word.encode() for word in shlex.split(line)])
    after = _versions(pair, watched)
    for key in watched:
        *_, executed = watchers[key].call_all([[b"MULTI"], [b"EXEC"]])
        assert (after[key] != before[key]) == (executed.marker == b"_"), f"{line} and {key}"
    return Pair.furnished(pair.redis) if pair.has_changed() else pair


def _versions(pair: Pair, keys: set[str]) -> dict[str, bytes]:
    """The versions of these keys in our store."""
    reply = pair.ours.run([b"TF.VERSIONS", *(key.encode() for key in keys)])
    return {key: version.text for key, version in zip(keys, reply.members, strict=True)}


def _watch(pair: Pair, keys: list[bytes]) -> list[bytes]:
    """Watch these keys in Redis, and return their versions in our store."""
    if not keys:
        return []
    pair.redis.call([b"WATCH", *keys])
    return [version.text for version in pair.ours.run([b"TF.VERSIONS", *keys]).members]
