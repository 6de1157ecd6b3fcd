"""HTTP responses: JSON documents, files and errors."""

import logging
from collections.abc import AsyncIterator
from typing import Final

import msgspec
from starlette.responses import Response, StreamingResponse
from starlette.types import Send

from tfraft.errors import TfRaftError
from tfraft.support.record import record
from tfraft.tools.dashboard.problems import MEDIA_TYPE, problem_of

logger = logging.getLogger(__name__)

FILE_TYPE: Final = "application/octet-stream"


@record
class Download:
    """A file to be saved as `name`. `pieces` raises an error if it cannot be completed."""

    name: str
    size_bytes: int
    pieces: AsyncIterator[bytes]


def json_response(document: object) -> Response:
    """A JSON response that must not be cached."""
    return Response(msgspec.json.encode(document), media_type="application/json", headers={"Cache-Control": "no-store"})


def download_response(download: Download) -> Response:
    """A file download. If `pieces` ends early, the connection is closed, so that the client notices it."""
    headers = {
        "Cache-Control": "no-store",
        "Content-Disposition": f'attachment; filename="{download.name}"',
        "Content-Length": str(download.size_bytes),
    }
    return _File(download.pieces, media_type=FILE_TYPE, headers=headers)


class _File(StreamingResponse):
    async def stream_response(self, send: Send) -> None:
        try:
            await super().stream_response(send)
        except TfRaftError as error:
            # The web server closes the connection if a response is incomplete.
            logger.warning("a download broke off: %s", error)


def problem_response(error: Exception) -> Response:
    """An error response."""
    problem = problem_of(error)
    # Without this header browsers do not ask for a password (RFC 7617).
    headers = {"WWW-Authenticate": 'Basic realm="tf-raft"'} if problem.status == 401 else None
    return Response(msgspec.json.encode(problem), problem.status, headers, MEDIA_TYPE)
