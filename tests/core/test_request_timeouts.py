"""Which requests say how long their caller waits."""

import pytest

from tfraft.core.requests import ClientBatch, ClientQuery, ClientRequest, RegisterClient, states_timeout

TIMED = [ClientRequest(b"a", timeout_s=1.0), ClientQuery(b"a", timeout_s=1.0)]
UNTIMED = [ClientRequest(b"a"), ClientQuery(b"a"), RegisterClient()]


@pytest.mark.parametrize(("calls", "expected"), [(TIMED, True), (UNTIMED, False)])
def test_a_batch_states_a_timeout_if_its_first_request_does(calls, expected):
    requests = [*calls, *(ClientBatch((call,)) for call in calls)]
    assert set(map(states_timeout, requests)) == {expected}


def test_an_empty_batch_states_no_timeout():
    assert not states_timeout(ClientBatch(()))
