"""A Python client that has an object migrated again and again, and compares the result with that of plain Python.

The object is the shop of `shop.py`. In each round, the client replaces its data with random contents in the format of
the old class. The next call makes the leader migrate the data. The same `migrate` also runs on dicts, sets and lists,
without any code of tf-raft.
"""

from typing import Any, Final

import msgspec

from tfraft.errors import OutcomeUnknown, TfRaftError
from tfraft.testing.simulator.clients.python_clients import TIMEOUT_S, PythonClient
from tfraft.testing.simulator.random_streams import pick, sample
from tfraft.testing.simulator.shop import SHOP_KEYS, migrated_in_plain_python, writes_of_old_class
from tfraft.testing.simulator.violation import Violation

SAME_AS_PYTHON: Final = "migrated data equal those of plain Python"
THINK_TIME_S: Final = 1.0
CALL_EVERY_S: Final = 0.03
CALLS_PER_ROUND: Final = 4
"""The first calls may find the migration running, and the last ones show whether it is applied again."""
GOODS: Final = ("tea", "jam", "oil", "fig")


class MigratingClient(PythonClient):
    """The only client of the shop."""

    async def main(self) -> None:
        late: list[str] = []  # The contents after the writes with unknown outcomes, which may be executed at any time.
        edition = 0
        while await self._continues_after(THINK_TIME_S):
            edition += 1
            fields = self._random_fields(edition)
            expected = migrated_in_plain_python(fields)
            result = await self._store(fields)
            if isinstance(result, OutcomeUnknown):
                late.append(expected)
            if isinstance(result, TfRaftError):
                continue
            for _ in range(CALLS_PER_ROUND):
                if await self._continues_after(CALL_EVERY_S):
                    await self._compare([expected, *late])

    def _random_fields(self, edition: int) -> dict[str, Any]:
        draw = self._draw
        fields = {
            "edition": edition,
            "prices": {name: pick(draw, (0, 1, 7)) for name in sample(draw, GOODS, pick(draw, (0, 2, 3)))},
            "offers": sample(draw, GOODS, pick(draw, (0, 1))),  # The order of a larger set differs between processes.
            "sales": [pick(draw, (0, 2, 3)) for _ in range(pick(draw, (0, 1, 3)))],
        }
        if draw() < 0.5:
            fields["limit"] = pick(draw, (0, 9))
        return fields

    async def _store(self, fields: dict[str, Any]) -> object:
        transaction = self._client.transaction()
        transaction.delete(*SHOP_KEYS)
        for words in writes_of_old_class(fields):
            transaction.execute(*words)
        return await self._settle("the write of old data", transaction.execute(), TIMEOUT_S)

    async def _compare(self, allowed: list[str]) -> None:
        call = self._client.execute(b"EVALMETHOD", b"Shop", b"contents", b"{}")
        result = await self._settle("a call that needs a migration", call, TIMEOUT_S)
        if isinstance(result, bytes):
            result = msgspec.json.decode(result)
            self.successes += 1
        has_run = not isinstance(result, TfRaftError) or str(result).startswith("RAISED")
        if has_run and result not in allowed:
            raise Violation(SAME_AS_PYTHON, f"the shop has {result!r} instead of {allowed[0]!r}")
