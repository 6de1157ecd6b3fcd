"""The requests of the page and the terminal to the debugger. Events are numbered from 1.

No request contains a path or a command, so the page cannot choose what is run."""

from typing import Annotated, Literal

import msgspec

from tfraft.learn.course.steps.check import Report
from tfraft.support.record import prepare_decoding, record


@prepare_decoding
class _Request(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The base class of requests. In JSON, the key `type` names the subclass."""


MoveAction = Literal[
    "deliver", "drop", "duplicate", "fire", "crash", "restart", "isolate", "heal", "request", "repeat", "wait", "audit"
]
_Count = Annotated[int, msgspec.Meta(ge=1)]
_Key = Annotated[str, msgspec.Meta(min_length=1, max_length=20)]


@prepare_decoding
class SavedMove(msgspec.Struct, frozen=True, forbid_unknown_fields=True, omit_defaults=True):
    """A student's move, described in words, because an edit of the code renumbers events and messages.

    `after` is the title of the event that the move follows. If several events since the previous move have this title,
    `occurrence` selects among them, counted from the first. Without a title, the move follows the previous move
    directly. `subject` describes a timer, a request or a kind of message. If several subjects fit, `latest` selects
    among them, counted from the last."""

    action: MoveAction
    after: str = ""
    occurrence: _Count = 1
    server: str = ""
    subject: str = ""
    latest: _Count = 1
    verb: Literal["GET", "SET", "APPEND"] = "APPEND"
    key: _Key = "x"


@prepare_decoding
class PlayScene(_Request, tag="play", frozen=True):
    """Build the node, and play this run of a scene. Without a scene, show the first failure of a whole check.

    Then make these moves, as far as they are possible."""

    scene: str = ""
    run: _Count = 1
    moves: tuple[SavedMove, ...] = ()


@prepare_decoding
class TryNextRun(_Request, tag="next", frozen=True):
    """Play one more run of the scene, and show it if it fails. Playing all runs would block the page for seconds."""


@prepare_decoding
class ShowRun(_Request, tag="run", frozen=True):
    """Show the verdict and the list of events. With `recorded`, the student's moves are discarded first."""

    recorded: bool = False


@prepare_decoding
class ShowEvent(_Request, tag="event", frozen=True):
    """Show one event, and the cluster after it."""

    event: int


@prepare_decoding
class OwnMove(_Request, tag="move", frozen=True):
    """A move that the student makes after an event. It replaces all later events.

    `number` is that of a message, of a timer of the server, or of a request."""

    event: int
    action: MoveAction
    server: str = "s1"
    number: Annotated[int, msgspec.Meta(ge=0)] = 0
    verb: Literal["GET", "SET", "APPEND"] = "APPEND"
    key: _Key = "x"


@prepare_decoding
class CheckScene(_Request, tag="check", frozen=True):
    """For the terminal: a report on this scene, or on all scenes.

    Unless `server` is None, the result includes the input of that server. An empty name selects it automatically."""

    scene: str = ""
    is_verbose: bool = False
    server: str | None = None
    stops_early: bool = False
    """Whether to skip the scenes after the first that fails. If so, only the `failure` of the report is meaningful."""
    run: _Count = 1
    moves: tuple[SavedMove, ...] = ()
    """If there are any, the report is about this run of the scene with these moves, and an audit after them."""


PageRequest = PlayScene | TryNextRun | ShowRun | ShowEvent | OwnMove


@prepare_decoding
@record
class SceneResult:
    """The answer to `CheckScene`. `input_text` repeats the run of `server` outside of the check."""

    report: Report
    events: list[str]
    notes: list[str]
    server: str = ""
    input_text: str = ""
