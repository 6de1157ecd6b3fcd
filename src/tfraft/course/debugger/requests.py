"""What the page and the terminal can ask of the debugger. Events are numbered from 1. Nothing here names a program."""

from typing import Annotated, Literal

import msgspec

from tfraft.course.check import Report
from tfraft.record import inspected, record


@inspected
class _Request(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The key `type` tells the kinds apart."""


@inspected
class PlayScene(_Request, tag="play", frozen=True):
    """Build the node, and play this run of a scene. Without a scene, show the first failure of a whole check."""

    scene: str = ""
    run: Annotated[int, msgspec.Meta(ge=1)] = 1


@inspected
class TryNextRun(_Request, tag="next", frozen=True):
    """Play one more run of the scene, and show it if it fails. All at once would keep the page waiting for seconds."""


@inspected
class ShowRun(_Request, tag="run", frozen=True):
    """The verdict and the list of events. With `recorded`, the student's moves are discarded first."""

    recorded: bool = False


@inspected
class ShowEvent(_Request, tag="event", frozen=True):
    """One event, and the cluster after it."""

    event: int


@inspected
class OwnMove(_Request, tag="move", frozen=True):
    """Something that the student does after an event, in place of all later ones.

    `number` is that of a message, of a timer of the server, or of a request."""

    event: int
    action: Literal[
        "deliver", "drop", "duplicate", "fire", "crash", "restart", "isolate", "heal", "request", "repeat", "wait"
    ]
    server: str = "s1"
    number: Annotated[int, msgspec.Meta(ge=0)] = 0
    verb: Literal["GET", "SET", "APPEND"] = "APPEND"
    key: Annotated[str, msgspec.Meta(min_length=1, max_length=20)] = "x"


@inspected
class CheckScene(_Request, tag="check", frozen=True):
    """For the terminal: a report on this scene, or on all. `server` is the one whose input is wanted, if not None."""

    scene: str = ""
    is_verbose: bool = False
    server: str | None = None
    stops_early: bool = False
    """Whether to leave out the scenes after the first that fails. Then use only the `failure` of the report."""


PageRequest = PlayScene | TryNextRun | ShowRun | ShowEvent | OwnMove


@inspected
@record
class SceneResult:
    """The answer to `CheckScene`. `input_text` repeats the run of `server` outside of the check."""

    report: Report
    events: list[str]
    notes: list[str]
    server: str = ""
    input_text: str = ""
