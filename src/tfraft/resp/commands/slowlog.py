"""SLOWLOG: the commands that took this server long to execute (see `node/service/slow_log.py`)."""

from tfraft.adapters.security.rank import Rank
from tfraft.node.service.slow_log import SlowCommand
from tfraft.resp.commands.declaration import ConnectionDeclarations
from tfraft.resp.state import ClientState
from tfraft.store import replies
from tfraft.store.arguments import to_integer

command = ConnectionDeclarations("server")
command.container("SLOWLOG", "A container for commands about the slow log of this server.")


@command("SLOWLOG GET [count]", arity=-2, max_args=2, flags="admin loading stale", rank=Rank.READ)
def get(client: ClientState, args: list[bytes]) -> bytes:
    """Return the latest slow commands: 10 by default, all with -1."""
    count = 10
    if len(args) > 2:
        count = to_integer(args[2], b"ERR count should be greater than or equal to -1", minimum=-1)
    commands = list(client.server.gateway.slow_log.commands)
    if count >= 0:
        commands = commands[:count]
    return replies.array([_entry(slow) for slow in commands])


@command("SLOWLOG LEN", arity=2, flags="admin loading stale", rank=Rank.READ)
def len_(client: ClientState, args: list[bytes]) -> bytes:
    """Return the number of commands in the slow log."""
    return replies.integer(len(client.server.gateway.slow_log.commands))


@command("SLOWLOG RESET", arity=2, flags="admin loading stale", rank=Rank.ADMIN)
def reset(client: ClientState, args: list[bytes]) -> bytes:
    """Clear the slow log."""
    client.server.gateway.slow_log.commands.clear()
    return replies.OK


def _entry(slow: SlowCommand) -> bytes:
    """One entry of SLOWLOG GET. For a store command, the client's address and name are empty, because the client may be
    connected to another server."""
    numbers = map(replies.integer, (slow.number, int(slow.time_s), int(slow.duration_s * 1e6)))
    address, name = slow.client
    return replies.array([*numbers, replies.bulks(slow.words), replies.bulk(address.encode()), replies.bulk(name)])
