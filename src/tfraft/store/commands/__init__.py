"""The handlers of all commands, with one module per type or topic. `store/command.py` explains their declarations."""

from tfraft.store import registry
from tfraft.store.commands import (
    bitmaps,
    databases,
    digest,
    expiry,
    feed,
    fenced_locks,
    functions,
    geo,
    hash_expiry,
    hashes,
    hyperloglogs,
    keys,
    lcs,
    lists,
    methods,
    objects,
    scripts,
    serving,
    sets,
    sort,
    strings,
    transactions,
    waiting,
)
from tfraft.store.commands.sorted_set import algebra as sorted_set_algebra
from tfraft.store.commands.sorted_set import members as sorted_sets
from tfraft.store.commands.sorted_set import ranges as sorted_set_ranges
from tfraft.store.commands.stream import entries as streams
from tfraft.store.commands.stream import groups as stream_groups
from tfraft.store.commands.stream import info as stream_info
from tfraft.store.commands.stream import reads as stream_reads
from tfraft.store.compat import locks
from tfraft.store.compat import waiting as old_waiting

# In the order of the help.
_MODULES = (
    strings,
    bitmaps,
    lcs,
    keys,
    expiry,
    databases,
    sort,
    objects,
    hashes,
    hash_expiry,
    sets,
    lists,
    sorted_sets,
    sorted_set_ranges,
    sorted_set_algebra,
    streams,
    stream_reads,
    stream_groups,
    stream_info,
    geo,
    hyperloglogs,
    scripts,
    functions,
    methods,
    transactions,
    old_waiting,
    waiting,
    serving,
    feed,
    digest,
    locks,
    fenced_locks,
)
for _module in _MODULES:
    registry.register(_module.command)
