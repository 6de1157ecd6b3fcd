"""A Python client that adds jobs to a queue, and takes them with blocking pops.

Its calls are cancelled, time out and meet outages, and the client is sometimes cut off for longer than its timeout. But
the client stays alive, so each job that was added must be returned by exactly one call, or be in the queue at the end.
"""

import asyncio
from collections import Counter
from collections.abc import Callable, Sequence
from typing import Final

from tfraft.core.requests import ClientRequest
from tfraft.store.commands.serving import BLOCK
from tfraft.testing.simulator.bare_world import BareWorld
from tfraft.testing.simulator.clients.python_clients import TIMEOUT_S, PythonClient
from tfraft.testing.simulator.random_streams import pick
from tfraft.testing.simulator.violation import Violation

QUEUE: Final = b"python jobs"
WORKERS: Final = 2
ADDS_EVERY_S: Final = 2.0
JOB_S: Final = 1.5
SHORT_JOB_S: Final = 0.3
"""With such jobs, a worker usually has to wait for the next one, and then to claim it."""
WAITS_S: Final = (0.2, 1.0, 3.0)
INTERRUPTED_AFTER_S: Final = (0.002, 0.01, 0.3)
CUT_OFF_S: Final = TIMEOUT_S + 3.0


class PythonWorkers(PythonClient):
    """One task that adds jobs, and `WORKERS` that take them."""

    def __init__(self, world: BareWorld, name: str) -> None:
        self._sent: list[bytes] = []
        self._taken: list[bytes] = []
        self._pops: list[asyncio.Task[None]] = []
        self._seen_commands: set[bytes] = set()
        super().__init__(world, name)

    async def main(self) -> None:
        for _ in range(WORKERS):
            self._start(self._work())
        while await self._continues_after(ADDS_EVERY_S):
            jobs = [self._unique_value() for _ in range(pick(self._draw, (1, 2, 4)))]
            self._sent += jobs
            self._world.writes.record_sent(jobs)
            self._record_write(jobs[0], await self._settle("RPUSH", self._client.rpush(QUEUE, *jobs), TIMEOUT_S))

    def check(self, left: Sequence[bytes]) -> None:
        """Raise Violation if a job was lost or doubled. `left` contains those that are still in the queue."""
        added = Counter(filter(self._world.writes.is_executed, self._sent))
        found = Counter([*self._taken, *left])
        if lost := list(added - found):
            raise Violation("a living client loses no job", f"{lost} were neither returned nor put back")
        if doubled := list(found - added):
            raise Violation("a job is taken once", f"{doubled} were returned, and also put back")

    async def _work(self) -> None:
        while await self._continues_after(SHORT_JOB_S if self._interrupts_claims else JOB_S):
            after_s = pick(self._draw, INTERRUPTED_AFTER_S)
            kind = self._draw()
            may_fail = not self._world.service.is_on  # Drills allow no errors.
            # 15 % of the calls have a short timeout, 15 % are cancelled, and during 3 % the client is cut off.
            task = self._start(self._take(after_s if may_fail and kind < 0.15 else TIMEOUT_S))
            if kind > 0.85:
                self._later(after_s, task.cancel)
            elif may_fail and kind > 0.82:
                self._later(after_s, self._cut_off, CUT_OFF_S)
            self._pops.append(task)
            await asyncio.wait([task])
            self._pops.remove(task)

    @property
    def _interrupts_claims(self) -> bool:
        return self._world.plan.has_rare_cases and not self._world.plan.has_drills

    def _transmit(self, deliver: Callable[..., object], *args: object) -> None:
        """Also cancel the pops after most claims, and delay the return of their jobs. A claim repeats its TF.BLOCK."""
        super()._transmit(deliver, *args)
        request = args[0]
        if self._interrupts_claims and isinstance(request, ClientRequest) and BLOCK in request.command:
            if request.command in self._seen_commands and self._draw() < 0.7:
                self._cut_off(SHORT_JOB_S)
                for task in self._pops:
                    self._later(0.0, task.cancel)
            self._seen_commands.add(request.command)

    async def _take(self, timeout_s: float) -> None:
        client = self._client.with_timeout(timeout_s)
        wait_s = pick(self._draw, WAITS_S)
        pop = client.blpop if self._draw() < 0.5 else client.brpop
        result = await self._settle("a blocking pop", pop(QUEUE, wait_s), timeout_s, wait_s + 0.5)
        if isinstance(result, tuple):
            self._taken.append(result[1])
            self.successes += 1
