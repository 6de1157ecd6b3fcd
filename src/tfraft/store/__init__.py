"""The replicated key-value store with the commands of Redis. It does not depend on Raft.

Values are strings (including bitmaps and HyperLogLogs), hashes, sets, lists, sorted sets (including positions) and
streams. `store` is the state machine, `sessions` executes each request only once, and `state/` holds the keys.
`commands/` has the handlers, `command` explains their declarations, and `registry` is their table. `types/` has the
data structures, `snapshots/` saves them, and `rdb/` has the format of DUMP. `scripting/` runs Lua, and `compat/` has
what only old logs and old servers need.
"""

from tfraft.store.command import Command
from tfraft.store.commands.hashes import colon_pairs
from tfraft.store.registry import COMMANDS, MAX_COMMAND_BYTES, check_limits
from tfraft.store.store import Store
from tfraft.store.types.values import MAX_KEY_BYTES, MAX_VALUE_BYTES

__all__ = [
    "COMMANDS",
    "MAX_COMMAND_BYTES",
    "MAX_KEY_BYTES",
    "MAX_VALUE_BYTES",
    "Command",
    "Store",
    "check_limits",
    "colon_pairs",
]
