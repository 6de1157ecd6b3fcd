"""SLOWLOG and its settings."""

from tests.resp.resp_lab import lab, on_both_loops, request
from tfraft.store import codec, replies


def add(one, *keys):
    for key in keys:
        one.gateway.slow_log.add(codec.encode([b"SORT", key.encode()]), 0.25)


async def reply_to(one, line):
    return replies.parse(await (await one.client()).replies_to(request(*line.split())))


@on_both_loops
async def test_get_returns_the_newest_commands_in_the_format_of_redis():
    async with lab() as one:
        add(one, "a", "b")
        assert await reply_to(one, "SLOWLOG GET 1") == [[1, 1_700_000_000, 250_000, [b"SORT", b"b"], b"", b""]]


@on_both_loops
async def test_get_returns_ten_commands_unless_asked_for_all():
    async with lab() as one:
        add(one, *"abcdefghijkl")
        assert [len(await reply_to(one, line)) for line in ("SLOWLOG GET", "SLOWLOG GET -1")] == [10, 12]


@on_both_loops
async def test_reset_clears_the_log():
    async with lab() as one:
        add(one, "a")
        before = await reply_to(one, "SLOWLOG LEN")
        await reply_to(one, "SLOWLOG RESET")
        assert (before, await reply_to(one, "SLOWLOG LEN")) == (1, 0)


@on_both_loops
async def test_lower_maximum_length_keeps_the_newest_commands():
    async with lab() as one:
        add(one, "a", "b", "c")
        await reply_to(one, "CONFIG SET slowlog-max-len 2")
        add(one, "d")
        assert [entry[3][1] for entry in await reply_to(one, "SLOWLOG GET")] == [b"d", b"c"]


@on_both_loops
async def test_threshold_can_be_changed():
    async with lab() as one:
        await reply_to(one, "CONFIG SET slowlog-log-slower-than 500000")
        assert await reply_to(one, "CONFIG GET slowlog-log*") == [b"slowlog-log-slower-than", b"500000"]
        assert one.gateway.slow_log.threshold_s == 0.5


@on_both_loops
async def test_connection_commands_are_logged_without_passwords_and_settings():
    async with lab() as one:
        for line in ("CONFIG SET slowlog-log-slower-than 0", "PING", "AUTH default secret"):
            await reply_to(one, line)
        logged = [entry.words for entry in one.gateway.slow_log.commands if b"the-end" not in entry.words]
        assert logged == [[b"AUTH", b"(redacted)", b"(redacted)"], [b"PING"]]
