"""A TF.EACH that the leader has cut short."""

import pytest

from tfraft.store import Store, codec
from tfraft.store.commands import transactions
from tfraft.store.envelope import CommandEnvelope, Registration
from tfraft.store.session import MAX_STORED_BYTES, OutcomeKind
from tfraft.store.sessions import Sessions
from tfraft.store.transactions import (
    CUT,
    is_tagged_command,
    may_split_before,
    split_batch,
)
from tfraft.support.batch_format import CUT_REPLY, join_commands, replies_in

INCR = codec.encode([b"INCR", b"n"])
MARK = codec.encode([b"TF.CLIENT", b"name"])
CUT_RESPONSE = Store().apply(join_commands([CUT]))
PADDED = join_commands([INCR, codec.encode([b"TF.REFUSE", bytes(MAX_STORED_BYTES)])])
"""A cut in a log of cluster version 6: its response fills the session."""


def sessions_after(command, version=7, machine=None):
    sessions = Sessions(machine or Store())
    sessions.set_version(version)
    sessions.register(1, Registration(0, 1000, 10).encode())
    sessions.apply(CommandEnvelope(0, command, 1, 1, 1, in_order=True).encode())
    return sessions


def executes_next(sessions, lowest_unanswered=1):
    outcome = sessions.apply(CommandEnvelope(0, INCR, 1, 2, lowest_unanswered, in_order=True).encode())
    return outcome.kind is OutcomeKind.DONE


@pytest.mark.parametrize("count", [0, 2, 3])
def test_as_many_parts_are_executed_as_the_replies_say(count):
    store = Store()
    replies = replies_in(store.apply(split_batch([INCR] * 3, count)))
    assert (replies[count:], store.apply(INCR)) == ([CUT_REPLY], b":%d\r\n" % (count + 1))


def test_the_cut_is_known_even_if_replies_are_left_out(monkeypatch):
    monkeypatch.setattr(transactions, "MAX_EACH_BYTES", 1)
    assert replies_in(Store().apply(split_batch([INCR] * 3, 1)))[1:] == [CUT_REPLY]


def test_a_cut_takes_a_few_bytes():
    assert len(split_batch([INCR] * 1000, 1)) - len(join_commands([INCR])) == 11


@pytest.mark.parametrize(("version", "command"), [(6, PADDED), (7, split_batch([INCR] * 2, 1))], ids=["6", "7"])
def test_a_session_refuses_later_writes_until_the_cut_is_acknowledged(version, command):
    sessions = sessions_after(command, version)
    assert [executes_next(sessions, lowest_unanswered) for lowest_unanswered in (1, 2)] == [False, True]


def test_a_cut_survives_a_snapshot():
    restored = Sessions(Store())
    restored.restore(sessions_after(join_commands([CUT])).snapshot())
    assert not executes_next(restored)


def test_a_cut_holds_on_a_draft():
    assert not executes_next(sessions_after(join_commands([CUT])).draft(Store(), 0, [1]))


def test_a_value_cannot_imitate_a_cut():
    parts = [codec.encode([b"SET", b"key", CUT_RESPONSE]), codec.encode([b"GET", b"key"])]
    assert executes_next(sessions_after(join_commands(parts)))


@pytest.mark.lua
@pytest.mark.parametrize("result", [b"ARGV[1]", b"{ok=ARGV[1]}", b"{err=ARGV[1]}", b"redis.call('TF.CUT')"])
def test_a_script_cannot_imitate_a_cut(result):
    script = codec.encode([b"EVAL", b"return " + result, b"0", CUT_RESPONSE])
    assert Store().apply(join_commands([script])).endswith(b"\r\n")


def test_the_response_of_another_state_machine_is_never_a_cut():
    class Echo:
        def apply(self, command):
            return command

    assert executes_next(sessions_after(CUT_RESPONSE, 0, Echo()))


def test_an_older_version_has_no_cut_mark():
    assert executes_next(sessions_after(join_commands([CUT]), 6))


@pytest.mark.parametrize(("parts", "allowed"), [([INCR, MARK, INCR], [0, 1, 3]), ([MARK, INCR], [])])
def test_no_cut_separates_a_command_from_its_client_or_ends_a_session_run(parts, allowed):
    assert [position for position in range(len(parts) + 1) if may_split_before(parts, position)] == allowed


def test_only_a_mark_with_one_command_is_a_marked_command():
    batches = [[MARK, INCR], [INCR, INCR], [MARK, INCR, INCR]]
    assert list(map(is_tagged_command, batches)) == [True, False, False]
