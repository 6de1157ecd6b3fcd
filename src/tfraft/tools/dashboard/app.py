"""The dashboard as an ASGI application: the page, the event stream, the API, and the health checks."""

import asyncio
import logging
import secrets
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Iterator, Mapping
from contextlib import aclosing
from functools import partial
from html import escape
from pathlib import Path
from typing import Any, Final

import msgspec
from starlette.applications import Starlette
from starlette.exceptions import HTTPException
from starlette.requests import ClientDisconnect, Request
from starlette.responses import (
    HTMLResponse,
    PlainTextResponse,
    RedirectResponse,
    Response,
    StreamingResponse,
)
from starlette.routing import BaseRoute, Mount, Route, Router
from starlette.types import ASGIApp

from tfraft.adapters.network.access.guard import NO_GUARD
from tfraft.adapters.network.access.guard import Guard as NodeGuard
from tfraft.clusters.trace.feed import Feed, TraceBatch
from tfraft.core.configuration import ServerId
from tfraft.errors import SettingError, TfRaftError
from tfraft.node.reporting.status import NodeStatus
from tfraft.support.system.owners import process_owner
from tfraft.support.system.threads import in_thread
from tfraft.tools.dashboard import metrics
from tfraft.tools.dashboard.cluster_view import FORK_PATH, ClusterOfNode, ClusterView
from tfraft.tools.dashboard.documents import LogDocument, ReplyDocument
from tfraft.tools.dashboard.ended_fork import ended_fork_response
from tfraft.tools.dashboard.guard import HttpGuard, has_certificate
from tfraft.tools.dashboard.large_responses import SLOTS, LargeResponse
from tfraft.tools.dashboard.openapi import description
from tfraft.tools.dashboard.operations import OPERATIONS, PREFIX, RESOURCES, ApiOperation, OperationCall
from tfraft.tools.dashboard.page_files import index_page, page_files, without_caching
from tfraft.tools.dashboard.problems import RequestRefused, is_unexpected
from tfraft.tools.dashboard.reports import find_member
from tfraft.tools.dashboard.responses import Download, download_response, json_response, problem_response
from tfraft.version import __version__

logger = logging.getLogger(__name__)


async def server_sent(feed: Feed, last_event_id: str) -> AsyncIterator[bytes]:
    """The server-sent events for one browser, starting after `last_event_id`. An id has the form RUN-NUMBER.

    A `header` event tells the browser that the trace starts again."""
    run, _, number = last_event_id.partition("-")
    is_same_run = run == _run_id(feed) and number.isdecimal()
    async with aclosing(feed.follow(int(number) if is_same_run else None)) as batches:
        async for batch in batches:
            yield _events(batch, _run_id(feed))


def _run_id(feed: Feed) -> str:
    """An id that distinguishes this run of the process from earlier runs at the same address."""
    return f"{feed.started_at * 1000:.0f}"


def _events(batch: TraceBatch, run: str) -> bytes:
    """The lines as events. A browser that has lost the connection continues from the last number it got."""
    parts = [] if batch.header is None else [b"event: header\ndata: ", batch.header, b"\n\n"]
    first_number = batch.last_number - len(batch.lines) + 1
    for number, line in enumerate(batch.lines, first_number):
        parts += (f"id: {run}-{max(number, 0)}\ndata: ".encode(), line, b"\n\n")
    return b"".join(parts)


def why_not_ready(statuses: Mapping[ServerId, NodeStatus | None]) -> str:
    """Why one of these nodes cannot serve clients yet; empty if all can.

    Without a leader, or while a node is behind it, clients would have to wait."""
    for server, status in statuses.items():
        if status is None:
            return f"{server} is not running, or does not answer"
        if status.why_not_ready:
            return status.why_not_ready
        if status.repairing:
            return f"{server} does not vote until it has recovered the data that its disk has lost"
        if status.leader_id is None:
            return f"{server} has no leader"
        if status.is_behind and status.saving_s > status.election_timeout_s:
            return f"{server} has been waiting for its disk for {status.saving_s:.1f} s"
        if status.is_behind and status.lag_s < status.election_timeout_s:
            return f"{server} gets no answers from the leader {status.leader_id}, only its heartbeats"
        if status.is_behind or status.catching_up:
            return f"{server} is behind the leader {status.leader_id}, and has applied {status.last_applied} entries"
    return ""


MAX_BODY_BYTES: Final = 1024 * 1024


def endpoint_of(operation: ApiOperation, view: ClusterView) -> Callable[[Request], Awaitable[Response]]:
    """The request handler for this operation, including error responses."""
    slots = asyncio.Semaphore(SLOTS)
    reads_user_data = operation.response_type in (ReplyDocument, LogDocument)

    async def endpoint(request: Request) -> Response:
        try:
            cluster, feed = await view.cluster()
            if operation.fault and not cluster.info.is_ours:
                hint = "stop its processes on their machines"
                raise RequestRefused(
                    403, "this cluster runs by itself", "only clusters of tf-raft start can be changed like this", hint
                )
            body = await _body(request, operation.body_type) if operation.body_type else None
            query = {name: _number(request, name, default) for name, default in operation.query}
            call = OperationCall(
                cluster=cluster,
                view=view,
                feed=feed,
                server_id=request.path_params.get("id", ""),
                body=body,
                query=query,
            )
        except Exception as error:
            return _failure_response(operation, error)
        if reads_user_data:
            return LargeResponse(slots, partial(_run, operation, call))
        return await _run(operation, call)

    return endpoint


async def _run(operation: ApiOperation, call: OperationCall) -> Response:
    try:
        if call.server_id:
            find_member(call.cluster, call.server_id)
        done = await operation.run(call)
        return download_response(done) if isinstance(done, Download) else json_response(done)
    except Exception as error:
        return _failure_response(operation, error)


def _failure_response(operation: ApiOperation, error: Exception) -> Response:
    if is_unexpected(error):
        logger.error("%s %s%s has failed", operation.method, PREFIX, operation.path, exc_info=error)
    return problem_response(error)


async def _body(request: Request, type_: type) -> object:
    """The request body as an instance of `type_`; an empty one counts as {}. Raises `RequestRefused` if too long."""
    body = b""
    try:
        async for part in request.stream():
            body += part
            if len(body) > MAX_BODY_BYTES:
                raise RequestRefused(413, "the body is too long", f"the limit is {MAX_BODY_BYTES:,} bytes")
        return msgspec.json.decode(body or b"{}", type=type_)
    except ClientDisconnect:
        raise RequestRefused(400, "the body is invalid", "the connection was closed before its end") from None
    except UnicodeDecodeError:
        raise RequestRefused(400, "the body is invalid", "it is not UTF-8") from None


def _number(request: Request, name: str, default: int) -> int:
    text = request.query_params.get(name, str(default))
    is_digits = text.isascii() and text.isdecimal()
    if not is_digits or not 1 <= int(text[:16]) < 10**15:  # `int` would refuse a very long text.
        raise RequestRefused(400, "this is not a number", f"{name} must be an integer of at least 1")
    return int(text)


TRACE_TYPE: Final = "application/jsonl"
LESSONS_LINK: Final = '<a id="learn" href="learn/">New to Raft? Take the lessons</a>'
ANY_SERVER: Final = "server"
"""The owner that the page of a server names (see `static/server/owner.js`). Behind a load balancer, one tab moves
between servers that may run as different users. Their ids are also no business of clients on other machines."""

Endpoint = Callable[[Request], Awaitable[Response]]


def live_app(view: ClusterView, lessons: ASGIApp | None = None) -> ASGIApp:
    """The dashboard of a running cluster. It links to the `lessons`, and serves them at /learn/."""
    trace_slots = asyncio.Semaphore(SLOTS)

    async def events(request: Request) -> Response:
        _, feed = await view.cluster()
        # A page cannot set the header. The browser adds it when it reconnects, and then it is the newer one.
        last_event_id = request.headers.get("last-event-id") or request.query_params.get("after", "")
        stream = server_sent(feed, last_event_id)
        headers = {"Cache-Control": "no-store", "X-Accel-Buffering": "no"}
        return StreamingResponse(stream, media_type="text/event-stream", headers=headers)

    async def trace(request: Request) -> Response:
        return LargeResponse(trace_slots, complete_trace)

    async def complete_trace() -> Response:
        _, feed = await view.cluster()
        return Response(feed.complete_trace(), media_type=TRACE_TYPE)

    async def openapi(request: Request) -> Response:
        return json_response(description(view.lacks))

    async def liveness(request: Request) -> Response:
        return PlainTextResponse("ok\n")

    async def readiness(request: Request) -> Response:
        reason = why_not_ready(await view.local_statuses())
        if reason and view.guard.is_needed and not has_certificate(request.scope):
            reason = "not ready"  # Anyone may ask, and the reason names servers and counts entries.
        return PlainTextResponse(f"{reason or 'ok'}\n", 503 if reason else 200)

    async def metrics_text(request: Request) -> Response:
        problems = await view.problems()
        text = metrics.exposition(await view.local_statuses(), __version__, problems)
        return Response(text, media_type=metrics.CONTENT_TYPE)

    handlers: dict[str, Endpoint] = {
        f"{PREFIX}/events": events,
        f"{PREFIX}/trace": trace,
        "/openapi.json": openapi,
        "/livez": liveness,
        "/readyz": readiness,
        "/metrics": metrics_text,
    }
    routes = [
        Route(PREFIX + operation.path, endpoint_of(operation, view), methods=[operation.method])
        for operation in OPERATIONS
    ]
    routes += [Route(resource.path, handlers[resource.path]) for resource in RESOURCES]
    owner = ANY_SERVER if isinstance(view, ClusterOfNode) else process_owner()
    app = _guarded(routes, "live", owner, "/openapi.json lists all requests", view.hosts, view.guard, lessons)
    return view.forks.serve_with(app) if view.forks else app


def _lines_up_to(path: Path, size_bytes: int) -> Iterator[bytes]:
    """The lines of a file that begin in its first `size_bytes`, in pieces of about 1 MiB."""
    sent = 0
    while sent < size_bytes:
        with path.open("rb") as file:  # Not open during a `yield`, which never ends if the reader leaves.
            file.seek(sent)
            piece = file.read(min(size_bytes - sent, 1 << 20) - 1) + file.readline()
        if not piece:
            return
        sent += len(piece)
        yield piece


def replay_app(trace: Path, hosts: Iterable[str] = ()) -> ASGIApp:
    """The page for a trace in a file."""

    async def trace_file(request: Request) -> Response:
        # The file may still be growing, and a `FileResponse` would then exceed the length that it has announced.
        size_bytes = (await in_thread(trace.stat)).st_size
        return StreamingResponse(_lines_up_to(trace, size_bytes), media_type=TRACE_TYPE)

    routes = [Route(f"{PREFIX}/trace", trace_file)]
    return _guarded(routes, "replay", process_owner(), f"only the page and {PREFIX}/trace are available", hosts)


def debugger_app(answer: Callable[[bytes], bytes], hosts: Iterable[str] = ()) -> ASGIApp:
    """The page for debugging a student's node. `answer` blocks, and takes and returns JSON."""

    async def endpoint(request: Request) -> Response:
        try:
            body = msgspec.json.encode(await _body(request, dict))
            return Response(await in_thread(answer, body), media_type="application/json")
        except (SettingError, msgspec.MsgspecError) as error:
            return problem_response(RequestRefused(400, "the request is invalid", str(error)))
        except RequestRefused as error:
            return problem_response(error)

    routes = [Route(f"{PREFIX}/debugger", endpoint, methods=["POST"])]
    return _guarded(routes, "debug", process_owner(), "only the page is available", hosts)


def _guarded(
    routes: list[Route],
    mode: str,
    owner: str,
    hint: str,
    hosts: Iterable[str],
    node_guard: NodeGuard = NO_GUARD,
    lessons: ASGIApp | None = None,
) -> ASGIApp:
    """An application with these routes and the page, behind an `HttpGuard`.

    The `mode`, the `owner` and a random token are written into the HTML of the page. A request for any other path gets
    an error with the `hint`."""
    token = secrets.token_urlsafe(32)

    async def index(request: Request) -> Response:
        page = index_page(request.scope.get("root_path", ""), "debugger.html" if mode == "debug" else "index.html")
        for name, content in (("tfraft-token", token), ("tfraft-mode", mode), ("tfraft-owner", escape(owner))):
            page = page.replace(f'<meta name="{name}" content="">', f'<meta name="{name}" content="{content}">')
        if lessons:
            page = page.replace("<nav", f"{LESSONS_LINK}<nav", 1)
        return HTMLResponse(page, headers={"Cache-Control": "no-store"})

    page: list[BaseRoute] = [Route("/", index), *page_files()]
    handlers: dict[Any, Callable[[Request, Exception], Awaitable[Response]]] = {
        HTTPException: partial(_on_http_error, routes, hint),
        TfRaftError: _on_error,
        Exception: _on_error,  # Starlette then raises it again, and the web server logs it.
    }
    app = Starlette(routes=[*routes, *page], exception_handlers=handlers)
    guarded = without_caching(HttpGuard(app, token, hosts, node_guard))
    if lessons is None:
        return guarded
    # Starlette's own redirect has an absolute URL, whose scheme is wrong behind a proxy with HTTPS.
    to_lessons = Route("/learn", lambda request: RedirectResponse("learn/"))
    return Router([to_lessons, Mount("/learn", lessons)], default=guarded)


async def _on_http_error(routes: Iterable[Route], hint: str, request: Request, error: Exception) -> Response:
    assert isinstance(error, HTTPException)
    # The route for the page's files matches every path, so Starlette does not detect a wrong method.
    path = request.scope["path"].removeprefix(request.scope.get("root_path", ""))
    allowed = {method for route in routes if route.path_regex.match(path) for method in route.methods or ()}
    if error.status_code == 404 and FORK_PATH.match(path):
        return ended_fork_response(request.headers.get("accept", ""))
    if error.status_code == 404 and not allowed:
        return problem_response(RequestRefused(404, "there is no such resource", error.detail, hint))
    if error.status_code not in (404, 405):
        return problem_response(RequestRefused(error.status_code, "this method is not supported", error.detail, hint))
    headers = {"Allow": ", ".join(sorted(allowed or {"GET", "HEAD"}))}
    if request.method == "OPTIONS":
        return Response(status_code=204, headers=headers)
    response = problem_response(RequestRefused(405, "this method is not supported", "Method Not Allowed", hint))
    response.headers.update(headers)
    return response


async def _on_error(request: Request, error: Exception) -> Response:
    return problem_response(error)
