"""An HTTP client for the dashboard, which sends the token of the page like a browser."""

import asyncio
import json
import re
from http.client import HTTPConnection
from typing import Any
from urllib.parse import urlsplit

from tests.support.recorder import DEADLINE_S
from tfraft.support.record import record
from tfraft.tools.dashboard.guard import TOKEN_HEADER


@record
class Response:
    """One response."""

    status: int
    headers: dict[str, str]
    body: bytes

    @property
    def document(self) -> Any:
        return json.loads(self.body)


class Browser:
    """A client of the dashboard at `url`; all paths are relative to it."""

    def __init__(self, url: str) -> None:
        self._address, self._prefix = urlsplit(url).netloc, urlsplit(url).path.rstrip("/")
        self._token = ""

    async def get(self, path: str, **headers: str) -> Response:
        return await asyncio.to_thread(self._ask, "GET", path, None, headers)

    async def post(self, path: str, body: object = None, **headers: str) -> Response:
        if not self._token:
            found = re.search(r'name="tfraft-token" content="([^"]+)"', (await self.get("/")).body.decode())
            assert found is not None, "the page has a token"
            self._token = found[1]
        return await asyncio.to_thread(self._ask, "POST", path, body, {TOKEN_HEADER: self._token, **headers})

    async def delete(self, path: str) -> Response:
        return await asyncio.to_thread(self._ask, "DELETE", path, None, {TOKEN_HEADER: self._token})

    def _ask(self, method: str, path: str, body: object, headers: dict[str, str]) -> Response:
        connection = HTTPConnection(self._address, timeout=DEADLINE_S)
        try:
            data = None if body is None else body if isinstance(body, bytes) else json.dumps(body)
            connection.request(
                method, self._prefix + path, data, {name.replace("_", "-"): value for name, value in headers.items()}
            )
            answer = connection.getresponse()
            return Response(answer.status, {name.lower(): value for name, value in answer.getheaders()}, answer.read())
        finally:
            connection.close()
