"""The internal commands for client tracking and keyspace notifications, which read the change feed.

A write is executed on every server, and a script only on the leader. So the server of a client cannot tell which
changes are the client's own, nor which keys its script has read. If the server needs this information, it sends
TF.CLIENT directly before the client's command, in the same TF.EACH. The leader then adds a TF.READ to the effects for
each read. A command that may wait is executed later, so the client's name is put into its ticket (see `serving.py`)
instead.
"""

from typing import Final

from tfraft.store import replies
from tfraft.store.command import Declarations
from tfraft.store.state.changes import NEXT_CLIENT, READ
from tfraft.store.state.database import Database
from tfraft.version import FEED_SINCE

command = Declarations("key")

AFTER_NAME: Final = b" "
"""Follows the name of the client in a ticket that starts with one."""


def name_next_client(database: Database, ticket: bytes) -> None:
    """Report the following changes as those of the client that is named in `ticket`, if any."""
    if AFTER_NAME in ticket:
        database.note(ticket.partition(AFTER_NAME)[0], NEXT_CLIENT)
        database.shared.feed.group += 1


@command("TF.CLIENT name [READS]", since=FEED_SINCE, arity=-2, flags="write", keys=None)
def tf_client(database: Database, args: list[bytes]) -> bytes:
    """Name the client of the next command. The reply is empty, so that joining the replies gives only the reply to that
    command."""
    feed = database.shared.feed
    feed.group_with_reads = feed.group + 1 if len(args) > 2 else -1
    database.note(args[1], NEXT_CLIENT)
    return b""


@command("TF.READ key [key …]", since=FEED_SINCE, arity=-2, flags="write", keys=None)
def tf_read(database: Database, args: list[bytes]) -> bytes:
    """Report that a script has read these keys."""
    for key in args[1:]:
        database.note(key, READ)
    return replies.OK


@command("TF.CONFIG name value [name value …]", since=FEED_SINCE, arity=-3, args_step=2, flags="write", keys=None)
def tf_config(database: Database, args: list[bytes]) -> bytes:
    """Store settings for all servers, such as notify-keyspace-events."""
    shared = database.shared
    shared.settings = shared.settings | dict(zip(args[1::2], args[2::2], strict=True))
    shared.is_extended = True
    shared.feed.on_configured()
    return replies.OK
