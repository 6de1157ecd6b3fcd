"""The flags and categories in COMMAND of the commands that a connection answers itself, as in Redis 7.0.

Client libraries depend on them. The commands of the store declare their own (see `store.command`).
"""

from collections.abc import Sequence
from typing import Final

_FLAGS: Final = {
    "": "acl client cluster config function latency module pubsub slowlog",
    "admin loading stale": "slowlog|get slowlog|len slowlog|reset",
    "admin noscript": "module|list",
    "admin noscript loading stale": (
        "acl|users client|kill client|list client|no-evict client|pause client|unblock client|unpause config|get "
        "config|resetstat config|rewrite config|set debug latency|history latency|latest latency|reset monitor"
    ),
    "fast": "ping",
    "loading stale": (
        "acl|help client|help cluster|help command command|count command|docs command|getkeys command|getkeysandflags "
        "command|help command|info command|list config|help function|help info latency|help module|help pubsub|help "
        "slowlog|help"
    ),
    "loading stale fast": "echo readonly readwrite select time",
    "noscript": "function|list wait waitaof",
    "noscript allow_busy": "function|kill",
    "noscript loading stale": (
        "acl|whoami client|caching client|getname client|getredir client|id client|info client|reply client|setname "
        "client|tracking client|trackinginfo"
    ),
    "noscript loading stale fast": "role",
    "noscript loading stale fast allow_busy": "discard multi unwatch watch",
    "noscript loading stale fast no_auth allow_busy": "auth hello quit reset",
    "noscript loading stale skip_slowlog": "exec",
    "pubsub loading stale": "pubsub|channels pubsub|numpat pubsub|numsub pubsub|shardchannels pubsub|shardnumsub",
    "pubsub loading stale fast": "publish spublish",
    "pubsub noscript loading stale": "psubscribe punsubscribe ssubscribe subscribe sunsubscribe unsubscribe",
    "stale": "cluster|info cluster|keyslot cluster|myid cluster|myshardid cluster|nodes cluster|shards cluster|slots",
    "write noscript": "function|flush",
}
"""The commands by their flags, in the order of Redis. Commands without flags only have subcommands."""

_CATEGORIES: Final = {
    "": (
        "acl acl|help acl|users acl|whoami client cluster cluster|help cluster|info cluster|keyslot cluster|myid "
        "cluster|myshardid cluster|nodes cluster|shards cluster|slots config config|get config|help config|resetstat "
        "config|rewrite config|set debug function latency latency|help latency|history latency|latest latency|reset "
        "module module|help module|list monitor psubscribe publish pubsub pubsub|channels pubsub|help pubsub|numpat "
        "pubsub|numsub pubsub|shardchannels pubsub|shardnumsub punsubscribe slowlog slowlog|get slowlog|help "
        "slowlog|len slowlog|reset spublish ssubscribe subscribe sunsubscribe time unsubscribe"
    ),
    "@admin @dangerous": "role",
    "@connection": (
        "command command|count command|docs command|getkeys command|getkeysandflags command|help command|info "
        "command|list readonly readwrite wait waitaof"
    ),
    "@dangerous": "info",
    "@scripting": "function|flush function|help function|kill function|list",
    "@transaction": "discard exec multi unwatch watch",
}
"""The commands whose categories do not follow from their group. Categories that follow from the flags are left out."""

_OF_FLAG: Final = {
    "write": "@write",
    "readonly": "@read",
    "admin": "@admin @dangerous",
    "pubsub": "@pubsub",
    "blocking": "@blocking",
    "fast": "@fast",
}


def _by_name(table: dict[str, str]) -> dict[str, tuple[str, ...]]:
    return {name: tuple(words.split()) for words, names in table.items() for name in names.split()}


_FLAGS_OF: Final = _by_name(_FLAGS)
_CATEGORIES_OF: Final = _by_name(_CATEGORIES)


def flags_of_command(name: str, otherwise: tuple[str, ...]) -> tuple[str, ...]:
    """The flags of a command; `otherwise` for commands that Redis does not have."""
    return _FLAGS_OF.get(name, otherwise)


def categories_of_command(name: str, group: str) -> tuple[str, ...]:
    """The categories of a command, apart from those that follow from its flags."""
    return _CATEGORIES_OF.get(name, ("@" + group,))


def all_categories(categories: Sequence[str], flags: Sequence[str]) -> tuple[str, ...]:
    """These categories of any command, and those that follow from its flags."""
    speed = () if "fast" in flags else ("@slow",)
    of_flags = {word for flag in flags for word in _OF_FLAG.get(flag, "").split()}
    if "@scripting" in categories:
        of_flags.discard("@read")
    return tuple(sorted({*of_flags, *speed, *categories}))
