"""Sends calls of read-only scripts as linearizable queries, without a log entry (see `store/reading_scripts.py`)."""

from itertools import islice
from typing import Final

from tfraft.resp.reply_queue import ReplySlot
from tfraft.resp.state import ClientState
from tfraft.store import registry

LOOK_AHEAD: Final = 16
"""How many later requests are checked for a write. Checking all would take quadratic time for a pipeline."""


def seems_to_read(client: ClientState, args: list[bytes]) -> bool:
    """Whether `args` calls a script that cannot write, judging by this server's store.

    That store may be outdated, so the leader checks again."""
    return len(args) > 1 and not client.server.gateway.store.may_write(args)


def is_between_writes(client: ClientState) -> bool:
    """Whether writes come both before and after the current request.

    Sending it as a query would then mean waiting for the earlier writes, which would undo the pipelining."""
    if not client.replies.open_writes:
        return False
    for args in islice(client.unprocessed, LOOK_AHEAD):
        command = registry.find(args)
        if command is not None and command.writes and not seems_to_read(client, args):
            return True
    return False


def send_as_query(client: ClientState, command: bytes, slot: ReplySlot) -> None:
    """Send `command` as a query. If the leader finds that it writes, it is sent again as a write.

    The client must have no open write."""
    slot.query = command
    client.replies.open_reads.append(slot)
    client.gateway.read(command, slot.on_script_read, client.replies)
