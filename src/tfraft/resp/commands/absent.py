"""Commands for features that do not exist here: modules and latency monitoring.

Tools query or clear these before they start. They get the replies of a Redis that has no entries. Commands that would
create entries do not exist.
"""

from tfraft.resp.commands.declaration import Declarations
from tfraft.resp.state import ClientState
from tfraft.security.rank import Rank
from tfraft.store import replies

command = Declarations("server")
command.container("LATENCY", "A container for latency commands. Latencies are not recorded.")
command.container("MODULE", "A container for module commands. Modules are not supported.")

_EMPTY = replies.array([])


@command("LATENCY HISTORY event", arity=3, flags="admin noscript loading stale", rank=Rank.READ)
def latency_history(client: ClientState, args: list[bytes]) -> bytes:
    """Return an empty list, since latencies are not recorded."""
    return _EMPTY


@command("LATENCY LATEST", arity=2, flags="admin noscript loading stale", rank=Rank.READ)
def latency_latest(client: ClientState, args: list[bytes]) -> bytes:
    """Return an empty list."""
    return _EMPTY


@command("LATENCY RESET [event …]", arity=-2, flags="admin noscript loading stale", rank=Rank.READ)
def latency_reset(client: ClientState, args: list[bytes]) -> bytes:
    """Return 0."""
    return replies.integer(0)


@command("MODULE LIST", arity=2, flags="admin noscript", rank=Rank.READ)
def module_list(client: ClientState, args: list[bytes]) -> bytes:
    """Return an empty list, since modules are not supported."""
    return _EMPTY
