"""A request of a client, with the moments at which it was sent and answered. `__init__.py` defines moment."""

from dataclasses import dataclass, replace
from math import inf

from tfraft.support.sentences import shortened


@dataclass(slots=True)
class ClientCall:
    """A request of a client.

    `position` is its index among all requests of the run. `sent_at` and `answered_at` are moments: counts of events."""

    position: int
    client: str
    number: int
    command: tuple[str, ...]
    sent_at: list[int]
    answered_at: float = inf
    answered_by: str = ""
    result: int | str | None = None
    leaders: tuple[str, ...] = ()
    """The servers that were leading when they received the request."""
    has_outlived_leader: bool = False
    """Whether one of these leaders has answered the request after stepping down."""
    first_server: str = ""

    @property
    def verb(self) -> str:
        """GET, SET or APPEND."""
        return self.command[0]

    @property
    def key(self) -> str:
        """The key of the command."""
        return self.command[1]

    @property
    def text(self) -> str:
        """The text of a SET or an APPEND, usually one letter. A GET has none."""
        return self.command[2]

    @property
    def is_answered(self) -> bool:
        """Whether the client has received an answer."""
        return self.answered_at < inf

    def as_of(self, moment: int) -> ClientCall:
        """A copy without what has happened after this number of events."""
        call = replace(self, sent_at=[at for at in self.sent_at if at <= moment])
        if self.answered_at <= moment:
            return call
        return replace(call, answered_at=inf, answered_by="", result=None, has_outlived_leader=False)

    def __str__(self) -> str:
        return " ".join(shortened(word, 21) or '""' for word in self.command)
