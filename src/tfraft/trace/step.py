"""The format of traces: a header and then steps, each a JSON object on a single line.

A trace records what happens in a cluster. Each of its steps is one event, such as a received message or a timeout.
docs/reference/trace-format.md describes the fields.
"""

from collections.abc import Callable
from pathlib import Path
from typing import Any, Final, Literal

import msgspec

from tfraft.core.configuration import ServerId
from tfraft.errors import SettingError
from tfraft.support.record import prepare_decoding
from tfraft.support.user_text import UTF16_MARKS, text_of

VERSION: Final = 1
"""The version of the format. Readers ignore unknown keys and actions, and reject a higher version."""

Changes = dict[str, Any]
"""The fields of a node's state that have changed, by name."""

DOWN: Final[Changes] = {"role": "down"}
"""The state change of a server that has stopped."""

_ENCODER: Final = msgspec.json.Encoder()

MAX_HEADER_BYTES: Final = 64 * 1024


# `prepare_decoding` prepares the JSON decoder of a class at import time (see `record.py`).
@prepare_decoding
class Header(msgspec.Struct, kw_only=True):
    """The first line of a trace. `started_at` is in seconds since 1970, or None if the time is simulated."""

    trace: Literal["tf-raft"] = "tf-raft"
    version: int = VERSION
    source: str
    title: str = ""
    servers: list[ServerId] = []
    started_at: float | None = None
    seed: int | None = None


class LogChange(msgspec.Struct):
    """Replaces all entries from `from_` on with these, which may be none if the log was truncated.

    The three lists have one item per entry: its term, the value of its `EntryKind`, and a short description."""

    from_: int = msgspec.field(name="from")
    terms: list[int]
    kinds: list[int]
    commands: list[str]


class TracedMessage(msgspec.Struct):
    """A message from `from_` to `to`. It appears in two steps, sending and receiving, with the same `id`."""

    id: int
    from_: ServerId = msgspec.field(name="from")
    to: ServerId
    kind: str
    term: int
    fields: dict[str, Any]


class InjectedFault(msgspec.Struct):
    """A fault at one node, or between two. `amount` is in seconds or a share from 0 to 1, depending on the fault."""

    name: str
    nodes: tuple[ServerId, ...]
    amount: float


@prepare_decoding
class Network(msgspec.Struct):
    """The injected faults of the network and the disks.

    * `groups`: nodes in different groups cannot communicate. Nodes that are not listed form one more group.
    * `cuts`: the first node cannot send to the second.
    * `injected`: all other faults of a live cluster, by name. The four fields below repeat some of them for display.
    * `delays_ms`: additional delay of all messages to and from a node.
    * `slow_links`: additional delay of all messages between two nodes, in ms.
    * `losses`: the fraction of messages to and from a node that are lost.
    * `disk_delays_ms`: additional delay of each save on a node."""

    groups: list[list[ServerId]] = []
    cuts: list[tuple[ServerId, ServerId]] = []
    delays_ms: dict[ServerId, float] = {}
    losses: dict[ServerId, float] = {}
    disk_delays_ms: dict[ServerId, float] = {}
    slow_links: list[tuple[ServerId, ServerId, float]] = []
    injected: list[InjectedFault] = []

    def reaches(self, source: ServerId, target: ServerId) -> bool:
        """Whether neither a partition nor a cut stops the messages from `source` to `target`."""
        is_together = all((source in group) == (target in group) for group in self.groups)
        return is_together and (source, target) not in self.cuts

    def amount(self, name: str, *nodes: ServerId) -> float:
        """The amount of the fault with this name at these nodes; 0 if there is none."""
        return next((fault.amount for fault in self.injected if (fault.name, fault.nodes) == (name, nodes)), 0.0)


@prepare_decoding
class Step(msgspec.Struct, omit_defaults=True):
    """An event at `t` seconds, on `node` or in the whole cluster.

    `action` is the kind of event. Most actions are named as in Ongaro's TLA+ specification of Raft (raft.tla).

    `state` and `log` contain only the changes since they were last reported for this node. `text` explains the step,
    and `section` is the section of the dissertation that the explanation refers to."""

    t: float
    action: str
    node: ServerId | None = None
    state: Changes = {}
    log: LogChange | None = None
    message: TracedMessage | None = None
    text: str = ""
    section: str = ""
    network: Network | None = None
    """The current faults, if a fault has started or ended."""
    dropped: int = 0
    """How many routine steps, such as saves and commits, the rate limit has omitted before this step (see
    `rate_limit.py`)."""
    tag: str = ""
    """The name that a client of the HTTP API has given to its command."""
    index: int = 0
    term: int = 0
    """These two identify an entry that this command has made."""


OnStep = Callable[[Step], None]


def line_of(value: Header | Step) -> bytes:
    """The value as a line of JSON, without a line break."""
    return _ENCODER.encode(value)


def read_header(path: Path) -> Header:
    """Read the first line of a trace file. Raises SettingError if it is not a trace, or of a newer version."""
    try:
        with path.open("rb") as file:
            line = file.readline(MAX_HEADER_BYTES)
    except OSError as error:
        raise SettingError(f"{path} cannot be read: {error.strerror or error}") from None
    try:
        header = msgspec.json.decode(text_of(line), type=Header)
    except ValueError:  # Raised by the UTF-8 decoder and by msgspec.
        if line.startswith(UTF16_MARKS):
            raise SettingError(f"{path} is in UTF-16: save it in UTF-8, as --trace writes it") from None
        raise SettingError(f"{path} is not a trace: its first line is not a trace header") from None
    if header.version > VERSION:
        raise SettingError(
            f"{path} is a trace of version {header.version} of a newer tf-raft; this version reads version {VERSION}"
        )
    return header
