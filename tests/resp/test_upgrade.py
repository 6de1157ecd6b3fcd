"""While the cluster has an older version, clients can only use its commands, and get an error for others."""

from typing import NamedTuple

import pytest

from tests.resp.resp_lab import lab, on_both_loops, requests
from tests.support.recorder import eventually
from tfraft.resp.upgrade import UpgradeInProgress
from tfraft.store import codec

REASON = b"needs version 2"


REFUSED = [
    "SET key a IFEQ b",
    "BITOP ONE a b",
    "LPUSH key a",
    "EVAL return 0",
    "SELECT 1",
    "COPY a b DB 1",
    "SCRIPT LOAD return",
]


class Limit(NamedTuple):
    allowed: int
    is_pending: bool = False

    def reason(self, name, needed):
        return f"{name} needs version {needed}"


UPGRADE = UpgradeInProgress(Limit(1))


@pytest.mark.parametrize("command", REFUSED)
@on_both_loops
async def test_a_command_that_the_old_version_lacks_is_refused(command):
    async with lab() as one:
        one.gateway.upgrade = UPGRADE
        client = await one.client()
        name = command.partition(" ")[0] if "LOAD" not in command else "SCRIPT LOAD"
        await client.ask(requests(command), b"-ERR %b %b\r\n" % (name.encode(), REASON))


@on_both_loops
async def test_a_new_command_is_refused_within_a_pipeline_of_writes():
    async with lab() as one:
        one.gateway.upgrade = UPGRADE
        client = await one.client()
        expected = b"+OK\r\n+OK\r\n-ERR SET %b\r\n:3\r\n" % REASON
        await client.ask(requests("SET a 1\nSET a 2\nSET a 5 IFEQ 2\nINCR a"), expected)


@on_both_loops
async def test_all_other_commands_work():
    async with lab() as one:
        one.gateway.upgrade = UPGRADE
        client = await one.client()
        await client.ask(requests("SET a 1 NX\nCOPY a b\nSELECT 0\nGET b"), b"+OK\r\n:1\r\n+OK\r\n$1\r\n1\r\n")


@on_both_loops
async def test_commands_of_the_cluster_version_work_while_a_later_one_is_missing():
    async with lab() as one:
        one.gateway.upgrade = UpgradeInProgress(Limit(2))
        client = await one.client()
        await client.ask(requests("SELECT 1\nLPUSH jobs a"), b"+OK\r\n:1\r\n")


@on_both_loops
async def test_functions_can_be_listed_and_flushed_before_the_cluster_has_them():
    async with lab() as one:
        one.gateway.upgrade = UpgradeInProgress(Limit(3))
        client = await one.client()
        expected = b"+OK\r\n*0\r\n-ERR FUNCTION LOAD needs version 4\r\n"
        await client.ask(requests("FUNCTION FLUSH\nFUNCTION LIST\nFUNCTION LOAD code"), expected)


@on_both_loops
async def test_pop_is_not_sent_in_an_old_form_while_the_version_is_unknown():
    async with lab() as one:
        gateway = one.gateway
        gateway.upgrade, gateway.store.version = UpgradeInProgress(Limit(1, is_pending=True)), 1
        client = await one.client()
        client.send(requests("BLPOP jobs 0"))
        await eventually(lambda: one.server.state.blocked_clients.commands)
        gateway.upgrade, gateway.store.version = None, gateway.store.newest_version
        await eventually(lambda: gateway.asked)
        assert codec.decode(gateway.asked[0].command)[0] == b"TF.BLOCK"


@on_both_loops
async def test_write_of_a_client_with_noloop_is_marked_while_the_version_is_unknown():
    async with lab() as one:
        gateway = one.gateway
        client = await one.client()
        await client.replies_to(requests("HELLO 3\nCLIENT TRACKING ON NOLOOP"))
        gateway.upgrade, gateway.store.version = UpgradeInProgress(Limit(1, is_pending=True)), 1
        await client.replies_to(requests("SET key value"))
        assert b"TF.CLIENT" in gateway.asked[-1].command
