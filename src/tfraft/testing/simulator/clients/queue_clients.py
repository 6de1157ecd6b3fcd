"""Redis clients that put jobs into queues, and take them with blocking commands.

No job may be lost, unless its client has disconnected at the wrong moment. A job may be taken twice only if a server
could not confirm its delivery in time (see `store/commands/serving.py`), and never from a queue with at-most-once
delivery. A deleted job must not return. A client that waits must not time out while there is a job.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from math import inf
from typing import Final

from tfraft.store import replies
from tfraft.store.commands.serving import CONFIRM_MS
from tfraft.testing.judge.history import Words
from tfraft.testing.simulator.bare_world import BareWorld
from tfraft.testing.simulator.clients.redis_clients import RedisClient
from tfraft.testing.simulator.clients.redis_server import AT_MOST_ONCE_KEY
from tfraft.testing.simulator.loops.virtual_loop import VirtualLoop
from tfraft.testing.simulator.random_streams import exponential, pick
from tfraft.testing.simulator.simulated_host import LOOK_AGAIN_S, SimulatedHost
from tfraft.testing.simulator.violation import Violation

QUEUES: Final = (b"queue 1", b"queue 2")
"""Clients wait for both of these."""
AT_MOST_ONCE: Final = AT_MOST_ONCE_KEY.encode()
DELETED: Final = b"deleted"
"""A queue that clients delete from time to time."""
ALL_QUEUES: Final = (*QUEUES, AT_MOST_ONCE, DELETED)
DELETE_PROBABILITY: Final = 0.05
GIVEN_UP_S: Final = 1.0
"""If the nil reply comes this long after the timeout, the server has given up without reaching the leader."""
TIMEOUTS: Final = (b"0.2", b"1", b"3")
MAX_PUSH: Final = 2
PUSH_PROBABILITY: Final = 0.3
"""The probability that a client adds jobs instead of taking one. It is low, so that clients often have to wait."""
DISCONNECT_PROBABILITY: Final = 0.1
"""The probability that a client disconnects while it waits; also that it reconnects instead of sending a request."""


def _never() -> bool:
    return False


@dataclass(slots=True)
class Job:
    """A job in `queue`, and the times of what happened to it. A time is infinite if there was no such event.

    `added_at` is when a client got the reply that the job was added. `taken_at` is when the first command that took the
    job was sent. `deleted_at` is when a client got the reply to a DEL that it had sent after `added_at`."""

    queue: bytes
    added_at: float = inf
    taken_at: float = inf
    deleted_at: float = inf
    is_unconfirmed: Callable[[], bool] = _never
    """Returns whether the server may not have confirmed the last delivery."""

    @property
    def is_gone(self) -> bool:
        """Whether the job was taken, and must not be put back."""
        return self.taken_at < inf and (self.queue == AT_MOST_ONCE or not self.is_unconfirmed())


@dataclass(slots=True)
class Jobs:
    """All jobs, and the replies that their clients have received."""

    by_name: dict[bytes, Job] = field(default_factory=dict)
    unanswered: list[float] = field(default_factory=list)
    """The send times of the commands that may have taken a job, and whose outcome is unknown."""
    given_up: list[float] = field(default_factory=list)
    """The send times of the commands that their server gave up without the leader. They may have taken a job, too."""
    timeouts: list[tuple[float, float]] = field(default_factory=list)
    """The send time and the reply time of each command that waited for all of `QUEUES` and timed out."""

    def take(self, name: bytes, sent_at: float, is_unconfirmed: Callable[[], bool] = _never) -> None:
        """Record that a client got this job."""
        job = self.by_name.get(name)
        if job is None:
            raise Violation("only jobs are taken that were added", f"{name!r} was never added")
        was_gone = job.is_gone
        if was_gone and (job.queue == AT_MOST_ONCE or not is_unconfirmed()):
            raise Violation("a job is taken once", f"{name!r} was taken twice")
        if job.deleted_at < sent_at:
            raise Violation("what was deleted stays deleted", f"{name!r} was taken after its queue was deleted")
        job.taken_at = min(job.taken_at, sent_at)
        job.is_unconfirmed = _never if was_gone else is_unconfirmed

    def delete(self, sent_at: float, answered_at: float) -> None:
        """Record that a client has deleted the queue DELETED."""
        for job in self.by_name.values():
            if job.queue == DELETED and job.added_at < sent_at:
                job.deleted_at = min(job.deleted_at, answered_at)

    def check(self, left: Sequence[bytes]) -> None:
        """Raise Violation if jobs were lost, or clients had to wait for no reason.

        `left` contains the jobs that are still in the queues."""
        if repeated := len(left) - len(set(left)):
            raise Violation("a job is added once", f"{repeated} jobs are in the queues several times")
        for name in left:
            if self.by_name[name].is_gone:
                raise Violation("a job is taken once", f"{name!r} was taken, and is in its queue again")
            if self.by_name[name].deleted_at < inf:
                raise Violation("what was deleted stays deleted", f"{name!r} is in its queue again")
        added = {name for name, job in self.by_name.items() if job.added_at < inf and job.queue != DELETED}
        lost = [name for name in added.difference(left) if self.by_name[name].taken_at == inf]
        if len(lost) > len(self.unanswered):
            raise Violation("no job is lost", f"{sorted(lost)} are, but only {len(self.unanswered)} replies")
        for sent_at, ended_at in self.timeouts:
            available = [name for name in added.difference(lost) if self._was_available(name, sent_at, ended_at)]
            # A job that was taken for a client that has disconnected is put back later.
            uncertain = [at for at in self.unanswered + self.given_up if at < ended_at]
            if len(available) > len(uncertain):
                raise Violation("a client does not wait while there is a job", f"{available} were at {sent_at:.3f} s")

    def _was_available(self, name: bytes, sent_at: float, ended_at: float) -> bool:
        job = self.by_name[name]
        return job.queue in QUEUES and job.added_at < sent_at and job.taken_at > ended_at


class Confirmation:
    """Polls the server on `host` until it has confirmed all jobs that it has delivered so far.

    `log_time_ms` returns the latest log time of any server. `sent_ms` is its value when the command was sent."""

    def __init__(
        self, host: SimulatedHost, life: int, loop: VirtualLoop, log_time_ms: Callable[[], int], sent_ms: int
    ) -> None:
        self._host = host
        self._life = life
        self._loop = loop
        self._log_time_ms = log_time_ms
        self._sent_ms = sent_ms
        self._disconnects = not host.has_ended(life) and host.redis_server.state.limits.disconnect_on_outage
        self._confirmed_ms: int | None = None
        loop.call_later(LOOK_AGAIN_S, self._poll)

    def may_be_late(self) -> bool:
        """Whether the server has ended, or the cluster may have stopped waiting for the confirmation.

        With `disconnect_on_outage`, a server also puts a job back when it doubts that its client has kept it."""
        if self._host.has_ended(self._life) or self._disconnects:
            return True
        until_ms = self._confirmed_ms or self._log_time_ms()
        return until_ms - self._sent_ms >= 2 * CONFIRM_MS

    def _poll(self) -> None:
        if self._host.has_ended(self._life):
            return
        reports = self._host.redis_server.state.blocked_clients.reports
        if reports.unanswered or reports._unsent:
            self._loop.call_later(LOOK_AGAIN_S, self._poll)
        else:
            self._confirmed_ms = self._log_time_ms()


class QueueClient(RedisClient):
    """A client that adds jobs, or waits for them."""

    def __init__(self, world: BareWorld, name: str, jobs: Jobs) -> None:
        super().__init__(world, name)
        self.jobs = jobs

    def _log_time_ms(self) -> int:
        return self._world.state_machine_checker.log_time_ms

    def _act(self) -> None:
        self._requests += 1
        if self._protocol is None or self._draw() < DISCONNECT_PROBABILITY:
            self._connect()
        elif self._draw() < PUSH_PROBABILITY:
            self._add()
        elif self._draw() < DELETE_PROBABILITY:
            self._delete()
        else:
            self._wait()

    def _add(self) -> None:
        names = [self._value(position) for position in range(1 + int(self._draw() * MAX_PUSH))]
        queue = pick(self._draw, ALL_QUEUES)
        self.jobs.by_name.update((name, Job(queue)) for name in names)

        def on_reply(received: list[bytes]) -> None:
            if isinstance(replies.parse(received[0]), int):
                self.successes += 1
                for name in names:
                    self.jobs.by_name[name].added_at = self._loop.now
            self._think()

        self._send([(b"RPUSH", queue, *names)], on_reply)

    def _delete(self) -> None:
        sent_at = self._loop.now

        def on_reply(received: list[bytes]) -> None:
            if isinstance(replies.parse(received[0]), int):
                self.jobs.delete(sent_at, self._loop.now)
            self._think()

        self._send([(b"DEL", DELETED)], on_reply)

    def _wait(self) -> None:
        """Take a job from any of QUEUES, or from another queue."""
        timeout = pick(self._draw, TIMEOUTS)
        sent_at = self._loop.now
        sent_ms = self._log_time_ms()
        keys = pick(self._draw, (QUEUES, QUEUES[::-1], (AT_MOST_ONCE,), (DELETED,)))
        count = b"%d" % len(keys)
        command: Words = pick(
            self._draw,
            ((b"BLPOP", *keys, timeout), (b"BRPOP", *keys, timeout), (b"BLMPOP", timeout, count, *keys, b"LEFT")),
        )

        def on_reply(received: list[bytes]) -> None:
            reply = replies.parse(received[0])
            if not isinstance(reply, replies.ErrorReply) or reply.code != "UNKNOWN":
                self.jobs.unanswered.remove(sent_at)
            if reply is None and self._loop.now - sent_at > float(timeout) + GIVEN_UP_S:
                self.jobs.given_up.append(sent_at)
            match reply:
                case None if keys[0] in QUEUES:
                    self.jobs.timeouts.append((sent_at, self._loop.now))
                case [_, bytes() as job] | [_, [bytes() as job]]:
                    self.successes += 1
                    assert self._host is not None, "a reply comes from a server"
                    confirmation = Confirmation(self._host, self._life, self._loop, self._log_time_ms, sent_ms)
                    self.jobs.take(job, sent_at, confirmation.may_be_late)
                case _:
                    pass
            self._think()

        self.jobs.unanswered.append(sent_at)
        self._send([command], on_reply, wait_s=float(timeout))
        if self._step is not None and self._draw() < DISCONNECT_PROBABILITY:
            self._loop.call_later(exponential(self._draw, float(timeout) / 2), self._give_up, self._step)
