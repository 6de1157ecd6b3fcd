"""The commands that a connection answers itself, with one module per topic. See `declaration.py` for how to add one."""

from tfraft.resp.commands import (
    basics,
    client,
    clients,
    cluster,
    config,
    debug,
    docs,
    info,
    latency,
    login,
    pubsub,
    read_mode,
    registry,
    replication,
    saving,
    sentinel,
    sessions,
    slowlog,
    tracking,
    transactions,
)

# In the order of the command reference in the manual.
_MODULES = (
    basics,
    login,
    client,
    clients,
    tracking,
    config,
    info,
    saving,
    replication,
    cluster,
    sentinel,
    read_mode,
    sessions,
    transactions,
    debug,
    pubsub,
    slowlog,
    latency,
    docs,
)
registry.register(*(module.command for module in _MODULES))
