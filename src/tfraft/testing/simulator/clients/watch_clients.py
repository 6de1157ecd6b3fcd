"""A client that watches two counters, and checks that it gets each change once and in order.

Its writes increment both counters in one transaction. So whichever writes take effect, the sequence of changes is known
in advance: the first counter becomes 1, the second becomes 1 and ends the transaction, the first becomes 2, and so on.
"""

from typing import Final

from tfraft.client.changes import ChangeKind, KeyChange
from tfraft.client.watch_position import WatchPosition
from tfraft.core.requests import Answer, AnswerStatus, ClientQuery, ClientRequest, Consistency
from tfraft.store import codec
from tfraft.store.transactions import transaction
from tfraft.testing.simulator.bare_world import BareWorld
from tfraft.testing.simulator.clients.request_sender import RequestSender
from tfraft.testing.simulator.random_streams import pick, uniform
from tfraft.testing.simulator.violation import Violation

_COUNTERS: Final = (b"watched:z", b"watched:a")
INCREMENT: Final = ClientRequest(codec.encode(transaction([], [codec.encode([b"INCR", key]) for key in _COUNTERS])))
_IN_ORDER: Final = "a watch reports each change once and in order"
_NO_GAPS: Final = "a watch misses no change"
_WAIT_S: Final = 0.3


class CounterWatch:
    """The position of a watch, and what it has seen."""

    def __init__(self) -> None:
        self._position = WatchPosition(b"watched:*", 0, initial=False)
        self._revision = 0
        self.seen = 0
        """The number of changes so far, including those that a reset has replaced."""

    def poll(self, consistency: Consistency = Consistency.LINEARIZABLE) -> ClientQuery:
        """The next poll."""
        return ClientQuery(self._position.poll(_WAIT_S), consistency)

    def check(self, answer: Answer | None) -> None:
        """Continue with the answer to the last poll. Raises Violation if its changes are not the next ones."""
        if answer is not None and answer.status is AnswerStatus.OK:
            changes = self._position.read(answer.response)
            revisions = [self._revision, *(change.revision for change in changes)]
            if revisions != sorted(revisions):
                raise Violation(_IN_ORDER, f"the revisions arrive in the order {', '.join(map(str, revisions))}")
            self._revision = revisions[-1]
            for change in changes:
                self._check_change(change)

    def _check_change(self, change: KeyChange) -> None:
        if change.kind is ChangeKind.RESET:
            first = int(change.contents.get(_COUNTERS[0], 0))
            second = int(change.contents.get(_COUNTERS[1], 0))
            if first != second or first + second < self.seen:
                raise Violation("a reset has the current contents", f"{change.contents} after {self.seen} changes")
            self.seen = first + second
            return
        position = _COUNTERS.index(change.key)
        # The changes are numbered from 1, and alternate between the two counters.
        number = 2 * (int(change.value) - 1) + position + 1
        if number != self.seen + 1 or change.is_last != (position == 1):
            facts = f"change {number} of the watched keys follows change {self.seen}, at revision {change.revision}"
            raise Violation(_NO_GAPS if number > self.seen + 1 else _IN_ORDER, facts)
        self.seen = number


class WatchClient:
    """Writes and polls at the same time, at changing servers. Now and then it takes a long break from polling."""

    def __init__(self, world: BareWorld, name: str) -> None:
        self.watch = CounterWatch()
        self._sender = RequestSender(world, name, timeout_s=1.0)
        self._loop = world.loop
        self._servers = world.known_servers
        self._draw = world.streams.stream("watch", name)
        self._acknowledged = 0
        self._is_stopped = False
        self._break_ends_at = 0.0
        self._leader = ""
        self._write()
        self._poll()

    def stop(self) -> None:
        """Write no more, and poll only until all acknowledged writes were reported."""
        self._is_stopped = True

    def what_is_missing(self) -> str:
        """Why the watch is not complete yet; an empty string if it is."""
        is_complete = self.watch.seen >= 2 * self._acknowledged
        return "" if is_complete else f"a watch has {self.watch.seen} of {2 * self._acknowledged} changes"

    def _write(self) -> None:
        def on_answer(answer: Answer) -> None:
            if answer.status is AnswerStatus.OK and answer.response.startswith(b"*"):
                self._acknowledged += 1
            if answer.status is not AnswerStatus.OK:
                self._leader = answer.leader_hint
            self._loop.call_later(uniform(self._draw, 0.0, 0.2), self._write)

        if not self._is_stopped:
            self._sender.send(self._leader or pick(self._draw, self._servers()), INCREMENT, on_answer)

    def _poll(self) -> None:
        def on_answer(answer: Answer) -> None:
            self.watch.check(answer)
            if self._draw() < 0.02:
                self._break_ends_at = self._loop.now + uniform(self._draw, 0.0, 10.0)
            self._loop.call_later(uniform(self._draw, 0.0, 0.05), self._poll)

        if self._is_stopped:
            is_idle = not self.what_is_missing()
        else:
            is_idle = self._loop.now < self._break_ends_at
        if is_idle:
            self._loop.call_later(_WAIT_S, self._poll)
            return
        consistency = pick(self._draw, (Consistency.LINEARIZABLE, Consistency.FOLLOWER))
        leader = self._leader if consistency is Consistency.LINEARIZABLE else ""
        self._sender.send(leader or pick(self._draw, self._servers()), self.watch.poll(consistency), on_answer)
