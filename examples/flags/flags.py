"""Feature flags that reach all browsers at once, through any number of web servers.

    pip install fastapi uvicorn
    CLUSTER=127.0.0.1:7001 uvicorn flags:app --timeout-graceful-shutdown 1
    curl -X PUT http://127.0.0.1:8000/flags/dark-mode/on

Open http://127.0.0.1:8000/ to see them. A browser that reconnects sends the id of its last event, which is a cursor, so
it gets exactly the changes that it has missed. The example has no login: add one before others can reach it.
"""

import json
import os
from collections.abc import AsyncGenerator, AsyncIterator
from contextlib import asynccontextmanager
from typing import Annotated

from fastapi import FastAPI, Header
from fastapi.responses import HTMLResponse, StreamingResponse

import tfraft

PAGE = """<!doctype html><title>Feature flags</title><pre></pre><script>
let flags = {};
new EventSource("events").onmessage = (event) => {
  const change = JSON.parse(event.data);
  if (change.kind === "reset") flags = change.contents;
  else flags[change.key] = change.value ?? undefined;
  document.querySelector("pre").textContent = JSON.stringify(flags, null, 2);
};
</script>"""

client: tfraft.AsyncClient


@asynccontextmanager
async def lifespan(app: FastAPI) -> AsyncGenerator[None]:
    global client
    async with await tfraft.aconnect(os.environ["CLUSTER"], decode_responses=True) as client:
        yield


app = FastAPI(lifespan=lifespan)


@app.get("/")
async def page() -> HTMLResponse:
    return HTMLResponse(PAGE)


@app.put("/flags/{name}/{value}")
async def set_flag(name: str, value: str) -> None:
    await client.set(f"flags:{name}", value)


@app.get("/events")
async def events(last_event_id: Annotated[str | None, Header()] = None) -> StreamingResponse:
    return StreamingResponse(stream(last_event_id), media_type="text/event-stream")


async def stream(cursor: str | None) -> AsyncIterator[str]:
    async with client.watch("flags:*", since=cursor, initial=True) as changes:
        async for change in changes:
            event = {"kind": change.kind, "key": change.key, "value": change.value, "contents": change.contents}
            yield f"id: {change.cursor}\ndata: {json.dumps(event)}\n\n"
