"""Divides operations into steps that access one register each.

A register is a string, one field of a hash, or one member of a set (see `models.py`).
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping

from tfraft.errors import SettingError
from tfraft.support.record import record
from tfraft.testing.judge.history import NOT_RECORDED, Operation, Reply, Words
from tfraft.testing.judge.models import COMMANDS, CommandModel

Register = tuple[bytes, ...]
"""A key, a hash and a field, or a set and a member."""


@record
class CommandStep:
    """A command at one register, and its reply."""

    register: Register
    model: CommandModel
    args: Words
    reply: Reply


class CommandSteps:
    """Divides operations into steps. Needs the whole history to know the possible members of hashes and sets.

    Raises SettingError for unsupported commands."""

    def __init__(self, operations: Iterable[Operation]) -> None:
        self._members: dict[bytes, dict[bytes, None]] = defaultdict(dict)
        strings = set()
        for operation in operations:
            for words, model, reply in commands_of(operation):
                if model.whole:
                    self._members[words[1]].update(dict.fromkeys(members_in_reply(words, reply)))
                elif model.name_words == 2:
                    self._members[words[1]][words[2]] = None
                else:
                    strings.add(words[1])
        if mixed_keys := strings & self._members.keys():
            raise SettingError(f"{min(mixed_keys)!r} is used as a string and as a hash or set, which cannot be checked")

    def of(self, operation: Operation) -> Iterator[CommandStep]:
        """The steps of `operation`, which take effect in this order at the same moment."""
        for words, model, reply in commands_of(operation):
            if model.whole:
                members = members_in_reply(words, reply)
                reply_if_missing = reply if reply is NOT_RECORDED else model.reply_to(None, ())
                for member in self._members[words[1]]:
                    yield CommandStep((words[1], member), model, (), members.get(member, reply_if_missing))
            else:
                end = 1 + model.name_words
                yield CommandStep(words[1:end], model, words[end:], reply)


def commands_of(operation: Operation) -> Iterator[tuple[Words, CommandModel, Reply]]:
    """Each command of `operation` with its model and its reply. Raises SettingError for unsupported commands."""
    replies = operation.replies or (NOT_RECORDED,) * len(operation.commands)
    for words, reply in zip(operation.commands, replies, strict=True):
        model = COMMANDS.get(words[0])
        if model is None or len(words) != 1 + model.name_words + model.args:
            raise SettingError(f"{b' '.join(words)[:80]!r} cannot be checked: {known_commands()}")
        yield words, model, reply


def is_read(operation: Operation) -> bool:
    """Whether all commands of `operation` are known, and only read."""
    return all(words[0] in COMMANDS and COMMANDS[words[0]].reads for words in operation.commands)


def known_commands() -> str:
    """The supported commands, as text for error messages."""
    return "supported are " + ", ".join(name.decode() for name in COMMANDS) + ", each with one key and one value"


def members_in_reply(words: Words, reply: Reply) -> Mapping[bytes, Reply]:
    """The value of each member according to the reply to a read of a whole hash or set."""
    if not isinstance(reply, tuple):
        return {}
    if words[0] == b"SMEMBERS":
        return Counter(reply)  # A duplicate member counts as 2, which is never correct.
    return dict(zip(reply[::2], reply[1::2], strict=True))
