"""HELP: the first commands on one screen, the others by topic, and the explanation of a command or a term of Raft."""

import re
from collections.abc import Mapping
from textwrap import shorten, wrap
from typing import Final

from tfraft.cli.output.answers import Table, TableRow
from tfraft.cli.prompt.suggestions import unknown_command
from tfraft.cli.prompt.verb import Context, Verb
from tfraft.cli.prompt.verbs import faults, why
from tfraft.cli.prompt.verbs.election_progress import WIDTH
from tfraft.errors import CommandError
from tfraft.store import COMMANDS, MAX_KEY_BYTES, MAX_VALUE_BYTES, Command
from tfraft.support.terminal.escapes import escaped
from tfraft.trace.sections import sections_of

_WIDEST_USAGE: Final = 40
"""The maximum width of usages in the list, half of a terminal with 80 columns."""

_FIRST_SCREEN: Final = {
    "SET key value": "Store a string.",
    "GET key": "Read a string.",
    "DEL key": "Delete a key of any type.",
    "HSET hash field:value …": "Store fields in a hash.",
    "HGET hash field": "Read a field.",
    "HDEL hash field …": "Delete fields.",
    "SSET set value …": "Add values to a set.",
    "SHAS set value": "Ask whether a set has a value.",
    "SDEL set value …": "Remove values from a set.",
    "STATUS": "Show the leader, and the state of each node.",
    "LOG n1": "Show the log of a node, and what is committed.",
    "KILL n1": "Crash a node (or: KILL leader). START n1 undoes it.",
    "PARTITION n1,n2 | n3": "Split the network.",
    "SLOW n2 200": "Delay the messages of a node by 200 ms.",
    "HEAL": "Repair the network.",
    "ADD": "Add a node. REMOVE n4 removes it.",
    "WHY": "Explain the latest election, or a term: WHY raft",
    "EXIT": "Leave.",
}
"""What HELP shows without an argument. With the closing lines and two prompts, it fills a terminal of 24 lines."""

_GROUPS: Final = {
    "strings": "string",
    "hashes": "hash",
    "sets": "set",
    "lists": "list",
    "sorted sets": "sorted set",
    "streams": "stream",
    "geo": "geo",
    "hyperloglogs": "hyperloglog",
    "scripts": "script",
    "generic": "key",
}
"""Maps a topic of HELP to the group of the store's commands that it lists."""
TOPICS: Final = ("cluster", "faults", *_GROUPS, "all")


async def help_(context: Context, args: list[str]) -> None:
    """Show the first screen, a command with an example, the commands of a topic, or a section or term of Raft."""
    only = context.cluster.info.only_commands
    lacks = context.cluster.info.lacks
    commands = [command for command in COMMANDS.values() if not only or command.name in only]
    known: dict[str, Command | Verb] = {command.name: command for command in commands}
    verbs = {name: verb for name, verb in context.verbs.items() if name.lower() not in lacks}
    known.update(verbs)
    words = " ".join(args)
    command = known.get(words.upper())
    topic = _topic_named(words)
    sections = sections_of(words)
    if not args and only:
        first = {usage: text for usage, text in _FIRST_SCREEN.items() if usage.split()[0] in verbs}
        _list(context, {_brief(known[name].usage): known[name].summary for name in only} | first)
        context.output.say("More commands: HELP cluster, faults")
    elif not args:
        _list(context, _FIRST_SCREEN)
        context.output.say('HELP SET explains a command. Quote spaces: SET greeting "hello world"')
        for line in wrap(f"More commands: HELP {', '.join(TOPICS)}", WIDTH - 1):
            context.output.say(line)
    elif command is not None:
        for sentence in (command.usage, command.summary, f"Example: {command.example}", _kind_of_command(command)):
            context.output.say(sentence)
        if isinstance(command, Verb) and command.takes_nodes:
            context.output.say("Name a node by its id, or write leader for the current leader.")
        if sections:
            context.output.say(f"WHY {words.lower()} explains the term in Raft.")
    elif topic:
        _list(context, {_brief(entry.usage): entry.summary for entry in known.values() if _is_about(entry, topic)})
        if topic not in ("cluster", "faults"):
            context.output.say(f"A key can have up to {MAX_KEY_BYTES:,} bytes, a value up to {MAX_VALUE_BYTES:,}.")
    elif words.lower() in ("lock", "locks"):
        context.output.say("The prompt has no locks. The Python client has them, and so has the command tf-raft lock.")
    elif sections:
        why.explain(context, sections)
    else:
        suggestions = {name.upper(): f"HELP {name}" for name in (*TOPICS, *known)}
        raise CommandError(unknown_command(escaped(words), suggestions))


def _topic_named(words: str) -> str:
    """The topic with this name, also in the singular, or after @ as in redis-cli; empty if there is none."""
    name = words.lower().removeprefix("@").replace("_", " ").replace("-", " ")
    if name in ("zset", "zsets", "sorted"):
        name = "sorted sets"
    return next((topic for topic in TOPICS if name in (topic, topic.removesuffix("s"), _GROUPS.get(topic))), "")


def _is_about(command: Command | Verb, topic: str) -> bool:
    if isinstance(command, Command):
        return topic == "all" or _GROUPS.get(topic) == command.group
    own_topic = "faults" if command in faults.VERBS else "cluster"
    return topic in ("all", own_topic)


def _list(context: Context, summaries: Mapping[str, str]) -> None:
    rows = [TableRow((usage, summary)) for usage, summary in summaries.items()]
    context.output.table(Table(("type", "what it does"), rows, long="what it does"))


def _brief(usage: str) -> str:
    """The usage, without its options if it is too long for the list, and shortened if it still is."""
    if len(usage) > _WIDEST_USAGE:
        for _ in range(usage.count("[")):  # Options can be nested.
            usage = re.sub(r" ?\[[^][]*\]", "", usage)
    return shorten(usage, _WIDEST_USAGE, placeholder=" …")


def _kind_of_command(command: Command | Verb) -> str:
    match command:
        case Command(writes=True):
            return "A write. The reply comes when a majority has stored it and the leader has applied it (§3.5)."
        case Command():
            return "A read. The leader replies after a majority has confirmed its leadership (§6.4)."
        case Verb(asks_first=True):
            return "It changes the cluster, and asks for confirmation if data is stored."
        case Verb():
            return "It is a command of the prompt, which Redis clients do not have."
