"""Converts the words of a line to a command of the store, or to an error that says what to type instead."""

import re

from tfraft.client.waiting import timeout_of
from tfraft.errors import CommandError
from tfraft.record import record
from tfraft.store import Command, check_limits, colon_pairs
from tfraft.store.registry import find
from tfraft.terminal.escapes import quoted

IN_QUOTES = '(use quotes for an argument with spaces: "two words")'

_PLAIN_PAIR = re.compile(rb"(?!localhost:|mailto:|tel:|urn:)[a-zA-Z_\x80-\xff][\w\x80-\xff -]*:(?!//|\\|:)")
"""Matches name:Ada, but not a value that has its own colon: a URL, an address, a time, a Windows path or JSON."""
_JSON_AS_FIELD = re.compile(rb'[\[{][^:]*"')
_SHOWN_LENGTH = 30


@record
class StoreCommand:
    """A command for the store. `args` are its name in capitals and its arguments, whose number has been checked."""

    command: Command
    args: list[bytes]

    @property
    def name(self) -> str:
        """The name in capitals."""
        return self.command.name

    @property
    def keys(self) -> list[bytes]:
        """The keys among the arguments."""
        return self.command.keys_in(self.args)

    @property
    def wait_s(self) -> float:
        """How long it may wait for an item, as BLPOP does; 0 if it does not."""
        wait_s = timeout_of(self.args) or 0.0
        return wait_s if wait_s > 0 else 0.0  # The store refuses negative times and NaN.


def to_store_command(words: list[bytes]) -> StoreCommand | None:
    """The command for these words; None if the first of them is not the name of one.

    Raises CommandError for a wrong number of arguments, and for values over a limit."""
    command = find(words)
    if command is None:
        return None
    args = colon_pairs([words[0].upper(), *words[1:]])
    if not command.takes(len(args) - 1):
        raise CommandError(arity_error(command, len(args) - 1))
    check_limits(args)
    return StoreCommand(command, args)


def hset_note(words: list[bytes]) -> str:
    """How a valid HSET was read, if the user may have meant its other form; otherwise empty.

    The dashboard has the same rules in `model/words.js`."""
    args = words[2:]
    if words[0].upper() != b"HSET":
        return ""
    is_split = all(b":" in word for word in args)
    for word in args:
        if is_split and _JSON_AS_FIELD.match(word):
            return f"Read as field {_assignment(word.split(b':', 1))}. HMSET does not split at colons."
    if len(args) % 2:
        return ""
    names = [word.partition(b":")[0] for word in args]
    repeats_a_field = len(set(names)) < len(names)
    for first, second in zip(args[::2], args[1::2], strict=True):
        if not is_split and b":" in first:
            return f"Read as field {_assignment([first, second])}. Quote a field:value pair with spaces."
        if is_split and (repeats_a_field or not _PLAIN_PAIR.match(second)):
            fields = ", ".join(_assignment(word.split(b":", 1)) for word in (first, second))
            return f"Read as fields {fields}. HMSET does not split at colons."
    return ""


def _assignment(pair: list[bytes]) -> str:
    texts = [quoted(word) for word in pair]
    return " = ".join(text if len(text) <= _SHOWN_LENGTH else f'{text[: _SHOWN_LENGTH - 2]}…"' for text in texts)


def arity_error(command: Command, count: int) -> str:
    """The error for a wrong number of arguments."""
    required_part, _, _ = command.usage.partition("[")
    required_arguments = required_part.split()[1:]
    match required_arguments:
        case [only]:
            rule = f"requires a {only} argument"
        case [*most, last]:
            rule = f"requires {', '.join(most)} and {last} arguments"
        case _:
            rule = "takes no arguments"
    too_many = command.max_args is not None and count > command.max_args > 0
    advice = f"   {IN_QUOTES}" if too_many else ""
    return f"{command.name} command {rule} ({count} given). Usage: {command.usage}{advice}"
