"""Reads lines from a pipe, a file or a terminal without blocking the event loop."""

import asyncio
import os
import threading
from collections.abc import AsyncIterator
from contextlib import suppress

from tfraft.store import MAX_COMMAND_BYTES
from tfraft.user_text import Utf8Stream

# Each byte of the longest command may be written as \xHH.
MAX_LINE_BYTES = 4 * MAX_COMMAND_BYTES
_CHUNK_BYTES = 64 * 1024


async def lines(fd: int, max_line_bytes: int = MAX_LINE_BYTES) -> AsyncIterator[str | None]:
    """The lines read from `fd`, without line ends; None in place of a line that is too long. Reads only on demand."""
    line = bytearray()
    too_long = at_end = False
    text = Utf8Stream()
    while not at_end:
        chunk = await _chunk(fd)
        at_end = not chunk
        *ends, rest = text.feed(chunk).split(b"\n")
        for end in ends:
            line += end
            yield None if too_long or len(line) > max_line_bytes else _text(line)
            line.clear()
            too_long = False
        line += rest
        if len(line) > max_line_bytes:
            line.clear()
            too_long = True
    if line or too_long:
        yield None if too_long else _text(line)


def _text(line: bytearray) -> str:
    """The line as text. Bytes that are not UTF-8 become surrogates, which `tokens.split` turns back into bytes."""
    return line.decode("utf-8", "surrogateescape")


async def _chunk(fd: int) -> bytes:
    """The next bytes of `fd`, empty at its end.

    Reads in a thread, since an event loop cannot wait for files, and a thread does not keep the program from exiting
    while a terminal or a pipe is silent. It holds no lock of Python's standard streams, so it can be killed safely."""
    loop = asyncio.get_running_loop()
    answer: asyncio.Future[bytes] = loop.create_future()

    def settle(data: bytes) -> None:
        if not answer.done():
            answer.set_result(data)

    def read() -> None:
        try:
            data = os.read(fd, _CHUNK_BYTES)
        except OSError:
            data = b""  # A terminal that hung up counts as the end.
        with suppress(RuntimeError):  # The loop is closed: the result is not needed.
            loop.call_soon_threadsafe(settle, data)

    threading.Thread(target=read, name="stdin", daemon=True).start()
    return await answer
