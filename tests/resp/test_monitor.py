"""MONITOR shows the commands of other clients in the format of Redis 7."""

import re

import pytest

from tests.resp.resp_lab import Client, Lab, lab, on_both_loops, request, requests
from tests.support.recorder import eventually
from tfraft.resp.limits import RespLimits
from tfraft.resp.pubsub import SubscriptionKind


async def monitor_of(one: Lab) -> Client:
    client = await one.client()
    await client.ask(request("MONITOR"), b"+OK\r\n")
    return client


async def monitored_commands(monitor: Client, count: int) -> list[bytes]:
    """The commands in the next lines, without time, database and client."""
    lines = [await monitor.reader.readuntil(b"\r\n") for _ in range(count)]
    found = [re.fullmatch(rb"\+\d+\.\d{6} \[0 127\.0\.0\.1:\d+\] (.+)\r\n", line) for line in lines]
    return [one[1] for one in found if one]


@on_both_loops
async def test_monitor_shows_each_command_as_it_was_sent() -> None:
    async with lab() as one:
        monitor, client = await monitor_of(one), await one.client()
        await client.replies_to(request("set", "a", b'x\x00"y\n\x07\\\xc3') + requests("MULTI\nGET a\nEXEC\nCLIENT ID"))
        assert await monitored_commands(monitor, 6) == [
            rb'"set" "a" "x\x00\"y\n\a\\\xc3"',
            b'"MULTI"',
            b'"GET" "a"',
            b'"EXEC"',
            b'"CLIENT" "ID"',
            b'"PING" "the-end"',
        ]


@on_both_loops
async def test_monitor_shows_no_passwords_and_no_refused_commands() -> None:
    async with lab() as one:
        monitor, client = await monitor_of(one), await one.client()
        await client.replies_to(
            requests("HELLO 3 AUTH someone secret SETNAME me\nAUTH secret\nCONFIG GET secret\nGET\nSECRET")
        )
        assert await monitored_commands(monitor, 2) == [
            b'"HELLO" "3" "AUTH" "(redacted)" "(redacted)" "SETNAME" "me"',
            b'"AUTH" "(redacted)"',
        ]
        assert await monitored_commands(monitor, 1) == [b'"PING" "the-end"']


@pytest.mark.parametrize(
    "line",
    [
        "HELLO 2 SETNAME auth AUTH ada secret",
        "HELLO 2 AUTH ada secret AUTH ada secret",
        "HELLO 2 AUTH auth secret",
        "HELLO AUTH ada secret",
        "AUTH ada my secret",
    ],
)
async def test_monitor_and_slowlog_hide_the_password_wherever_it_is(line):
    async with lab() as one:
        client = await one.client()
        await client.replies_to(requests("CONFIG SET slowlog-log-slower-than 0"))
        monitor = await monitor_of(one)
        await client.replies_to(requests(line))
        [shown] = await monitored_commands(monitor, 1)
        logged = b" ".join(word for entry in one.gateway.slow_log.commands for word in entry.words)
        assert (b"(redacted)" in shown, b"secret" in shown, b"secret" in logged) == (True, False, False)


@on_both_loops
async def test_monitor_ends_with_reset_or_with_the_connection() -> None:
    async with lab() as one:
        monitor, gone, client = await monitor_of(one), await monitor_of(one), await one.client()
        assert b" flags=O " in await client.replies_to(requests("CLIENT LIST"))
        await gone.close()
        await eventually(lambda: one.server.subscribers.count(SubscriptionKind.MONITOR, b"") == 1)
        assert (await monitor.replies_to(request("RESET"))).endswith(b"+RESET\r\n")
        assert not one.server.subscribers.has_monitors
        await client.ask(request("GET", "a"), b"$-1\r\n")
        await monitor.ask(request("ECHO", "nothing else"), b"$12\r\nnothing else\r\n")


@pytest.mark.ci
@on_both_loops
async def test_a_monitoring_client_that_does_not_read_is_disconnected() -> None:
    async with lab(RespLimits(max_pushed_bytes=100_000)) as one:
        monitor, client = await monitor_of(one), await one.client()
        monitor.writer.transport.pause_reading()  # type: ignore[attr-defined]
        for _ in range(1_000):
            await client.replies_to(request("SET", "a", "x" * 50_000))
            if not one.server.subscribers.has_monitors:
                break
        assert not one.server.subscribers.has_monitors
