"""The registry of bugs: all exhibits by name, in the order in which they are listed."""

from difflib import get_close_matches

from tfraft.errors import SettingError
from tfraft.learn.museum import (
    durability,
    elections,
    joint_consensus,
    leadership_transfer,
    leases,
    liveness,
    locks,
    log,
    log_files,
    membership,
    objects,
    reads,
    repair,
    replies,
    sessions,
    snapshots,
    watches,
)
from tfraft.learn.museum.exhibit import Exhibit

CHAPTERS = (
    elections.chapter,
    log.chapter,
    durability.chapter,
    log_files.chapter,
    snapshots.chapter,
    reads.chapter,
    leases.chapter,
    membership.chapter,
    joint_consensus.chapter,
    leadership_transfer.chapter,
    repair.chapter,
    replies.chapter,
    sessions.chapter,
    objects.chapter,
    watches.chapter,
    liveness.chapter,
    locks.chapter,
)

EXHIBITS = {name: exhibit for chapter in CHAPTERS for name, exhibit in chapter.exhibits.items()}


def exhibit_named(name: str) -> Exhibit:
    """The exhibit with this name. Raises SettingError with similar names if there is none."""
    exhibit = EXHIBITS.get(name.lower().replace("_", "-"))
    if exhibit is None:
        close = get_close_matches(name, EXHIBITS, n=3, cutoff=0.5)
        meant = f" Did you mean {' or '.join(close)}?" if close else " `tf-raft museum` lists them."
        raise SettingError(f"unknown bug {name!r}.{meant}")
    return exhibit
