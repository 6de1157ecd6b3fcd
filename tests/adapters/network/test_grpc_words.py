"""A command can be given as words, and its reply then comes as lines."""

import pytest

from tests.adapters.network.grpc_lab import raw_client, serving
from tests.support.recorder import Recorder
from tests.support.systems import TAKES_SECONDS
from tfraft.adapters.network import raft_pb2 as pb
from tfraft.adapters.network.grpc.words import MAX_SHOWN_BYTES, MAX_WORDS, with_lines
from tfraft.core.requests import Answer, AnswerStatus
from tfraft.store.codec import encode

pytestmark = TAKES_SECONDS


@pytest.fixture
def handler():
    return Recorder(answer=lambda _: Answer(AnswerStatus.OK, b"+OK\r\n"))


async def test_words_reach_the_node_as_an_ordinary_command(handler):
    async with serving(handler) as server, raw_client(server.address) as stub:
        await stub.clientRequest(pb.ClientRequest(words=["SET", "é", ""]))
        await stub.clientQuery(pb.ClientQuery(words=["GET", "a b"]))
    write, read = handler.requests
    assert (write.command, read.query) == (encode([b"SET", "é".encode(), b""]), encode([b"GET", b"a b"]))


async def test_only_a_call_with_words_gets_lines(handler):
    async with serving(handler) as server, raw_client(server.address) as stub:
        typed = [
            await stub.clientRequest(pb.ClientRequest(words=["a"])),
            await stub.clientQuery(pb.ClientQuery(words=["a"])),
        ]
        encoded = [
            await stub.clientRequest(pb.ClientRequest(command=b"a")),
            await stub.clientQuery(pb.ClientQuery(query=b"a")),
        ]
    assert (typed, encoded) == ([pb.Answer(lines=["OK"])] * 2, [pb.Answer(response=b"+OK\r\n")] * 2)


async def test_words_together_with_bytes_are_refused(handler):
    async with serving(handler) as server, raw_client(server.address) as stub:
        write = await stub.clientRequest(pb.ClientRequest(words=["a"], command=b"b"))
        read = await stub.clientQuery(pb.ClientQuery(words=["a"], query=b"b"))
    assert (write.status, write.reason) == (pb.REFUSED, "give either `words` or `command`, not both")
    assert (read.status, read.reason) == (pb.REFUSED, "give either `words` or `query`, not both")
    assert handler.requests == []


@pytest.mark.parametrize("call", [{"request": {"words": ["a"]}}, {"query": {"words": ["a"]}}])
async def test_words_in_a_batch_are_refused(call, handler):
    batch = pb.ClientBatch(requests=[{"register": {}}, call])
    async with serving(handler) as server, raw_client(server.address) as stub:
        statuses = [answer.status async for part in stub.clientBatch(batch) for answer in part.answers]
    assert (statuses, handler.requests) == ([pb.REFUSED], [])


@pytest.mark.parametrize(("count", "status"), [(MAX_WORDS, pb.OK), (MAX_WORDS + 1, pb.REFUSED)])
async def test_number_of_words_is_limited(count, status, handler):
    async with serving(handler) as server, raw_client(server.address) as stub:
        answer = await stub.clientQuery(pb.ClientQuery(words=["a"] * count))
    assert answer.status == status


@pytest.mark.parametrize(
    ("response", "lines"),
    [
        (b"_\r\n", ["(nil)"]),
        (b"$0\r\n\r\n", [""]),
        (b"*0\r\n", ["(empty list)"]),
        (b"%1\r\n$1\r\na\r\n:1\r\n", ["a", "1"]),
        (b"-ERR no\r\n", ["(error) ERR no"]),
        (b"$5\r\n\x80\n\x1b\xc3\xa9\r\n", ["\\x80\\n\\x1bé"]),
    ],
)
def test_reply_becomes_lines(response, lines):
    assert with_lines(pb.Answer(response=response, index=7)) == pb.Answer(lines=lines, index=7)


@pytest.mark.parametrize("fields", [{"status": pb.NOT_LEADER}, {"response": b"of another state machine"}])
def test_answer_without_a_reply_of_the_store_is_unchanged(fields):
    assert with_lines(pb.Answer(**fields)) == pb.Answer(**fields)


def test_long_reply_stays_in_the_response():
    response = b"+" + b"a" * MAX_SHOWN_BYTES + b"\r\n"
    note = "(too long for text: `response` has the 65,539 bytes)"
    assert with_lines(pb.Answer(response=response)) == pb.Answer(response=response, lines=[note])
