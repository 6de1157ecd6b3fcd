"""Postpones reads while their client has many unsent replies.

A thousand short reads are confirmed together, and each may have a reply of megabytes. So if `must_postpone` of a
read's `Caller` returns true when the read is due, the node answers `POSTPONED` instead. The network server asks again
when the client has read its replies.

In a batch, only the replies to the first reads may fit within the limit. The other reads get `POSTPONED`, which means
"not executed" to the client, so it sends them again.
"""

from typing import Final, TypeGuard

from tfraft.core.requests import Answer, AnswerStatus, ClientBatch, ClientQuery, NodeRequest
from tfraft.errors import Cause

MAX_UNSENT_BYTES: Final = 4 * 1024 * 1024
"""Reads are postponed once a connection, or a batch, has replies of this size."""
POSTPONED: Final = Answer(
    AnswerStatus.NOT_LEADER, reason="earlier replies have not been read yet", cause=Cause.POSTPONED
)


ReadRequest = ClientQuery | ClientBatch


def only_reads(request: NodeRequest) -> TypeGuard[ReadRequest]:
    """Whether this is a read, or a batch of them."""
    if type(request) is ClientBatch:
        return all(type(call) is ClientQuery for call in request.requests)
    return type(request) is ClientQuery
