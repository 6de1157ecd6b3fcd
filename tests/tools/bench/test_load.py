"""A benchmark of a server that counts requests: the figures match the count."""

import asyncio
from collections.abc import Callable

import pytest

from tests.support.recorder import eventually
from tests.support.systems import TAKES_SECONDS
from tests.tools.bench.fake_redis import DROP, SILENCE, FakeRedis, closed_port
from tfraft.errors import CommandError, Unavailable
from tfraft.support.terminal.progress import ProgressDisplay
from tfraft.tools.bench.plan import LoadPlan
from tfraft.tools.bench.run import LoadResult, StopRequests, run_load

pytestmark = TAKES_SECONDS


def load(plan: LoadPlan, until: Callable[[], bool] = lambda: False, *, interrupting: int = 1) -> LoadResult:
    """Run the benchmark. As soon as `until` holds, interrupt it this number of times."""

    async def story() -> LoadResult:
        interrupts = StopRequests()
        task = asyncio.create_task(run_load(plan, ProgressDisplay(), interrupts))
        async with asyncio.timeout(60):
            await eventually(lambda: task.done() or until())
            for _ in range(interrupting):
                interrupts.interrupt()
            await task
        return task.result()

    return asyncio.run(story())


def small(*fakes: FakeRedis, **changes: object) -> LoadPlan:
    settings: dict[str, object] = {"clients": 4, "pipeline": 3, "keys": 50, "duration_s": 0.2}
    return LoadPlan(tuple(fake.address for fake in fakes), **(settings | changes))  # type: ignore[arg-type]


def test_each_request_is_counted_once_and_the_keys_are_removed() -> None:
    with FakeRedis() as fake:
        fake.values[b"mine"] = b"1"
        result = load(small(fake, reads=0.5))
        counts = result.counts
        assert (counts.reads().count, counts.writes().count) == (fake.seen["GET"], fake.seen["SET"])
        assert min(fake.seen["GET"], fake.seen["SET"]) > 0
        assert counts.requests == counts.successes == fake.seen["GET"] + fake.seen["SET"]
        assert fake.values == {b"mine": b"1"}
        assert (result.keys_left, counts.errors.total(), result.lost_connections) == (0, 0, 0)


def test_kept_keys_have_the_requested_size() -> None:
    with FakeRedis() as fake:
        result = load(small(fake, keep=True, key_size=16, value_size=33))
        assert result.keys_left == len(fake.values) > 0
        assert {(key[:6], len(key), len(value)) for key, value in fake.values.items()} == {(b"bench:", 16, 33)}


def test_reads_of_unwritten_keys_are_counted_as_missing_except_with_fill() -> None:
    with FakeRedis() as fake:
        bare = load(small(fake, reads=1.0))
        assert bare.counts.missing == bare.counts.reads().count > 0
        filled = load(small(fake, reads=1.0, fill=True, keys=1234))
        assert filled.counts.missing == 0
        assert fake.seen["SET"] == 1234
        assert fake.values == {}


def test_errors_are_counted_by_code_and_the_benchmark_continues() -> None:
    def every_third(words: list[bytes]) -> bytes | None:
        if words[0] == b"SET" and fake.seen["SET"] % 3 == 0:
            return b"-CLUSTERDOWN No Raft leader\r\n" if fake.seen["SET"] % 2 else b"-UNKNOWN outcome: who knows\r\n"
        return None

    with FakeRedis(every_third) as fake:
        result = load(small(fake))
        assert set(result.counts.errors) == {"CLUSTERDOWN", "UNKNOWN"}
        assert result.counts.errors.total() == fake.seen["SET"] // 3
        assert result.counts.requests == fake.seen["SET"]
        assert fake.values == {}


def test_requests_on_a_closed_connection_are_lost_and_the_client_reconnects() -> None:
    def every_tenth(words: list[bytes]) -> bytes | None:
        return DROP if words[0] == b"SET" and fake.seen["SET"] % 10 == 0 else None

    with FakeRedis(every_tenth) as fake:
        result = load(small(fake, pipeline=1, duration_s=3600), until=lambda: fake.seen["SET"] > 100)
        assert result.interrupted
        assert result.counts.errors["LOST"] == fake.seen["SET"] // 10 == result.lost_connections
        assert result.counts.writes().count == fake.seen["SET"] - fake.seen["SET"] // 10


def test_clients_of_a_stopped_server_connect_to_another() -> None:
    with FakeRedis() as one, FakeRedis() as other:
        seen_when_one_ended: list[int] = []

        def many_more() -> bool:
            if not seen_when_one_ended and one.seen["SET"] > 100:
                seen_when_one_ended.append(other.seen["PING"])
                one.stop()
            return bool(seen_when_one_ended) and other.seen["PING"] >= seen_when_one_ended[0] + 2

        result = load(small(one, other, duration_s=3600), until=many_more)
        assert result.lost_connections == 2, "half of four clients"
        assert result.counts.writes().count + result.counts.errors["LOST"] >= one.seen["SET"] + other.seen["SET"]
        assert set(result.counts.errors) <= {"LOST"}


def test_address_without_a_server_is_reported_and_skipped(capsys: pytest.CaptureFixture[str]) -> None:
    dead = closed_port()
    with FakeRedis() as fake:
        result = load(LoadPlan((dead, fake.address), clients=2, duration_s=0.1))
        assert result.counts.successes == fake.seen["SET"] > 0
    assert capsys.readouterr().err == f"no server is listening at {dead}: continuing without it\n"


def test_unanswered_requests_are_counted_when_the_timeout_expires() -> None:
    def silent(words: list[bytes]) -> bytes | None:
        return SILENCE if words[0] == b"SET" else None

    with FakeRedis(silent) as fake:
        result = load(small(fake, duration_s=3600), until=lambda: fake.seen["SET"] == 12, interrupting=2)
        assert result.counts.errors == {"UNANSWERED": 12}
        assert result.counts.successes == 0


def test_malformed_reply_closes_the_connection() -> None:
    def garbled(words: list[bytes]) -> bytes | None:
        return b"what?\r\n" if words[0] == b"SET" and fake.seen["SET"] == 50 else None

    with FakeRedis(garbled) as fake:
        result = load(small(fake, pipeline=1, duration_s=3600), until=lambda: fake.seen["SET"] > 100)
        assert result.counts.errors["NOT_REDIS"] == 1
        assert result.lost_connections == 1


def test_fixed_rate_produces_the_expected_number_of_requests() -> None:
    with FakeRedis() as fake:
        result = load(small(fake, rate=200.0, duration_s=0.5))
        assert result.counts.requests + result.not_sent == 100
        assert result.counts.requests == fake.seen["SET"] > 0


def test_requests_that_are_due_at_the_end_are_sent_if_a_client_is_free() -> None:
    with FakeRedis() as fake:
        result = load(small(fake, rate=10_000.0, duration_s=0.05, pipeline=500))
        assert (fake.seen["SET"], result.not_sent) == (500, 0)


def test_load_lasts_for_its_duration_although_timers_run_early() -> None:
    """asyncio runs timers early by the resolution of its clock, which is 15.6 ms on Windows."""

    async def story(plan: LoadPlan) -> LoadResult:
        asyncio.get_running_loop()._clock_resolution = 0.1
        return await run_load(plan, ProgressDisplay(), StopRequests())

    with FakeRedis() as fake:
        assert asyncio.run(story(small(fake, duration_s=0.2))).elapsed_s >= 0.2


def test_each_connection_sets_its_read_mode() -> None:
    asked: set[bytes] = set()

    def listen(words: list[bytes]) -> bytes | None:
        if words[0] == b"READMODE":
            asked.add(b" ".join(words))
        return None

    with FakeRedis(listen) as fake:
        load(small(fake, reads=1.0, read_mode="stale:2.5"))
        assert asked == {b"READMODE stale 2.5"}
        assert fake.seen["READMODE"] == 5, "four clients, and the one that looks whether it can be"


def test_refused_ping_is_reported() -> None:
    def refuse(words: list[bytes]) -> bytes | None:
        return b"-NOAUTH Authentication required.\r\n" if words[0] == b"PING" else None

    with FakeRedis(refuse) as fake, pytest.raises(CommandError) as refusal:
        load(small(fake))
    assert str(refusal.value) == f"{fake.address} refuses PING: NOAUTH Authentication required."


@pytest.mark.parametrize("answer", [b"HTTP/1.1 400 Bad Request\r\n\r\n", DROP])
def test_server_with_another_protocol_is_reported(answer: bytes) -> None:
    with FakeRedis(lambda words: answer) as fake, pytest.raises(Unavailable) as refusal:
        load(small(fake))
    what = "closed the connection without a reply" if answer is DROP else "answers, but does not use the Redis protocol"
    assert str(refusal.value) == f"{fake.address} {what}"


def test_keys_that_cannot_be_removed_are_counted() -> None:
    def no_more(words: list[bytes]) -> bytes | None:
        return b"-CLUSTERDOWN No Raft leader\r\n" if words[0] == b"DEL" else None

    with FakeRedis(no_more) as fake:
        result = load(small(fake), until=lambda: fake.seen["DEL"] > 1, interrupting=2)
        assert result.keys_left == len(fake.values) > 0
