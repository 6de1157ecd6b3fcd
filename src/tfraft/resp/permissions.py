"""The minimum rank that each command requires on a server that has users.

Store commands require the rank for reading or writing. Connection commands that are not listed are forbidden to all
clients.
"""

from typing import Final

from tfraft.resp.commands.declaration import ConnectionCommand
from tfraft.resp.store_commands import is_write
from tfraft.security.rank import Rank
from tfraft.store.command import Command

_FORBIDDEN: Final = Rank.NODE
"""No client has this rank."""

_OWN: Final[dict[Rank, str]] = {
    # Before the login.
    Rank.UNAUTHENTICATED: "AUTH HELLO QUIT RESET",
    Rank.READ: """
        PING ECHO SELECT TIME ROLE WAIT WAITAOF INFO READONLY READWRITE READMODE ACL|HELP ACL|WHOAMI
        CLIENT|HELP CLIENT|ID CLIENT|GETNAME CLIENT|SETNAME CLIENT|SETINFO CLIENT|INFO CLIENT|REPLY CLIENT|NO-EVICT
        CLIENT|NO-TOUCH CLUSTER|HELP CLUSTER|INFO CLUSTER|MYID CLUSTER|MYSHARDID CLUSTER|NODES CLUSTER|SLOTS
        CLUSTER|SHARDS COMMAND COMMAND|HELP COMMAND|COUNT COMMAND|INFO COMMAND|DOCS COMMAND|LIST COMMAND|GETKEYS
        COMMAND|GETKEYSANDFLAGS
        SENTINEL|HELP SENTINEL|GET-MASTER-ADDR-BY-NAME SENTINEL|MASTERS SENTINEL|MASTER SENTINEL|REPLICAS
        SENTINEL|SLAVES SENTINEL|SENTINELS SENTINEL|CKQUORUM SENTINEL|MYID
        MULTI EXEC DISCARD WATCH UNWATCH CONFIG|HELP SESSION|HELP
        CLIENT|CACHING CLIENT|GETREDIR CLIENT|TRACKING CLIENT|TRACKINGINFO CLUSTER|KEYSLOT
        FUNCTION|HELP FUNCTION|FLUSH FUNCTION|KILL FUNCTION|LIST
        SLOWLOG|HELP SLOWLOG|GET SLOWLOG|LEN SLOWLOG|RESET LATENCY|HELP LATENCY|HISTORY LATENCY|LATEST LATENCY|RESET
        MODULE|HELP MODULE|LIST SUBSCRIBE UNSUBSCRIBE PSUBSCRIBE PUNSUBSCRIBE SSUBSCRIBE SUNSUBSCRIBE
        PUBSUB|HELP PUBSUB|CHANNELS PUBSUB|NUMSUB PUBSUB|NUMPAT PUBSUB|SHARDCHANNELS PUBSUB|SHARDNUMSUB
    """,
    # SESSION RUN executes store commands, which may write.
    Rank.WRITE: "PUBLISH SPUBLISH SESSION|OPEN SESSION|USE SESSION|RUN SESSION|CLOSE",
    # Commands about other clients and the server.
    Rank.ADMIN: """
        ACL|USERS CLIENT|LIST CLIENT|KILL CLIENT|UNBLOCK CLIENT|PAUSE CLIENT|UNPAUSE CONFIG|GET CONFIG|SET
        CONFIG|RESETSTAT CONFIG|REWRITE DEBUG|HELP DEBUG|SLEEP DEBUG|OBJECT DEBUG|DIGEST DEBUG|DIGEST-VALUE
        DEBUG|PROTOCOL DEBUG|RELOAD DEBUG|LOADAOF DEBUG|SET-ACTIVE-EXPIRE MONITOR
    """,
}

REQUIRED_RANKS: Final = {name: rank for rank, names in _OWN.items() for name in names.split()}


def required_rank(command: Command | ConnectionCommand, args: list[bytes]) -> Rank:
    """The minimum rank required for `args`, a call of `command`."""
    if isinstance(command, ConnectionCommand):
        return REQUIRED_RANKS.get(command.name, _FORBIDDEN)
    return Rank.WRITE if is_write(command, args) else Rank.READ
