"""A deposed leader may answer a read only if a quorum has confirmed this leader itself."""

from functools import partial
from unittest.mock import Mock

import pytest

from tests.resp.gateway_lab import VOTERS
from tfraft.core.requests import ClientQuery
from tfraft.testing.simulator.checks.message_checker import MessageChecker
from tfraft.testing.simulator.checks.read_checker import ReadChecker
from tfraft.testing.simulator.violation import Violation

ASKED_AT = 10.0


def answer_at_leader_of_term_5(confirmed_term, confirmed_at):
    followed_at = {("b", VOTERS.incarnation_of("b"), confirmed_term): confirmed_at}
    messages = Mock(leaders={5: "a", 6: "c"}, followed_at=followed_at)
    messages.confirming = partial(MessageChecker.confirming, messages)
    oracle = Mock(views={"a": Mock(configurations=[(0, VOTERS)])}, invariants=Mock(committed=[]))
    host = Mock(raft=Mock(server_id="a", current_term=6, last_applied=0))
    ReadChecker(Mock(), {}, oracle, messages, Mock(), Mock()).check_answer(host, ClientQuery(b""), ASKED_AT, 0)


@pytest.mark.parametrize(("term", "at"), [(5, ASKED_AT - 1), (6, ASKED_AT + 1)], ids=["too early", "next leader"])
def test_other_confirmations_do_not_count(term, at):
    with pytest.raises(Violation, match="a quorum confirms the leader"):
        answer_at_leader_of_term_5(term, at)
