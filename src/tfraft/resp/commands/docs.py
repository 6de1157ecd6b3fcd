"""COMMAND: describes all commands of connections and of the store, for client libraries and interactive clients."""

from collections.abc import Iterable, Sequence
from functools import cache
from typing import Final

from tfraft.adapters.security.rank import Rank
from tfraft.resp.commands.declaration import ConnectionCommand, ConnectionDeclarations
from tfraft.resp.commands.registry import CONNECTION_COMMANDS, find
from tfraft.resp.commands.texts import text
from tfraft.resp.state import ClientState
from tfraft.resp.store_commands import check
from tfraft.store import replies
from tfraft.store.command import Command
from tfraft.store.failures import BadSyntax, CommandFailed
from tfraft.store.glob import compile_glob
from tfraft.store.registry import COMMANDS as STORE_COMMANDS
from tfraft.support.record import record

command = ConnectionDeclarations("server", "@connection")


_NO_KEYS: Final = b"ERR The command has no key arguments"
_INVALID: Final = b"ERR Invalid command specified"
_INVALID_COUNT: Final = b"ERR Invalid number of arguments specified for command"
_INVALID_ARGUMENTS: Final = b"ERR Invalid arguments specified for command"
_GROUPS: Final = {"key": "generic", "script": "scripting", "sorted set": "sorted-set"}
"""The names that Redis uses for groups of commands, where ours differ."""
_CATEGORIES_OF_FLAG: Final = {
    "write": "@write",
    "readonly": "@read",
    "admin": "@admin @dangerous",
    "pubsub": "@pubsub",
    "blocking": "@blocking",
    "fast": "@fast",
}


@record
class CommandDocs:
    """The description of one command. Its name is in lower case, with a bar between two words."""

    name: str
    arity: int
    flags: tuple[str, ...]
    keys: tuple[int, int, int]
    """The position of the first key, the position of the last key, and the step between keys."""
    categories: tuple[str, ...]
    summary: str
    group: str
    usage: str
    members: tuple[CommandDocs, ...] = ()
    """The subcommands."""


def all_(client: ClientState, args: list[bytes]) -> bytes:
    """COMMAND without a subcommand."""
    return replies.array([_info(entry) for entry in _entries().values()])


command.container("COMMAND", "Return information about all commands.", flags="loading stale", handler=all_)


@command("COMMAND COUNT", arity=2, flags="loading stale", rank=Rank.READ)
def count(client: ClientState, args: list[bytes]) -> bytes:
    """Return the number of commands."""
    return replies.integer(len(_entries()))


@command("COMMAND INFO", arity=-2, flags="loading stale", rank=Rank.READ)
def info(client: ClientState, args: list[bytes]) -> bytes:
    """Return the arity, flags and keys of commands."""
    found = [_find(word) for word in args[2:]] or list(_entries().values())
    return replies.array([replies.NIL if entry is None else _info(entry) for entry in found])


@command("COMMAND DOCS", arity=-2, flags="loading stale", rank=Rank.READ)
def docs(client: ClientState, args: list[bytes]) -> bytes:
    """Return the documentation of commands."""
    found = [_find(word) for word in args[2:]] or list(_entries().values())
    return _map([(entry.name, _docs(entry)) for entry in found if entry is not None])


@command("COMMAND LIST", arity=-2, flags="loading stale", rank=Rank.READ)
def list_(client: ClientState, args: list[bytes]) -> bytes:
    """Return the names of all commands."""
    options = args[2:]
    documented = []
    for entry in _entries().values():
        documented += [entry, *entry.members]
    if not options:
        return replies.array([text(entry.name) for entry in documented])
    if len(options) != 3 or options[0].upper() != b"FILTERBY":
        raise BadSyntax
    match options[1].upper():
        case b"PATTERN":
            glob = compile_glob(options[2].lower())
            return replies.array([text(entry.name) for entry in documented if glob.matches(entry.name.encode())])
        case b"ACLCAT":
            category = "@" + options[2].decode(errors="replace").lower()
            return replies.array([text(entry.name) for entry in documented if category in entry.categories])
        case b"MODULE":
            return replies.array([])
        case _:
            raise BadSyntax


@command("COMMAND GETKEYS", arity=-3, flags="loading stale", rank=Rank.READ)
def getkeys(client: ClientState, args: list[bytes]) -> bytes:
    """Return the keys in a command."""
    return replies.array([replies.bulk(key) for key, _ in _keys_of(args[2:])])


@command("COMMAND GETKEYSANDFLAGS", arity=-3, flags="loading stale", rank=Rank.READ)
def getkeysandflags(client: ClientState, args: list[bytes]) -> bytes:
    """Return the keys in a command, and how it accesses them."""
    keys = _keys_of(args[2:])
    return replies.array([replies.array([replies.bulk(key), _set(flags.split())]) for key, flags in keys])


def _keys_of(words: list[bytes]) -> list[tuple[bytes, str]]:
    """The keys in a command with their flags."""
    connection_command = find(words)
    if connection_command is not None:
        if connection_command.keys is None or "pubsub" in connection_command.flags:
            raise CommandFailed(_NO_KEYS)
        if not connection_command.takes(len(words) - 1):
            raise CommandFailed(_INVALID_COUNT)
        return [(key, "RO") for key in words[connection_command.keys.first :]]
    found = check(words)
    if isinstance(found, bytes):
        raise CommandFailed(_INVALID if found.startswith(b"-ERR unknown") else _INVALID_COUNT)
    keys = found.keys_with_access(words)
    if not keys and "no_mandatory_keys" not in found.flags:
        raise CommandFailed(_NO_KEYS if found.keys is None else _INVALID_ARGUMENTS)
    return keys


@cache  # Computed at the first call, since the table of commands is still incomplete at import.
def _entries() -> dict[str, CommandDocs]:
    entries = [*map(_entry_of, CONNECTION_COMMANDS.values()), *_entries_of_store(STORE_COMMANDS.values())]
    return {entry.name: entry for entry in sorted(entries, key=lambda entry: entry.name)}


def _entries_of_store(commands: Iterable[Command]) -> list[CommandDocs]:
    """The descriptions of store commands. Those with two words are grouped in a container for their first word."""
    entries: list[CommandDocs] = []
    subcommands_by_container: dict[str, list[CommandDocs]] = {}
    for entry in map(_entry_of, commands):
        first, bar, _ = entry.name.partition("|")
        if bar:
            subcommands_by_container.setdefault(first, []).append(entry)
        else:
            entries.append(entry)
    for first, members in subcommands_by_container.items():
        group = members[0].group
        container = CommandDocs(
            name=first,
            arity=-2,
            flags=(),
            keys=(0, 0, 0),
            categories=("@slow",),
            summary=f"A container for {group} commands.",
            group=group,
            usage=first,
            members=tuple(members),
        )
        entries.append(container)
    return entries


def _entry_of(declared: Command | ConnectionCommand) -> CommandDocs:
    min_words = declared.min_args + 1
    keys = declared.keys
    # If the position of the keys depends on the arguments, clients have to use COMMAND GETKEYS.
    if keys is None or keys.are_counted or keys.after:
        positions = (0, 0, 0)
    else:
        positions = (keys.first, keys.last, keys.step)
    members = declared.subcommands.values() if isinstance(declared, ConnectionCommand) else ()
    return CommandDocs(
        name=declared.name.lower().replace(" ", "|"),
        arity=min_words if declared.max_args == declared.min_args else -min_words,
        flags=declared.public_flags,
        keys=positions,
        categories=_categories(declared.categories.split(), declared.public_flags),
        summary=declared.summary,
        group=_GROUPS.get(declared.group, declared.group),
        usage=declared.usage,
        members=tuple(map(_entry_of, members)),
    )


def _categories(declared: Sequence[str], flags: Sequence[str]) -> tuple[str, ...]:
    """The declared categories of a command, and those that follow from its flags."""
    speed = () if "fast" in flags else ("@slow",)
    of_flags = {word for flag in flags for word in _CATEGORIES_OF_FLAG.get(flag, "").split()}
    if "@scripting" in declared:
        of_flags.discard("@read")
    return tuple(sorted({*of_flags, *speed, *declared}))


def _find(word: bytes) -> CommandDocs | None:
    name = word.decode(errors="replace").lower()
    entry = _entries().get(name.partition("|")[0])
    if entry is None or "|" not in name:
        return entry
    return next((member for member in entry.members if member.name == name), None)


def _info(entry: CommandDocs) -> bytes:
    first, last, step = entry.keys
    return replies.array(
        [
            text(entry.name),
            replies.integer(entry.arity),
            _set(entry.flags),
            replies.integer(first),
            replies.integer(last),
            replies.integer(step),
            _set(entry.categories),
            _set(()),  # No hints.
            _set(()),  # No key specifications beyond the positions above.
            replies.array([_info(member) for member in entry.members]),
        ]
    )


def _docs(entry: CommandDocs) -> bytes:
    fields = [("summary", text(entry.summary)), ("since", text("1.0.0")), ("group", text(entry.group))]
    words_in_name = 2 if "|" in entry.name else 1
    words = entry.usage.replace("…", "...").split()[words_in_name:]
    if words:
        described = [_map([("name", text(word)), ("type", text("string"))]) for word in words]
        fields.append(("arguments", replies.array(described)))
    if entry.members:
        fields.append(("subcommands", _map([(member.name, _docs(member)) for member in entry.members])))
    return _map(fields)


def _set(words: Sequence[str]) -> bytes:
    return b"~%d\r\n%b" % (len(words), b"".join(replies.simple(word.encode()) for word in words))


def _map(fields: list[tuple[str, bytes]]) -> bytes:
    return b"%%%d\r\n%b" % (len(fields), b"".join(text(name) + value for name, value in fields))
