"""Redis clients that put jobs into queues, and take them with blocking commands.

No job may be lost, except one whose client has disconnected at the wrong moment. A job may be taken twice only if the
server of the first client ended soon after the reply, as it could not confirm the delivery
(see `store.commands.waiting`). A
client that waits must not time out while there is a job for it.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Final

from tfraft.store import replies
from tfraft.testing.judge.history import Words
from tfraft.testing.simulator.clients.redis_clients import RedisClient
from tfraft.testing.simulator.random_streams import about, pick
from tfraft.testing.simulator.simulated_host import SimulatedHost
from tfraft.testing.simulator.violation import Violation

QUEUES: Final = (b"queue 1", b"queue 2")
TIMEOUTS: Final = (b"0.2", b"1", b"3")
MAX_PUSH: Final = 2
PUSH_PROBABILITY: Final = 0.3
"""The probability that a client adds jobs instead of taking one. It is low, so that clients often have to wait."""
CONFIRMS_WITHIN_S: Final = 4.5
"""How long a server may take to confirm a delivery, for example while there is no leader."""
DISCONNECT_PROBABILITY: Final = 0.1
"""The probability that a client disconnects while it waits, and also that it then changes to another server."""


@dataclass(slots=True)
class Job:
    """A job: when its client got the reply that it was added, and when the command that took it was sent.

    `added_at` is infinite if there was no reply, and `taken_at` if it was not taken."""

    queue: bytes
    added_at: float = float("inf")
    taken_at: float = float("inf")


@dataclass(slots=True)
class Jobs:
    """All jobs, and what their clients know about them."""

    by_name: dict[bytes, Job] = field(default_factory=dict)
    unanswered: list[float] = field(default_factory=list)
    """When commands were sent that may have taken a job, and whose client does not know."""
    unconfirmed: set[bytes] = field(default_factory=set)
    """Jobs whose delivery the server may not have confirmed, so that they may be in their queue again."""
    timeouts: list[tuple[float, float]] = field(default_factory=list)
    """When commands were sent and their timeouts received, for commands that wait for all queues."""

    def take(self, job: bytes, sent_at: float) -> None:
        """Record that a client got this job."""
        if job not in self.by_name:
            raise Violation("only jobs are taken that were added", f"{job!r} was never added")
        if self.by_name[job].taken_at < float("inf") and job not in self.unconfirmed:
            raise Violation("a job is taken once", f"{job!r} was taken twice")
        self.by_name[job].taken_at = sent_at

    def check(self, left: Sequence[bytes]) -> None:
        """Raise Violation if jobs were lost, or clients had to wait for no reason.

        `left` contains the jobs that are still in the queues."""
        if repeated := len(left) - len(set(left)):
            raise Violation("a job is added once", f"{repeated} jobs are in the queues several times")
        for name in left:
            if self.by_name[name].taken_at < float("inf") and name not in self.unconfirmed:
                raise Violation("a job is taken once", f"{name!r} was taken, and is in its queue again")
        added = {name for name, job in self.by_name.items() if job.added_at < float("inf")}
        lost = [name for name in added.difference(left) if self.by_name[name].taken_at == float("inf")]
        if len(lost) > len(self.unanswered):
            raise Violation("no job is lost", f"{sorted(lost)} are, but only {len(self.unanswered)} replies")
        for sent_at, ended_at in self.timeouts:
            there = [name for name in added.difference(lost) if self._was_there(name, sent_at, ended_at)]
            # A job that was taken for a client that has disconnected is put back later.
            if len(there) > sum(at < ended_at for at in self.unanswered):
                raise Violation("a client does not wait while there is a job", f"{there} were at {sent_at:.3f} s")

    def _was_there(self, name: bytes, sent_at: float, ended_at: float) -> bool:
        job = self.by_name[name]
        return job.added_at < sent_at and job.taken_at > ended_at


class QueueClient(RedisClient):
    """A client that adds jobs, or waits for them. `jobs` must be set before its first request."""

    jobs: Jobs

    def _next(self) -> None:
        if self._stopped:
            return
        self._requests += 1
        if self._protocol is None or self._draw() < DISCONNECT_PROBABILITY:
            self._connect()
        elif self._draw() < PUSH_PROBABILITY:
            self._add()
        else:
            self._wait()

    def _add(self) -> None:
        names = [self._value(place) for place in range(1 + int(self._draw() * MAX_PUSH))]
        queue = pick(self._draw, QUEUES)
        self.jobs.by_name.update((name, Job(queue)) for name in names)

        def on_reply(received: list[bytes]) -> None:
            if isinstance(replies.parse(received[0]), int):
                self._note("RPUSH")
                for name in names:
                    self.jobs.by_name[name].added_at = self._loop.now
            self._pause(self._think_time_s)

        self._send([(b"RPUSH", queue, *names)], on_reply)

    def _wait(self) -> None:
        """Take a job from any queue."""
        timeout, sent_at = pick(self._draw, TIMEOUTS), self._loop.now
        both = (*QUEUES,) if self._draw() < 0.5 else (*reversed(QUEUES),)
        command: Words = pick(
            self._draw,
            ((b"BLPOP", *both, timeout), (b"BRPOP", *both, timeout), (b"BLMPOP", timeout, b"2", *both, b"LEFT")),
        )

        def on_reply(received: list[bytes]) -> None:
            reply = replies.parse(received[0])
            if not isinstance(reply, replies.ErrorReply) or reply.code != "UNKNOWN":
                self.jobs.unanswered.remove(sent_at)
            match reply:
                case None:
                    self.jobs.timeouts.append((sent_at, self._loop.now))
                case [_, bytes() as job] | [_, [bytes() as job]]:
                    self._note("BLPOP")
                    self.jobs.take(job, sent_at)
                    self._loop.call_later(CONFIRMS_WITHIN_S, self._check_server, job, self._host, self._life)
                case _:
                    pass
            self._pause(self._think_time_s)

        self.jobs.unanswered.append(sent_at)
        self._send([command], on_reply)
        if self._step is not None and self._draw() < DISCONNECT_PROBABILITY:
            self._loop.call_later(about(self._draw, float(timeout) / 2), self._give_up, self._step)

    def _check_server(self, job: bytes, host: SimulatedHost | None, life: int) -> None:
        """Note that the delivery of `job` may not be confirmed, if the server has ended since."""
        if host is None or host.life != life or not host.running:
            self.jobs.unconfirmed.add(job)

    def _note(self, name: str) -> None:
        self.done[name] = self.done.get(name, 0) + 1
