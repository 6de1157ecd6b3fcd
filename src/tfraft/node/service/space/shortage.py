"""What a leader does with writes while a server lacks memory or disk space: it refuses only what adds data."""

from dataclasses import replace
from typing import Final, Literal

from tfraft.core.requests import Answer, AnswerStatus, ClientRequest
from tfraft.errors import Cause
from tfraft.ports import OnAnswer
from tfraft.store import codec
from tfraft.store.growth import OUT_OF_MEMORY, adds_data
from tfraft.store.transactions import is_tagged_command, split_commands
from tfraft.support.batch_format import join_commands
from tfraft.support.record import record


@record
class Shortage:
    """The resource that is short, and the reason that clients are given."""

    resource: Literal["memory", "disk"]
    reason: str

    @property
    def cause(self) -> Cause:
        """The code for `reason`."""
        return Cause.NO_MEMORY if self.resource == "memory" else Cause.NO_DISK_SPACE

    @property
    def error(self) -> bytes:
        """The error for Redis clients, such as `OOM command not allowed …`."""
        return (b"OOM " if self.resource == "memory" else b"BUSY ") + self.reason.encode()

    def admit(self, request: ClientRequest, on_answer: OnAnswer) -> ClientRequest | None:
        """What to propose for `request`; None if it has been answered with a refusal.

        A TF.EACH wraps commands of different clients, its parts. The parts that add data are replaced by commands that
        fail."""
        parts = split_commands(request.command)
        are_refused = [adds_data(part) for part in parts]
        if is_refused_as_a_whole(parts, are_refused):
            on_answer(Answer(AnswerStatus.OVERLOADED, reason=self.reason, cause=self.cause))
            return None
        if not any(are_refused):
            return request
        refusal = codec.encode([b"TF.REFUSE", self.error])
        kept = [refusal if is_refused else part for part, is_refused in zip(parts, are_refused, strict=True)]
        return replace(request, command=join_commands(kept))


NO_MEMORY: Final = Shortage("memory", OUT_OF_MEMORY)


def is_refused_as_a_whole(parts: list[bytes], are_refused: list[bool]) -> bool:
    """Whether a request of these parts gets a refusal instead of an entry.

    That includes a single command that only a TF.CLIENT precedes; otherwise its session would store the refusal."""
    return all(are_refused) or (are_refused == [False, True] and is_tagged_command(parts))
