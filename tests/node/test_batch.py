"""Batches of client requests forwarded by another server: each request is handled like a single one."""

from types import SimpleNamespace

from tests.support.node_lab import Lab
from tfraft.core.requests import Answer, AnswerStatus, ClientBatch, ClientQuery, ClientRequest, RegisterClient
from tfraft.core.state import Role
from tfraft.node.batch import MAX_ANSWERS_BYTES, MAX_CHAINS, BatchChains, request_all
from tfraft.node.postponing import POSTPONED
from tfraft.store import codec

SET = ClientRequest(codec.encode([b"SET", b"k", b"v"]))
GET = ClientQuery(codec.encode([b"GET", b"k"]))
OTHER = ClientRequest(codec.encode([b"SET", b"k", b"w"]))


def test_a_leader_executes_a_batch_in_order_and_answers_it_after_its_last_request() -> None:
    lab = Lab().lead()
    lab.ask(ClientBatch((SET, RegisterClient(), OTHER)))
    assert [entry.data for entry in lab.node.log(2, 4)] == [SET.command, lab.node.log(3, 3)[0].data, OTHER.command]
    assert lab.answers == []
    lab.commit(4)
    ok = Answer(AnswerStatus.OK, b"+OK\r\n")
    assert lab.answers == [Answer(AnswerStatus.OK, answers=(ok, Answer(AnswerStatus.OK, b"3"), ok))]


def test_a_follower_answers_each_request_of_a_batch_with_not_leader() -> None:
    lab = Lab()
    lab.ask(ClientBatch((SET, GET)))
    [answer] = lab.answers
    assert [one.status for one in answer.answers] == [AnswerStatus.NOT_LEADER] * 2


def test_an_empty_batch_is_answered_immediately() -> None:
    lab = Lab()
    lab.ask(ClientBatch(()))
    assert lab.answers == [Answer(AnswerStatus.OK)]


def test_a_batch_postpones_reads_whose_replies_are_too_large_but_no_writes() -> None:
    """A write has already been executed, so its answer must say so."""
    large, short = Answer(AnswerStatus.OK, bytes(MAX_ANSWERS_BYTES // 4)), Answer(AnswerStatus.OK, b"+OK\r\n")
    answers = [large] * 6 + [short]
    seen: list[Answer] = []
    request_all(ClientBatch((GET, GET, GET, GET, GET, SET, GET)), lambda _, tell: tell(answers.pop(0)), seen.append)
    assert [answer.answers for answer in seen] == [(large, large, large, large, POSTPONED, large, POSTPONED)]


def accepts(*batches, role=Role.LEADER):
    """Whether a server passes on the request of each batch, given as its chain, position and the server's term."""
    raft, passed = SimpleNamespace(role=role), []
    chains = BatchChains(raft)
    for chain, position, raft.current_term in batches:
        chains.request_all(
            ClientBatch((SET,), chain, position), lambda *_: passed.append(True), lambda _: passed.append(False)
        )
    return passed


def test_the_batches_of_a_chain_are_accepted_in_order():
    assert accepts(("a", 0, 1), ("b", 0, 1), ("a", 1, 1), ("a", 2, 1)) == [True] * 4


def test_a_batch_does_not_overtake_a_missing_one():
    assert accepts(("a", 0, 1), ("a", 2, 1), ("b", 1, 1)) == [True, False, False]


def test_a_chain_ends_with_the_term():
    assert accepts(("a", 0, 1), ("a", 1, 3)) == [True, False]


def test_a_candidate_starts_no_chain_for_the_time_when_it_leads():
    assert accepts(("a", 0, 1), role=Role.CANDIDATE) == [False]


def test_the_least_recently_used_chain_is_forgotten():
    others = [(str(number), 0, 1) for number in range(MAX_CHAINS)]
    assert accepts(("a", 0, 1), *others, ("a", 1, 1))[-1] is False


def test_a_chain_ends_with_a_refused_request():
    chains, seen = BatchChains(SimpleNamespace(role=Role.LEADER, current_term=1)), []
    chains.request_all(ClientBatch((SET,), "a", 0), lambda _, tell: tell(Answer(AnswerStatus.OVERLOADED)), seen.append)
    chains.request_all(ClientBatch((SET,), "a", 1), None, seen.append)
    assert seen[1] == Answer(AnswerStatus.NOT_LEADER)
