"""Bounds the memory for HTTP responses that may be large, such as the replies to commands.

The size of a reply is known only once its command was executed. So only a few such requests run at once, and each holds
a semaphore until the operating system has taken its response. The others wait before anything is executed.
"""

import asyncio
from collections.abc import Awaitable, Callable
from typing import Final

from starlette.responses import Response
from starlette.types import Receive, Scope, Send

from tfraft.errors import Overloaded
from tfraft.tools.dashboard.responses import problem_response

SLOTS: Final = 8
"""More than the six connections of a browser, so that one page never waits."""
WAIT_TIMEOUT_S: Final = 10.0
SEND_TIMEOUT_S: Final = 10.0
ABORT: Final = "abort"
"""A key in the state of a request: the function that closes its connection, and drops the unsent data."""


class LargeResponse(Response):
    """The response of `create`, which is called once one of the `slots` is free; or 503 if that takes too long."""

    def __init__(self, slots: asyncio.Semaphore, create: Callable[[], Awaitable[Response]]) -> None:
        super().__init__()
        self._slots = slots
        self._create = create

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if "state" not in scope:  # A lesson has no connections, and its commands may wait for minutes.
            response = await self._create()
            await response(scope, receive, send)
            return
        try:
            async with asyncio.timeout(WAIT_TIMEOUT_S):
                await self._slots.acquire()
        except TimeoutError:
            error = Overloaded(f"the request was not executed: it has waited {WAIT_TIMEOUT_S:g} s behind others")
            await problem_response(error)(scope, receive, send)
            return
        try:
            await _send_completely(await self._create(), scope, send)
        finally:
            self._slots.release()


async def _send_completely(response: Response, scope: Scope, send: Send) -> None:
    try:
        async with asyncio.timeout(SEND_TIMEOUT_S):
            await send({"type": "http.response.start", "status": response.status_code, "headers": response.raw_headers})
            await send({"type": "http.response.body", "body": response.body, "more_body": True})
            await send({"type": "http.response.body"})  # This waits while the write buffer is full.
    except TimeoutError:
        scope["state"][ABORT]()
    except asyncio.CancelledError:  # The user has lost access, or the server stops.
        scope["state"][ABORT]()
        raise
