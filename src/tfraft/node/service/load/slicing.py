"""Shortens a batch of slow built-in commands to one time slice, before it enters the log.

The sender repeats the rest. A batch of Redis clients is split with a TF.CUT (see `support/batch_format.py`). In a batch
that the Python client has combined, the remaining calls are refused.
"""

from typing import Final

from tfraft.core.requests import ClientRequest
from tfraft.store import codec
from tfraft.store.transactions import BEHIND_SLOW, may_split_before, split_batch, split_commands
from tfraft.support.batch_format import join_commands

NOT_EXECUTED: Final = codec.encode([b"TF.REFUSE", BEHIND_SLOW])
MAX_COMBINED_CALLS: Final = 64
"""The Python client combines at most this many calls. A longer batch is from `tf-raft import`, which would have to send
most of it again after each slice."""


def first_parts_of(request: ClientRequest, count: int, *, is_followed: bool) -> bytes | None:
    """A command that executes only the first `count` parts of `request`; None if that is impossible or unnecessary.

    `is_followed` means that later batches of its session wait. A split also returns those to their sender."""
    parts = split_commands(request.command)
    if not request.client_id or parts == [request.command]:
        return None
    rest = len(parts) - count
    if not request.in_order:
        if rest and len(parts) <= MAX_COMBINED_CALLS:
            return join_commands(parts[:count] + [NOT_EXECUTED] * rest)
        return None
    if (rest or is_followed) and may_split_before(parts, count):
        return split_batch(parts, count)
    return None
