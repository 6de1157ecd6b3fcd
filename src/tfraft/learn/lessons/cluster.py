"""The cluster of a lesson: the page's requests come as calls, and the dashboard answers them as it does over HTTP.

The worker of a tab calls `start` for each new cluster, and `answer` for each request.
"""

import asyncio
from collections.abc import Awaitable, Callable, Coroutine, Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Any, Final, cast

from starlette.types import ASGIApp, Message

from tfraft.client.sending.receipt import Receipt
from tfraft.clusters.cluster_file import NodeRecord
from tfraft.clusters.local.cluster_directory import ClusterDirectory
from tfraft.clusters.local.memory import MemoryCluster, MemoryNodes
from tfraft.core.base import Snapshot
from tfraft.core.config import IN_PROCESS, RaftConfig
from tfraft.core.configuration import ServerId
from tfraft.core.requests import Consistency
from tfraft.errors import OutcomeUnknown, SettingError, TfRaftError, Unavailable
from tfraft.node.reporting.status import Event, EventKind
from tfraft.ports import StateMachine
from tfraft.store import codec
from tfraft.store.replies import parse
from tfraft.support.sentences import shortened
from tfraft.support.system.futures import settle
from tfraft.tools.dashboard.app import live_app
from tfraft.tools.dashboard.cluster_view import OwnCluster
from tfraft.tools.dashboard.forks import forks_of
from tfraft.trace.step import Step

Send = Callable[[str, object], None]
"""Takes the name of a part of an answer, and the part: `start` with status and headers, `body` with bytes, `end`."""
OnData = Callable[[str, int, list[str]], None]
"""Takes a server, the index of the last entry that it has applied, and its data as lines of text."""

ATTEMPTS: Final = 300
ATTEMPT_S: Final = 2.0
BASIC: Final = RaftConfig(election_timeout_s=1.0, heartbeat_interval_s=0.2, elections="basic")
"""For the first lessons. The timers are slow enough to watch, and terms stay small while elections fail."""
SKIPS: Final = 20
"""The number of jumps in which the longest election timeout passes at the start."""
STEPS_PER_S: Final = 400
"""Enough to trace every heartbeat of five servers. The lesson on reads stops at particular ones."""
SHOWN_KEYS: Final = 4
SHOWN_CHARACTERS: Final = 32


class TabCluster(MemoryCluster):
    """A cluster with its dashboard in `app`, like `tf-raft start memory NODES`. It reports the data of each server.

    A snapshot removes all entries that it covers, so that readers see its effect on a short log. Servers are
    called s1, s2 and so on, as in the museum and the course."""

    def __init__(self, nodes: int, on_data: OnData, *, is_basic: bool = False) -> None:
        super().__init__(nodes, config=replace(BASIC if is_basic else IN_PROCESS, keep_entries=0), slow_motion=True)
        self._roster.prefix = "s"
        self._size = nodes
        self._is_basic = is_basic
        self._on_data: OnData = on_data
        self._tasks: set[asyncio.Task[None]] = set()
        self._view = OwnCluster(self, "tf-raft", (), forks_of(self, (), live_app))
        self.app = live_app(self._view)
        self.watch(self._on_step)
        self.observe(self._on_event)

    async def execute_with_receipt(
        self,
        args: Sequence[bytes],
        receipt: Receipt,
        consistency: Consistency,
        max_staleness_s: float,
        timeout_s: float = ATTEMPT_S,
    ) -> bytes:
        """Execute a command, and keep trying for ten minutes: learners need time to repair a cluster.

        One long timeout would not do, because the client would wait half of it for a leader that is cut off. But in
        basic Raft, that leader stays, and each attempt would add an entry to its log."""
        execute = partial(super().execute_with_receipt, args, receipt, consistency, max_staleness_s)
        if self._is_basic:
            return await execute(ATTEMPTS * ATTEMPT_S)
        attempt: Callable[[], Awaitable[bytes]] = partial(execute, timeout_s)
        for _ in range(ATTEMPTS - 1):
            try:
                return await attempt()
            except OutcomeUnknown as error:
                if not error.can_retry:
                    raise
                attempt = error.retry
            except Unavailable:
                continue
        return await attempt()

    async def take_snapshot(self, server_id: ServerId) -> Snapshot:
        """Have a server take a snapshot on its own, as when its log has grown.

        An operator's snapshot is also a backup, so it begins with a read at the leader, which no lesson explains."""
        self._require_running(server_id)
        taker = cast(MemoryNodes, self._running_nodes).node_of(server_id).snapshot_taker
        assert taker is not None, "the store has snapshots"
        taken: asyncio.Future[Snapshot | TfRaftError] = asyncio.get_running_loop().create_future()
        taker.take_now(partial(settle, taken))
        snapshot = await taken
        if not isinstance(snapshot, Snapshot):
            raise snapshot
        return snapshot

    async def leave(self) -> None:
        """End the reports and the event streams. The nodes stop in the background, which may take seconds."""
        self._on_data = lambda server, applied, lines: None
        await self._view.end_streams()
        self._in_background(self.__aexit__(None, None, None))

    async def _await_leader(self) -> None:
        """Skip the wait for the first election timeout, during which the page would have no picture."""
        assert self._clock is not None, "the cluster has slow motion"
        for _ in range(SKIPS):
            if self._roster.leads.is_set():
                return
            self._clock.skip(2 * self._options.config.election_timeout_s / SKIPS)
            await asyncio.sleep(0.001)
        await super()._await_leader()

    def _make_nodes(self, home: ClusterDirectory | None) -> MemoryNodes:
        nodes = cast(MemoryNodes, super()._make_nodes(home))
        nodes.steps_per_s = STEPS_PER_S
        return nodes

    def _first_nodes(self) -> Sequence[NodeRecord]:
        return [NodeRecord(f"s{number}") for number in range(1, self._size + 1)]

    def _on_step(self, step: Step) -> None:
        if step.node is not None and "applied" in step.state:
            self._in_background(self._report(step.node))  # The node applies the entries after this step.

    def _on_event(self, event: Event) -> None:
        if event.kind is EventKind.SNAPSHOT:  # The leader's snapshot is loaded some time after the step.
            self._in_background(self._report(event.server_id))

    async def _report(self, server: str) -> None:
        with suppress(SettingError):  # It may have been removed meanwhile.
            if status := await self.status(server):
                self._on_data(server, status.last_applied, data_of(self.machine_of(server)))

    def _in_background(self, work: Coroutine[Any, Any, None]) -> None:
        task = asyncio.ensure_future(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)


def data_of(store: StateMachine) -> list[str]:
    """The first keys of a store with their values, such as `a = 1`. Other values than strings appear as their type."""

    def ask(*words: bytes) -> Any:
        return parse(store.query(codec.encode(list(words))))

    def shown(data: bytes) -> str:
        return shortened(data[: 4 * SHOWN_CHARACTERS].decode(errors="replace"), SHOWN_CHARACTERS)

    keys = sorted(ask(b"KEYS", b"*"))
    lines = []
    for key in keys[:SHOWN_KEYS]:
        kind = ask(b"TYPE", key).text
        value = shown(ask(b"GET", key)) if kind == "string" else f"({kind})"
        lines.append(f"{shown(key)} = {value}")
    if len(keys) > SHOWN_KEYS:
        lines.append(f"and {len(keys) - SHOWN_KEYS} more")
    return lines


async def start(nodes: int, on_data: OnData, is_basic: bool = False) -> TabCluster:
    """A new cluster that has a leader. It replaces the previous one of this worker."""
    return await TabCluster(nodes, on_data, is_basic=is_basic).__aenter__()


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
