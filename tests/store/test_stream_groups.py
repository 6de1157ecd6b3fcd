"""The consumer groups of streams: what they deliver, what is pending, and what XINFO returns about them."""

from functools import partial

import pytest

from tfraft.store import codec

NOT_INTEGER = "-ERR value is not an integer or out of range"
INVALID = "-ERR Invalid stream ID specified as stream command argument"
SYNTAX = "-ERR syntax error"
WRONGTYPE = "-WRONGTYPE Operation against a key holding the wrong kind of value"
NO_GROUP = "-NOGROUP No such key '{}' or consumer group '{}'"
NO_GROUP_IN = "-NOGROUP No such consumer group '{}' for key name '{}'"
NO_STREAM = (
    "-ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM "
    "option to create an empty stream automatically."
)
WRONG = "-ERR unknown subcommand or wrong number of arguments for '{}'. Try {} HELP."
START_MS = 1_000
HIGHEST = "18446744073709551615-18446744073709551615"

table = partial(pytest.mark.parametrize, ("command", "reply"))


@pytest.fixture(autouse=True)
def filled(store, run):
    """Stream x with the entries 1-0 to 4-0, and its group g: 1-0 and 2-0 are pending for ada, for 1 s."""
    store.advance(START_MS)
    for number in range(1, 5):
        run(f"XADD x {number} a {number}")
    run("XGROUP CREATE x g 0")
    run("XREADGROUP GROUP g ada COUNT 2 STREAMS x >")
    run("SET s text")
    store.advance(2 * START_MS)


def ids(entries):
    return [entry if isinstance(entry, str) else entry[0] for entry in entries]


def pending(ask):
    """All pending entries of g: their IDs, consumers, idle times, and how often they were delivered."""
    return [" ".join(map(str, each)) for each in ask("XPENDING x g - + 99")]


def fields_of(reply):
    """A map as a dict."""
    return dict(zip(reply[::2], reply[1::2], strict=True))


# --- XGROUP ---


@table(
    [
        ("XGROUP CREATE x new $", "OK"),
        ("XGROUP CREATE none new $ MKSTREAM ENTRIESREAD 1", "OK"),
        ("XGROUP CREATE x g $ MKSTREAM", "-BUSYGROUP Consumer Group name already exists"),
        ("XGROUP CREATE none new $", NO_STREAM),
        ("XGROUP CREATE s new $ MKSTREAM", WRONGTYPE),
        ("XGROUP CREATE x new x", INVALID),
        ("XGROUP CREATE x new $ nope", WRONG.format("CREATE", "XGROUP")),
        ("XGROUP CREATE x new $ ENTRIESREAD 1 ENTRIESREAD 1", WRONG.format("CREATE", "XGROUP")),
        ("XGROUP CREATE x new $ ENTRIESREAD x", NOT_INTEGER),
        ("XGROUP CREATE x new $ ENTRIESREAD -2", "-ERR value for ENTRIESREAD must be positive or -1"),
        ("XGROUP SETID x g $", "OK"),
        ("XGROUP SETID x g - ENTRIESREAD 0", "OK"),
        ("XGROUP SETID x g x", INVALID),
        ("XGROUP SETID x g $ MKSTREAM", WRONG.format("SETID", "XGROUP")),
        ("XGROUP SETID x g $ ENTRIESREAD 1 ENTRIESREAD 1", WRONG.format("SETID", "XGROUP")),
        ("XGROUP SETID x nope $", NO_GROUP_IN.format("nope", "x")),
        ("XGROUP SETID none g $", NO_STREAM),
        ("XGROUP DESTROY x g", 1),
        ("XGROUP DESTROY x nope", 0),
        ("XGROUP DESTROY s nope", WRONGTYPE),
        ("XGROUP CREATECONSUMER x g ada", 0),
        ("XGROUP CREATECONSUMER x g bob", 1),
        ("XGROUP DELCONSUMER x g ada", 2),
        ("XGROUP DELCONSUMER x g bob", 0),
    ],
)
def test_xgroup_manages_groups_or_returns_an_error(ask, command, reply):
    assert ask(command) == reply


def test_a_new_group_reads_the_entries_after_its_id(ask):
    ask("XGROUP CREATE x new 3")
    assert ids(ask("XREADGROUP GROUP new c STREAMS x >")[1]) == ["4-0"]


def test_after_setid_entries_are_delivered_again_to_another_consumer(ask):
    ask("XGROUP SETID x g 0")
    ask("XREADGROUP GROUP g bob COUNT 1 STREAMS x >")
    assert pending(ask) == ["1-0 bob 0 1", "2-0 ada 1000 1"]


def test_removing_a_consumer_removes_its_pending_entries(ask):
    ask("XREADGROUP GROUP g bob COUNT 1 STREAMS x >")
    ask("XGROUP DELCONSUMER x g ada")
    assert pending(ask) == ["3-0 bob 0 1"]


def test_removing_a_consumer_with_few_entries_leaves_the_others(ask):
    for number in range(5, 50):
        ask(f"XADD x {number} a 1")
    ask("XREADGROUP GROUP g bob STREAMS x >")
    assert ask("XGROUP DELCONSUMER x g ada") == 2
    assert ask("XPENDING x g") == [47, "3-0", "49-0", [["bob", "47"]]]


def test_removing_a_consumer_with_most_entries_leaves_the_others(ask):
    for number in range(5, 50):
        ask(f"XADD x {number} a 1")
    ask("XREADGROUP GROUP g bob STREAMS x >")
    assert ask("XGROUP DELCONSUMER x g bob") == 47
    assert ask("XPENDING x g") == [2, "1-0", "2-0", [["ada", "2"]]]


def test_help_lists_the_subcommands(ask):
    assert ask("XGROUP HELP")[0] == "XGROUP <subcommand> [<arg> [value] [opt] ...]. Subcommands are:"
    assert "STREAM <key> [FULL [COUNT <count>]" in ask("XINFO HELP")


# --- XREADGROUP, XACK ---


@table(
    [
        ("XREADGROUP GROUP g ada STREAMS x >", ["3-0", "4-0"]),
        ("XREADGROUP GROUP g ada STREAMS x 0", ["1-0", "2-0"]),
        ("XREADGROUP GROUP g ada COUNT 1 STREAMS x 0", ["1-0"]),
        ("XREADGROUP GROUP g ada STREAMS x 1", ["2-0"]),
        ("XREADGROUP GROUP g bob STREAMS x 0", []),
    ],
)
def test_a_consumer_receives_new_entries_or_its_pending_ones(ask, command, reply):
    assert ids(ask(command)[1]) == reply


@table(
    [
        ("XREADGROUP GROUP g ada STREAMS s >", WRONGTYPE),
        ("XREADGROUP GROUP g ada STREAMS none >", NO_GROUP.format("none", "g") + " in XREADGROUP with GROUP option"),
        ("XREADGROUP GROUP g ada STREAMS x x", INVALID),
        ("XREADGROUP NOACK COUNT 1 STREAMS x >", "-ERR Missing GROUP option for XREADGROUP"),
    ],
)
def test_xreadgroup_returns_an_error(ask, command, reply):
    assert ask(command) == reply


def test_the_last_id_is_meaningless_in_a_group(ask):
    assert ask("XREADGROUP GROUP g ada STREAMS x $").startswith("-ERR The $ ID is meaningless in the context of")


def test_every_entry_is_delivered_once(ask):
    ask("XREADGROUP GROUP g ada STREAMS x >")
    assert ask("XREADGROUP GROUP g bob STREAMS x >") is None


def test_entries_read_without_acknowledgement_are_not_pending(ask):
    assert ids(ask("XREADGROUP GROUP g bob NOACK STREAMS x >")[1]) == ["3-0", "4-0"]
    assert len(pending(ask)) == 2


def test_a_deleted_entry_stays_pending_without_fields(ask, run):
    ask("XDEL x 1")
    assert ask("XREADGROUP GROUP g ada STREAMS x 0") == ["x", [["1-0", None], ["2-0", ["a", "2"]]]]
    assert b"$3\r\n1-0\r\n*-1\r\n" in run("TF.XREADGROUP GROUP g ada STREAMS x 0")


def test_reading_the_history_counts_as_a_delivery(ask):
    ask("XREADGROUP GROUP g ada STREAMS x 1")
    assert pending(ask) == ["1-0 ada 1000 1", "2-0 ada 0 2"]


@table(
    [
        ("XACK x g 1 1 9", 1),
        ("XACK x g 9", 0),
        ("XACK x nope x", 0),
        ("XACK none g x", 0),
        ("XACK s g 1", WRONGTYPE),
        ("XACK x g 1 x", INVALID),
    ],
)
def test_xack_returns_the_number_of_acknowledged_entries(ask, command, reply):
    assert ask(command) == reply


# --- XPENDING ---


def test_the_summary_counts_the_pending_entries_of_each_consumer(ask):
    ask("XGROUP CREATECONSUMER x g idle")
    ask("XREADGROUP GROUP g bob COUNT 1 STREAMS x >")
    assert ask("XPENDING x g") == [3, "1-0", "3-0", [["ada", "2"], ["bob", "1"]]]


def test_the_summary_without_pending_entries_has_a_null_array_in_resp2(run):
    run("XACK x g 1 2")
    assert run("XPENDING x g") == b"*4\r\n:0\r\n_\r\n_\r\n_\r\n"
    assert run("TF.XPENDING x g") == b"*4\r\n:0\r\n_\r\n_\r\n*-1\r\n"


@table(
    [
        ("XPENDING x g - + 10", ["1-0", "2-0"]),
        ("XPENDING x g (1 + 10", ["2-0"]),
        ("XPENDING x g - 1 10", ["1-0"]),
        ("XPENDING x g - + 1 ada", ["1-0"]),
        ("XPENDING x g - + 10 bob", []),
        ("XPENDING x g - + -1", []),
        ("XPENDING x g IDLE 1000 - + 10", ["1-0", "2-0"]),
        ("XPENDING x g IDLE 1001 - + 10", []),
    ],
)
def test_xpending_lists_the_entries_that_match(ask, command, reply):
    assert ids(ask(command)) == reply


def test_each_consumer_has_its_own_pending_entries(ask):
    ask("XREADGROUP GROUP g bob STREAMS x >")
    assert ids(ask("XREADGROUP GROUP g ada STREAMS x 0")[1]) == ["1-0", "2-0"]
    assert ids(ask("XPENDING x g - + 10 bob")) == ["3-0", "4-0"]


@table(
    [
        ("XPENDING x nope", NO_GROUP.format("x", "nope")),
        ("XPENDING none g - + 10", NO_GROUP.format("none", "g")),
        ("XPENDING s g", WRONGTYPE),
        ("XPENDING x g -", SYNTAX),
        ("XPENDING x g IDLE 0 - +", SYNTAX),
        ("XPENDING x g IDLE x - + 10", NOT_INTEGER),
        ("XPENDING x g - + x", NOT_INTEGER),
        ("XPENDING x g x + 10", INVALID),
        ("XPENDING x g - x 10", INVALID),
    ],
)
def test_xpending_returns_an_error(ask, command, reply):
    assert ask(command) == reply


@pytest.mark.parametrize(
    ("words", "needs_time"),
    [
        ([b"XPENDING", b"x", b"g", b"-", b"+", b"1"], True),
        ([b"TF.XPENDING", b"x", b"g", b"IDLE", b"9", b"-", b"+", b"1"], True),
        ([b"XPENDING", b"x", b"g"], False),
        ([b"TF.XPENDING", b"x", b"g"], False),
        ([b"TF.IN", b"0", b"xinfo", b"consumers", b"x", b"g"], True),
        ([b"XINFO", b"GROUPS", b"x"], False),
        ([b"GET", b"XINFO"], False),
    ],
)
def test_a_query_for_idle_times_needs_the_current_time(store, words, needs_time):
    assert store.needs_time(codec.encode(words), 3 * START_MS) is needs_time
    assert not store.needs_time(codec.encode(words), 2 * START_MS)


@pytest.mark.parametrize(("now_ms", "needs_time"), [(3 * START_MS - 1, False), (3 * START_MS, True)])
def test_the_summary_needs_the_current_time_once_its_stream_expires(store, run, now_ms, needs_time):
    run(f"PEXPIREAT x {3 * START_MS}")
    assert store.needs_time(codec.encode([b"XPENDING", b"x", b"g"]), now_ms) is needs_time


# --- XCLAIM, XAUTOCLAIM ---


@pytest.mark.parametrize(
    ("command", "claimed", "left"),
    [
        ("XCLAIM x g bob 1000 1 3", ["1-0"], ["1-0 bob 0 2", "2-0 ada 1000 1"]),
        ("XCLAIM x g bob 1001 1", [], ["1-0 ada 1000 1", "2-0 ada 1000 1"]),
        ("XCLAIM x g bob 0 1 JUSTID", ["1-0"], ["1-0 bob 0 1", "2-0 ada 1000 1"]),
        ("XCLAIM x g bob 0 1 RETRYCOUNT 7 IDLE 500", ["1-0"], ["1-0 bob 500 7", "2-0 ada 1000 1"]),
        ("XCLAIM x g ada 0 1 TIME 1900", ["1-0"], ["1-0 ada 100 2", "2-0 ada 1000 1"]),
        ("XCLAIM x g ada 0 1 TIME 9999", ["1-0"], ["1-0 ada 0 2", "2-0 ada 1000 1"]),
        ("XCLAIM x g bob 5000 3 9 FORCE", ["3-0"], ["1-0 ada 1000 1", "2-0 ada 1000 1", "3-0 bob 0 2"]),
        ("XAUTOCLAIM x g bob 1000 0 COUNT 1", "2-0", ["1-0 bob 0 2", "2-0 ada 1000 1"]),
        ("XAUTOCLAIM x g bob 1000 (1 JUSTID", "0-0", ["1-0 ada 1000 1", "2-0 bob 0 1"]),
        ("XAUTOCLAIM x g bob 1001 0", "0-0", ["1-0 ada 1000 1", "2-0 ada 1000 1"]),
    ],
)
def test_idle_entries_are_given_to_another_consumer(ask, command, claimed, left):
    reply = ask(command)
    assert (reply[0] if isinstance(claimed, str) else ids(reply)) == claimed
    assert pending(ask) == left


def test_claiming_removes_pending_entries_that_were_deleted(ask):
    ask("XDEL x 1 2")
    assert ask("XCLAIM x g bob 0 1") == []
    assert ask("XAUTOCLAIM x g bob 0 0") == ["0-0", [], ["2-0"]]
    assert pending(ask) == []


def test_xautoclaim_examines_ten_entries_for_each_that_it_may_claim(ask):
    for number in range(5, 20):
        ask(f"XADD x {number} a 1")
    ask("XREADGROUP GROUP g bob STREAMS x >")
    assert ask("XAUTOCLAIM x g bob 5000 0 COUNT 1") == ["11-0", [], []]


def test_xclaim_can_move_the_last_delivered_id_forward(ask):
    ask("XCLAIM x g bob 0 9 LASTID 3")
    assert ids(ask("XREADGROUP GROUP g ada STREAMS x >")[1]) == ["4-0"]


@table(
    [
        ("XCLAIM x nope bob x 1", NO_GROUP.format("x", "nope")),
        ("XCLAIM x g bob x 1", "-ERR Invalid min-idle-time argument for XCLAIM"),
        ("XCLAIM x g bob 0 1 IDLE x", "-ERR Invalid IDLE option argument for XCLAIM"),
        ("XCLAIM x g bob 0 1 LASTID x", INVALID),
        ("XCLAIM x g bob 0 1 LASTID", "-ERR Unrecognized XCLAIM option 'LASTID'"),
        ("XAUTOCLAIM x nope bob 0 0", NO_GROUP.format("x", "nope")),
        ("XAUTOCLAIM x g bob x 0", "-ERR Invalid min-idle-time argument for XAUTOCLAIM"),
        ("XAUTOCLAIM x g bob 0 x", INVALID),
        ("XAUTOCLAIM x g bob 0 0 COUNT 0", "-ERR COUNT must be > 0"),
        ("XAUTOCLAIM x g bob 0 0 COUNT", SYNTAX),
    ],
)
def test_a_claim_returns_an_error(ask, command, reply):
    assert ask(command) == reply


# --- XINFO ---


def test_xinfo_stream_returns_its_first_and_last_entry(ask):
    about = fields_of(ask("XINFO STREAM x"))
    assert (about["length"], about["groups"], about["last-generated-id"]) == (4, 1, "4-0")
    assert [about["first-entry"], about["last-entry"]] == [["1-0", ["a", "1"]], ["4-0", ["a", "4"]]]
    ask("XTRIM x MAXLEN 0")
    assert fields_of(ask("XINFO STREAM x"))["first-entry"] is None


@pytest.mark.parametrize(("options", "count"), [("", 4), (" COUNT 1", 1), (" COUNT 0", 4), (" COUNT -1", 4)])
def test_xinfo_stream_full_returns_entries_and_groups(ask, options, count):
    about = fields_of(ask(f"XINFO STREAM x FULL{options}"))
    [group] = map(fields_of, about["groups"])
    [consumer] = map(fields_of, group["consumers"])
    assert len(about["entries"]) == count
    assert group["pending"] == [["1-0", "ada", 1000, 1], ["2-0", "ada", 1000, 1]][:count]
    assert consumer["pending"] == [["1-0", 1000, 1], ["2-0", 1000, 1]][:count]


def test_xinfo_consumers_returns_how_long_each_was_idle(ask):
    assert ask("XINFO CONSUMERS x g") == [["name", "ada", "pending", 2, "idle", 1000, "inactive", 1000]]


@table(
    [
        ("XINFO STREAM none", "-ERR no such key"),
        ("XINFO GROUPS s", WRONGTYPE),
        ("XINFO CONSUMERS none g", "-ERR no such key"),
        ("XINFO CONSUMERS x nope", NO_GROUP_IN.format("nope", "x")),
        ("XINFO STREAM x FULL COUNT", WRONG.format("STREAM", "XINFO")),
        ("XINFO STREAM x NOPE", WRONG.format("STREAM", "XINFO")),
        ("XINFO STREAM x FULL COUNT x", NOT_INTEGER),
    ],
)
def test_xinfo_returns_an_error(ask, command, reply):
    assert ask(command) == reply


def progress(ask, group="g"):
    """How many entries a group has read, and how many are left."""
    [about] = [about for about in map(fields_of, ask("XINFO GROUPS x")) if about["name"] == group]
    return about["entries-read"], about["lag"]


@pytest.mark.parametrize(
    ("commands", "expected"),
    [
        ([], (2, 2)),
        (["XREADGROUP GROUP g ada STREAMS x >"], (4, 0)),
        (["XDEL x 4"], (2, None)),
        (["XDEL x 4", "XREADGROUP GROUP g ada STREAMS x >"], (None, None)),
        (["XDEL x 1"], (2, 2)),
        (["XGROUP SETID x g 0"], (None, 4)),
        (["XGROUP SETID x g 1"], (None, 3)),
        (["XGROUP SETID x g 2"], (None, None)),
        (["XGROUP SETID x g $"], (None, 0)),
        (["XGROUP SETID x g 9"], (None, None)),
        (["XGROUP SETID x g 3", "XREADGROUP GROUP g ada STREAMS x >"], (4, 0)),
        (["XTRIM x MAXLEN 0", "XGROUP SETID x g 1"], (None, 0)),
        (["XSETID x 9 ENTRIESADDED 4", "XSETID x 9 ENTRIESADDED 10"], (2, 8)),
    ],
)
def test_a_group_reports_its_progress_if_it_can_be_determined(ask, commands, expected):
    for command in commands:
        ask(command)
    assert progress(ask) == expected


def test_a_stream_that_was_always_empty_has_no_lag(ask):
    ask("XGROUP CREATE new g 5 MKSTREAM")
    assert fields_of(ask("XINFO GROUPS new")[0])["lag"] == 0
    ask("XSETID new 0 ENTRIESADDED 0")
    ask("XGROUP SETID new g 0")
    assert ask("XREADGROUP GROUP g ada STREAMS new >") is None


def test_xpending_of_a_consumer_ends_at_the_given_id(ask):
    assert ask("XPENDING x g - 1-0 10 ada") == [["1-0", "ada", 1000, 1]]


def test_a_group_has_read_all_of_an_emptied_stream_whatever_its_position(store, run):
    run("XTRIM x MAXLEN 0")
    assert store.first_database.get(b"x").entries_read_up_to(1) == 4
