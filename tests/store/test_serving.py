"""Waiting clients are served in the entry that adds members, and what they do not get is put back."""

import pytest

from tfraft.store import Store, codec, replies
from tfraft.store.commands.serving import CONFIRM_MS
from tfraft.store.snapshots.fingerprint import Fingerprint
from tfraft.store.state.waiters import LATER
from tfraft.store.transactions import transaction
from tfraft.support.batch_format import join_commands, replies_in

A1, A2, A3, B1 = "server-a1", "server-a2", "server-a3", "server-b1"
"""Tickets of two servers."""
READ_IN_GROUP = "XREADGROUP GROUP g ann BLOCK 0 STREAMS x >"


@pytest.fixture
def block(run):
    return lambda command, ticket, mode=">=1", attempt=1: run(f"TF.BLOCK {command} {ticket} {attempt} {mode}")


@pytest.fixture
def served(store):
    """The reply with which a ticket was served; None if there is none."""
    return lambda ticket: (reply := store.reply_for(ticket.encode(), b"1")) and replies.parse(reply)


@pytest.fixture
def stream(run):
    run("XGROUP CREATE x g $ MKSTREAM")


def encoded(lines):
    return [codec.encode(line.encode().split()) for line in lines.split(";")]


def wait_in_vain(store):
    """Give up all deliveries, which took two periods before cluster version 5."""
    if store.version >= 5:
        store.apply(codec.encode([b"TF.ABANDON", b"unknown", *store.served_tickets]))
        return
    for _ in range(2):
        store.advance(store.next_deadline_ms())


def fingerprint_of(store):
    fingerprint = Fingerprint()
    list(store.fingerprint(fingerprint))
    return str(fingerprint)


# --- Serving ---


@pytest.mark.parametrize(
    ("command", "write", "reply"),
    [
        ("BLPOP m l l 0", "RPUSH l a b", [b"l", b"a"]),
        ("brpop m l 0", "RPUSH l a b", [b"l", b"b"]),
        ("BLMOVE l m LEFT RIGHT 0", "RPUSH l a b", b"a"),
        ("BRPOPLPUSH l m 0", "RPUSH l a b", b"b"),
        ("BLMPOP 0 2 m l LEFT COUNT 2", "RPUSH l a b c", [b"l", [b"a", b"b"]]),
        ("BZPOPMIN m z 0", "ZADD z 1 a 2 b", [b"z", b"a", 1.0]),
        ("BZMPOP 0 2 m z MAX", "ZADD z 1 a 2 b", [b"z", [[b"b", 2.0]]]),
        ("XREAD BLOCK 0 STREAMS y x 5 0", "XADD x 1 f v", [b"x", [[b"1-0", [b"f", b"v"]]]]),
        (f"TF.{READ_IN_GROUP}", "XADD x 1 f v", [[b"x", [[b"1-0", [b"f", b"v"]]]]]),
    ],
)
def test_a_waiter_is_served_by_the_command_that_adds_members(run, block, served, stream, command, write, reply):
    assert block(command, A1) == replies.NIL
    run(write)
    assert served(A1) == reply


def test_waiters_are_served_in_order(run, block, served):
    for ticket in (B1, A1, A2):
        block("BLPOP l 0", ticket)
    assert run("RPUSH l a b") == b":2\r\n"
    assert [served(ticket) for ticket in (B1, A1, A2)] == [[b"l", b"a"], [b"l", b"b"], None]


def test_a_later_command_of_the_same_entry_does_not_overtake_a_waiter(store, block, served):
    block("BLPOP l 0", A1)
    assert replies_in(store.apply(join_commands(encoded("RPUSH l a;LPOP l")))) == [b":1\r\n", replies.NIL]
    assert served(A1) == [b"l", b"a"]


def test_waiters_are_served_after_a_transaction_in_version_3_from_the_key_that_changed_first(store, block, served):
    store.version = 3
    block("BLPOP l m n 0", A1)
    store.apply(codec.encode(transaction([], encoded("RPUSH n x;DEL n;RPUSH m a;LPUSH m b;RPUSH l c"))))
    assert served(A1) == [b"m", b"b"]


def test_a_moved_item_serves_the_waiter_of_the_destination(run, block, served):
    block("BLPOP m 0", A1)
    block("BLMOVE l m LEFT LEFT 0", A2)
    run("RPUSH l a")
    assert served(A1) == [b"m", b"a"]


def test_a_key_of_another_type_serves_no_waiter(run, block, served):
    block("BLPOP l 0", A1)
    run("ZADD l 1 a")
    assert served(A1) is None


def test_a_waiter_that_fails_leaves_the_item_to_the_next_one(run, block, served):
    block("BLMOVE l s LEFT LEFT 0", A1)
    block("BLPOP l 0", A2)
    run("SET s text")
    run("RPUSH l a")
    assert (served(A1).code, served(A2)) == ("WRONGTYPE", [b"l", b"a"])


def test_readers_of_the_same_entry_share_the_memory_for_their_reply(store, run, block):
    for ticket in A1, A2:
        block("XREAD BLOCK 0 STREAMS x 0", ticket)
    run("XADD x 1 f v")
    assert store.reply_for(A1.encode(), b"1") is store.reply_for(A2.encode(), b"1") is not None


def test_a_reader_of_later_entries_does_not_hold_up_others(run, block, served):
    block("XREAD BLOCK 0 STREAMS x 5", A1)
    assert block("XREAD BLOCK 0 STREAMS x $", A2) == LATER + encoded("XREAD BLOCK 0 STREAMS x 0-0")[0]
    run("XADD x 1 f v")
    assert (served(A1), served(A2)[0]) == (None, b"x")


@pytest.mark.parametrize("command", ["XGROUP DESTROY x g", "DEL x", "RENAME x y", "FLUSHALL", "SWAPDB 0 1"])
def test_the_reader_of_a_group_that_is_gone_gets_an_error(run, block, served, stream, command):
    block(READ_IN_GROUP, A1)
    run(command)
    assert served(A1).code == "NOGROUP"
    assert run(f"TF.RETURN {A1}") == replies.OK


def test_the_reader_of_a_stream_that_expires_gets_an_error(store, run, block, served, stream):
    block(READ_IN_GROUP, A1)
    run("PEXPIRE x 5")
    store.advance(5)
    assert served(A1).code == "NOGROUP"


def test_waiters_stay_with_the_number_of_their_database(run, block, served):
    run(f"TF.IN 1 TF.BLOCK BLPOP l 0 {A1} 1 >=1")
    run("RPUSH l a")
    assert served(A1) is None
    run("SWAPDB 0 1")
    assert served(A1) == [b"l", b"a"]


def test_a_waiter_that_is_sent_again_keeps_its_place_and_gets_one_item(store, run, block, ask):
    block("BLPOP l 0", A1)
    block("BLPOP l 0", A2)
    assert block("BLPOP l 0", A1, attempt=2) == replies.NIL
    run("RPUSH l a b c")
    assert store.reply_for(A1.encode(), b"1") is None
    assert replies.parse(block("BLPOP l 0", A1, attempt=3)) == [b"l", b"a"]
    assert ask("LRANGE l 0 -1") == ["c"]


@pytest.mark.parametrize("command", ["TF.UNBLOCK", "TF.LEAVE", "TF.RETURN"])
def test_a_waiter_that_has_ended_takes_nothing(run, block, ask, command):
    block("BLPOP l m 0", A1)
    run(f"{command} {A1}")
    run("RPUSH l a")
    assert ask("LLEN l") == 1


def test_unblocking_returns_the_reply_of_a_served_waiter(run, block, ask):
    block("BLPOP l 0", A1)
    run("RPUSH l a")
    assert ask(f"TF.UNBLOCK {A1}") == ["l", "a"]


@pytest.mark.parametrize(
    ("command", "reply"),
    [
        ("BLPOP l x", b"-ERR timeout"),
        ("NONE l 0", b"-ERR unknown"),
        ("LPOP l 1", b"-ERR LPOP cannot wait"),
        ("XREADGROUP GROUP g c STREAMS x >", replies.NIL),
        ("XREADGROUP GROUP g c STREAMS x 0", b"%1"),
    ],
)
def test_a_command_that_does_not_wait_leaves_no_state(store, block, stream, command, reply):
    assert block(command, A1).startswith(reply)
    assert (list(store.waiting_tickets), store.next_deadline_ms()) == ([], None)


def test_a_snapshot_has_the_waiters_and_deliveries(store, run, block):
    run("ZADD z -inf a")
    block("BZPOPMIN z 0", A3)
    block("BLMOVE l m LEFT LEFT 0", B1)
    block("BLPOP l 0", A1)
    block("BLPOP l 0", A2)
    run("RPUSH l a")
    copy = Store()
    copy.restore(store.snapshot())
    assert (copy.digest(), fingerprint_of(copy)) == (store.digest(), fingerprint_of(store))
    for each in (store, copy):
        each.apply(join_commands(encoded(f"RPUSH l b;TF.RETURN {B1} {A3}")))
    assert copy.digest() == store.digest()


def test_a_draft_serves_waiters_like_the_store_and_leaves_it_unchanged(store, run, block):
    for ticket in (A1, A2, A3):
        block("BLPOP l m 0", ticket)
    run("RPUSH l a")
    entry = join_commands(encoded(f"RPUSH m b;TF.RETURN {A1};TF.BLOCK BLPOP l 0 {B1} 1 >=1;LLEN l"))
    before, draft = store.digest(), store.draft(0)
    reply = draft.apply(entry)
    drafted = draft.digest()
    assert store.digest() == before
    assert (store.apply(entry), store.digest()) == (reply, drafted)


def test_the_fingerprint_depends_on_the_order_of_waiters():
    stores = Store(), Store()
    for each, tickets in zip(stores, ((A1, A2), (A2, A1)), strict=True):
        each.apply(join_commands(encoded(";".join(f"TF.BLOCK BLPOP l 0 {ticket} 1 >=1" for ticket in tickets))))
    assert fingerprint_of(stores[0]) != fingerprint_of(stores[1])


# --- Confirmations ---


def test_time_alone_puts_nothing_back(store, run, block, ask):
    run("RPUSH l a")
    block("BLPOP l 0", A1)
    store.advance(100 * CONFIRM_MS)
    store.advance(200 * CONFIRM_MS)
    assert (ask("LLEN l"), store.next_deadline_ms()) == (0, None)


@pytest.mark.parametrize("version", [4, 5])
def test_an_unconfirmed_item_goes_to_a_waiter_of_another_server(store, run, block, served, version):
    store.version = version
    for ticket in (A1, A2, B1):
        block("BLPOP l 0", ticket)
    run("RPUSH l a")
    wait_in_vain(store)
    assert (served(B1), list(store.waiting_tickets)) == ([b"l", b"a"], [])
    assert len(store.served_tickets) == 1


def test_in_version_4_a_server_has_time_to_confirm_after_an_outage(store, run, block, ask):
    store.version = 4
    run("RPUSH l a")
    block("BLPOP l 0", A1)
    store.advance(100 * CONFIRM_MS)
    assert store.next_deadline_ms() == 101 * CONFIRM_MS
    run(f"TF.DELIVERED {A1}")
    assert (ask("LLEN l"), store.next_deadline_ms()) == (0, None)


@pytest.mark.parametrize(("is_claimed", "length"), [(False, 1), (True, 0)])
@pytest.mark.parametrize("version", [4, 5])
def test_at_most_once_only_unclaimed_items_are_put_back_in_time(store, run, block, ask, is_claimed, length, version):
    store.version = version
    block("BLPOP l 0", A1, "<=1")
    run("RPUSH l a")
    if is_claimed:
        block("BLPOP l 0", A1, "<=1", attempt=2)
    wait_in_vain(store)
    assert ask("LLEN l") == length


def test_at_most_once_the_token_of_a_semaphore_is_not_doubled(store, run, block, ask):
    run("RPUSH tokens t")
    block("BLPOP tokens 0", A1, "<=1")
    run("RPUSH tokens t")
    wait_in_vain(store)
    assert ask("LLEN tokens") == 1


def test_a_claimed_item_is_put_back_if_its_server_returns_it(run, block, ask):
    run("RPUSH l a")
    block("BLPOP l 0", A1, "<=1")
    run(f"TF.RETURN {A1}")
    assert ask("LLEN l") == 1


# --- Putting back ---


def test_the_work_to_return_many_items_in_two_parts_grows_linearly(run, block, ask, monkeypatch):
    checked, numbers = [], list(map(str, range(200)))
    monkeypatch.setattr("tfraft.store.putting_back.crc32", lambda member: checked.append(member) or int(member))
    run(f"RPUSH l {' '.join(numbers)}")
    for ticket in numbers:
        block("BLPOP l 0", ticket)
    for part in (numbers[:100], numbers[100:]):
        run(f"TF.RETURN {' '.join(part)}")
    assert (ask("LRANGE l 0 -1"), len(checked)) == (numbers, 200)


@pytest.mark.parametrize("side", ["LEFT", "RIGHT"])
@pytest.mark.parametrize("returns", ["1 2 3", "1;2;3", "3;2;1", "2;1;3", "1;3;2", "1;2 3", "2;3;1"])
def test_items_return_in_their_order(run, block, ask, side, returns):
    run("RPUSH l a b c d e f g")
    for number in (1, 2, 3):
        block(f"BLMPOP 0 1 l {side} COUNT 2", number)
    for tickets in returns.split(";"):
        run(f"TF.RETURN {tickets}")
    assert ask("LRANGE l 0 -1") == list("abcdefg")


@pytest.mark.parametrize(
    ("later", "left"),
    [
        ("RPUSH l c", "a b c"),
        ("LPOP l", "a"),
        ("DEL l", ""),
        ("LPOP l;DEL l", ""),
        ("LPOP l;FLUSHDB", ""),
        ("TF.IN 1 FLUSHDB", "a b"),
        ("FLUSHALL;RPUSH l c", "c"),
        ("SET l text;DEL l", ""),
        ("LREM l 1 a", "b"),
        ("LREM l 0 b", "a"),
        ("RPUSH l a;LREM l -1 a", "a b"),
        ("RPUSH l a;LREM l 0 a", "b"),
        ("LTRIM l 1 0", ""),
        ("LTRIM l -1 -1", "b"),
        ("LPOP l;LTRIM l 0 99", "a"),
        ("RPUSH m c;RENAME m l", "c"),
        ("RENAME l m;RENAME m l", "a b"),
        ("MOVE l 1", ""),
        ("MOVE l 1;SWAPDB 0 1;SWAPDB 2 3", "a b"),
        ("RPUSH m c;SORT m ALPHA STORE l", "c"),
    ],
)
def test_putting_an_item_back_undoes_no_later_write(run, block, ask, later, left):
    run("RPUSH l a b")
    block("BLPOP l 0", A1)
    for line in later.split(";"):
        run(line)
    run(f"TF.RETURN {A1}")
    assert ask("LRANGE l 0 -1") == left.split()


def test_lrem_removes_only_as_many_equal_unconfirmed_items_as_its_count(run, block, ask):
    run("RPUSH l a a a")
    for ticket in (A1, A2, A3):
        block("BLPOP l 0", ticket)
    run("LREM l 1 a")
    run(f"TF.RETURN {A1} {A2} {A3}")
    assert ask("LLEN l") == 2


def test_an_item_does_not_replace_a_value_of_another_type(run, block, ask):
    run("RPUSH l a")
    block("BLPOP l 0", A1)
    run("SET l text")
    run(f"TF.RETURN {A1}")
    assert ask("GET l") == "text"


@pytest.mark.parametrize(
    ("later", "left"),
    [
        ("ZADD z 3 c", {"a": 1, "b": 2, "c": 3}),
        ("ZADD z 9 a", {"a": 9, "b": 2}),
        ("ZADD z XX 9 b", {"a": 1, "b": 2}),
        ("ZADD z NX 9 a;ZPOPMAX z", {"b": 2}),
        ("ZREM z a", {"b": 2}),
        ("ZREM z a b", {}),
        ("ZREMRANGEBYSCORE z 2 5", {"a": 1}),
        ("ZREMRANGEBYRANK z 0 -1", {}),
        ("ZADD y 5 c;ZUNIONSTORE z 1 y", {"c": 5}),
    ],
)
def test_putting_a_member_back_undoes_no_later_write(run, block, ask, later, left):
    run("ZADD z 1 a 2 b")
    block("BZMPOP 0 1 z MIN COUNT 2", A1)
    for line in later.split(";"):
        run(line)
    run(f"TF.RETURN {A1}")
    assert dict(ask("ZRANGE z 0 -1 WITHSCORES")) == left


@pytest.mark.parametrize(
    ("commands", "left_ms"),
    [
        ("RPUSH l a;PEXPIRE l 100;BLOCK", 50),
        ("RPUSH l a;PEXPIRE l 10;BLOCK", -2),
        ("RPUSH l a b;PEXPIRE l 10;BLOCK", -2),
        ("RPUSH l a;BLOCK;PEXPIRE l 100", 50),
        ("RPUSH l a b;PEXPIRE l 10;BLOCK;PERSIST l;LPOP l", -1),
    ],
)
def test_an_item_expires_with_its_key(store, run, ask, commands, left_ms):
    for line in commands.split(";"):
        run(line.replace("BLOCK", f"TF.BLOCK BLPOP l 0 {A1} 1 >=1"))
    store.advance(50)
    run(f"TF.RETURN {A1}")
    assert ask("PTTL l") == left_ms


@pytest.mark.parametrize(
    ("later", "source", "destination"),
    [("RPUSH m c", "a b", "c"), ("LLEN m", "a b", ""), ("LREM m 1 a", "b", ""), ("DEL l", "", "a")],
)
def test_a_moved_item_returns_if_it_is_still_in_the_destination(run, block, ask, later, source, destination):
    run("RPUSH l a b")
    block("BLMOVE l m LEFT RIGHT 0", A1)
    run(later)
    run(f"TF.RETURN {A1}")
    assert (ask("LRANGE l 0 -1"), ask("LRANGE m 0 -1")) == (source.split(), destination.split())


def read(ask, options=""):
    """The IDs that another consumer gets as new entries."""
    found = ask(f"XREADGROUP GROUP g bob {options} STREAMS x >")
    return [entry[0] for entry in found[1]] if found else []


@pytest.mark.parametrize(
    ("later", "again"),
    [("XLEN x", ["1-0", "2-0"]), ("XACK x g 1", ["2-0"]), ("XCLAIM x g joe 0 2", ["1-0"]), ("XDEL x 1 2", [])],
)
def test_entries_that_a_consumer_has_not_received_are_delivered_again(run, block, ask, stream, later, again):
    run("XADD x 1 f v")
    run("XADD x 2 f v")
    block(READ_IN_GROUP, A1)
    run(later)
    run(f"TF.RETURN {A1}")
    assert (read(ask), read(ask)) == (again, [])
    assert b"returned" not in run("XINFO CONSUMERS x g")


def test_returned_entries_are_read_like_new_ones(run, block, ask, stream):
    run("XADD x 1 f v")
    run("XADD x 2 f v")
    block(f"TF.{READ_IN_GROUP}", A1)
    run("XADD x 3 f v")
    run(f"TF.RETURN {A1}")
    assert [read(ask, "COUNT 1"), read(ask, "NOACK"), read(ask)] == [["1-0"], ["2-0"], ["3-0"]]
    assert ask("XPENDING x g") == [2, "1-0", "3-0", [["bob", "2"]]]


def test_pending_entries_that_were_read_again_stay_with_their_consumer(run, block, ask, stream):
    run("XADD x 1 f v")
    run(READ_IN_GROUP)
    run("XDEL x 1")
    block("TF.XREADGROUP GROUP g ann BLOCK 0 STREAMS x 0", A1)
    run(f"TF.RETURN {A1}")
    assert ask("XPENDING x g")[3] == [["ann", "1"]]


def test_a_returned_entry_serves_the_next_reader(run, block, served, stream):
    block(READ_IN_GROUP, A1)
    block(READ_IN_GROUP.replace("ann", "bob"), B1)
    run("XADD x 1 f v")
    run(f"TF.RETURN {A1}")
    assert served(B1) == [b"x", [[b"1-0", [b"f", b"v"]]]]


def test_a_returned_entry_does_not_revive_its_stream(run, block, ask, stream):
    run("XADD x 1 f v")
    block(READ_IN_GROUP, A1)
    run("DEL x")
    run(f"TF.RETURN {A1}")
    assert ask("EXISTS x") == 0


def test_delivery_at_most_once_is_claimed_when_its_command_is_sent_again(store, run, block):
    block("BLPOP q 0", A1, "<=1")
    run("RPUSH q job")
    before = store.is_claimed(A1.encode())
    block("BLPOP q 0", A1, "<=1")
    assert (before, store.is_claimed(A1.encode())) == (False, True)


def test_a_returned_item_goes_first_if_the_item_before_it_was_taken_again(block, run, ask):
    run("RPUSH l a b c")
    block("BLPOP l 0", A1)
    block("BLPOP l 0", A2)
    run(f"TF.RETURN {A1}")
    assert ask("LPOP l") == "a"
    run(f"TF.RETURN {A2}")
    assert ask("LRANGE l 0 -1") == ["b", "c"]
