"""Batches of client requests forwarded by another server: each request is handled like a single one."""

from tests.support.node_lab import Lab
from tfraft.core.requests import Answer, AnswerStatus, ClientBatch, ClientQuery, ClientRequest, RegisterClient
from tfraft.node.batch import MAX_ANSWERS_BYTES, request_all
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


def test_a_batch_refuses_reads_whose_replies_are_too_large_but_no_writes() -> None:
    """A write has already been executed, so its answer must say so."""
    large, short = Answer(AnswerStatus.OK, bytes(MAX_ANSWERS_BYTES // 4)), Answer(AnswerStatus.OK, b"+OK\r\n")
    answers = [large] * 6 + [short]
    seen: list[Answer] = []
    request_all(ClientBatch((GET, GET, GET, GET, GET, SET, GET)), lambda _, tell: tell(answers.pop(0)), seen.append)
    refused = Answer(AnswerStatus.OVERLOADED, reason="the replies of this batch are too large")
    assert [answer.answers for answer in seen] == [(large, large, large, large, refused, large, refused)]
