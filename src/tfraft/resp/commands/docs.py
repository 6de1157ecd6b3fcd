"""COMMAND: describes all commands of connections and of the store, for client libraries and interactive clients."""

from collections.abc import Iterable, Mapping, Sequence
from functools import cache
from typing import Final

from tfraft.record import record
from tfraft.resp.commands.command_flags import all_categories, categories_of_command, flags_of_command
from tfraft.resp.commands.declaration import ConnectionCommand, RunCommand, container, find
from tfraft.resp.state import ClientState
from tfraft.resp.store_commands import check
from tfraft.store import replies
from tfraft.store.command import Command
from tfraft.store.glob import compile_glob
from tfraft.store.registry import COMMANDS as STORE_COMMANDS

OwnCommands = Mapping[bytes, ConnectionCommand]

_NO_KEYS: Final = b"-ERR The command has no key arguments\r\n"
_INVALID: Final = b"-ERR Invalid command specified\r\n"
_INVALID_COUNT: Final = b"-ERR Invalid number of arguments specified for command\r\n"
_INVALID_ARGUMENTS: Final = b"-ERR Invalid arguments specified for command\r\n"
_GROUPS: Final = {"key": "generic", "script": "scripting", "sorted set": "sorted-set"}
_ARITIES: Final = {"exec": 1}
"""EXEC accepts more arguments only to refuse them with its own error."""
_KEYS_OF_CHANNELS: Final = {"spublish": (1, 1, 1), "ssubscribe": (1, -1, 1), "sunsubscribe": (1, -1, 1)}
"""Cluster clients choose a server by the name of a shard channel, as they do by a key."""


@record
class CommandDocs:
    """The description of one command. Its name is in lower case, with a bar between two words."""

    name: str
    arity: int
    flags: tuple[str, ...]
    keys: tuple[int, int, int]
    categories: tuple[str, ...]
    summary: str
    group: str
    usage: str
    members: "tuple[CommandDocs, ...]" = ()


def container_over(own: OwnCommands) -> ConnectionCommand:
    """Create COMMAND, which describes the commands in `own` and those of the store."""

    @cache  # Created at the first call, since the table is not complete before.
    def entries() -> dict[str, CommandDocs]:
        return _entries(own)

    def all_(client: ClientState, args: list[bytes]) -> bytes:
        return replies.array([_info(entry) for entry in entries().values()])

    def count(client: ClientState, args: list[bytes]) -> bytes:
        return replies.integer(len(entries()))

    def info(client: ClientState, args: list[bytes]) -> bytes:
        found = [_find(entries(), word) for word in args[2:]] or list(entries().values())
        nil = replies.NIL
        return replies.array([nil if entry is None else _info(entry) for entry in found])

    def docs(client: ClientState, args: list[bytes]) -> bytes:
        found = [_find(entries(), word) for word in args[2:]] or list(entries().values())
        return _map([(entry.name, _docs(entry)) for entry in found if entry is not None])

    def list_(client: ClientState, args: list[bytes]) -> bytes:
        return _list(entries(), args[2:])

    def getkeys(client: ClientState, args: list[bytes]) -> bytes:
        keys = _keys_of(own, args[2:])
        return keys if isinstance(keys, bytes) else replies.array([replies.bulk(key) for key, _ in keys])

    def getkeysandflags(client: ClientState, args: list[bytes]) -> bytes:
        keys = _keys_of(own, args[2:])
        if isinstance(keys, bytes):
            return keys
        return replies.array([replies.array([replies.bulk(key), _set(flags.split())]) for key, flags in keys])

    described: tuple[tuple[str, str, RunCommand, int, int | None], ...] = (
        ("COUNT", "Return the number of commands.", count, 0, 0),
        ("INFO", "Return the arity, flags and keys of commands.", info, 0, None),
        ("DOCS", "Return the documentation of commands.", docs, 0, None),
        ("LIST", "Return the names of all commands.", list_, 0, None),
        ("GETKEYS", "Return the keys in a command.", getkeys, 2, None),
        ("GETKEYSANDFLAGS", "Return the keys in a command, and how it accesses them.", getkeysandflags, 2, None),
    )
    members = tuple(
        ConnectionCommand(f"COMMAND|{name}", f"COMMAND {name}", summary, "server", run, least, most)
        for name, summary, run, least, most in described
    )
    return container("COMMAND", "Return information about all commands.", "server", members, all_)


def _keys_of(own: OwnCommands, words: list[bytes]) -> list[tuple[bytes, str]] | bytes:
    """The keys in a command with their flags, or the error reply."""
    found = find(own, words)
    if found is not None:
        return _keys_of_own(found, words)
    command = check(words)
    if isinstance(command, bytes):
        return _INVALID if command.startswith(b"-ERR unknown") else _INVALID_COUNT
    keys = command.keys_with_access(words)
    if keys or "no_mandatory_keys" in command.flags:
        return keys
    return _NO_KEYS if command.keys is None else _INVALID_ARGUMENTS


def _keys_of_own(command: ConnectionCommand, words: list[bytes]) -> list[tuple[bytes, str]] | bytes:
    if not command.has_keys:
        return _NO_KEYS
    if not command.takes(len(words) - 1):
        return _INVALID_COUNT
    return [(key, "RO") for key in words[1:]]


def _entries(own: OwnCommands) -> dict[str, CommandDocs]:
    entries = [*map(_entry_of_own, own.values()), *_entries_of_store(STORE_COMMANDS.values())]
    return {entry.name: entry for entry in sorted(entries, key=lambda entry: entry.name)}


def _entry_of_own(command: ConnectionCommand) -> CommandDocs:
    members = tuple(map(_entry_of_own, command.subcommands.values()))
    name = command.name.lower()
    flags = flags_of_command(name, () if members else ("noscript", "loading", "stale", "fast"))
    keys = _KEYS_OF_CHANNELS.get(name, (1, -1, 1) if command.has_keys else (0, 0, 0))
    arity = _ARITIES.get(name, command.arity)
    categories = all_categories(categories_of_command(name, command.group), flags)
    return CommandDocs(name, arity, flags, keys, categories, command.summary, command.group, command.usage, members)


def _entries_of_store(commands: Iterable[Command]) -> list[CommandDocs]:
    entries: list[CommandDocs] = []
    families: dict[str, list[CommandDocs]] = {}
    for command in commands:
        entry = _entry_of_store(command)
        first, bar, _ = entry.name.partition("|")
        if bar:
            families.setdefault(first, []).append(entry)
        else:
            entries.append(entry)
    for first, members in families.items():
        summary = f"A container for {members[0].group} commands."
        flags, categories = (), ("@slow",)
        entries.append(
            CommandDocs(first, -2, flags, (0, 0, 0), categories, summary, members[0].group, first, tuple(members))
        )
    return entries


def _entry_of_store(command: Command) -> CommandDocs:
    words = command.min_args + 1
    arity = words if command.max_args == command.min_args else -words
    group = _GROUPS.get(command.group, command.group)
    name = command.name.lower().replace(" ", "|")
    flags = command.public_flags
    # If the position of the keys depends on the arguments, clients have to use COMMAND GETKEYS.
    are_fixed = command.keys is not None and not command.keys.are_counted and not command.keys.after
    keys = (command.keys.first, command.keys.last, command.keys.step) if command.keys and are_fixed else (0, 0, 0)
    categories = all_categories(command.categories.split(), flags)
    return CommandDocs(name, arity, flags, keys, categories, command.summary, group, command.usage)


def _find(entries: dict[str, CommandDocs], word: bytes) -> CommandDocs | None:
    name = word.decode(errors="replace").lower()
    entry = entries.get(name.partition("|")[0])
    if entry is None or "|" not in name:
        return entry
    return next((member for member in entry.members if member.name == name), None)


def _list(entries: dict[str, CommandDocs], options: list[bytes]) -> bytes:
    all_ = [one for entry in entries.values() for one in (entry, *entry.members)]
    if not options:
        return replies.array([_text(one.name) for one in all_])
    if len(options) != 3 or options[0].upper() != b"FILTERBY":
        return replies.SYNTAX_ERROR
    match options[1].upper():
        case b"PATTERN":
            glob = compile_glob(options[2].lower())
            return replies.array([_text(one.name) for one in all_ if glob.matches(one.name.encode())])
        case b"ACLCAT":
            category = "@" + options[2].decode(errors="replace").lower()
            return replies.array([_text(one.name) for one in all_ if category in one.categories])
        case b"MODULE":
            return replies.array([])
        case _:
            return replies.SYNTAX_ERROR


def _info(entry: CommandDocs) -> bytes:
    first, last, step = entry.keys
    return replies.array(
        [
            _text(entry.name),
            replies.integer(entry.arity),
            _set(entry.flags),
            *(replies.integer(first), replies.integer(last), replies.integer(step)),
            _set(entry.categories),
            *(_set(()), _set(())),  # No hints, and no key specifications beyond the positions above.
            replies.array([_info(member) for member in entry.members]),
        ]
    )


def _docs(entry: CommandDocs) -> bytes:
    fields = [("summary", _text(entry.summary)), ("since", _text("1.0.0")), ("group", _text(entry.group))]
    words = entry.usage.replace("…", "...").split()[1 + ("|" in entry.name) :]
    if words:
        described = [_map([("name", _text(word)), ("type", _text("string"))]) for word in words]
        fields.append(("arguments", replies.array(described)))
    if entry.members:
        fields.append(("subcommands", _map([(member.name, _docs(member)) for member in entry.members])))
    return _map(fields)


def _text(text: str) -> bytes:
    return replies.bulk(text.encode())


def _set(words: Sequence[str]) -> bytes:
    return b"~%d\r\n%b" % (len(words), b"".join(replies.simple(word.encode()) for word in words))


def _map(fields: list[tuple[str, bytes]]) -> bytes:
    return b"%%%d\r\n%b" % (len(fields), b"".join(_text(name) + value for name, value in fields))
