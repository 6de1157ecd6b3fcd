"""Collects what a student's code prints."""

import io
from collections.abc import Iterator
from contextlib import contextmanager, redirect_stderr, redirect_stdout
from typing import Final

_MAX_BYTES: Final = 20_000
"""Maximum size of the text that `take` returns. The beginning of a longer one is left out."""


class Printed(io.BytesIO):
    """The bytes that were printed. `tell()` is 0 if there are none."""

    def take(self) -> str:
        """The text since the last call."""
        data = self.getvalue()[-_MAX_BYTES:]
        self.seek(0)
        self.truncate()
        return data.decode(errors="replace").replace("\r\n", "\n")

    def close(self) -> None:
        """No effect: the student's code may wrap this buffer in a stream of its own, which would close it."""


PRINTED: Final = Printed()
"""The only buffer. The student's code may keep a reference to the stream, as a handler of `logging` does."""


@contextmanager
def capture_output() -> Iterator[Printed]:
    """Redirect stdout and stderr to PRINTED, through a real text stream with methods such as `reconfigure`."""
    PRINTED.take()
    stream = io.TextIOWrapper(PRINTED, "utf-8", "backslashreplace", write_through=True)
    with redirect_stdout(stream), redirect_stderr(stream):
        yield PRINTED
