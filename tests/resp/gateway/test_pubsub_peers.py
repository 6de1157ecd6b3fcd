"""Queries about clients are sent to the other servers once and in order, without waiting for servers that do not
respond."""

from collections.abc import Sequence
from functools import partial

import msgspec
import pytest

from tests.resp.gateway_lab import Follower, follower, three_gateways
from tests.support.recorder import eventually
from tfraft.core.requests import Answer, AnswerStatus, PubSub
from tfraft.resp.gateway.pubsub_peers import MAX_WAITING_BYTES, PROBE, PeerReply
from tfraft.resp.limits import MAX_DELIVERIES, MAX_OPEN_COMMANDS
from tfraft.store import codec

SILENCE = Answer(AnswerStatus.TIMEOUT)


def answer_with(*replies: PeerReply) -> Answer:
    return Answer(AnswerStatus.OK, msgspec.msgpack.encode(replies))


class PeerQueries:
    """Sends queries with the gateway of `lab`; `replies` contains the replies by query."""

    def __init__(self, lab: Follower) -> None:
        self._lab = lab
        self.replies: dict[bytes, Sequence[PeerReply]] = {}

    def ask(self, *questions: bytes) -> None:
        for query in questions:
            self._lab.gateway.query_peers(query, partial(self._on_replies, query))

    def _on_replies(self, query: bytes, replies: list[PeerReply]) -> None:
        assert query not in self.replies
        self.replies[query] = sorted(replies)

    async def until_received(self, server: str, number: int, *questions: bytes) -> None:
        """Wait until the server has received this batch, and check its queries."""
        requests = self._lab.leaders[server].requests
        await eventually(lambda: len(requests) > number)
        assert requests[number] == PubSub(questions)


@pytest.mark.virtual_time
async def test_messages_to_other_servers_keep_their_order_with_one_batch_in_progress() -> None:
    async with follower() as lab:
        asked = PeerQueries(lab)
        asked.ask(b"1", b"2")
        await asked.until_received("b", 0, b"1", b"2")
        await asked.until_received("c", 0, b"1", b"2")
        asked.ask(b"3")
        asked.ask(b"4")
        lab.answer("b", answer_with([1], [2]))
        await asked.until_received("b", 1, b"3", b"4")
        assert len(lab.leaders["c"].requests) == 1
        assert not asked.replies
        lab.answer("c", answer_with([10], [20]))
        await eventually(lambda: len(asked.replies) == 2)
        assert asked.replies == {b"1": [[1], [10]], b"2": [[2], [20]]}


@pytest.mark.virtual_time
async def test_replies_to_queries_do_not_wait_for_an_unresponsive_server() -> None:
    async with follower() as lab:
        asked = PeerQueries(lab)
        asked.ask(b"1")
        await asked.until_received("b", 0, b"1")
        await asked.until_received("c", 0, b"1")
        asked.ask(b"2")
        lab.answer("b", answer_with([1]))
        await asked.until_received("b", 1, b"2")
        lab.answer("b", answer_with([2]), 1)
        lab.answer("c", SILENCE)
        await eventually(lambda: len(asked.replies) == 2)
        assert asked.replies == {b"1": [[], [1]], b"2": [[], [2]]}

        await asked.until_received("c", 1, b"2")  # The server may still receive the query.
        asked.ask(b"3")
        await asked.until_received("b", 2, b"3")
        lab.answer("b", answer_with([3]), 2)
        await eventually(lambda: asked.replies.get(b"3") == [[], [3]])

        lab.answer("c", answer_with([2]), 1)
        await asked.until_received("c", 2, b"3")
        lab.answer("c", answer_with([3]), 2)
        asked.ask(b"4")
        await asked.until_received("b", 3, b"4")
        await asked.until_received("c", 3, b"4")
        lab.answer("b", answer_with([4]), 3)
        lab.answer("c", answer_with([4]), 3)
        await eventually(lambda: asked.replies.get(b"4") == [[4], [4]])


@pytest.mark.virtual_time
async def test_server_that_has_missed_a_query_counts_for_the_first_one_after_its_return():
    async with follower() as lab:
        asked = PeerQueries(lab)
        asked.ask(b"1")
        for server, answer in ("b", answer_with([1])), ("c", SILENCE):
            await asked.until_received(server, 0, b"1")
            lab.answer(server, answer)
        await asked.until_received("c", 1, PROBE)
        lab.answer("c", answer_with([]), 1)
        await eventually(lambda: not lab.gateway._peer_queries._queues["c"]._is_unresponsive)
        asked.ask(b"2")
        for server, number in ("b", 1), ("c", 2):
            await asked.until_received(server, number, b"2")
            lab.answer(server, answer_with([2]), number)
        await eventually(lambda: asked.replies.get(b"2") == [[2], [2]])


@pytest.mark.virtual_time
async def test_messages_above_the_limit_are_dropped() -> None:
    async with follower() as lab:
        asked = PeerQueries(lab)
        asked.ask(b"1")
        await asked.until_received("b", 0, b"1")
        large = bytes(MAX_WAITING_BYTES)
        asked.ask(large, b"2")
        assert asked.replies == {b"2": [[], []]}


@pytest.mark.virtual_time
async def test_a_node_without_redis_clients_has_no_subscribers() -> None:
    async with three_gateways() as nodes:
        replies: list[list[PeerReply]] = []
        nodes.gateways["a"].query_peers(codec.encode([b"NAMES", b""]), replies.append)
        await eventually(lambda: replies == [[[], []]])


@pytest.mark.parametrize(("receivers", "count"), [(MAX_DELIVERIES // 10, 10), (0, MAX_OPEN_COMMANDS + 1)])
@pytest.mark.virtual_time
async def test_batch_of_messages_is_limited_by_the_receivers_and_the_length_of_the_last_one(receivers, count):
    async with follower() as lab:
        asked = PeerQueries(lab)
        first, *others = (codec.encode([b"PUBLISH", b"", b"channel", b"%d" % number]) for number in range(2000))
        asked.ask(first)
        await asked.until_received("b", 0, first)
        asked.ask(*others)
        lab.answer("b", answer_with([receivers]))
        await asked.until_received("b", 1, *others[:count])
