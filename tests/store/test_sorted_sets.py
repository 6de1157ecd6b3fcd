"""The commands for sorted sets: their replies, and the errors of Redis 7.0."""

from functools import partial

import pytest

from tests.support.systems import takes_long
from tfraft.store import replies
from tfraft.store.registry import ALL_COMMANDS

SYNTAX = "-ERR syntax error"
NOT_FLOAT = "-ERR value is not a valid float"
NOT_INTEGER = "-ERR value is not an integer or out of range"
LIMIT_BY_RANK = "-ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX"
NO_SCORES = "-ERR min or max is not a float"
NO_MEMBERS = "-ERR min or max not valid string range item"


table = partial(pytest.mark.parametrize, ("command", "reply"))


@pytest.fixture
def ask(run):
    """The reply to a command as Python values, with strings as text; errors as in RESP."""

    def plain(reply):
        match reply:
            case replies.ErrorReply(code, message):
                return f"-{code} {message}"
            case bytes():
                return reply.decode()
            case list():
                return list(map(plain, reply))
            case _:
                return reply

    return lambda line: plain(replies.parse(run(line)))


@pytest.fixture(autouse=True)
def filled(run):
    run("ZADD z 1 a 2 b 2 c 3.5 d")
    run("ZADD other 10 b -1 x")
    run("ZADD equal 0 a 0 b 0 c 0 d")
    run("SADD plain a b")
    run("SET string v")


@table(
    [
        ("ZADD z 5 a 6 new", 1),
        ("ZADD z CH 5 a 6 new 2 b", 2),
        ("ZADD z NX 5 a 6 new", 1),
        ("ZADD z xx ch 5 a 6 new", 1),
        ("ZADD z GT CH 0 a 9 b 1 new", 2),
        ("ZADD z LT CH 0 a 9 b 1 new", 2),
        ("ZADD z 1 a", 0),
        ("ZADD z 1 new", 1),
        ("ZADD z INCR 1 a", 2.0),
        ("ZADD z INCR 1 new", 1.0),
        ("ZADD z NX INCR 1 a", None),
        ("ZADD z XX INCR 1 new", None),
        ("ZADD z GT INCR -1 a", None),
        ("ZADD z INCR 0 a", 1.0),
        ("ZADD nothing XX 1 a", 0),
        ("ZADD z 1 a 2", SYNTAX),
        ("ZADD z NX XX", SYNTAX),
        ("ZADD z 1 a x b", NOT_FLOAT),
        ("ZADD z NX XX 1 a", "-ERR XX and NX options at the same time are not compatible"),
        ("ZADD z GT LT 1 a", "-ERR GT, LT, and/or NX options at the same time are not compatible"),
        ("ZADD z INCR 1 a 1 b", "-ERR INCR option supports a single increment-element pair"),
        ("ZINCRBY z 0.5 a", 1.5),
        ("ZINCRBY z -1 new", -1.0),
        ("ZREM z a nope a c", 2),
        ("ZREM z nope", 0),
        ("ZCARD z", 4),
        ("ZCARD nothing", 0),
        ("ZSCORE z d", 3.5),
        ("ZSCORE z nope", None),
        ("ZMSCORE z a nope", [1.0, None]),
        ("ZRANK z c", 2),
        ("ZRANK z nope", None),
        ("ZREVRANK z c", 1),
        ("ZREVRANK nothing c", None),
        ("ZRANK z d WITHSCORE", [3, 3.5]),
        ("ZREVRANK z d withscore", [0, 3.5]),
        ("ZRANK z nope WITHSCORE", None),
        ("ZRANK z d WITHSCORES", "-ERR syntax error"),
    ]
)
def test_commands_for_members_and_scores_reply_as_in_redis(ask, command, reply):
    assert ask(command) == reply


@table(
    [
        ("ZCOUNT z 1 2", 3),
        ("ZCOUNT z (1 (3.5", 2),
        ("ZCOUNT z -inf +inf", 4),
        ("ZCOUNT z 9 1", 0),
        ("ZCOUNT z x 1", NO_SCORES),
        ("ZLEXCOUNT equal [b (d", 2),
        ("ZLEXCOUNT equal - +", 4),
        ("ZLEXCOUNT equal + -", 0),
        ("ZLEXCOUNT equal b +", NO_MEMBERS),
        ("ZLEXCOUNT equal -b +", NO_MEMBERS),
        ("ZLEXCOUNT equal - ++", NO_MEMBERS),
        ("ZRANGE z 0 -1", ["a", "b", "c", "d"]),
        ("ZRANGE z -2 99", ["c", "d"]),
        ("ZRANGE z 2 1", []),
        ("ZRANGE z 0 0 WITHSCORES", [["a", 1.0]]),
        ("ZRANGE z 0 1 REV", ["d", "c"]),
        ("ZRANGE z (1 2 BYSCORE", ["b", "c"]),
        ("ZRANGE z 9 2 BYSCORE REV LIMIT 1 1", ["c"]),
        ("ZRANGE z 0 9 BYSCORE LIMIT 1 -1", ["b", "c", "d"]),
        ("ZRANGE z 0 9 BYSCORE LIMIT -1 1", []),
        ("ZRANGE equal (a [c BYLEX", ["b", "c"]),
        ("ZRANGE equal [c - BYLEX REV", ["c", "b", "a"]),
        ("ZRANGE z 0 -1 REV REV", SYNTAX),
        ("ZRANGE z 0 -1 BYSCORE BYLEX", SYNTAX),
        ("ZRANGE z 0 -1 BYSCORE LIMIT 1", SYNTAX),
        ("ZRANGE z 0 -1 BYSCORE LIMIT 1 x", NOT_INTEGER),
        ("ZRANGE z 0 x", NOT_INTEGER),
        ("ZRANGE z 0 -1 LIMIT 0 1", LIMIT_BY_RANK),
        ("ZRANGE z - + BYLEX WITHSCORES", "-ERR syntax error, WITHSCORES not supported in combination with BYLEX"),
        ("ZREVRANGE z 0 1", ["d", "c"]),
        ("ZREVRANGE z x 1", NOT_INTEGER),
        ("ZREVRANGE z 0 1 BYSCORE", SYNTAX),
        ("ZRANGEBYSCORE z 2 3 WITHSCORES", [["b", 2.0], ["c", 2.0]]),
        ("ZREVRANGEBYSCORE z 2 1", ["c", "b", "a"]),
        ("ZRANGEBYLEX equal - (c", ["a", "b"]),
        ("ZREVRANGEBYLEX equal + [c", ["d", "c"]),
    ]
)
def test_range_commands_reply_as_in_redis(ask, command, reply):
    assert ask(command) == reply


@table(
    [
        ("ZRANGESTORE to z 1 2", ["b", 2.0, "c", 2.0]),
        ("ZRANGESTORE z z 0 0", ["a", 1.0]),
        ("ZRANGESTORE to z 2 1", []),
        ("ZUNIONSTORE to 2 z other", ["x", -1.0, "a", 1.0, "c", 2.0, "d", 3.5, "b", 12.0]),
        ("ZINTERSTORE to 2 z other", ["b", 12.0]),
        ("ZDIFFSTORE to 2 z other", ["a", 1.0, "c", 2.0, "d", 3.5]),
        ("ZDIFFSTORE to 2 z z", []),
    ]
)
def test_a_stored_result_replaces_the_destination(run, ask, command, reply):
    key = command.split()[1]
    if key == "to":
        run("SET to v EX 100")
    assert ask(command) == len(reply) / 2
    assert ask(f"TF.ZRANGE {key} 0 -1 WITHSCORES") == reply
    assert ask(f"TTL {key}") == (-1 if reply else -2)


@table(
    [
        ("ZREMRANGEBYRANK z 1 2", ["a", "d"]),
        ("ZREMRANGEBYRANK z 5 9", ["a", "b", "c", "d"]),
        ("ZREMRANGEBYRANK z 0 -1", []),
        ("ZREMRANGEBYSCORE z (1 2", ["a", "d"]),
        ("ZREMRANGEBYSCORE z 9 1", ["a", "b", "c", "d"]),
        ("ZREMRANGEBYLEX z - +", []),
        ("ZPOPMIN z", ["b", "c", "d"]),
        ("ZPOPMAX z 2", ["a", "b"]),
        ("ZPOPMAX z 0", ["a", "b", "c", "d"]),
        ("ZMPOP 2 nothing z MIN COUNT 9", []),
        ("ZREM z a b c d", []),
    ]
)
def test_removal_commands_leave_the_other_members_and_remove_an_empty_set(ask, command, reply):
    ask(command)
    assert ask("ZRANGE z 0 -1") == reply
    assert ask("EXISTS z") == bool(reply)


@table(
    [
        ("ZPOPMIN z", ["a", 1.0]),
        ("ZPOPMIN z 2", [["a", 1.0], ["b", 2.0]]),
        ("ZPOPMAX z 2", [["d", 3.5], ["c", 2.0]]),
        ("ZPOPMIN nothing", []),
        ("ZPOPMIN z -1", "-ERR value is out of range, must be positive"),
        ("ZPOPMIN z 1 1", SYNTAX),
        ("ZREMRANGEBYSCORE z x 1", NO_SCORES),
        ("ZMPOP 1 z MAX", ["z", [["d", 3.5]]]),
        ("ZMPOP 2 nothing z min count 2", ["z", [["a", 1.0], ["b", 2.0]]]),
        ("ZMPOP 1 nothing MIN", None),
        ("ZMPOP 0 z MIN", "-ERR numkeys should be greater than 0"),
        ("ZMPOP 2 z MIN", SYNTAX),
        ("ZMPOP 1 z MIN COUNT", SYNTAX),
        ("ZMPOP 1 z MIN COUNT 0", "-ERR count should be greater than 0"),
        ("ZMPOP 1 z MIN COUNT 1 COUNT 1", SYNTAX),
        ("ZRANDMEMBER nothing", None),
        ("ZRANDMEMBER nothing -3", []),
        ("ZRANDMEMBER z 9", ["a", "b", "c", "d"]),
        ("ZRANDMEMBER z 9 WITHSCORES", [["a", 1.0], ["b", 2.0], ["c", 2.0], ["d", 3.5]]),
        ("ZRANDMEMBER z x", NOT_INTEGER),
        ("ZRANDMEMBER z 1 x", SYNTAX),
        ("ZRANDMEMBER z -9000000000000000000 WITHSCORES", "-ERR value is out of range"),
        ("ZRANDMEMBER z -100001", "-ERR value is out of range"),
        ("ZSCAN z 0", ["0", ["a", "1", "b", "2", "c", "2", "d", "3.5"]]),
        ("ZSCAN z 0 MATCH [ad]", ["0", ["a", "1", "d", "3.5"]]),
    ]
)
def test_pop_and_scan_commands_reply_as_in_redis(ask, command, reply):
    assert ask(command) == reply


@table(
    [
        ("ZUNION 2 z other", ["x", "a", "c", "d", "b"]),
        ("ZUNION 2 z plain WITHSCORES", [["a", 2.0], ["c", 2.0], ["b", 3.0], ["d", 3.5]]),
        (
            "ZUNION 2 z other WEIGHTS 1 -1 AGGREGATE MIN WITHSCORES",
            [["b", -10.0], ["a", 1.0], ["x", 1.0], ["c", 2.0], ["d", 3.5]],
        ),
        ("ZINTER 2 z other AGGREGATE MAX WITHSCORES", [["b", 10.0]]),
        ("ZINTER 2 z other WEIGHTS inf -inf WITHSCORES", [["b", 0.0]]),
        ("ZINTER 2 z nothing", []),
        ("ZUNION 1 equal WEIGHTS inf WITHSCORES", [["a", 0.0], ["b", 0.0], ["c", 0.0], ["d", 0.0]]),
        ("ZDIFF 2 z other WITHSCORES", [["a", 1.0], ["c", 2.0], ["d", 3.5]]),
        ("ZDIFF 2 plain z", []),
        ("ZINTERCARD 2 z equal", 4),
        ("ZINTERCARD 2 z equal LIMIT 3", 3),
        ("ZINTERCARD 2 z equal LIMIT -1", "-ERR LIMIT can't be negative"),
        ("ZUNION x z", NOT_INTEGER),
        ("ZUNION 0 z", "-ERR at least 1 input key is needed for 'zunion' command"),
        ("ZUNION 2 z", SYNTAX),
        ("ZUNION 1 z WEIGHTS", SYNTAX),
        ("ZUNION 1 z WEIGHTS x", "-ERR weight value is not a float"),
        ("ZUNION 1 z AGGREGATE x", SYNTAX),
        ("ZUNION 1 z LIMIT 1", SYNTAX),
        ("ZUNIONSTORE to 0 z", "-ERR at least 1 input key is needed for 'zunionstore' command"),
        ("ZINTERCARD 0 z", "-ERR at least 1 input key is needed for 'zintercard' command"),
        ("TF.ZUNION 0 z", "-ERR at least 1 input key is needed for 'zunion' command"),
    ]
)
def test_unions_intersections_and_differences_reply_as_in_redis(ask, command, reply):
    assert ask(command) == reply


def test_an_increment_must_not_result_in_nan(ask):
    ask("ZADD z inf a")
    assert ask("ZINCRBY z -inf a") == "-ERR resulting score is not a number (NaN)"


@table(
    [
        ("TF.ZRANGE z 0 1 WITHSCORES", ["a", 1.0, "b", 2.0]),
        ("TF.ZPOPMAX z 2", ["d", 3.5, "c", 2.0]),
    ]
)
def test_resp2_has_flat_lists_instead_of_pairs(ask, command, reply):
    assert ask(command) == reply


def test_resp2_has_a_null_array_if_there_is_nothing_to_pop(run):
    assert run("TF.NULLARRAY ZMPOP 1 nothing MIN") == b"*-1\r\n"


@takes_long
@pytest.mark.parametrize("before", ["SET z v", "HSET z f v"])
@pytest.mark.parametrize("command", [one for one in ALL_COMMANDS.values() if one.group == "sorted set"])
def test_a_key_of_another_type_is_refused_and_not_changed(store, run, before, command):
    run("DEL z")
    run(before)
    digest = store.digest()
    words = command.example.replace("scores", "z").split()
    assert run(" ".join(words)) == replies.WRONGTYPE
    assert store.digest() == digest


def test_random_members_are_distinct_unless_the_count_is_negative(ask):
    several, repeated = ask("ZRANDMEMBER z 3"), ask("ZRANDMEMBER z -20")
    assert (len(set(several)), len(repeated), {*several, *repeated} - set("abcd")) == (3, 20, set())
    assert ask("ZRANDMEMBER z") in "abcd"


def test_repeated_members_have_a_limit_on_their_total_size(store, run):
    from tfraft.store import codec

    store.apply(codec.encode([b"ZADD", b"long", b"1", b"x" * 1_000_000]))
    assert run("ZRANDMEMBER long -68") == b"-ERR value is out of range\r\n"


def test_a_scan_of_a_large_set_returns_all_members(ask):
    ask("ZADD large " + " ".join(f"{number % 10} m{number}" for number in range(500)))
    cursor, found = "0", []
    while not found or cursor != "0":
        cursor, words = ask(f"ZSCAN large {cursor} COUNT 50")
        assert words
        found += words[::2]
    assert sorted(found) == sorted(f"m{number}" for number in range(500))


def test_a_scan_shows_large_integers_without_an_exponent_as_in_redis(ask):
    ask("ZADD big 1e17 a")
    assert ask("ZSCAN big 0") == ["0", ["a", "100000000000000000"]]


@table(
    [
        ("TYPE z", replies.Simple("zset")),
        ("OBJECT ENCODING z", "listpack"),
        ("OBJECT ENCODING long", "skiplist"),
        ("OBJECT ENCODING many", "skiplist"),
        ("MEMORY USAGE z", 150 + 1 + 4 * (120 + 10)),
    ]
)
def test_object_type_and_memory_support_sorted_sets(ask, command, reply):
    ask(f"ZADD long 1 {'x' * 65}")
    ask("ZADD many " + " ".join(f"1 m{number}" for number in range(129)))
    assert ask(command) == reply


def test_a_copy_changes_independently(ask):
    ask("COPY z copy")
    ask("ZADD copy 9 a 9 new")
    ask("ZREM z b")
    assert ask("ZRANGE z 0 -1 WITHSCORES") == [["a", 1.0], ["c", 2.0], ["d", 3.5]]
    assert ask("ZRANGE copy 0 -1") == ["b", "c", "d", "a", "new"]


@pytest.mark.ci
@pytest.mark.parametrize(("ranks", "left"), [("0 -101", 100), ("100 -1", 100), ("0 5999", 14_000), ("0 -1", 0)])
def test_removing_many_members_frees_their_memory_in_steps(store, ask, ranks, left):
    for first in range(0, 20_000, 5000):
        ask("ZADD many " + " ".join(f"{number} m{number}" for number in range(first, first + 5000)))
    freed = []
    store.free_in_steps(freed.append)
    assert ask(f"ZREMRANGEBYRANK many {ranks}") == 20_000 - left
    assert [len(list(steps)) > 1 for steps in freed] == [True]
    assert (ask("ZCARD many"), ask("ZLEXCOUNT many - +"), len(ask("ZUNION 1 many"))) == (left, left, left)
