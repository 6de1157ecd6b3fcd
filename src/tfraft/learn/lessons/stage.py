"""Plays a bug of the museum on to its harm, and records that for a lesson.

The simulator stops at the first broken rule, long before a client would notice anything. On a stage its checks are
silent, and a story checks instead that each of its sentences is true when it is shown. The trace has three additions:
the `data` in the state of a server, steps with a `client` that sends a request or gets its answer, and a `promise`.
"""

import json
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from io import StringIO
from typing import Any, Final
from unittest.mock import patch

from tfraft.core.configuration import ServerId
from tfraft.core.requests import Answer, AnswerStatus, ClientQuery, ClientRequest, NodeRequest
from tfraft.core.state import Role
from tfraft.learn.lessons.cluster import data_of
from tfraft.learn.museum.script import BugScript, quiet_plan
from tfraft.learn.museum.scripted_cluster import ScriptedCluster, ScriptedRequest
from tfraft.store import codec
from tfraft.store.replies import parse
from tfraft.testing.simulator.checks.assumption_checker import AssumptionChecker
from tfraft.testing.simulator.checks.message_checker import MessageChecker
from tfraft.testing.simulator.checks.oracle import Oracle
from tfraft.testing.simulator.checks.request_checker import RequestChecker
from tfraft.testing.simulator.simulated_host import SimulatedHost
from tfraft.testing.simulator.state_machine_checker import StateMachineChecker
from tfraft.testing.simulator.trace import Trace

_CHECKS: Final = (
    (Oracle, "observe"),
    (Oracle, "started"),
    (Oracle, "before_write"),
    (AssumptionChecker, "observe"),
    (MessageChecker, "check_sent"),
    (MessageChecker, "check_received"),
    (StateMachineChecker, "check"),
    (RequestChecker, "_check_answer"),
    (RequestChecker, "_check_refused"),
)


class UntrueError(Exception):
    """A sentence of a story is not true in the run."""


class _DataTrace(Trace):
    """Calls `after_event` with the server of each event."""

    after_event: Callable[[ServerId], None] = staticmethod(lambda server: None)

    def event(self, time: float, server: ServerId, kind: str, term: int, last_index: int, commit_index: int) -> None:
        super().event(time, server, kind, term, last_index, commit_index)
        self.after_event(server)


class Stage(ScriptedCluster):
    """A scripted cluster with one client, whose only captions are those of `say` and `harm`."""

    def __init__(self, script: BugScript, file: StringIO) -> None:
        self._file = file
        self._data: dict[ServerId, list[str]] = {}
        self._latest: ScriptedRequest | None = None
        trace = _DataTrace(file, "museum", "with the bug")
        super().__init__(quiet_plan(script), [], trace)
        trace.after_event = self._note_data

    def say(self, sentence: str, is_true: object) -> None:
        """Stop here with a sentence for the reader."""
        self._add_sentence("Tell", sentence, is_true)

    def promise(self, text: str, outcome: str, *, index: int = 0, term: int = 0) -> None:
        """From here on, show the promise that the harm will break; `outcome` replaces it then, and says what happened.

        The logs mark the committed entry, if given."""
        rafts = map(self.raft, self.leaders())
        if index and not any(raft.commit_index >= index and raft.log.term_at(index) == term for raft in rafts):
            raise UntrueError(text)
        self._add("Promise", promise={"text": text, "outcome": outcome, "index": index, "term": term})

    def harm(self, sentence: str, is_true: object) -> None:
        """End with the sentence that names the harm."""
        self._add_sentence("Violation", sentence, is_true)

    def data(self, server: ServerId) -> str:
        """The data of a server, such as `a = 1`."""
        return ", ".join(self._data.get(server, ()))

    def terms(self, server: ServerId) -> list[int]:
        """The term of each entry in the log of a running server."""
        log = self.raft(server).log
        return [log.term_at(index) for index in range(log.base_index + 1, log.last_index + 1)]

    def leaders(self) -> dict[ServerId, int]:
        """The servers that consider themselves leaders, with their terms."""
        running = (host.raft for host in self.world.hosts.values() if host.running)
        return {raft.server_id: raft.current_term for raft in running if raft.role is Role.LEADER}

    def send(self, server: ServerId, text: str, request: NodeRequest | None = None) -> ScriptedRequest:
        """Let the client send a command, or `request`, which `text` then describes."""
        command = codec.encode(text.encode().split())
        sent = ScriptedRequest()
        self._latest = sent
        request = request or (ClientQuery(command) if text.startswith("GET") else ClientRequest(command))

        def on_answer(answer: Answer) -> None:
            sent.answer = answer
            # A late answer to an earlier request would replace the one that the story is about.
            if sent is self._latest and answer.status is not AnswerStatus.TIMEOUT:
                self._add("Client", client={"server": server, "request": text, "answer": _shown(answer)})

        self._add("Client", client={"server": server, "request": text, "answer": None})
        self._sender().send(server, request, on_answer)
        return sent

    def ask(self, server: ServerId, text: str, request: NodeRequest | None = None) -> str:
        """Like `send`, but wait for the answer, and return it as the reader sees it."""
        sent = self.send(server, text, request)
        self.run_until(lambda: sent.answer is not None, f"{text} is answered")
        assert sent.answer is not None
        return _shown(sent.answer)

    def tell(self, text: str) -> None:
        """Leave out the captions of scripts."""

    def _set_election_timeout(self, host: SimulatedHost, number: int) -> None:
        """Also report the new timer. Otherwise its ring would run out, and no election would follow."""
        super()._set_election_timeout(host, number)
        if host.raft.role is not Role.LEADER:
            timeout_at = self.world.loop.now + host.raft.election_deadline - host.raft.now
            self._add("Timer", node=host.server_id, state={"timeout_at": round(timeout_at, 3)})

    def _add_sentence(self, action: str, sentence: str, is_true: object) -> None:
        if not is_true:
            raise UntrueError(sentence)
        self.world.trace.note(self.world.loop.now, sentence, action)

    def _note_data(self, server: ServerId) -> None:
        host = self.world.hosts[server]
        if host.running and (lines := data_of(host._machine.store)) != self._data.get(server, []):
            self._data[server] = lines
            self._add("Data", node=server, state={"data": lines})

    def _add(self, action: str, **fields: object) -> None:
        self._file.write(json.dumps({"t": round(self.world.loop.now, 6), "action": action, **fields}) + "\n")


def record_story(story: BugScript) -> str:
    """The trace of a story, whose actions take a `Stage`. Raises UntrueError, or Violation if it waits in vain."""
    file = StringIO()
    with _silent_checks():
        story.actions(Stage(story, file))
    return file.getvalue()


def _shown(answer: Answer) -> str:
    if answer.status is AnswerStatus.NOT_LEADER:
        return "refused"
    if answer.status is not AnswerStatus.OK:
        return answer.status.name.lower().replace("_", " ")
    reply = parse(answer.response) if answer.response else "OK"
    if reply is None:
        return "(nil)"
    return reply.decode() if isinstance(reply, bytes) else str(getattr(reply, "text", reply))


@contextmanager
def _silent_checks() -> Iterator[None]:
    def silent(check: Callable[..., None]) -> Callable[..., None]:
        def call(*args: Any) -> None:
            with suppress(AssertionError):
                check(*args)

        return call

    with ExitStack() as patches:
        for owner, name in _CHECKS:
            patches.enter_context(patch.object(owner, name, silent(getattr(owner, name))))
        yield
