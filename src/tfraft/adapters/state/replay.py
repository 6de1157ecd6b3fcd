"""Computes the state that results from a series of saves; no I/O.

Entries are stored in columns that are changed in place, so the cost of a save does not depend on the size of the log.
"""

from array import array

from tfraft.core.base import NO_BASE, Base
from tfraft.core.configuration import ServerId
from tfraft.core.effects import Save, Saved
from tfraft.core.entry import Entries


class Replay:
    """Term, vote and log after the saves that were applied so far. At first the log is empty, and begins after
    `base`."""

    def __init__(self, base: Base = NO_BASE) -> None:
        self.base = base
        self.current_term = 0
        self.voted_for: ServerId | None = None
        self._terms = array("Q")
        self._kinds = bytearray()
        self._data: list[bytes] = []

    @property
    def last_index(self) -> int:
        """The index of the last entry, or of the base if the log is empty."""
        return self.base.index + len(self._data)

    def apply(self, save: Save) -> None:
        """Apply `save`. Its entries up to the base are ignored, but such a save still removes the old entries after the
        base.

        etcd once skipped such a save entirely, so overwritten entries came back after a restart
        (etcd-io/etcd#22442)."""
        self.current_term = save.current_term
        self.voted_for = save.voted_for
        if save.base is not None:
            self.base = save.base
            self._truncate_to(0)
        if save.first_index:
            entries = save.entries
            kept = save.first_index - self.base.index - 1
            if kept != len(self._data):
                assert kept < len(self._data), (
                    f"a gap in the log: the last index is {self.last_index}, the next entry is {save.first_index}"
                )
                # `kept` is negative if the save begins at or before the base.
                entries = entries.skip(max(0, -kept))
                self._truncate_to(max(0, kept))
            self._terms.extend(entries.terms)
            self._kinds += entries.kinds
            self._data += entries.data

    def trim(self, base: Base) -> None:
        """Drop the entries up to `base`; does nothing if the base is not above the current one."""
        dropped = base.index - self.base.index
        if dropped > 0:
            self.base = base
            del self._terms[:dropped]
            del self._kinds[:dropped]
            del self._data[:dropped]

    def saved(self) -> Saved:
        """A copy of the state that shares the bytes of the entries."""
        entries = Entries(self._terms[:], bytes(self._kinds), self._data[:])
        return Saved(self.current_term, self.voted_for, self.base, entries)

    def _truncate_to(self, kept: int) -> None:
        if kept < len(self._data):
            del self._terms[kept:]
            del self._kinds[kept:]
            del self._data[kept:]
