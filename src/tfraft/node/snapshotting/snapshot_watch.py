"""Notices that the disk hangs while it writes a snapshot, whether it is the server's own or one from the leader.

The duration of log saves does not reveal this: a server that receives a snapshot saves nothing, and the log may still
work.
"""

from collections.abc import Callable
from typing import Final

from tfraft.core.base import Snapshot
from tfraft.ports import OnSaved, OnSnapshot, SnapshotWriter

HANGS_AFTER_S: Final = 10.0
"""The disk counts as hanging after this time. It is far longer than the limit for a save: finishing a snapshot takes
several syncs, and frees the space of the previous one."""


class SnapshotWatch:
    """Measures how long the writers of one server have waited without any response of the disk."""

    def __init__(self, time: Callable[[], float]) -> None:
        self._time = time
        self._waiting: set[SnapshotWriter] = set()
        self._since: float | None = None
        """When the wait for the disk began. An abort does not reset this: a transfer may start again every few
        seconds."""

    @property
    def hanging_s(self) -> float:
        """For how long the disk has not responded, if that is too long; otherwise 0."""
        if not self._waiting or self._since is None:
            return 0.0
        waited_s = self._time() - self._since
        return waited_s if waited_s >= HANGS_AFTER_S else 0.0

    def wait_for[T](self, writer: SnapshotWriter, on_done: Callable[[T], None]) -> Callable[[T], None]:
        """Note the start of an operation, and return the callback for its end."""
        self._waiting.add(writer)
        if self._since is None:
            self._since = self._time()

        def done(outcome: T) -> None:
            self._waiting.discard(writer)
            self._since = self._time() if self._waiting else None
            on_done(outcome)

        return done

    def forget(self, writer: SnapshotWriter) -> None:
        """Stop waiting for a writer that was aborted."""
        self._waiting.discard(writer)


class WatchedWriter:
    """A `SnapshotWriter` that reports its operations to `watch`."""

    def __init__(self, writer: SnapshotWriter, watch: SnapshotWatch) -> None:
        self._writer = writer
        self._watch = watch

    def write(self, data: bytes, on_written: OnSaved) -> None:
        """See `SnapshotWriter`."""
        self._writer.write(data, self._watch.wait_for(self, on_written))

    def finish(self, expected: Snapshot | None, on_finished: OnSnapshot) -> None:
        """See `SnapshotWriter`."""
        self._writer.finish(expected, self._watch.wait_for(self, on_finished))

    def abort(self) -> None:
        """See `SnapshotWriter`."""
        self._watch.forget(self)
        self._writer.abort()
