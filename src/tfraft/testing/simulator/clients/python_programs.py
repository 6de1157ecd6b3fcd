"""Random programs for the Python client: concurrent calls, pipelines, transactions, scripts and `once` keys.

Any number of programs share one client. Some are cancelled, and some have a short timeout and are retried. Now and
then, the client switches to a recovered cluster.

Commands on the keys of the Redis clients are in the history. All other writes have a unique value (see
`write_ledger.py`).
"""

import asyncio
from collections.abc import Sequence
from typing import Any, Final

from tfraft.client.asynchronous import AsyncClient
from tfraft.client.once import PREFIX
from tfraft.client.transaction import AsyncTransaction
from tfraft.errors import CommandError, OutcomeUnknown, ResultUnknown, TfRaftError, WatchedKeyChanged
from tfraft.store.scripting.runtime import has_lua
from tfraft.support.record import record
from tfraft.testing.judge.history import Words
from tfraft.testing.simulator.clients.python_clients import TIMEOUT_S, PythonClient
from tfraft.testing.simulator.clients.redis_clients import COUNTER, KEYS, check_order
from tfraft.testing.simulator.clients.workloads import AMOUNTS, MOVED
from tfraft.testing.simulator.ledger import OWNERS, TOTAL_MOVED, result_of_method, transfer
from tfraft.testing.simulator.plan import Workload
from tfraft.testing.simulator.random_streams import pick
from tfraft.testing.simulator.violation import Violation

NAME: Final = "python"
THINK_TIME_S: Final = 0.9
CALL_COUNTS: Final = (1, 1, 3, 4, 6)
"""Possible numbers of concurrent calls. The client sends the first call alone, and may combine the others."""
PIPELINE_LENGTHS: Final = (2, 4, 10)
WRITES_PER_S: Final = 2 * max(PIPELINE_LENGTHS) / THINK_TIME_S
"""A high estimate of the client's rate: two long pipelines after each pause."""
LONG_BYTES: Final = 110
"""With small limits, two replies of this size fill a session."""
SHORT_TIMEOUTS_S: Final = (0.002, 0.01, 0.03, 0.2)
SHORT_TIMEOUT_PROBABILITY: Final = 0.4
CANCEL_PROBABILITY: Final = 0.1
REPLACE_CLUSTER_PROBABILITY: Final = 0.2
"""The probabilities that a program has a short timeout, that it is cancelled, and that the cluster is replaced."""
SLOW_TRANSFER_PROBABILITY: Final = 0.5
"""The probability that a pipeline needs longer than its short timeout to cross the link, in runs with rare cases."""
ACKNOWLEDGE_PROBABILITY: Final = 0.2
INTERRUPTED_AFTER_S: Final = 0.01
ROUND_TRIP_S: Final = 0.1
"""The time for a request that does not queue."""

_LONG_KEY = b"long value"
_WATCHED_KEY = b"incremented"
_SWAP: Final = b"return redis.call('SET', KEYS[1], ARGV[1], 'GET')"
_WRITE_AND_FAIL: Final = b"redis.call('SET', KEYS[1], ARGV[1]) return redis.error_reply(ARGV[2])"
_SCRIPT_ERROR_SUFFIX: Final = "(own)"
_ERRORS: Final = ("BUSY x", "OOM x", "ERR x", "NOSCRIPT No matching script.", "BUSY the script was not executed")
"""Errors of scripts that have written, which look like refusals."""


@record
class _Step:
    """A command with its unique value, if it has one, and its number in the history, if it is there."""

    words: Words
    value: bytes = b""
    operation: int | None = None


class PythonPrograms(PythonClient):
    """Starts one random program after another, without waiting for their ends."""

    _cancels = False

    async def main(self) -> None:
        draw = self._draw
        # An interrupted call makes the client change its session, which would hide a stall, so only half of the runs
        # interrupt calls. Drills allow no errors.
        self._cancels = draw() < 0.5
        may_fail = self._cancels and not self._world.plan.has_drills
        # Repeated programs are more likely.
        programs = (self._calls, self._pipelines, self._calls, self._pipelines, self._transactions, self._once)
        while await self._continues_after(THINK_TIME_S):
            for _ in range(pick(draw, (1, 1, 2))):
                has_short_timeout = may_fail and draw() < SHORT_TIMEOUT_PROBABILITY
                client = self._client.with_timeout(pick(draw, SHORT_TIMEOUTS_S) if has_short_timeout else TIMEOUT_S)
                program = pick(draw, programs)
                self._maybe_cancel(self._start(program(client)))
            if draw() < ACKNOWLEDGE_PROBABILITY:  # As in `close`, but the calls in progress and later ones must work.
                self._start(self._cluster.acknowledge_responses())
            if may_fail and draw() < REPLACE_CLUSTER_PROBABILITY:
                self._later(INTERRUPTED_AFTER_S, self._replace_cluster)

    def call(self, words: Words, timeout_s: float = TIMEOUT_S) -> None:
        """Make a call that is in the history."""
        self._start(self._call(self._client.with_timeout(timeout_s), self._in_history(words)))

    def read_slowly(self, words: Words) -> None:
        """Make a call that takes long. The call is not in the history, and must not fail."""
        self._start(self._call(self._client, _Step(words)))

    @property
    def _request_s(self) -> float:
        """How much longer a call may take for each further request that it needs."""
        return ROUND_TRIP_S + self._world.plan.queueing_s

    def _maybe_cancel(self, task: asyncio.Task[Any]) -> None:
        if self._cancels and self._draw() < CANCEL_PROBABILITY:
            self._later(INTERRUPTED_AFTER_S, task.cancel)

    # --- Commands ---

    def _in_history(self, words: Words, value: bytes = b"") -> _Step:
        return _Step(words, value, self._world.history.invoke(self._unique_value().decode(), words))

    def _short_step(self) -> _Step:
        key = pick(self._draw, KEYS)
        kind = self._draw()
        if kind < 0.35:
            value = self._unique_value()
            return self._in_history((b"SET", key, value), value)
        if kind < 0.7:
            return self._in_history((b"INCR", COUNTER))
        return self._in_history((b"GET", pick(self._draw, (key, COUNTER))))

    def _long_step(self) -> _Step:
        """A write with a long reply, or a script that fails after its write."""
        value = self._unique_value(LONG_BYTES)
        kind = self._draw()
        if kind < 0.6 or not has_lua():
            return _Step((b"GETSET", _LONG_KEY, value), value)
        if kind < 0.75:
            return _Step((b"EVAL", _SWAP, b"1", _LONG_KEY, value), value)
        error = f"{pick(self._draw, _ERRORS)} {_SCRIPT_ERROR_SUFFIX}".encode()
        return _Step((b"EVAL", _WRITE_AND_FAIL, b"1", _LONG_KEY, value, error), value)

    def _any_step(self) -> _Step:
        return self._short_step() if self._draw() < 0.6 else self._long_step()

    def _method_step(self) -> _Step:
        """A call of the ledger, which is in the history as a command on its total."""
        draw = self._draw
        kind = self._draw()
        if kind < 0.1:
            return _Step(transfer(*OWNERS[:2], 1, fails=True))
        if kind < 0.3:
            return _Step(TOTAL_MOVED, operation=self._in_history((b"GET", MOVED)).operation)
        amount = pick(draw, AMOUNTS)
        words = transfer(pick(draw, OWNERS), pick(draw, OWNERS), int(amount))
        return _Step(words, operation=self._in_history((b"INCRBY", MOVED, amount)).operation)

    def _record_sent(self, steps: Sequence[_Step]) -> None:
        self._world.writes.record_sent([step.value for step in steps if step.value])

    def _record(self, step: _Step, result: Any) -> None:
        """Record the final result of a command."""
        if step.value:
            self._record_write(step.value, _as_reply(result))
        if step.operation is None or isinstance(result, OutcomeUnknown):
            return
        if isinstance(result, TfRaftError):
            self._world.history.discard(step.operation)
            return
        if step.words[0].startswith(b"EVALMETHOD"):
            result = result_of_method(result)
        self._world.history.complete(step.operation, result)
        self.successes += 1

    # --- Concurrent calls ---

    async def _calls(self, client: AsyncClient) -> None:
        methods = [self._method_step] * 3 if Workload.OBJECTS in self._world.plan.workloads else []
        new_step = pick(self._draw, [self._short_step, self._any_step, self._long_step, *methods])
        for _ in range(pick(self._draw, CALL_COUNTS)):
            self._maybe_cancel(self._start(self._call(client, new_step())))

    async def _call(self, client: AsyncClient, step: _Step) -> None:
        self._record_sent([step])
        result = await self._settle(step.words, client.execute(*step.words), client.settings.timeout_s)
        self._record(step, result)

    # --- Pipelines ---

    async def _pipelines(self, client: AsyncClient) -> None:
        """Use one pipeline once or twice. After a failure, retry it as a whole, or each of its commands."""
        draw = self._draw
        timeout_s = client.settings.timeout_s
        is_retried_whole = draw() < 0.6
        pipeline = client.pipeline(transaction=False, raise_errors=is_retried_whole)

        async def send_with_block() -> None:
            async with pipeline:
                pass

        for _ in range(pick(draw, (1, 1, 2))):
            new_step = pick(draw, (self._short_step, self._any_step, self._long_step))
            sent_at = self._world.loop.now
            steps = [new_step() for _ in range(pick(draw, PIPELINE_LENGTHS))]
            self._record_sent(steps)
            queued = [pipeline.execute(*step.words) for step in steps]
            if self._world.plan.has_rare_cases and timeout_s < TIMEOUT_S and draw() < SLOW_TRANSFER_PROBABILITY:
                self._transfer_slowly(3 * timeout_s)
            sending = send_with_block() if draw() < 0.5 else pipeline.execute()
            result = await self._attempt("a pipeline", sending, self._request_s * len(steps))
            for step, command in zip(steps, queued, strict=True):
                self._check_cause(f"{step.words} in a pipeline", command.outcome, sent_at, timeout_s)
            await self._retry_while_unknown("a pipeline", result, sent_at, queued)
            for position, (step, command) in enumerate(zip(steps, queued, strict=True)):
                if not is_retried_whole and isinstance(command.outcome, TfRaftError) and command.outcome.can_retry:
                    rest = queued[position + 1 :]
                    may_be_overtaken = any(isinstance(later.outcome, OutcomeUnknown) for later in rest)
                    await self._retry(step.words, command.outcome, sent_at, [command] if may_be_overtaken else [])
            self._record_pipeline(steps, [command.outcome for command in queued])

    def _record_pipeline(self, steps: list[_Step], results: list[Any]) -> None:
        answered: list[tuple[Words, Any]] = []
        for step, result in zip(steps, results, strict=True):
            self._record(step, result)
            if step.operation is not None and not isinstance(result, TfRaftError):
                answered.append((step.words, result))
        check_order([words for words, _ in answered], [result for _, result in answered])
        if not any(isinstance(result, TfRaftError) for result in results):
            self.successes += 1

    # --- Transactions ---

    async def _transactions(self, client: AsyncClient) -> None:
        for _ in range(pick(self._draw, (1, 2, 3))):
            self._maybe_cancel(self._start(self._increment(client)))

    async def _increment(self, client: AsyncClient) -> None:
        """Read a number, and write the next one. Each number is unique, so a lost update shows as a repeated write."""
        value = self._unique_value()

        async def change(transaction: AsyncTransaction) -> None:
            previous = await client.get(_WATCHED_KEY) or b"0"
            count = b"increment %d" % (int(previous.split()[-1]) + 1)
            self._world.writes.record_sent([count])
            transaction.set(_WATCHED_KEY, count)
            transaction.set(b"last increment", value)

        async def repeat_in_one_block() -> None:
            async with client.transaction(watch=[_WATCHED_KEY]) as transaction:
                await change(transaction)
                try:
                    await transaction.execute()
                except WatchedKeyChanged:
                    await change(transaction)

        self._world.writes.record_sent([value])
        call = client.transact(change, [_WATCHED_KEY]) if self._draw() < 0.5 else repeat_in_one_block()
        result = await self._settle("a transaction", call, client.settings.timeout_s, wait_s=TIMEOUT_S)
        self._record_write(value, result)
        if not isinstance(result, TfRaftError):
            self.successes += 1

    # --- Idempotency keys ---

    async def _once(self, client: AsyncClient) -> None:
        for _ in range(pick(self._draw, (1, 2, 3))):
            self._start(self._repeat_with_key(client, self._long_step()))

    async def _repeat_with_key(self, client: AsyncClient, step: _Step) -> None:
        """Send a write with a `once` key, alone or twice concurrently, and then once more. All replies must be
        equal."""
        key = self._unique_value()
        in_transaction = self._draw() < 0.3

        async def send(client: AsyncClient) -> Any:
            queue = client.transaction(once=key)
            queue.execute(*step.words)
            call = queue.execute() if in_transaction else client.execute(*step.words, once=key)
            return _as_reply(await self._settle(f"once={key!r}", call, client.settings.timeout_s, 5 * self._request_s))

        self._record_sent([step])
        tasks = [self._start(send(client)) for _ in range(pick(self._draw, (1, 1, 2)))]
        self._maybe_cancel(tasks[0])
        await asyncio.wait(tasks)
        results = [OutcomeUnknown() if task.cancelled() else task.result() for task in tasks]
        results.append(await send(self._client))
        answered = [result for result in results if not isinstance(result, TfRaftError)]
        if any(result != answered[0] for result in answered):
            raise Violation("a `once` key has one result", f"{step.words} has returned {answered}")
        uncertain = [result for result in results if isinstance(result, OutcomeUnknown | ResultUnknown)]
        if answered:
            self._record_write(step.value, answered[0])
            self.successes += 1
        elif uncertain:
            self._record_write(step.value, uncertain[0])
        else:
            self._record_write(step.value, results[0])
        await self._attempt("DEL", self._client.delete(PREFIX + key))  # That keeps the snapshots small.


def _as_reply(result: Any) -> Any:
    """`result`, but as text if it is an error that a script has returned after its write."""
    return str(result) if isinstance(result, CommandError) and _SCRIPT_ERROR_SUFFIX in str(result) else result
