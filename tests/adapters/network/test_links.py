"""Injected link faults: lost and delayed messages, and their order."""

import asyncio
from random import Random

import pytest

from tests.support.recorder import eventually
from tfraft.adapters.network.links import Links
from tfraft.core.configuration import ServerId
from tfraft.core.messages import Message, RequestVote
from tfraft.core.requests import Answer, AnswerStatus, ClientQuery, NodeRequest
from tfraft.trace.step import InjectedFault, Network

ANSWER = Answer(AnswerStatus.OK, b"answer")
QUERY = ClientQuery(b"GET k")
AGES_S = 3_600.0


class RecordingConnection:
    """A PeerConnection that records what is sent over it."""

    def __init__(self, server_id: ServerId, address: str) -> None:
        self.to = (server_id, address)
        self.sent: list[int] = []
        self.time_outs_s: list[float] = []
        self.closed = 0

    def send(self, message: Message) -> None:
        self.sent.append(message.term)

    async def request(self, request: NodeRequest, timeout_s: float) -> Answer:
        self.time_outs_s.append(timeout_s)
        return ANSWER

    async def close(self) -> None:
        self.closed += 1


class RecordingLinks:
    """Faulty links over recording connections, one for each server."""

    def __init__(self, *servers: ServerId) -> None:
        self.made: dict[ServerId, RecordingConnection] = {}
        self.links = Links("n1", Random(1))
        connect = self.links.wrap(self._connect)
        self.peers = {server: connect(server, f"at {server}") for server in servers}

    def _connect(self, server_id: ServerId, address: str) -> RecordingConnection:
        self.made[server_id] = RecordingConnection(server_id, address)
        return self.made[server_id]

    def set(self, cut=(), **amounts):
        """Replace the faults: the links to the servers in `cut`, and the amount of each other fault by node."""
        injected = [
            InjectedFault(name, (node,), by_node[node]) for name, by_node in amounts.items() for node in by_node
        ]
        self.links.set_faults(Network(cuts=[("n1", server) for server in cut], injected=injected))

    def send(self, server_id: ServerId, *numbers: int) -> None:
        for number in numbers:
            self.peers[server_id].send(RequestVote(number, "n1", 0, 0))


async def test_links_without_faults_forward_everything_immediately() -> None:
    lines = RecordingLinks("n2")
    lines.send("n2", 1, 2)
    assert lines.made["n2"].to == ("n2", "at n2")
    assert lines.made["n2"].sent == [1, 2]
    assert await lines.peers["n2"].request(QUERY, 5.0) == ANSWER
    assert lines.made["n2"].time_outs_s == [5.0]
    await lines.peers["n2"].close()
    assert lines.made["n2"].closed == 1


async def test_block_replaces_the_previously_blocked_servers() -> None:
    lines = RecordingLinks("n2", "n3")
    lines.set(cut=["n2"])
    lines.send("n2", 1)
    lines.send("n3", 1)
    lines.set(cut=["n3"])
    lines.send("n2", 2)
    lines.send("n3", 2)
    assert lines.made["n2"].sent == [2]
    assert lines.made["n3"].sent == [1]


async def test_faults_apply_to_later_connections() -> None:
    """A node that is added or restarted behind a partition is partitioned, too."""
    lines = RecordingLinks()
    lines.set(cut=["n2"], slow={"n1": AGES_S})
    lines.peers["n2"] = lines.links.wrap(lines._connect)("n2", "")
    lines.peers["n3"] = lines.links.wrap(lines._connect)("n3", "")
    lines.send("n2", 1)
    lines.send("n3", 1)
    lines.set()
    assert lines.made["n2"].sent == []
    assert lines.made["n3"].sent == [1]


async def test_slow_peer_delays_only_its_own_link() -> None:
    lines = RecordingLinks("n2", "n3")
    lines.set(slow={"n2": AGES_S, "n1": 0.001})
    lines.send("n2", 1)
    lines.send("n3", 1)
    assert lines.made["n3"].sent == []
    await eventually(lambda: lines.made["n3"].sent)
    assert lines.made["n2"].sent == []
    await lines.peers["n2"].close()


async def test_changed_delay_does_not_reorder_messages() -> None:
    lines = RecordingLinks("n2")
    lines.set(slow={"n2": AGES_S})
    lines.send("n2", 1, 2)
    lines.set(slow={"n2": 0.02})
    lines.send("n2", 3)
    assert lines.made["n2"].sent == []
    await eventually(lambda: len(lines.made["n2"].sent) == 3)
    lines.set(slow={"n2": AGES_S})
    lines.send("n2", 4)
    lines.set()
    lines.send("n2", 5)
    assert lines.made["n2"].sent == [1, 2, 3, 4, 5]


async def test_end_of_all_faults_sends_delayed_messages() -> None:
    lines = RecordingLinks("n2", "n3")
    lines.set(cut=["n3"], slow={"n1": AGES_S})
    lines.send("n2", 1, 2)
    lines.send("n3", 1)
    lines.set()
    lines.send("n2", 3)
    lines.send("n3", 2)
    assert lines.made["n2"].sent == [1, 2, 3]
    assert lines.made["n3"].sent == [2]


async def test_delayed_message_is_lost_when_the_link_is_blocked() -> None:
    lines = RecordingLinks("n2")
    lines.set(slow={"n2": AGES_S})
    lines.send("n2", 1)
    lines.set(cut=["n2"])
    lines.set()
    lines.send("n2", 2)
    assert lines.made["n2"].sent == [2]


async def test_link_loses_the_given_proportion_of_messages_until_it_is_cleared() -> None:
    lines = RecordingLinks("n2", "n3", "n4")
    lines.set(lose={"n2": 0.2, "n4": 1.0})
    for server in lines.made:
        lines.send(server, *range(1000))
    assert 750 < len(lines.made["n2"].sent) < 850
    assert lines.made["n2"].sent == sorted(lines.made["n2"].sent)
    assert lines.made["n3"].sent == list(range(1000))
    assert lines.made["n4"].sent == []
    assert await lines.peers["n4"].request(QUERY, 5.0) == ANSWER
    lines.set()
    lines.send("n4", 1)
    assert lines.made["n4"].sent == [1]


async def test_link_delay_is_subtracted_from_the_timeout_of_a_request() -> None:
    lines = RecordingLinks("n2")
    lines.set(slow={"n2": 0.01})
    assert await lines.peers["n2"].request(QUERY, 5.0) == ANSWER
    assert lines.made["n2"].time_outs_s == [pytest.approx(4.99)]


async def test_link_delay_applies_to_a_request_and_to_its_answer(monkeypatch) -> None:
    waited = []

    async def note(seconds):
        waited.append(seconds)

    lines = RecordingLinks("n2")
    lines.set(slow={"n2": 7.0})
    with monkeypatch.context() as patch:
        patch.setattr(asyncio, "sleep", note)
        assert await lines.peers["n2"].request(QUERY, AGES_S) == ANSWER
    assert waited == [7.0, 7.0]


@pytest.mark.parametrize("delay_s", [0.01, AGES_S])
async def test_request_with_a_delay_beyond_its_timeout_is_not_delivered(delay_s: float) -> None:
    lines = RecordingLinks("n2")
    lines.set(slow={"n2": delay_s})
    assert await lines.peers["n2"].request(QUERY, 0.01) == Answer(AnswerStatus.NOT_LEADER)
    assert lines.made["n2"].time_outs_s == []


async def test_delayed_request_is_lost_when_the_link_is_blocked() -> None:
    lines = RecordingLinks("n2")
    lines.set(slow={"n2": 0.05})
    asked = asyncio.create_task(lines.peers["n2"].request(QUERY, 5.0))
    await asyncio.sleep(0)
    lines.set(cut=["n2"])
    assert await asked == Answer(AnswerStatus.NOT_LEADER)
    assert lines.made["n2"].time_outs_s == []


async def test_closed_link_drops_delayed_messages() -> None:
    lines = RecordingLinks("n2")
    lines.set(slow={"n2": AGES_S})
    lines.send("n2", 1)
    await lines.peers["n2"].close()
    lines.set()
    assert lines.made["n2"].sent == []
    assert lines.made["n2"].closed == 1
