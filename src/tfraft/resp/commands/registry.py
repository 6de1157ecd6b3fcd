"""The table of the commands that a connection answers itself. Importing this package fills it."""

from dataclasses import replace
from typing import Final

from tfraft.resp.commands.declaration import ConnectionCommand, ConnectionDeclarations
from tfraft.store import replies

CONNECTION_COMMANDS: Final[dict[bytes, ConnectionCommand]] = {}
"""The commands by their first word. Subcommands are in the field `subcommands` of their container."""


def register(*modules: ConnectionDeclarations) -> None:
    """Add the commands of these modules."""
    declared = [command for module in modules for command in module.commands]
    assert len({command.name for command in declared}) == len(declared), "a command is declared twice"
    help_flags = {name: flags for module in modules for name, flags in module.help_flags.items()}
    for command in declared:
        first, bar, _ = command.name.partition("|")
        assert not bar or first in help_flags, f"{command.name} has no container"
        if command.name in help_flags:
            members = [member for member in declared if member.name.startswith(first + "|")]
            CONNECTION_COMMANDS[first.encode()] = _with_subcommands(command, members, help_flags[first])
        elif not bar:
            CONNECTION_COMMANDS[first.encode()] = command


def _with_subcommands(
    container: ConnectionCommand, members: list[ConnectionCommand], help_flags: tuple[str, ...]
) -> ConnectionCommand:
    """`container` with these members, and a HELP that lists them."""
    name = container.name
    lines = [f"{name} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:"]
    for member in sorted(members, key=lambda member: member.name):
        lines += [member.usage.removeprefix(name + " "), "    " + member.summary]
    lines += ["HELP", "    Print this help."]
    text = replies.array([replies.simple(line.replace("…", "...").encode()) for line in lines])
    help_ = ConnectionCommand(
        name=f"{name}|HELP",
        handler=lambda client, args: text,
        rank=container.rank,
        flags=help_flags,
        usage=f"{name} HELP",
        summary="Print this help.",
        group=container.group,
        categories=members[0].categories,
        min_args=1,
        max_args=1,
    )
    subcommands = {}
    for member in (*members, help_):
        _, _, second_word = member.name.partition("|")
        subcommands[second_word.encode()] = replace(member, flags=member.flags + container.private_flags)
    return replace(container, subcommands=subcommands)


def find(args: list[bytes]) -> ConnectionCommand | None:
    """The command that `args` calls, in upper or lower case, without resolving subcommands."""
    return CONNECTION_COMMANDS.get(args[0].upper())


def resolve(command: ConnectionCommand, args: list[bytes]) -> ConnectionCommand | bytes:
    """The command or subcommand to run for `args`, or the error reply. `args` starts with the name of `command`."""
    if command.subcommands and len(args) > 1:
        found = command.subcommands.get(args[1].upper())
        if found is None:
            return replies.unknown_subcommand(args)
        command = found
    return command if command.takes(len(args) - 1) else replies.wrong_arity(command.name)
