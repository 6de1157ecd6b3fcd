"""The tables of the reference: commands, settings, metrics, faults, verbs of scenes, and the bugs of the museum."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from tfraft.learn.museum.registry import CHAPTERS
from tfraft.resp.commands.declaration import ConnectionCommand
from tfraft.resp.commands.registry import CONNECTION_COMMANDS
from tfraft.server.config.settings import SETTINGS
from tfraft.store.command import Command, Group
from tfraft.store.registry import COMMANDS
from tfraft.testing.lab.harm import HarmKind
from tfraft.testing.scenes.scene import GROUPS as VERB_GROUPS
from tfraft.tools.dashboard.metrics import METRICS, PREFIX

HEADINGS: Final[dict[Group, str]] = {
    "string": "Strings",
    "key": "Keys",
    "hash": "Hashes",
    "set": "Sets",
    "list": "Lists",
    "sorted set": "Sorted sets",
    "stream": "Streams",
    "geo": "Geo",
    "hyperloglog": "HyperLogLogs",
    "script": "Scripts",
}
"""The types that commands work on, in the order of the documentation."""


def redis_commands() -> Iterator[str]:
    """The syntax and description of each command of the store, and of those for connections."""
    for heading, commands in {**commands_by_type(), "Connections": connection_commands()}.items():
        yield from (f"## {heading}", "", "| command | what it does |", "|---|---|")
        for command in commands:
            usage = command.usage.replace("|", "\\|")  # A bar ends the cell of a table, even in code.
            yield f"| `{usage}` | {command.summary} |"
        yield ""


def commands_by_type() -> dict[str, list[Command]]:
    """The commands of the store by heading."""
    return {
        heading: [command for command in COMMANDS.values() if command.group == group]
        for group, heading in HEADINGS.items()
    }


def connection_commands() -> list[ConnectionCommand]:
    """The commands that a connection for Redis clients answers itself, with each subcommand."""
    return [
        command
        for container in CONNECTION_COMMANDS.values()
        for command in (container.subcommands.values() or [container])
    ]


def settings() -> Iterator[str]:
    """The settings of `tf-raft serve`."""
    yield from ("| key | value | default | what it is for |", "|---|---|---|---|")
    for setting in SETTINGS.values():
        value = "true, false" if setting.is_switch else f"`{setting.about.form}`".replace("|", "\\|")
        default = (
            "must be given" if setting.is_required else f"`{setting.default_text}`" if setting.default_text else "–"
        )
        yield f"| `{setting.key}` | {value} | {default} | {setting.about.help} |"


def metrics() -> Iterator[str]:
    """The metrics for Prometheus."""
    yield from ("| metric | type | what it is |", "|---|---|---|")
    yield from (f"| `{PREFIX}{name}` | {kind} | {text} |" for name, (kind, text) in METRICS.items())


def faults() -> Iterator[str]:
    """The faults of `tf-raft chaos`."""
    from tfraft.testing.chaos.faults import FAULTS  # Windows cannot import it, but needs the other tables.

    yield from ("| fault | what happens |", "|---|---|")
    yield from (f"| `{name}` | {fault.what} |" for name, fault in FAULTS.items())


def scene_verbs() -> Iterator[str]:
    """The verbs of scenes by group."""
    yield from ("## Verbs", "")
    for group in VERB_GROUPS:
        yield from (f"### {group.title}", "", "| line | effect |", "|---|---|")
        yield from (row(f"`{verb.usage}`", verb.meaning) for verb in group.verbs.values())
        yield ""


def bugs() -> Iterator[str]:
    """The bugs of the museum by chapter, with the stored results of the recipe."""
    by_recipe = json.loads((Path(__file__).parents[1] / "tests/safety/found.json").read_text("utf-8"))
    for chapter in CHAPTERS:
        yield from (
            f"## {chapter.title}",
            "",
            "| bug | its scene or script ends in | the recipe | source |",
            "|---|---|---|---|",
        )
        for name, exhibit in chapter.exhibits.items():
            ending = exhibit.shows.value if isinstance(exhibit.shows, HarmKind) else f"a broken rule: {exhibit.shows}"
            recipe = recipe_text(by_recipe[name]) if name in by_recipe else ""
            yield row(f"`{name}` ({exhibit.section})", ending, recipe, exhibit.source)
        yield ""


def recipe_text(found: dict[str, str] | None) -> str:
    """The harm that `make safety` shows, or else what finds the bug."""
    return "missed" if found is None else found.get("harm", "`simulate`")


def row(*cells: str) -> str:
    """A row of a table. A bar would end a cell, even in code."""
    return "| " + " | ".join(cell.replace("|", "\\|") for cell in cells) + " |"
