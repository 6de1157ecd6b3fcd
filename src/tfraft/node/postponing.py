"""Postpones reads while their client has many unsent replies.

A thousand short reads are confirmed together, and each may have a reply of megabytes. So the network server passes a
`Postponable` callback with each read. If the callback's `is_full` returns true when the read is due, the node answers
`POSTPONED` instead. The network server asks again when the client has read its replies.

In a batch, only the replies to the first reads may fit within the limit. The other reads get `POSTPONED`, which means
"not executed" to the client, so it sends them again.
"""

from collections.abc import Callable
from typing import Final

from tfraft.core.requests import Answer, AnswerStatus, ClientBatch, ClientQuery, NodeRequest
from tfraft.errors import Cause
from tfraft.ports import OnAnswer

MAX_UNSENT_BYTES: Final = 4 * 1024 * 1024
"""Reads are postponed once a connection, or a batch, has replies of this size."""
POSTPONED: Final = Answer(
    AnswerStatus.NOT_LEADER, reason="earlier replies have not been read yet", cause=Cause.POSTPONED
)


class Postponable:
    """The callback of a read, or of a batch of reads, that accepts `POSTPONED` while `is_full` returns true."""

    __slots__ = ("func", "is_full")

    def __init__(self, on_answer: OnAnswer, is_full: Callable[[], bool]) -> None:
        self.func = on_answer
        """The wrapped callback. It has the same name as in `functools.partial`, so that `sender_of` unwraps both."""
        self.is_full = is_full

    def __call__(self, answer: Answer) -> None:
        self.func(answer)


def only_reads(request: NodeRequest) -> bool:
    """Whether this is a read, or a batch of them."""
    if type(request) is ClientBatch:
        return all(type(call) is ClientQuery for call in request.requests)
    return type(request) is ClientQuery
