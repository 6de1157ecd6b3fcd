"""The verdict on a run: replies that one correct server could have given, and periods without any."""

import hiredis
import pytest

from tfraft.testing.chaos.checks import linearizability_errors
from tfraft.testing.chaos.operations import ChaosOperation, padded, without_padding
from tfraft.testing.chaos.reply_outcome import Execution, outcome_of
from tfraft.testing.chaos.run_recorder import RunRecorder

WRITE = ChaosOperation("SET", (b"k",), b"c1.1")
READ = ChaosOperation("GET", (b"k",))


def recorder_after(*steps: tuple[float, ChaosOperation, object]) -> RunRecorder:
    """An account of sequential operations, each answered after half a second."""
    now_s = 0.0
    recorder = RunRecorder(lambda: now_s)
    for at_s, operation, reply in steps:
        now_s = at_s
        number = recorder.invoke("c1", operation)
        now_s += 0.5
        recorder.complete(number, operation, outcome_of(reply))
    return recorder


def test_lost_acknowledged_write_is_reported() -> None:
    recorder = recorder_after((1, WRITE, b"OK"), (2, READ, padded(b"c1.1", 10)), (3, READ, None))
    (description,) = linearizability_errors(recorder.history.operations)
    assert description == (
        "no order of the operations explains the reply nil to GET k, requested by c1 from 3.000 to 3.500 s; "
        'possible replies: "c1.1"'
    )


def test_refused_write_must_not_be_read_but_one_with_unknown_outcome_may_be() -> None:
    seen = (2.0, READ, padded(b"c1.1", 0))
    refused = recorder_after((1, WRITE, hiredis.ReplyError("CLUSTERDOWN No Raft leader")), seen)
    unknown = recorder_after((1, WRITE, hiredis.ReplyError("UNKNOWN outcome: the leader was lost")), seen)
    assert len(linearizability_errors(refused.history.operations)) == 1
    assert linearizability_errors(unknown.history.operations) == []


@pytest.mark.parametrize(
    ("error", "execution"),
    [
        ("CLUSTERDOWN No Raft leader", Execution.REFUSED),
        ("BUSY too much waits", Execution.REFUSED),
        ("OOM command not allowed", Execution.REFUSED),
        ("UNKNOWN outcome: no answer in 5 s", Execution.UNKNOWN),
        ("SESSIONEXPIRED session 7 is gone", Execution.EXPIRED),
        ("ERR internal", Execution.WRONG),
    ],
)
def test_error_reply_determines_the_outcome_of_a_request(error: str, execution: Execution) -> None:
    """docs/outcomes.md."""
    assert outcome_of(hiredis.ReplyError(error)).execution is execution


def test_longest_gap_between_writes_includes_the_end_of_the_run() -> None:
    recorder = recorder_after((1, WRITE, b"OK"), (4, WRITE, b"OK"), (5, READ, None))
    assert recorder.longest_gap(6.0).length_s == 3.0
    assert recorder.longest_gap(9.0).length_s == 4.5


def test_truncated_value_is_not_accepted_as_a_written_one() -> None:
    whole = padded(b"c1.1", 100)
    assert without_padding(whole) == b"c1.1"
    assert without_padding(whole[:-1]) == whole[:-1]


def test_unexpected_error_reply_is_reported() -> None:
    recorder = recorder_after((1, WRITE, hiredis.ReplyError("ERR internal")))
    assert recorder.wrong_replies == ["SET k: ERR internal"]
