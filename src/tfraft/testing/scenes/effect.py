"""An effect of a line: its text, and the facts behind it."""

from typing import NamedTuple, Self

from tfraft.core.configuration import ServerId
from tfraft.core.state import Role
from tfraft.testing.lab.disk import Machine
from tfraft.testing.lab.lab import Outcome, Packet


class Standing(NamedTuple):
    """The main facts about a running server."""

    role: Role
    commit_index: int
    last_index: int


class Changed(NamedTuple):
    """A change of a running server."""

    name: ServerId
    before: Standing
    after: Standing


class SentPacket(NamedTuple):
    """A message. `refusal` says why it refuses a vote."""

    packet: Packet
    refusal: str


class Answered(NamedTuple):
    """The answer of a server to a client."""

    name: ServerId
    handle: str
    outcome: Outcome


class Effect(str):
    """The text of an effect. `about` is None for a note, and for a server that starts or stops."""

    __slots__ = ("about",)
    about: Changed | SentPacket | Answered | None

    def __new__(cls, text: str, about: Changed | SentPacket | Answered | None = None) -> Self:
        effect = super().__new__(cls, text)
        effect.about = about
        return effect


def standing_of(machine: Machine) -> Standing | None:
    """The facts about a server; None if it is down."""
    if machine.raft is None:
        return None
    state = machine.raft.state
    return Standing(state.role, state.commit_index, state.log.last_index)
