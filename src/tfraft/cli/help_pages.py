"""Commands and groups whose help says more than click's: every variable, and the defaults of arguments."""

from typing import Any

import click


class Command(click.Command):
    """A command whose help and errors name the environment variables of its parameters."""

    def __init__(self, *args: Any, **settings: Any) -> None:
        super().__init__(*args, **settings)
        for parameter in self.params:
            if isinstance(parameter, click.Option):
                parameter.show_envvar = True

    def format_arguments(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        rows = [argument_row(parameter, ctx) for parameter in self.params if isinstance(parameter, click.Argument)]
        if rows:
            with formatter.section("Arguments"):
                formatter.write_dl(rows)


class Group(Command, click.Group):
    """A command with subcommands. Its help lists them in the order of their declaration."""

    command_class = Command

    def list_commands(self, ctx: click.Context) -> list[str]:
        return list(self.commands)


def argument_row(argument: click.Argument, context: click.Context) -> tuple[str, str]:
    """The name of an argument in the help, and its description, with the notes that click adds only to options."""
    name, description = argument.get_help_record(context)
    notes = []
    if argument.envvar:
        notes.append(f"env var: {argument.envvar}")
    if isinstance(argument.default, str):
        notes.append(f"default: {argument.default}")
    if argument.required:
        notes.append("required")
    if notes:
        description = f"{description}  [{'; '.join(notes)}]"
    return name, description
