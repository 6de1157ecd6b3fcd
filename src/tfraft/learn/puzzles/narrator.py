"""An arena that tells what one line does. It plays the earlier ones in silence, since a trace takes long."""

from collections.abc import Sequence
from typing import Any, Final

from tfraft.core.configuration import ServerId
from tfraft.core.effects import RequestHandle
from tfraft.core.messages import Reply
from tfraft.errors import SettingError
from tfraft.learn.puzzles.words import message_words, outcome_words, request_words
from tfraft.support.sentences import join_names
from tfraft.testing.lab.lab import Outcome, Packet
from tfraft.testing.scenes.stage import StoreArena, TracedArena
from tfraft.trace.step import Step

MAX_TURNS: Final = 20_000
MAX_TOLD_STEPS: Final = 400
MAX_SENTENCES: Final = 8
_SEND: Final = "Send"
_ROUTINE: Final = (
    _SEND,
    "UpdateTerm",
    "HandlePreVoteResponse",
    "HandleRequestVoteResponse",
    "HandleAppendEntriesResponse",
)
"""The steps that are left out if there is much to tell."""


class Narrator(TracedArena, StoreArena):
    """Raises SettingError after `MAX_TURNS`."""

    def __init__(self, voters: Sequence[ServerId], strangers: Sequence[ServerId], **settings: Any) -> None:
        self._is_telling = False
        self._receivers: list[ServerId] = []
        """Those in the latest sentence about sent messages."""
        self.server_of: dict[str, ServerId] = {}
        """The server that has got each request."""
        super().__init__([], voters, strangers, **settings)

    def begin_telling(self) -> None:
        """Tell what happens from now on."""
        self._is_telling = True
        self.steps.clear()
        for name in self.running:
            self.trace(name)

    def news(self) -> list[str]:
        """What has happened since then, in at most `MAX_SENTENCES`."""
        if not self._is_telling:
            return []
        told = self._sentences(without=("Save",))
        if len(told) > MAX_SENTENCES:
            told = self._sentences(without=("Save", *_ROUTINE))
        if len(told) > MAX_SENTENCES:
            told[1 : 2 - MAX_SENTENCES] = ["… and after more steps:"]
        return told or ["Nothing changes."]

    def _sentences(self, without: tuple[str, ...]) -> list[str]:
        return list(dict.fromkeys(step.text for step in self.steps if step.text and step.action not in without))

    def _tell(self, text: str, action: str = "Tell") -> None:
        self.steps.append(Step(self.time(), action, text=text))

    # --- What the trace of the servers lacks ---

    def trace(self, name: ServerId) -> None:
        if self._is_telling:
            super().trace(name)

    def turn(self, name: ServerId) -> None:
        if self.turns > MAX_TURNS:
            raise SettingError(f"the page plays scenes of up to {MAX_TURNS:,} steps")
        if len(self.steps) > 2 * MAX_TOLD_STEPS:
            del self.steps[MAX_TOLD_STEPS // 2 : -MAX_TOLD_STEPS // 2]
        super().turn(name)

    def note(self, topic: str, text: str) -> None:
        if self._is_telling:
            self._tell(f"{topic}: {text}")

    def remark(self, packet: Packet, remark: str) -> None:
        if self._is_telling:
            self._tell(f"{_named(packet)}: {remark.replace('a late copy', 'a copy arrives')}")

    def on_lost(self, packet: Packet, reason: str) -> None:
        if self._is_telling:
            self._tell(f"{_named(packet)} is lost: {reason}", _SEND)

    def on_sent(self, packet: Packet) -> None:
        super().on_sent(packet)
        if not self._is_telling or isinstance(packet.message, Reply):
            return
        beginning = f"{packet.sender} sends {message_words(packet.message)[0]} to "
        if self.steps and self.steps[-1].action == _SEND and self.steps[-1].text.startswith(beginning):
            self.steps.pop()
        else:
            self._receivers.clear()
        self._receivers.append(packet.receiver)
        self._tell(beginning + join_names(dict.fromkeys(self._receivers)), _SEND)

    def restart(self, name: ServerId) -> None:
        if self._is_telling:
            self._tell(f"{name} starts as a follower, with the term, the vote and the log that are on its disk")
        super().restart(name)

    def _ask(self, name: ServerId, handle: str) -> str:
        self.server_of[handle] = name
        if self._is_telling:
            self._tell(f"{name} receives {request_words(handle, self.judge)}")
        return super()._ask(name, handle)

    def answer(self, name: ServerId, handle: RequestHandle, outcome: Outcome) -> None:
        if self._is_telling and isinstance(handle, str):
            self._tell(f"{name} answers {request_words(handle, self.judge)}: {outcome_words(outcome, self.judge)}")
        super().answer(name, handle, outcome)


def _named(packet: Packet) -> str:
    return f"{message_words(packet.message)[0]} from {packet.sender} to {packet.receiver}"
