"""The findings that a server exports in its metrics."""

import socket

import pytest

from tests.support.hosted import Hosted
from tests.support.recorder import DEADLINE_S, run
from tfraft.adapters.network.access.credentials import NO_CREDENTIALS
from tfraft.tools.doctor import self_examination
from tfraft.tools.doctor.self_examination import SelfExamination


@pytest.mark.ci
@pytest.mark.parametrize(("examiner", "is_reported"), [("n1", False), ("n2", True)])
def test_only_other_servers_judge_the_redis_address_of_a_server(examiner, is_reported, monkeypatch):
    """Behind a NAT, a server may not reach its own address."""

    async def story():
        async with Hosted("n1", "n2", "n3") as hosted:
            await hosted.leader()
            for name, port in {"n1": 1, "n2": second.getsockname()[1], "n3": third.getsockname()[1]}.items():
                hosted.nodes[name].reports.redis_address = f"127.0.0.1:{port}"
            examination = SelfExamination(hosted.nodes[examiner], hosted.address(examiner), NO_CREDENTIALS)
            return [diagnosis.name for diagnosis in await examination.diagnoses()]

    monkeypatch.setattr(self_examination, "WAIT_S", DEADLINE_S)
    with socket.create_server(("127.0.0.1", 0)) as second, socket.create_server(("127.0.0.1", 0)) as third:
        assert ("redis-address" in run(story())) == is_reported
