"""The table of the commands that a connection answers itself."""

from typing import Final

from tfraft.resp.commands import (
    absent,
    acl,
    basics,
    client,
    cluster,
    config,
    debug,
    hello,
    info,
    pubsub,
    reading,
    replication,
    sentinel,
    sessions,
    transactions,
)
from tfraft.resp.commands.declaration import ConnectionCommand
from tfraft.resp.commands.docs import container_over

_ALL = (
    *basics.COMMANDS,
    *hello.COMMANDS,
    *acl.COMMANDS,
    *client.COMMANDS,
    *config.COMMANDS,
    *info.COMMANDS,
    *replication.COMMANDS,
    *cluster.COMMANDS,
    *sentinel.COMMANDS,
    *reading.COMMANDS,
    *sessions.COMMANDS,
    *transactions.COMMANDS,
    *debug.COMMANDS,
    *pubsub.COMMANDS,
    *absent.COMMANDS,
)

CONNECTION_COMMANDS: Final[dict[bytes, ConnectionCommand]] = {}
for _command in (*_ALL, container_over(CONNECTION_COMMANDS)):
    CONNECTION_COMMANDS[_command.name.encode()] = _command
