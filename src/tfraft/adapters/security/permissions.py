"""The minimum rank (see `rank.py`) for each gRPC call in raft.proto. Calls that are not listed are forbidden.

The same rules apply over TCP: requests are identified by type, and messages between servers count as `exchange`.
A write that changes the settings of the cluster needs the same rank as CONFIG SET. A query that brings its own Lua code
needs the rank of a write, because Lua runs in the server's process, where a bug in it is not contained.
"""

import re
from typing import Final

from tfraft.adapters.security.rank import Rank
from tfraft.core.requests import ClientBatch, ClientQuery, ClientRequest, NodeRequest
from tfraft.errors import REQUIRES_ROLE, CommandError

MINIMUM_RANKS: Final[dict[str, Rank]] = {
    # Between servers.
    "exchange": Rank.NODE,
    "requestVote": Rank.NODE,
    "preVote": Rank.NODE,
    "appendEntries": Rank.NODE,
    "installSnapshot": Rank.NODE,
    "timeoutNow": Rank.NODE,
    "pubSub": Rank.NODE,
    # The store. The requests in a batch are checked individually.
    "clientQuery": Rank.READ,
    "clientBatch": Rank.READ,
    "registerClient": Rank.WRITE,
    "clientRequest": Rank.WRITE,
    # The state of the cluster, which clients need to find the leader.
    "identify": Rank.READ,
    "status": Rank.READ,
    "watch": Rank.READ,
    # gRPC's reflection, which shows only raft.proto.
    "ServerReflectionInfo": Rank.READ,
    # Changes of the cluster, and calls that reveal everything that was ever in the store.
    "addServer": Rank.ADMIN,
    "removeServer": Rank.ADMIN,
    "updateServer": Rank.ADMIN,
    "changeServers": Rank.ADMIN,
    "transferLeadership": Rank.ADMIN,
    "log": Rank.ADMIN,
    "steps": Rank.ADMIN,
    "links": Rank.ADMIN,
    "backup": Rank.ADMIN,
}

EVAL_RO: Final = "EVAL_RO"
"""The only read that runs code from the caller. EVALSHA_RO and FCALL_RO run what a writer has stored."""
_CONFIG: Final = "TF.CONFIG"
_find_name: Final = {name: re.compile(re.escape(name.encode()), re.IGNORECASE).search for name in (EVAL_RO, _CONFIG)}
_find_special: Final = re.compile(rb"TF\.|EVAL_RO", re.IGNORECASE).search
"""Finds the names of the commands above, and of the internal commands, which alone wrap others."""
_NAME_SEARCH_BYTES: Final = 32
"""These names end within so many bytes of an encoded command, even if it has the longest form of each length."""


def call_of(request: type) -> str:
    """The name of the call for a request of this type."""
    name = request.__name__
    return name[0].lower() + name[1:]


def minimum_rank(request: NodeRequest) -> Rank:
    """The minimum rank for this request; for a batch, the highest of its requests."""
    if isinstance(request, ClientRequest) and _contains(request.command, _CONFIG):
        return Rank.ADMIN
    if isinstance(request, ClientQuery) and _contains(request.query, EVAL_RO):
        return Rank.WRITE
    rank = MINIMUM_RANKS[call_of(type(request))]
    if isinstance(request, ClientBatch):
        return max((rank, *map(minimum_rank, request.requests)))
    return rank


def _contains(command: bytes, name: str) -> bool:
    """Whether the encoded `command` has this name, or wraps a command that has it."""
    # A quick test that avoids decoding ordinary commands.
    if not (_find_special(command, 0, _NAME_SEARCH_BYTES) and _find_name[name](command)):
        return False
    from tfraft.store import codec, registry  # Clients import this module, but not the store.

    try:
        commands_at_depth = [codec.decode(command)]
    except CommandError:
        return False
    for _ in range(registry.MAX_DEPTH):
        valid_commands = []
        for args in commands_at_depth:
            found = registry.find(args)
            if found and found.takes(len(args) - 1):
                valid_commands.append((found, args))
        if any(found.name == name for found, _ in valid_commands):
            return True
        commands_at_depth = []
        for found, args in valid_commands:
            if found.wraps is not None:
                commands_at_depth.extend(inner for inner in found.wraps(args) if inner)
    return bool(commands_at_depth)  # Commands that are nested too deeply to be checked may have that name.


def why_forbidden(rank: Rank, required: Rank) -> str:
    """Why a client with this `rank` may not make a call that needs `required`; empty if it may."""
    if rank >= required:
        return ""
    if required is Rank.NODE:
        return "only servers of the cluster can do this"
    return f"{REQUIRES_ROLE} {required.name.lower()}"
