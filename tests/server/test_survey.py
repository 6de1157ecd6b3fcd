"""How long a survey waits for a server, and which connections it keeps."""

from dataclasses import replace

import pytest

from tests.support.node_lab import Lab, heartbeat
from tests.support.recorder import run_virtually
from tfraft.errors import Unavailable
from tfraft.server.health.survey import STATUS_TIMEOUT_S, Survey


class SurveyWithSlowServer(Survey):
    """The server `slow` answers only after more than the usual timeout. `a` follows `b`."""

    def __init__(self, slow):
        super().__init__(["a", "b", "c"])
        self._slow = slow
        lab = Lab()
        lab.receive(heartbeat(leader="b"))
        self._follower = lab.node.status()

    async def _status(self, address, timeout_s):
        if address not in ("a", "b", "c") or (address == self._slow and timeout_s <= STATUS_TIMEOUT_S):
            return None
        return replace(self._follower, server_id=address, role="leader" if address == "b" else "follower")


@pytest.mark.parametrize(("slow", "answered"), [("b", ["a", "b", "c"]), ("c", ["a", "b"])], ids=["leader", "follower"])
def test_only_a_server_that_others_follow_gets_more_time(slow, answered):
    assert sorted(run_virtually(SurveyWithSlowServer(slow).first_query()).statuses) == answered


async def test_connection_to_an_address_that_no_member_has_is_closed():
    survey = SurveyWithSlowServer(slow="")
    removed = survey.admin("127.0.0.1:1")
    await survey.query()
    with pytest.raises(Unavailable, match="was closed"):
        await removed.status()
