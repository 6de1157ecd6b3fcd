"""Shows the commands of the key-value store as words in a JSON state file."""

from typing import Any, Final

from tfraft.adapters.state.json_format import Codec
from tfraft.store import codec
from tfraft.store.envelope import CommandEnvelope
from tfraft.store.transactions import split_commands
from tfraft.support.batch_format import join_commands


def show_command(data: bytes) -> dict[str, Any]:
    """A store command from the log as readable JSON values. Raises UnicodeDecodeError if it is not UTF-8."""
    entry = CommandEnvelope.decode(data)
    fields: dict[str, Any] = {"time_ms": entry.time_ms}
    if entry.client_id:
        fields["client_id"] = entry.client_id
        fields["sequence_num"] = entry.sequence_num
        fields["lowest_unanswered"] = entry.lowest_unanswered
    if entry.in_order:
        fields["in_order"] = True
    commands = [[word.decode() for word in codec.decode(command)] for command in split_commands(entry.command)]
    if len(commands) == 1:
        fields["command"] = commands[0]
    else:
        fields["commands"] = commands
    return fields


def read_command(fields: dict[str, Any]) -> bytes:
    """The inverse of `show_command`."""
    numbers = {name: value for name, value in fields.items() if name not in ("command", "commands")}
    if "command" in fields:
        command = _encode(fields["command"])
    else:
        command = join_commands([_encode(words) for words in fields["commands"]])
    return CommandEnvelope(command=command, **numbers).encode()


def _encode(words: list[str]) -> bytes:
    return codec.encode([word.encode() for word in words])


STORE_CODEC: Final = Codec(to_json=show_command, from_json=read_command)
"""The default of `LocalStateManager`: writes a command of the store as words, or in base64 if it is not UTF-8."""
