"""A write leaves the backlog of its leader only if it can safely get another sequence number."""

from math import inf
from unittest.mock import Mock

from tfraft.core.requests import Answer, AnswerStatus, ClientRequest
from tfraft.node.admission.held_writes import RECALLED
from tfraft.resp.gateway.local_requests import LocalRequests
from tfraft.resp.gateway.write_session import PendingRequest, WriteSession


def write(number):
    return PendingRequest(number, ClientRequest(b"write"), Mock(), 0.0, 0.0, Mock())


class ThreeWrites:
    """The writes 1 to 3 of a session, at a leader that has begun those up to `begun`."""

    def __init__(self, begun=0):
        node = Mock()
        node.service.admission.writes.holds = lambda request: request.sequence_num > begun
        self.session = WriteSession(lambda request, on_answer: on_answer(Answer(AnswerStatus.OK, b"7")), Mock())
        self.writes = {number: write(number) for number in (1, 2, 3)}
        self._requests = LocalRequests(node, Mock(), Mock(due_at=-inf))
        self.session.renew()
        for pending in self.writes.values():
            self.submit(pending)

    def submit(self, pending):
        self._requests.submit(pending, self.session, 0.0)

    def recall(self):
        return [pending.number for pending in self._requests.recall(self.session)]


def test_held_writes_are_recalled_from_the_end():
    assert ThreeWrites().recall() == [3, 2, 1]


def test_write_that_has_begun_stays():
    assert ThreeWrites(begun=1).recall() == [3, 2]


def test_repeated_write_stays_because_its_first_attempt_may_be_executed():
    lab = ThreeWrites()
    lab.writes[2].was_retried = True
    assert lab.recall() == [3]


def test_writes_stay_if_a_later_write_has_its_number_and_would_overtake_them():
    lab = ThreeWrites()
    lab.session.request_for(write(4))
    assert lab.recall() == []


def test_late_answer_to_a_recall_does_not_fail_the_next_attempt():
    lab = ThreeWrites(begun=2)
    pending = lab.writes[3]
    lab.recall()
    lab.submit(pending)
    pending(RECALLED)
    pending.on_failure.assert_not_called()
