"""The marks at the start and the end of an export, by which an import checks that the export is complete.

    ECHO "tf-raft export: start, format 1"
    … commands …
    ECHO "tf-raft export: end, crc32 0a1b2c3d"

They are commands without effect, so `redis-cli --pipe` and earlier releases accept them. The checksum covers the
commands between them, as clients send them. The first exports had no marks.
"""

import zlib
from typing import Final

from tfraft.errors import DataError
from tfraft.support.terminal.escapes import quoted
from tfraft.tools.import_export.parts import Words, in_resp

_PREFIX: Final = b"tf-raft export: "
_START: Final = _PREFIX + b"start, format "
_END: Final = _PREFIX + b"end, crc32 "
_FORMAT: Final = b"1"
START_MARK: Final = [b"ECHO", _START + _FORMAT]


def end_mark(checksum: int) -> Words:
    """The last command of an export. `checksum` is the CRC-32 of the commands between the marks."""
    return [b"ECHO", _END + b"%08x" % checksum]


def is_mark(words: Words) -> bool:
    """Whether the command is a mark of any format."""
    return words[0] == b"ECHO" and len(words) == 2 and words[1].startswith(_PREFIX)


class MarkChecker:
    """Checks the marks in a file, which may consist of several exports and other commands. Raises DataError."""

    def __init__(self) -> None:
        self._checksum: int | None = None
        """The CRC-32 of the commands since the start mark. None outside an export."""
        self.has_just_ended = False
        """Whether the last command was the end of a whole export."""

    def add(self, words: Words) -> None:
        """Check the next command."""
        self.has_just_ended = False
        if not is_mark(words):
            if self._checksum is not None:
                self._checksum = zlib.crc32(in_resp(words), self._checksum)
        elif words[1].startswith(_START):
            self.finish()
            if words != START_MARK:
                found = quoted(words[1].removeprefix(_START)[:20])
                raise DataError(
                    f"the export has format {found}, not {_FORMAT.decode()}: import it with a newer tf-raft"
                )
            self._checksum = 0
        elif self._checksum is None:
            raise DataError("the start of this export is missing")
        elif words != end_mark(self._checksum):
            hint = "if you have edited it, remove the ECHO commands at its start and end"
            raise DataError("the export does not match its checksum", remedy=hint)
        else:
            self._checksum = None
            self.has_just_ended = True

    def finish(self) -> None:
        """Check that no export is open."""
        if self._checksum is not None:
            raise DataError("the export is cut off: its end mark is missing")
