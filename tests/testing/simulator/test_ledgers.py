"""The comparison of the log with the replies to SETs, and with the messages of scripts."""

import pytest

from tfraft.store import codec
from tfraft.support.batch_format import join_commands
from tfraft.testing.simulator.message_ledger import MessageLedger
from tfraft.testing.simulator.violation import Violation
from tfraft.testing.simulator.write_ledger import WriteLedger

FIRST, SECOND = b"r1:7.0", b"r1:7.1"
MESSAGE = b"message:e1:3.0;"
PUBLISH = [b"PUBLISH", b"news", MESSAGE]


def ledger_after(*values):
    ledger = WriteLedger()
    ledger.record_sent([FIRST, SECOND])
    commands = [codec.encode([b"SET", b"k", value]) for value in values]
    ledger.record_executed(join_commands(commands), codec.encode([b"+OK\r\n"] * len(values)))
    return ledger


@pytest.mark.parametrize(
    ("logged", "rule"),
    [((SECOND, FIRST), "a pipeline is executed in order"), ((FIRST,), "acknowledged requests were executed")],
)
def test_pipeline_that_differs_from_the_log_is_a_violation(logged, rule):
    with pytest.raises(Violation, match=rule):
        ledger_after(*logged).check_acknowledged([FIRST, SECOND])


def test_writes_with_unknown_outcomes_must_keep_their_order_too():
    with pytest.raises(Violation, match="a pipeline is executed in order"):
        ledger_after(SECOND, FIRST).check()


@pytest.mark.parametrize(
    ("start", "reply", "is_executed"),
    [
        ([b"TF.EXEC", b"0"], b"*1\r\n+OK\r\n", True),
        ([b"TF.EXEC", b"1", b"k", b"7"], b"_\r\n", False),
        ([b"TF.EFFECTS", b"sha", b"-BUSY x\r\n", b"0"], b"-BUSY x\r\n", True),
    ],
)
def test_write_in_a_transaction_or_script_counts_if_it_has_taken_effect(start, reply, is_executed):
    ledger = ledger_after(FIRST)
    ledger.record_executed(codec.encode([*start, codec.encode([b"SET", b"k", SECOND])]), reply)
    assert ledger.is_executed(SECOND) == is_executed


def test_write_that_is_executed_twice_is_a_violation():
    with pytest.raises(Violation, match="a write is executed once"):
        ledger_after(FIRST, SECOND, FIRST).check()


def test_refused_write_that_is_executed_is_a_violation():
    ledger = ledger_after(FIRST)
    ledger.record_refused(FIRST)
    with pytest.raises(Violation, match="refused requests are never executed"):
        ledger.check()


def test_message_without_an_executed_entry_is_a_violation():
    with pytest.raises(Violation, match="only committed scripts publish"):
        MessageLedger().publish("s1", PUBLISH)


def test_second_copy_of_a_message_is_a_violation():
    ledger = MessageLedger()
    ledger.record_executed(MESSAGE)
    ledger.publish("s1", PUBLISH)
    with pytest.raises(Violation, match="a script publishes once"):
        ledger.publish("s2", PUBLISH)


def test_acknowledgement_without_its_message_is_a_violation():
    with pytest.raises(Violation, match="an acknowledged script has published"):
        MessageLedger().check_acknowledged("s1", MESSAGE)
