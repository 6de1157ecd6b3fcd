"""HELP: lists all commands, or explains one command or a term of Raft."""

from textwrap import shorten
from typing import Final

from tfraft.cli.output.answers import Table, TableRow
from tfraft.cli.prompt.suggestions import unknown_command
from tfraft.cli.prompt.verb import Context, Verb
from tfraft.cli.prompt.verbs import why
from tfraft.errors import CommandError
from tfraft.store import COMMANDS, MAX_KEY_BYTES, MAX_VALUE_BYTES, Command
from tfraft.terminal.escapes import safe
from tfraft.trace.sections import sections_of

_WIDEST_USAGE: Final = 40
"""The maximum width of usages in the list, half of a terminal with 80 columns."""


async def help_(context: Context, args: list[str]) -> None:
    """Show all commands, one of them with an example, or the explanation of a section or term of Raft."""
    known: dict[str, Command | Verb] = {command.name: command for command in COMMANDS.values()}
    known.update(context.verbs)
    if not args:
        rows = [TableRow((_brief(one.usage), one.summary)) for one in known.values()]
        context.output.table(Table(("type", "what it does"), rows, long="what it does"))
        context.output.say('HELP command shows details. Use quotes for values with spaces: SET greeting "hello world"')
        context.output.say("WHY explains the latest election, WHY term a term of Raft, WHY §3.4 a section.")
        context.output.say(f"A key can have up to {MAX_KEY_BYTES:,} bytes, a value up to {MAX_VALUE_BYTES:,}.")
        return
    words = " ".join(args)
    command, sections = known.get(words.upper()), sections_of(words)
    if command is None:
        if not sections:
            raise CommandError(unknown_command(safe(words), {name: f"HELP {name}" for name in known}))
        why.explain(context, sections)
        return
    for sentence in (command.usage, command.summary, f"Example: {command.example}", _kind_of_command(command)):
        context.output.say(sentence)
    if sections:
        context.output.say(f"WHY {words.lower()} explains the term in Raft.")


def _brief(usage: str) -> str:
    """The usage, without its options if it is too long for the list, and shortened if it still is."""
    brief = usage if len(usage) <= _WIDEST_USAGE else usage.split(" [")[0]
    return shorten(brief, _WIDEST_USAGE, placeholder=" …")


def _kind_of_command(command: Command | Verb) -> str:
    match command:
        case Command(writes=True):
            return "A write. The reply comes when a majority has stored it and the leader has applied it (§3.5)."
        case Command():
            return "A read. The leader replies after a majority has confirmed its leadership (§6.4)."
        case Verb(asks_first=True):
            return "It changes the cluster, and asks for confirmation if data is stored."
        case Verb():
            return "It is about the cluster, not about its data."
