"""Calls that a person types: a command of the store as `words`, and its reply as `lines` of text. No I/O here.

The words are encoded before the request is checked, so roles, limits and the log see an ordinary command.
"""

from typing import Final

from tfraft.adapters.network import raft_pb2 as pb
from tfraft.adapters.network.wire.protobuf_requests import RequestMessage, UnfitRequest
from tfraft.store import codec, replies
from tfraft.support.terminal.escapes import escape_bytes

# Both conversions run in the node's event loop. Without limits, one call could delay heartbeats for seconds.
MAX_WORDS: Final = 10_000
MAX_SHOWN_BYTES: Final = 64 * 1024


def encode_words(message: RequestMessage) -> None:
    """Set the command or query of `message` from its words, if it has any. Raises `UnfitRequest`."""
    match message:
        case pb.ClientRequest() if message.words:
            message.command = _encoded(message, "command", message.command)
        case pb.ClientQuery() if message.words:
            message.query = _encoded(message, "query", message.query)
        case pb.ClientBatch() if any(call.request.words or call.query.words for call in message.requests):
            raise UnfitRequest("a batch cannot contain `words`: use clientRequest or clientQuery")


def _encoded(message: pb.ClientRequest | pb.ClientQuery, field: str, given: bytes) -> bytes:
    if given:
        raise UnfitRequest(f"give either `words` or `{field}`, not both")
    if len(message.words) > MAX_WORDS:
        raise UnfitRequest(f"a call can have {MAX_WORDS:,} `words`, not {len(message.words):,}: use `{field}`")
    return codec.encode([word.encode() for word in message.words])


def with_lines(answer: pb.Answer) -> pb.Answer:
    """`answer` with `lines` in place of its `response`, if that is a reply of the store."""
    if len(answer.response) > MAX_SHOWN_BYTES:
        answer.lines.append(f"(too long for text: `response` has the {len(answer.response):,} bytes)")
        return answer
    try:
        reply = replies.parse(answer.response)
    except replies.ReplyError:  # There is no response, or it comes from another state machine.
        return answer
    prefix = "(error) " if isinstance(reply, replies.ErrorReply) else ""
    lines = [prefix + escape_bytes(line) for line in replies.raw(reply)]
    answer.lines.extend(lines or ["(empty list)"])
    answer.ClearField("response")
    return answer
