"""Runs a student's whole nodes as a live cluster, for the prompt and the dashboard.

The only commands are GET, SET and APPEND. A turn is one call of the student's code (see `program.py`).
"""

import asyncio
from collections.abc import Callable, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

from tfraft.client.sending.receipt import Receipt
from tfraft.clusters.cluster import ClusterInfo, NodeState
from tfraft.core.configuration import ServerId
from tfraft.core.requests import Answer, AnswerStatus
from tfraft.errors import OutcomeUnknown, SettingError
from tfraft.learn.course.final.guarantees import NodeGuarantees
from tfraft.learn.course.final.picture import WORDS, MessageLabels, show
from tfraft.learn.course.final.program import CLIENTS, FileProgram, NodeProgram, NodeTurn
from tfraft.learn.course.final.scenarios.directed_network import RETRY_MS
from tfraft.learn.course.live.cluster import StudentCluster, explain_broken_code
from tfraft.learn.course.server import LEADER, Entry, Server
from tfraft.learn.course.steps.observers import StepMaker
from tfraft.learn.course.steps.world import Sent
from tfraft.learn.course.student import Broken, Mistake
from tfraft.node.reporting.status import LogEntry, NodeStatus, PeerStatus
from tfraft.store import codec, replies

_SLOWDOWN: Final = 4
"""The nodes' clocks run this many times slower, so that people can watch the cluster. The student's timers are made for
a faster network."""


class WholeNodeCluster(StudentCluster):
    """Three nodes that run a student's program of the final step, or a file. Raises SettingError if it cannot start.

    A node that violates a guarantee of Figure 3.2 has failed, like one whose code raises."""

    def __init__(self, program: NodeProgram | Path) -> None:
        super().__init__({})
        self._steps = StepMaker()
        self._labels = MessageLabels()
        self._guarantees = NodeGuarantees()
        self._program = FileProgram(program) if isinstance(program, Path) else program
        self._program.begin(self._founders, self._rng.getrandbits(32))
        try:
            self._shows_logs = self._program.call(self._founders[0], 0, "on_start", None).shown is not None
        except Broken as broken:
            raise SettingError(explain_broken_code(broken)) from broken
        self._timers: dict[ServerId, dict[Any, float]] = {}
        self._values: dict[int, Any] = {}
        """The latest messages, by their numbers."""
        self._arrived_at_s: dict[tuple[ServerId, ServerId], float] = {}
        """When a message last arrived, by its sender and its target."""
        self._numbers = dict.fromkeys(CLIENTS, 0)
        self._idle_clients: asyncio.Queue[str] = asyncio.Queue()
        for client in CLIENTS:
            self._idle_clients.put_nowait(client)
        self._answers: dict[tuple[str, int], asyncio.Future[int | str | None]] = {}

    @property
    def info(self) -> ClusterInfo:
        info = super().info
        lacks = ("add", "remove", "change", *info.lacks)
        return replace(info, only_commands=tuple(WORDS), shows_logs=self._shows_logs, lacks=lacks)

    async def status(self, server_id: ServerId) -> NodeStatus | None:
        status = await super().status(server_id)
        if status is None or status.role != LEADER:
            return status
        return replace(status, peers=[self._peer(server_id, peer) for peer in self._founders if peer != server_id])

    def _peer(self, leader_id: ServerId, peer_id: ServerId) -> PeerStatus:
        """Estimate a follower's status from the shown logs and its last message: the leader's variables are unknown."""
        leader = self._nodes[leader_id].server
        peer = self._nodes[peer_id].server
        indexes = range(min(leader.last_index, peer.last_index), peer.commit_index, -1)
        match_index = next(
            (index for index in indexes if leader.term_at(index) == peer.term_at(index)), peer.commit_index
        )
        at_s = self._arrived_at_s.get((peer_id, leader_id))
        return PeerStatus(peer_id, match_index, match_index + 1, 0, None if at_s is None else self._now_s - at_s)

    def _boot(self, server_id: ServerId) -> None:
        self._timers[server_id] = {}
        node = self._nodes[server_id]
        self._guarantees.forget(server_id)
        self._run_turn(server_id, "on_start", node.server.disk)
        node.report_action("Restart", f"{server_id} starts in term {node.server.current_term}", "§3.8")

    def _deliver(self, sent: Sent) -> None:
        self._arrived_at_s[sent.source, sent.target] = self._now_s
        if sent.number in self._values:
            self._nodes[sent.target].report_action("Receive", "", "", sent)
            self._run_turn(sent.target, "on_message", sent.source, self._values[sent.number])

    def _run_timers(self) -> None:
        for server_id in self._roster.running:
            timers = self._timers[server_id]
            for name in list(timers):
                if server_id in self._roster.running and name in timers and timers[name] <= self._now_s:
                    del timers[name]
                    self._run_turn(server_id, "on_timer", name)

    def _run_turn(self, server_id: ServerId, function: str, *arguments: Any) -> None:
        """Call a function of the student, and carry out what it has done."""
        node = self._nodes[server_id]
        now_ms = int(1000 * self._now_s / _SLOWDOWN)
        turn = self._call(server_id, lambda _: self._checked_turn(server_id, now_ms, function, arguments))
        if turn is None:
            return
        server = node.server
        change = show(server, turn)
        leader = self._current_leader()
        is_from_leader = function == "on_message" and leader is self._nodes[arguments[0]]
        if turn.role == LEADER:
            node.leader_id = server_id
        elif leader is not None and is_from_leader and leader.server.current_term == turn.term:
            node.leader_id = leader.server.server_id
        elif change or function == "on_start":
            node.leader_id = None
        self._shows_logs |= turn.shown is not None
        if change:
            node.report_action(*change)
        elif turn.shown:
            node.report_action("Look", "")
        self._labels.on_turn(server_id, turn)
        for kind, subject, value in turn.effects:
            if kind == "send":
                self._post(server, subject, self._labels.labelled(server_id, subject, turn.term, value))
                self._values[self._messages] = value
                self._values.pop(self._messages - 10_000, None)
            elif kind == "answer":
                number, result = value
                if future := self._answers.pop((subject, number), None):
                    future.set_result(result)
            elif kind == "save":
                server.disk = value
            elif value is None:
                self._timers[server_id].pop(subject, None)
            else:
                self._timers[server_id][subject] = self._now_s + _SLOWDOWN * value / 1000

    def _checked_turn(self, server_id: ServerId, now_ms: int, function: str, arguments: Sequence[Any]) -> NodeTurn:
        turn = self._program.call(server_id, now_ms, function, *arguments)
        for other in set(self._founders).difference(self._roster.alive):
            self._guarantees.forget(other)
        for violation in self._guarantees.violations(server_id, turn):
            raise Broken(Mistake(violation.symptom.rule, violation.facts))
        return turn

    async def log(self, server_id: ServerId, first: int, last: int) -> list[LogEntry]:
        self._roster.require(server_id, NodeState.RUNNING)
        if not self._shows_logs:
            raise SettingError("your node does not show its log: add on_inspect(), or `log` to its answers")
        server = self._nodes[server_id].server
        entries = enumerate(server.log, server.base_index + 1)
        return [_log_entry(index, entry) for index, entry in entries if first <= index <= last]

    async def _execute(self, args: Sequence[bytes], timeout_s: float, receipt: Receipt | None) -> bytes:
        """Send a command to the leader, and repeat it until the leader answers."""
        verb, *words = (word.decode(errors="surrogateescape") for word in args)
        if WORDS.get(verb.upper()) != len(args):
            return b"-ERR your node has only GET key, SET key value and APPEND key text\r\n"
        client = await self._idle_clients.get()
        self._numbers[client] += 1
        number = self._numbers[client]
        future = asyncio.get_running_loop().create_future()
        self._answers[client, number] = future
        try:
            async with asyncio.timeout(timeout_s):
                while not future.done():
                    if leader := self._current_leader():
                        self._request(leader.server, client, number, (verb.upper(), *words), receipt)
                    await asyncio.wait([future], timeout=RETRY_MS / 1000)
        except TimeoutError:
            reason = self._roster.describe_missing() or self._faults.description() or "your node has not answered"
            raise OutcomeUnknown(f"no answer in time: {reason}. The command may still take effect.") from None
        finally:
            self._answers.pop((client, number), None)
            self._idle_clients.put_nowait(client)
        result = future.result()
        if isinstance(result, str):
            return replies.OK if verb.upper() == "SET" else replies.bulk(result.encode(errors="surrogateescape"))
        return replies.NIL if result is None else replies.integer(result)

    def _request(self, leader: Server, client: str, number: int, words: Sequence[str], receipt: Receipt | None) -> None:
        """Pass a request to the leader. An entry that it appends in this turn is that of the request."""
        index = leader.last_index + 1
        self._run_turn(leader.server_id, "on_request", client, number, words)
        if receipt is not None and leader.last_index == index:
            receipt.on_entry(index, leader.current_term)

    async def add(
        self, server_id: ServerId | None = None, timeout_s: float = 10.0, *, learner: bool = False
    ) -> tuple[ServerId, Answer]:
        raise SettingError("the final step has no membership changes")

    async def _change(self, change: Callable[[set[ServerId]], set[ServerId]], timeout_s: float) -> Answer:
        return Answer(AnswerStatus.REFUSED, reason="the final step has no membership changes")


def _log_entry(index: int, entry: Entry) -> LogEntry:
    if entry.command == "no-op":
        return LogEntry(index, entry.term, "no-op", b"")
    words = entry.command.encode().split(b" ", 2)
    return LogEntry(index, entry.term, "command", codec.encode(words))
