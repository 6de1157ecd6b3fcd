"""Describes the commands that a connection answers itself: their arguments, when they may run, and what they return."""

from collections.abc import Callable, Mapping
from dataclasses import field
from enum import Enum
from typing import Literal

from tfraft.core.requests import ClientCall
from tfraft.record import record
from tfraft.resp.reply_queue import Then
from tfraft.resp.state import ClientState
from tfraft.store import replies

Group = Literal["connection", "server", "transactions", "cluster", "generic", "pubsub", "scripting"]


class Order(Enum):
    """When a command may run, depending on the earlier requests of its connection."""

    FREE = "at once"
    READ = "as a read"
    WRITE = "when no read is open"
    LAST = "when nothing is open"


@record
class ClusterReply:
    """A reply that needs a request to the cluster; `then` converts its response.

    Within a transaction, the reply is that of `at_once`."""

    request: ClientCall
    then: Then
    at_once: Callable[[], bytes]


@record
class DelayedReply:
    """A reply that is available later: `start` gets the callback for it. `at_once` is used as in `ClusterReply`."""

    start: Callable[[Callable[[bytes], None]], None]
    at_once: Callable[[], bytes]


NOTHING = b""
"""Returned by commands that send no reply."""

RunCommand = Callable[[ClientState, list[bytes]], bytes | ClusterReply | DelayedReply]


@record
class ConnectionCommand:
    """One command. Its `name` is one word, or two separated by a bar, as in CLIENT|ID.

    `min_args` and `max_args` do not count the name; None means no limit. A command with `subcommands` has a `run` only
    if it can be called without one. A command with `in_transaction` runs at once instead of being queued. With
    `has_keys`, all arguments are keys. While `is_due` returns False, the command and all later ones wait; it is called
    again each time the reply queue is processed."""

    name: str
    usage: str
    summary: str
    group: Group
    run: RunCommand | None = None
    min_args: int = 0
    max_args: int | None = 0
    order: Order = Order.FREE
    in_transaction: bool = False
    has_keys: bool = False
    subcommands: Mapping[bytes, "ConnectionCommand"] = field(default_factory=dict)
    is_due: Callable[[ClientState, list[bytes]], bool] | None = None

    def takes(self, count: int) -> bool:
        """Whether the command accepts this number of arguments."""
        return self.min_args <= count and (self.max_args is None or count <= self.max_args)

    @property
    def arity(self) -> int:
        """The arity as Redis defines it: the number of arguments including the name, negative if there may be more."""
        words = self.min_args + 1 + ("|" in self.name)
        return words if self.max_args == self.min_args else -words


def answer_at_once(command: ConnectionCommand, client: ClientState, args: list[bytes]) -> bytes:
    """The reply of the command within a transaction, where it cannot wait."""
    assert command.run is not None, "resolve returns only commands with a run function"
    result = command.run(client, args)
    return (result or replies.OK) if isinstance(result, bytes) else result.at_once()


def container(
    name: str, summary: str, group: Group, members: tuple[ConnectionCommand, ...], run: RunCommand | None = None
) -> ConnectionCommand:
    """A command with subcommands, including a HELP that lists them."""
    lines = [f"{name} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:"]
    for member in sorted(members, key=lambda member: member.name):
        lines += [member.usage.removeprefix(name + " "), "    " + member.summary]
    lines += ["HELP", "    Print this help."]
    text = replies.array([replies.simple(line.replace("…", "...").encode()) for line in lines])
    shown = ConnectionCommand(f"{name}|HELP", f"{name} HELP", "Print this help.", group, lambda client, args: text)
    table = {member.name.partition("|")[2].encode(): member for member in (*members, shown)}
    return ConnectionCommand(name, f"{name} subcommand", summary, group, run, 0 if run else 1, None, subcommands=table)


def find(table: Mapping[bytes, ConnectionCommand], args: list[bytes]) -> ConnectionCommand | None:
    """The command that `args` calls, in upper or lower case, without resolving subcommands."""
    return table.get(args[0]) or table.get(args[0].upper())


def resolve(command: ConnectionCommand, args: list[bytes]) -> ConnectionCommand | bytes:
    """The command or subcommand to run for `args`, which starts with the name of `command`, or the error reply."""
    count = len(args) - 1
    if command.subcommands and count:
        found = command.subcommands.get(args[1].upper())
        if found is None:
            return replies.unknown_subcommand(args)
        command, count = found, count - 1
    return command if command.takes(count) else replies.wrong_arity(command.name)
