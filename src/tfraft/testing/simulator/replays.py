"""Saves plans to files, which `tf-raft simulate --replay` can run again on any machine with the same version."""

from pathlib import Path
from typing import Final, Literal

import msgspec

from tfraft.errors import SettingError
from tfraft.support.record import prepare_decoding, record
from tfraft.support.user_text import text_of
from tfraft.testing.simulator.plan import Plan

FORMAT: Final = 1


@prepare_decoding
@record
class SavedFailure:
    """The broken rule, and the plan of the run."""

    format: Literal[1]
    rule: str
    plan: Plan


def write_replay(path: Path, rule: str, plan: Plan) -> None:
    """Write a plan to a file, as JSON that people can read and edit."""
    document = msgspec.json.encode(SavedFailure(FORMAT, rule, plan), order="deterministic")
    path.write_bytes(msgspec.json.format(document, indent=2) + b"\n")


def read_replay(path: Path) -> SavedFailure:
    """Read a plan from a file. Raises SettingError if it is not a plan of this version."""
    try:
        return msgspec.json.decode(text_of(path.read_bytes()), type=SavedFailure)
    except OSError as error:
        raise SettingError(f"--replay {path} cannot be read: {error.strerror or error}") from None
    except ValueError as error:  # Raised by the UTF-8 decoder and by msgspec.
        raise SettingError(f"--replay {path} does not contain a run: {error}") from None
