"""A cluster in a browser's tab: the page's requests come as calls, and the dashboard answers them as it does over HTTP.

Runs in a Web Worker, in Python compiled to WebAssembly. `worker.js` calls `start` once, then `answer` for each request.
"""

import asyncio
from collections.abc import Callable, Iterable

from starlette.types import ASGIApp, Message

from tfraft.clusters.local.open import open_cluster
from tfraft.dashboard.app import live
from tfraft.dashboard.cluster_view import OwnCluster
from tfraft.dashboard.forks import forks_of

Send = Callable[[str, object], None]
"""Takes the name of a part of an answer, and the part: `start` with status and headers, `body` with bytes, `end`."""


async def start(nodes: int) -> ASGIApp:
    """The dashboard of a new cluster, as `tf-raft start memory NODES` has it."""
    cluster = open_cluster("memory", nodes)
    app = live(OwnCluster(cluster, "tf-raft", (), forks_of(cluster, (), live)))
    await cluster.__aenter__()
    return app


async def answer(
    app: ASGIApp, method: str, path: str, headers: Iterable[tuple[str, str]], body: bytes, send_part: Send
) -> None:
    """Answer one request, part by part; cancel it when nobody waits for the rest."""
    path, _, query = path.partition("?")
    scope = {
        "type": "http",
        "asgi": {"version": "3.0"},
        "http_version": "1.1",
        "method": method,
        "scheme": "http",
        "path": path,
        "raw_path": path.encode(),
        "query_string": query.encode(),
        "root_path": "",
        "headers": [(b"host", b"localhost"), *((name.lower().encode(), value.encode()) for name, value in headers)],
        "client": None,
        "server": None,
    }
    is_read = False

    async def receive() -> Message:
        nonlocal is_read
        if is_read:
            await asyncio.Event().wait()  # The page cancels the request instead of disconnecting.
        is_read = True
        return {"type": "http.request", "body": body, "more_body": False}

    async def send(message: Message) -> None:
        if message["type"] == "http.response.start":
            send_part(
                "start", (message["status"], [(name.decode(), value.decode()) for name, value in message["headers"]])
            )
        elif part := message.get("body"):
            send_part("body", bytes(part))

    try:
        await app(scope, receive, send)
    finally:
        send_part("end", None)
