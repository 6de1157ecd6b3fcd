"""Property: the leader's record of a follower's progress is correct, with any faults of the network."""

from hypothesis import settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, invariant, precondition, rule

from tests.support.systems import takes_long
from tfraft.core.config import RaftConfig
from tfraft.core.progress import Progress

LAST_INDEX = 12
CONFIG = RaftConfig(max_inflight=3, max_inflight_bytes=6)
"""In this test an entry has one byte, and a message up to four entries."""


class ProgressAgainstFollower(RuleBasedStateMachine):
    """A follower whose log is represented by its length, and a network that loses, duplicates and reorders messages.

    Each request is (prev, last), each reply (accepted, prev, index). A rejection names the first index that the
    follower lacks. The follower's log agrees with the leader's through `stored`, and never shrinks."""

    def __init__(self) -> None:
        super().__init__()
        self.progress = Progress(next_index=LAST_INDEX + 1, heard_at=0.0)
        self.stored = 0
        self.requests: list[tuple[int, int]] = []
        self.answers: list[tuple[bool, int, int]] = []
        self.best_match = 0

    @rule(size=st.integers(1, 4))
    def send(self, size: int) -> None:
        """Send entries, if there are any and the window allows it."""
        progress = self.progress
        if progress.next_index <= LAST_INDEX and progress.may_send(CONFIG):
            last = min(progress.next_index + size - 1, LAST_INDEX)
            self.requests.append((progress.next_index - 1, last))
            progress.record_sent(last, last - progress.next_index + 1)

    @rule()
    def heartbeat(self) -> None:
        """Send a heartbeat without entries."""
        self.progress.probe_again()
        self.requests.append((self.progress.next_index - 1, self.progress.next_index - 1))

    @precondition(lambda self: self.requests)
    @rule(pick=st.integers(0, 1_000), keep=st.booleans())
    def arrive(self, pick: int, keep: bool) -> None:
        """Deliver any request; it may be delivered again."""
        prev, last = self.requests[pick % len(self.requests)]
        if not keep:
            self.requests.remove((prev, last))
        if prev <= self.stored:
            self.stored = max(self.stored, last)
            self.answers.append((True, prev, last))
        else:
            self.answers.append((False, prev, self.stored + 1))

    @precondition(lambda self: self.answers)
    @rule(pick=st.integers(0, 1_000), keep=st.booleans())
    def answer(self, pick: int, keep: bool) -> None:
        """Deliver any reply; it may be delivered again."""
        accepted, prev, index = self.answers[pick % len(self.answers)]
        if not keep:
            self.answers.remove((accepted, prev, index))
        if accepted:
            self.progress.record_success(index)
        else:
            self.progress.record_rejection(prev, index)

    @precondition(lambda self: self.requests or self.answers)
    @rule()
    def lose_everything(self) -> None:
        """Lose all messages in transit."""
        self.requests.clear()
        self.answers.clear()

    @invariant()
    def match_index_never_exceeds_the_stored_entries(self) -> None:
        """§3.5: matchIndex is known to be replicated; and it never decreases."""
        assert self.best_match <= self.progress.match_index <= self.stored
        self.best_match = self.progress.match_index

    @invariant()
    def next_index_is_between_match_index_and_the_end_of_the_log(self) -> None:
        """nextIndex stays above matchIndex, at least 1, at most one past the leader's last entry."""
        assert self.progress.match_index + 1 <= self.progress.next_index <= LAST_INDEX + 1

    @invariant()
    def requests_in_flight_respect_the_window(self) -> None:
        """§10.2.2: the number of requests is limited, and all of them are after matchIndex."""
        inflight = [last for last, _ in self.progress.inflight]
        assert len(inflight) <= CONFIG.max_inflight
        assert self.progress.inflight_bytes == sum(size for _, size in self.progress.inflight)
        assert self.progress.inflight_bytes < CONFIG.max_inflight_bytes + 4, "the last request may exceed the limit"
        assert inflight == sorted(inflight)
        assert all(self.progress.match_index < last < self.progress.next_index for last in inflight)

    @invariant()
    def a_probe_is_the_only_request_in_flight(self) -> None:
        """While probing there is at most one request, and no pipelining."""
        assert not (self.progress.probing and self.progress.inflight)
        assert self.progress.probing or not self.progress.awaiting_probe

    def teardown(self) -> None:
        """Once the network works again, a few heartbeats replicate all entries."""
        self.requests.clear()
        self.answers.clear()
        for _ in range(2 * LAST_INDEX):
            self.heartbeat()
            self.send(1)
            while self.requests or self.answers:
                while self.requests:
                    self.arrive(0, False)
                while self.answers:
                    self.answer(0, False)
                self.send(4)
        assert self.progress.match_index == self.stored == LAST_INDEX


TestProgressAgainstFollower = takes_long(ProgressAgainstFollower.TestCase)
TestProgressAgainstFollower.settings = settings(stateful_step_count=40)
