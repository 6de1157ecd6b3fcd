"""Adapts Typer: simpler names of arguments in the help, `~` expanded in paths, and keywords accepted in any case.

Without this, Typer would add Python types and brackets to arguments: `{NAME…}...` and `NAME… <list[str]>`.
"""

from collections.abc import Callable
from typing import Any, Final

from tfraft.server.config.user_paths import with_home

WORDS: Final = frozenset(
    {
        "LEVEL",
        "KIND",
        "MODE",
        "auto|human|json",
        "tcp|grpc",
        "read|write|admin",
        "[list|show|run]",
        "all|none|LIST",
        "all|none|list|NAME,…",
        "drawn|LIST",
    }
)
"""Parameters with these metavars take keywords, which are accepted in any case."""

PATHS: Final = frozenset({"DIR", "FILE", "FILE|URL", "HISTORY", "PROGRAM", "SOURCE", "TARGET", "TRACE"})
"""Parameters with these metavars take paths."""


def with_plain_arguments[Command](command: Command) -> Command:
    """The command, with the help and the values of all arguments adapted; also those of its subcommands."""
    remaining: list[Any] = [command]
    while remaining:
        current = remaining.pop()
        remaining += getattr(current, "commands", {}).values()
        for parameter in current.params:
            if parameter.param_type_name == "argument":
                _make_plain(parameter)
            if parameter.metavar in PATHS:
                _convert(parameter, with_home)
            if parameter.metavar in WORDS:
                _convert(parameter, str.lower)
    return command


def _make_plain(argument: Any) -> None:
    word = argument.metavar or argument.name.upper()
    # If the argument takes several values, its metavar already shows which are optional, and needs no brackets.
    is_complete = argument.required or argument.nargs != 1 or word.startswith("[")
    argument.get_usage_pieces = lambda ctx: [word if is_complete else f"[{word}]"]
    argument.display_type_rich = lambda ctx: None


def _convert(parameter: Any, adapt: Callable[[str], str]) -> None:
    convert = parameter.type_cast_value

    def converted(ctx: Any, value: Any) -> Any:
        match convert(ctx, value):
            case str() as text:
                return adapt(text)
            case list() | tuple() as texts:
                list_or_tuple = type(texts)
                return list_or_tuple(adapt(text) for text in texts)
            case other:
                return other

    parameter.type_cast_value = converted
