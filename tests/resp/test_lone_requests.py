"""The shortcut for a request that arrives alone does what `dispatch` does, in every state of the client and the server.

Names in lower case never take the shortcut, so they are the reference."""

import pytest

from tests.resp.resp_lab import lab, request
from tests.resp.test_upgrade import UPGRADE
from tests.support.people import cheap, password_of, users
from tests.support.recorder import eventually, run
from tests.support.systems import takes_long
from tfraft.adapters.network.access.guard import NO_GUARD, Guard
from tfraft.resp.limits import RespLimits

COMMANDS = ["GET a", "SET a 1", "GET a", "SET a 2 NX", "LPUSH list 1", "INCR list", f"SET {'k' * 70_000} 1"]


async def outcome(spell, own="PING", of_another="PING", upgrade=None, limits=None, guard=NO_GUARD, user=None):
    """All that can be seen of `COMMANDS`, after the command `own` of their client, and one `of_another` client."""
    async with lab(limits, guard=guard) as one:
        client, other, state = await one.client(), await one.client(), one.server.state
        for each in (client, other) if user else ():
            await each.ask(request("AUTH", user, password_of(user)), b"+OK\r\n")
        await other.replies_to(request("HELLO", "3") + request(*of_another.split()))
        one.gateway.upgrade = upgrade
        for name, *args in [own.split(), *map(str.split, COMMANDS)]:
            sent = request(spell(name), *args)
            total = state.statistics.input_bytes + len(sent)
            client.send(sent)
            await eventually(lambda total=total: state.statistics.input_bytes == total)
        client.writer.write_eof()
        seen = await client.read_until_closed(), await other.replies_to(b"")
        counts = state.statistics.calls, state.statistics.rejected, state.statistics.failed
        return seen[0], seen[1].count(b"\n"), counts, repr(one.gateway.asked).lower()


def assert_alike(**options):
    assert run(outcome(str.upper, **options)) == run(outcome(str.lower, **options))


@takes_long
@pytest.mark.parametrize(
    "own", ["PING", "MULTI", "SELECT 1", "CLIENT REPLY OFF", "CLIENT REPLY SKIP", "SUBSCRIBE news"]
)
def test_the_state_of_the_client_applies(own):
    assert_alike(own=own)


@takes_long
@pytest.mark.parametrize("of_another", ["MONITOR", "CLIENT PAUSE 1000000 WRITE"])
def test_the_state_of_the_server_applies(of_another):
    assert_alike(of_another=of_another)


def test_notifications_of_misses_apply():
    assert_alike(of_another="SUBSCRIBE __keyevent@0__:keymiss", limits=RespLimits(notify_keyspace_events="Em"))


def test_an_old_cluster_version_applies():
    assert_alike(upgrade=UPGRADE)


@takes_long
@pytest.mark.parametrize("name", ["rita", "will"])
def test_the_rank_of_the_user_applies(name, tmp_path, monkeypatch):
    cheap(monkeypatch)
    assert_alike(user=name, guard=Guard(users=users(tmp_path)))
