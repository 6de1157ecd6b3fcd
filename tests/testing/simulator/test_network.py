"""The simulated network: each fault has its effect, and healing removes it."""

from dataclasses import dataclass, field

import pytest

from tfraft.core.configuration import ServerId
from tfraft.core.messages import AppendEntries, AppendEntriesReply, Message, RequestVote, RequestVoteReply
from tfraft.node.busy import still_arriving
from tfraft.ports import OnReply
from tfraft.testing.simulator.bare_world import recode
from tfraft.testing.simulator.loops.virtual_loop import VirtualLoop
from tfraft.testing.simulator.machine.network import (
    CALL_TIMEOUT_S,
    HEADER_BYTES,
    LATE_COPY_S,
    LinkQuality,
    SimulatedNetwork,
)
from tfraft.testing.simulator.random_streams import RandomStreams
from tfraft.testing.simulator.violation import Violation

VOTE = RequestVote(1, "a", 0, 0, "a")
GRANTED = RequestVoteReply(1, "b", True)


@dataclass
class Receiver:
    """A server that only receives."""

    loop: VirtualLoop
    life: int = 1
    running: bool = True
    arrived: list[tuple[float, Message]] = field(default_factory=list)
    ways_back: list[OnReply | None] = field(default_factory=list)

    def deliver(self, message: Message, on_reply: OnReply | None) -> None:
        self.arrived.append((self.loop.time(), message))
        self.ways_back.append(on_reply)


class TwoServers:
    """Two servers, a and b, with a network between them; `left` contains all sent messages."""

    def __init__(self, *, unary: bool = False, link_quality: LinkQuality | None = None, codec: bool = False) -> None:
        self.loop = VirtualLoop()
        self.places = {"a": Receiver(self.loop), "b": Receiver(self.loop)}
        self.left: list[tuple[ServerId, ServerId, Message]] = []
        self.network = SimulatedNetwork(
            self.loop,
            RandomStreams(1),
            link_quality or LinkQuality(latency_s=0.001, jitter_s=0.001),
            self.places,
            unary_calls=unary,
            recode=recode if codec else None,
            on_send=lambda *message: self.left.append(message),
        )

    def send(self, count: int = 1) -> list[float]:
        """Send from a to b, and return the times of arrival."""
        for _ in range(count):
            self.network.send("a", "b", VOTE)
        self.loop.run(until=self.loop.time() + 20.0)
        return [time for time, _ in self.places["b"].arrived]


def test_message_arrives_once_after_the_latency() -> None:
    field = TwoServers()
    (time,) = field.send()
    assert 0.001 <= time <= 0.008
    assert field.places["b"].arrived[0][1] is VOTE
    assert field.left == [("a", "b", VOTE)]


def test_messages_can_be_reordered() -> None:
    field = TwoServers()
    for term in range(50):
        field.network.send("a", "b", RequestVote(term, "a", 0, 0))
    field.loop.run(until=1.0)
    terms = [message.term for _, message in field.places["b"].arrived]
    assert sorted(terms) == list(range(50)) != terms


def test_message_loss_has_the_configured_rate() -> None:
    assert 200 < len(TwoServers(link_quality=LinkQuality(0.001, 0.001, loss=0.5)).send(500)) < 300


def test_message_duplication_has_the_configured_rate() -> None:
    assert 700 < len(TwoServers(link_quality=LinkQuality(0.001, 0.001, duplication=0.5)).send(500)) < 800


def test_zombie_messages_arrive_seconds_later() -> None:
    times = TwoServers(link_quality=LinkQuality(0.001, 0.001, zombies=0.2)).send(500)
    late = [time for time in times if time > 0.05]
    assert len(times) - len(late) == 500
    assert 60 < len(late) < 140
    assert LATE_COPY_S[0] <= min(late) <= max(late) <= LATE_COPY_S[1]


def test_blocked_link_loses_sent_and_delayed_messages_in_one_direction() -> None:
    field = TwoServers()
    field.network.send("a", "b", VOTE)
    field.network.link("a", "b").block()
    field.network.send("b", "a", GRANTED)
    assert field.send() == []
    assert [message for _, message in field.places["a"].arrived] == [GRANTED]


def test_link_blocked_twice_must_be_unblocked_twice() -> None:
    field = TwoServers()
    link = field.network.link("a", "b")
    link.block()
    link.block()
    link.unblock()
    assert field.send() == []
    link.unblock()
    assert len(field.send()) == 1


def test_slow_link_takes_longer() -> None:
    field = TwoServers()
    field.network.link("a", "b").slow_down(2.0)
    assert field.send()[0] > 2.0


def test_heal_removes_all_faults_of_the_links() -> None:
    field = TwoServers(link_quality=LinkQuality(0.001, 0.001, loss=1.0, duplication=1.0, zombies=1.0))
    field.network.link("a", "b").block()
    field.network.link("a", "b").slow_down(2.0)
    field.network.heal()
    assert [time < 0.1 for time in field.send()] == [True]


def test_message_to_a_stopped_or_unknown_server_is_lost() -> None:
    field = TwoServers()
    field.places["b"].running = False
    field.network.send("a", "nobody", VOTE)
    assert field.send() == []


def test_reply_without_an_address_is_a_violation_and_a_request_is_lost() -> None:
    field = TwoServers()
    field.network.send("a", "", VOTE)
    with pytest.raises(Violation, match="a reply has an address"):
        field.network.send("b", "", GRANTED)


def test_messages_can_be_encoded_and_decoded() -> None:
    field = TwoServers(codec=True)
    field.send()
    assert field.places["b"].arrived[0][1] == VOTE
    assert field.places["b"].arrived[0][1] is not VOTE


def test_encoding_that_changes_a_message_is_a_violation() -> None:
    field = TwoServers()
    network = SimulatedNetwork(
        field.loop,
        RandomStreams(1),
        LinkQuality(0.001, 0.001),
        field.places,
        unary_calls=False,
        recode=lambda message: AppendEntries(2, "a", 0, 0),
        on_send=lambda *message: None,
    )
    with pytest.raises(Violation, match="encoding does not change a message"):
        network.send("a", "b", VOTE)


def test_unary_call_is_answered_once_over_the_same_call() -> None:
    field = TwoServers(unary=True)
    field.send()
    (way,) = field.places["b"].ways_back
    assert way is not None
    field.network.send("a", "b", VOTE)
    field.loop.run(until=field.loop.time() + 0.01)
    way = field.places["b"].ways_back[-1]
    assert way is not None
    way(GRANTED)
    field.loop.run(until=field.loop.time() + 1.0)
    assert [message for _, message in field.places["a"].arrived] == [GRANTED]
    assert field.left[-1] == ("b", "a", GRANTED)
    with pytest.raises(Violation, match="each message gets one reply"):
        way(AppendEntriesReply(1, "b", success=False))


@pytest.mark.parametrize(("life", "waits_s"), [(2, 0.0), (1, CALL_TIMEOUT_S)])
def test_reply_to_a_restarted_caller_or_after_the_timeout_is_lost(life: int, waits_s: float) -> None:
    field = TwoServers(unary=True)
    field.network.send("a", "b", VOTE)
    field.loop.run(until=0.02)
    field.places["a"].life = life
    field.loop.run(until=0.02 + waits_s)
    (way,) = field.places["b"].ways_back
    assert way is not None
    way(GRANTED)
    field.loop.run(until=5.0)
    assert field.places["a"].arrived == []


def narrow_link() -> TwoServers:
    return TwoServers(link_quality=LinkQuality(latency_s=0.0, jitter_s=0.0, bytes_per_s=100 * HEADER_BYTES))


def test_messages_wait_for_each_other_on_a_link_with_a_bandwidth() -> None:
    assert narrow_link().send(3) == pytest.approx([0.01, 0.02, 0.03])


def test_receiver_is_told_while_a_slow_message_arrives() -> None:
    pair = narrow_link()
    pair.network.link_quality.bytes_per_s = HEADER_BYTES / 0.25
    pair.send()
    assert pair.places["b"].arrived == [(0.1, still_arriving("a")), (0.2, still_arriving("a")), (0.25, VOTE)]
