"""`replay` serves the steps so far of a trace that is still being recorded."""

import asyncio

import pytest

from tfraft.tools.dashboard.app import replay_app

HEADER = b'{"trace":"tf-raft","version":1}\n'
STEP = b'{"t":1,"action":"New"}\n'
REQUEST = {
    "type": "http",
    "method": "GET",
    "scheme": "http",
    "path": "/v1/trace",
    "query_string": b"",
    "headers": [(b"host", b"127.0.0.1:7070")],
    "client": ("127.0.0.1", 50000),
    "server": ("127.0.0.1", 7070),
}


async def download(tmp_path, content, added):
    """The response for a trace with this content, to which `added` is appended as soon as the response begins."""
    trace = tmp_path / "demo.trace"
    trace.write_bytes(content)
    pieces = []

    async def send(message):
        if message["type"] == "http.response.start":
            with trace.open("ab") as file:
                file.write(added)
        else:
            pieces.append(message["body"])

    await replay_app(trace)(dict(REQUEST), asyncio.Event().wait, send)
    return b"".join(pieces)


@pytest.mark.parametrize("steps", [0, 1, 100_000])
async def test_download_ends_where_the_trace_ended_at_its_start(tmp_path, steps):
    content = HEADER + STEP * steps
    assert await download(tmp_path, content, added=STEP) == content


async def test_download_includes_the_rest_of_a_line_that_was_being_written(tmp_path):
    assert await download(tmp_path, HEADER + STEP[:5], added=STEP[5:] + STEP) == HEADER + STEP


async def test_download_does_not_wait_for_the_rest_of_a_line(tmp_path):
    assert await download(tmp_path, HEADER + STEP[:5], added=b"") == HEADER + STEP[:5]
