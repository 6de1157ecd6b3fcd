"""A running cluster of nodes whose Raft is the student's. The prompt and the dashboard use it like any other cluster.

All nodes run in one loop, which advances a simulated clock in small steps: messages arrive, heartbeats are sent,
election timeouts elapse. On a busy machine this clock runs more slowly, so that delays do not cause elections.
"""

import asyncio
import time
from collections.abc import AsyncGenerator, Callable, Mapping, Sequence
from contextlib import suppress
from heapq import heappop, heappush
from pathlib import Path
from random import Random
from types import TracebackType
from typing import Any, Final, Self

from tfraft.adapters.network.link_faults import link_faults
from tfraft.client.sending.receipt import Receipt
from tfraft.client.waiting import timeout_of
from tfraft.clusters.cluster import Cluster, ClusterInfo, Member, NodeState
from tfraft.clusters.local.faults import FaultInjection, NetworkFaults
from tfraft.clusters.local.roster import Roster
from tfraft.core.base import Snapshot
from tfraft.core.configuration import Configuration, ServerId
from tfraft.core.requests import Answer, AnswerStatus, Consistency, MembershipChange, TransferLeadership
from tfraft.errors import OutcomeUnknown, Refused, SettingError, Unavailable
from tfraft.learn.course.live.node import Functions, StudentNode, TimedCommand, describe_entry
from tfraft.learn.course.server import LEADER, Entry, Message, OwnMessage, Server
from tfraft.learn.course.steps.observers import StepMaker, plain_indexes
from tfraft.learn.course.steps.world import VALUE_ERRORS, Sent, describe_value_error
from tfraft.learn.course.student import USES_WHAT_EXISTS, Broken, Mistake, Rule
from tfraft.node.reporting.status import Event, EventKind, LogEntry, NodeStatus, PeerStatus
from tfraft.store import codec, replies
from tfraft.trace.step import Network, OnStep, Step
from tfraft.trace.step_observers import StepObservers

TICK_S: Final = 0.02
TRAVEL_S: Final = 0.02
"""The time that a message needs without faults."""
HEARTBEAT_S: Final = 0.25
ELECTION_TIMEOUT_S: Final = 1.0
"""The minimum election timeout. Each timeout is random, and at most twice as long."""

SAME_ENTRIES: Final = Rule("Servers apply the same entry at the same index.", "§3.6")
_MAX_REMEMBERED: Final = 1_000
"""The number of applied entries that are kept to check that all nodes apply the same ones."""
_EVENTS: Final = {
    "BecomeLeader": EventKind.LEADER,
    "Restart": EventKind.STARTED,
    "Snapshot": EventKind.SNAPSHOT,
    "StepDown": EventKind.FOLLOWER,
    "Timeout": EventKind.CANDIDATE,
}
"""The actions that are also reported as events of the cluster."""


class StudentCluster(FaultInjection, Cluster):
    """A cluster of `nodes` nodes that run a student's functions. `files` has the file of each step by its name.

    If the code of a node breaks a rule, raises or does not end, the node has failed, and its `detail` has the reason.
    Raises SettingError if a file cannot be loaded."""

    def __init__(self, files: Mapping[str, Path], nodes: int = 3, rng: Random | None = None) -> None:
        try:
            self._functions = Functions(files)
        except Broken as broken:
            raise SettingError(explain_broken_code(broken)) from broken
        self._rng = rng or Random()
        self._faults = NetworkFaults()
        self._roster = Roster(on_leader=lambda _: None, on_stopped=lambda _: None)
        self._roster.prefix = "s"
        self._audience = StepObservers(self._watch_nodes)
        self._steps = StepMaker(describe_entry)
        self._founders = tuple(f"s{number}" for number in range(1, nodes + 1))
        self._nodes: dict[ServerId, StudentNode] = {}
        self._pace = 1.0
        self._now_s = 0.0
        self._in_flight: list[tuple[float, int, Sent]] = []
        """A heap of messages, each with its arrival time and its number."""
        self._messages = 0
        self._timeouts_s: dict[ServerId, float] = {}
        self._heartbeat_at_s = 0.0
        self._heard_at_s: dict[ServerId, float] = {}
        """For each node: when a message from it last arrived at any other node."""
        self._waiting: dict[int, list[tuple[int, asyncio.Future[bytes | None]]]] = {}
        """For each index, the waiting requests: the term of the entry, and a future for the reply. The result is None
        if another entry is committed at this index."""
        self._applied: dict[int, Entry] = {}
        self._task: asyncio.Task[None] | None = None

    async def __aenter__(self) -> Self:
        for server_id in self._founders:
            self._add_node(server_id)
        self._task = asyncio.create_task(self._run())
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        if self._task is not None:
            self._task.cancel()
            with suppress(asyncio.CancelledError):
                await self._task

    # --- Time and messages ---

    async def _run(self) -> None:
        while True:
            await asyncio.sleep(TICK_S)
            self.pass_time(TICK_S * self._pace)

    def pass_time(self, seconds: float) -> None:
        """Advance the clock: deliver messages, and let timers elapse."""
        self._now_s += seconds
        while self._in_flight and self._in_flight[0][0] <= self._now_s:
            _, number, sent = heappop(self._in_flight)
            state = self._roster.require(sent.target).state if sent.target in self._roster else NodeState.STOPPED
            if state is NodeState.PAUSED:
                heappush(self._in_flight, (self._now_s + TICK_S, number, sent))
            elif state is NodeState.RUNNING:
                self._heard_at_s[sent.source] = self._now_s
                self._deliver(sent)
        self._run_timers()

    def _deliver(self, sent: Sent) -> None:
        self._call(sent.target, StudentNode.receive, sent)

    def _run_timers(self) -> None:
        if self._heartbeat_at_s <= self._now_s:
            self._heartbeat_at_s = self._now_s + HEARTBEAT_S
            for server_id in self._roster.running:
                self._call(server_id, StudentNode.send_entries)
        for server_id in self._roster.running:
            if self._nodes[server_id].has_contact:
                self._restart_election_timer(server_id)
            elif self._timeouts_s[server_id] <= self._now_s:
                self._restart_election_timer(server_id)
                self._call(server_id, StudentNode.time_out)

    def _restart_election_timer(self, server_id: ServerId) -> None:
        """Restart the election timeout of a node."""
        self._nodes[server_id].has_contact = False
        self._timeouts_s[server_id] = self._now_s + ELECTION_TIMEOUT_S * (1 + self._rng.random())

    def _call(self, server_id: ServerId, method: Callable[..., Any], *arguments: Any) -> Any:
        """Call a method of a node. If the student's code breaks a rule, mark the node as failed."""
        try:
            return method(self._nodes[server_id], *arguments)
        except Broken as broken:
            failure = broken
        except VALUE_ERRORS as error:
            failure = Broken(Mistake(USES_WHAT_EXISTS, describe_value_error(error)))
        self._roster.set_state(server_id, NodeState.FAILED, explain_broken_code(failure))
        return None

    def _post(self, source: Server, target: ServerId, message: Message) -> None:
        self._messages += 1
        sent = Sent(self._messages, source.server_id, target, message)
        kind = "Send" if isinstance(message, OwnMessage) else type(message).__name__
        action = "Reply" if "Reply" in kind else kind
        self._on_action(action, self._nodes[source.server_id].view, "", "", sent)
        network = self.network
        faults = link_faults(network, source.server_id, target)
        delay_s = TRAVEL_S + faults.delay_s + network.amount("slow-disk", source.server_id)
        for _ in range(faults.copies(self._rng)):
            heappush(self._in_flight, (self._now_s + delay_s, sent.number, sent))

    # --- Commands ---

    async def execute(
        self,
        args: Sequence[bytes],
        timeout_s: float = 10.0,
        consistency: Consistency = Consistency.LINEARIZABLE,
        max_staleness_s: float = 0.0,
    ) -> bytes:
        """Run a command of the store. Reads go through the log, too, so all are linearizable."""
        return await self._execute(args, timeout_s, None)

    async def execute_with_receipt(
        self, args: Sequence[bytes], receipt: Receipt, consistency: Consistency, max_staleness_s: float
    ) -> bytes:
        return await self._execute(args, 10.0, receipt)

    async def _execute(self, args: Sequence[bytes], timeout_s: float, receipt: Receipt | None) -> bytes:
        command = TimedCommand(time.time_ns() // 1_000_000, args).encode()
        reply = await self._replicate(lambda leader: leader.write(command), timeout_s, receipt)
        assert reply is not None
        if reply == replies.NIL and timeout_of(list(args)) is not None:
            return replies.error(b"ERR there is no item, and commands do not wait in the cluster of the course")
        return reply

    async def _replicate(
        self, append: Callable[[StudentNode], int | None], timeout_s: float, receipt: Receipt | None = None
    ) -> bytes | None:
        """Append an entry on the leader, and return its reply once it is applied. Retries if another entry replaces it.

        Returns None if the student's code has refused it."""
        is_sent = False
        try:
            async with asyncio.timeout(timeout_s):
                while True:
                    leader = self._current_leader()
                    if leader is None:
                        await asyncio.sleep(TICK_S)
                        continue
                    index = self._call(leader.server.server_id, append)
                    if index is None:
                        member = self._roster.require(leader.server.server_id)
                        if member.state is NodeState.FAILED:  # The next leader would probably fail, too.
                            raise OutcomeUnknown(f"{member.server_id} has failed. {member.detail}")
                        return None
                    is_sent = True
                    if receipt is not None:
                        receipt.answered_index = index
                        receipt.on_entry(index, leader.server.current_term)
                    future: asyncio.Future[bytes | None] = asyncio.get_running_loop().create_future()
                    self._waiting.setdefault(index, []).append((leader.server.current_term, future))
                    if (reply := await future) is not None:
                        return reply
        except TimeoutError:
            reason = self._roster.describe_missing() or self._faults.description() or "there is no leader"
            if is_sent:
                raise OutcomeUnknown(f"no answer in time: {reason}. The command may still take effect.") from None
            raise Refused(f"it was not executed: {reason}") from None

    def _current_leader(self) -> StudentNode | None:
        nodes = [self._nodes[server_id] for server_id in self._roster.running]
        leaders = [node for node in nodes if node.server.role == LEADER]
        return max(leaders, key=lambda node: node.server.current_term, default=None)

    def _on_applied(self, index: int, entry: Entry, reply: bytes) -> None:
        first = self._applied.setdefault(index, entry)
        self._applied.pop(index - _MAX_REMEMBERED, None)
        if (first.term, first.command) != (entry.term, entry.command):
            facts = f"entry {index} is “{describe_entry(entry)}” here, and “{describe_entry(first)}” on another server"
            raise Broken(Mistake(SAME_ENTRIES, facts))
        for term, future in self._waiting.pop(index, ()):
            if not future.done():
                future.set_result(reply if term == entry.term else None)

    # --- Members ---

    @property
    def info(self) -> ClusterInfo:
        lacks = ("update", "transfer", "snapshot", "backup", "execute")
        return ClusterInfo("memory", None, has_slow_motion=True, lacks=lacks)

    @property
    def members(self) -> Sequence[Member]:
        return self._roster.members

    @property
    def leader(self) -> tuple[ServerId, int] | None:
        return self._roster.leader

    async def status(self, server_id: ServerId) -> NodeStatus | None:
        if self._roster.require(server_id).state is not NodeState.RUNNING:
            return None
        node = self._nodes[server_id]
        server = node.server
        heard_s = {peer: self._now_s - at_s for peer, at_s in self._heard_at_s.items() if peer != server_id}
        peers = [
            PeerStatus(peer, plain_indexes(server.match_index).get(peer, 0), next_index, 0, heard_s.get(peer))
            for peer, next_index in plain_indexes(server.next_index).items()
        ]
        return NodeStatus(
            server_id=server_id,
            role=server.role,
            current_term=server.current_term,
            voted_for=server.voted_for,
            leader_id=node.leader_id,
            first_index=node.base_index + 1,
            last_index=server.last_index,
            commit_index=server.commit_index,
            last_applied=server.commit_index,
            voters={voter: voter for voter in server.servers},
            peers=peers if server.role == LEADER else [],
            snapshot_index=node.base_index,
            heard_s=heard_s,
            election_timeout_s=ELECTION_TIMEOUT_S,
            heartbeat_interval_s=HEARTBEAT_S,
        )

    async def log(self, server_id: ServerId, first: int, last: int) -> list[LogEntry]:
        self._roster.require(server_id, NodeState.RUNNING)
        node = self._nodes[server_id]
        first = max(first, node.base_index + 1)
        return [_log_entry(index, entry) for index, entry in enumerate(node.server.log[first - 1 : last], first)]

    def _add_node(self, server_id: ServerId) -> None:
        self._roster.enter(server_id, server_id)
        self._nodes[server_id] = StudentNode(
            server_id, self._founders, self._functions, self._post, self._on_applied, self._on_action
        )
        self._start_node(server_id)

    def _start_node(self, server_id: ServerId) -> None:
        self._roster.set_state(server_id, NodeState.RUNNING)
        self._boot(server_id)

    def _boot(self, server_id: ServerId) -> None:
        self._restart_election_timer(server_id)
        self._call(server_id, StudentNode.restart)

    async def start_node(self, server_id: ServerId) -> None:
        self._roster.require(server_id, NodeState.STOPPED, NodeState.KILLED, NodeState.FAILED)
        self._start_node(server_id)

    async def stop_node(self, server_id: ServerId) -> None:
        self._roster.require(server_id, NodeState.RUNNING, NodeState.PAUSED)
        self._roster.set_state(server_id, NodeState.STOPPED)

    async def kill_node(self, server_id: ServerId) -> None:
        self._roster.require(server_id, NodeState.RUNNING, NodeState.PAUSED)
        self._roster.set_state(server_id, NodeState.KILLED)

    async def pause_node(self, server_id: ServerId) -> None:
        self._roster.require(server_id, NodeState.RUNNING)
        self._roster.set_state(server_id, NodeState.PAUSED)
        self._trace_action("Pause", f"{server_id} is paused", server_id, paused=True)

    async def resume_node(self, server_id: ServerId) -> None:
        self._roster.require(server_id, NodeState.PAUSED)
        self._roster.set_state(server_id, NodeState.RUNNING)
        self._trace_action("Resume", f"{server_id} continues", server_id, paused=False)

    async def add(
        self, server_id: ServerId | None = None, timeout_s: float = 10.0, *, learner: bool = False
    ) -> tuple[ServerId, Answer]:
        if learner:
            raise SettingError("the course has no learners")
        server_id = server_id or self._roster.next_name()
        if server_id not in self._roster:
            self._add_node(server_id)
        answer = await self._change(lambda servers: servers | {server_id}, timeout_s)
        if answer.status is not AnswerStatus.OK:
            self._remove_node(server_id)
        return server_id, answer

    async def remove(self, server_id: ServerId, timeout_s: float = 10.0) -> Answer:
        self._roster.require(server_id)
        answer = await self._change(lambda servers: servers - {server_id}, timeout_s)
        if answer.status is AnswerStatus.OK:
            self._remove_node(server_id)
        return answer

    async def change(self, voters: Sequence[ServerId], timeout_s: float = 10.0) -> Answer:
        for server_id in voters:
            self._roster.require(server_id)
        return await self._change(lambda _: set(voters), timeout_s)

    async def _change(self, change: Callable[[set[ServerId]], set[ServerId]], timeout_s: float) -> Answer:
        reply = await self._replicate(lambda leader: leader.change(change(set(leader.server.servers))), timeout_s)
        if reply is None:
            return Answer(AnswerStatus.REFUSED, reason="your may_change() has returned False")
        return Answer(AnswerStatus.OK)

    def _remove_node(self, server_id: ServerId) -> None:
        if server_id in self._roster.alive:
            self._roster.set_state(server_id, NodeState.STOPPED)
        self._roster.remove(server_id)
        del self._nodes[server_id]
        self._faults.forget(server_id)

    async def ask(self, request: MembershipChange | TransferLeadership, timeout_s: float = 10.0) -> Answer:
        return Answer(AnswerStatus.REFUSED, reason="the course does not have that")

    async def take_snapshot(self, server_id: ServerId) -> Snapshot:
        raise SettingError("the nodes of the course take snapshots by themselves, every 20 entries")

    def backup(self, server_id: ServerId) -> AsyncGenerator[Snapshot | bytes]:
        raise Unavailable("the course has no backups")

    # --- Faults and observers ---

    @property
    def pace(self) -> float:
        return self._pace

    async def set_pace(self, rate: float) -> None:
        self._pace = rate

    @property
    def network(self) -> Network:
        return self._faults.view()

    async def _break_links(self) -> None:
        """No effect: the faults are checked for each message."""

    def _trace_action(self, action: str, text: str, server_id: ServerId | None = None, **changes: bool) -> None:
        if self._audience.on_step is not None:
            self._audience.on_step(Step(time.time(), action, server_id, changes, text=text, network=self.network))

    def watch(self, on_step: OnStep) -> Callable[[], None]:
        return self._audience.add(on_step)

    def observe(self, on_event: Callable[[Event], None]) -> None:
        self._roster.observe(on_event)

    def _watch_nodes(self, on_step: OnStep | None) -> None:
        if on_step is not None:
            for server_id in self._roster.alive:
                self._report_state(self._nodes[server_id].view)

    def _report_state(self, server: Server) -> None:
        """Report the complete state of a node."""
        self._steps.forget(server.server_id)
        if self._audience.on_step is not None:
            self._audience.on_step(self._steps.step(time.time(), "Look", server, "", "", None))

    def _on_action(self, action: str, server: Server, text: str, section: str, message: Sent | None) -> None:
        if action in _EVENTS:
            event = Event(time.time(), server.server_id, _EVENTS[action], server.current_term, text, section)
            self._roster.on_event(event)
        if action in ("Restart", "Snapshot"):  # These are events already, so the trace needs no second step.
            self._report_state(server)
        elif self._audience.on_step is not None:
            self._audience.on_step(self._steps.step(time.time(), action, server, text, section, message))


def explain_broken_code(broken: Broken) -> str:
    """What is wrong with the student's code, in one line."""
    mistake = broken.mistake
    return f"{mistake.rule.text} Your code: {mistake.facts_with_line}"


def _log_entry(index: int, entry: Entry) -> LogEntry:
    command = TimedCommand.decode(entry.command)
    if command is not None:
        return LogEntry(index, entry.term, "command", codec.encode(list(command.words)))
    if entry.servers is not None:
        configuration = Configuration.of({server: server for server in entry.servers})
        return LogEntry(index, entry.term, "configuration", configuration.encode())
    return LogEntry(index, entry.term, "no-op", b"")
