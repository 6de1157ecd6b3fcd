"""Servers and clients without the package lupa."""

import asyncio
import signal
import sys

import pytest
import redis

import tfraft
from tests.resp.resp_lab import Client, request
from tests.support.cluster_lab import caught_up, make
from tests.support.server_processes import CALM, Site
from tests.whole.upgrade.releases import last_release_before

ADD = "return redis.call('INCR', 'n')"
LIBRARY = "#!lua name=one\nredis.register_function('one', function() return 1 end)"


@pytest.mark.parametrize("words", [("EVAL", ADD, "0"), ("EVAL_RO", "return 1", "0"), ("SCRIPT", "LOAD", ADD)])
async def test_script_gets_the_remedy_at_every_node_and_the_cluster_continues(without_lua, words):
    async with make("memory", redis_port=0) as cluster:
        for member in cluster.members:
            client = Client(*await asyncio.open_connection(*member.redis.split(":")))
            assert b"pip install lupa" in await client.replies_to(request(*words))
            await client.ask(request("SET", "a", "1"), b"+OK\r\n")
            await client.close()


@pytest.mark.lua
async def test_repeated_script_gets_its_stored_reply_from_a_leader_without_lua(monkeypatch):
    """A refusal would say that the script was not executed. The leader may have the reply from a snapshot."""
    async with make("memory", redis_port=0) as cluster:
        client = Client(*await asyncio.open_connection(*cluster.members[0].redis.split(":")))
        await client.replies_to(request("SESSION", "OPEN"))
        script = request("SESSION", "RUN", "1", "EVAL", ADD, "0")
        await client.ask(script, b":1\r\n")
        await caught_up(cluster)
        monkeypatch.setitem(sys.modules, "lupa", None)
        assert await client.replies_to(script) == b":1\r\n"
        await client.close()


@pytest.fixture
def site(tmp_path):
    with Site(tmp_path) as site:
        yield site


@pytest.fixture
def hiding(tmp_path):
    """A folder that hides lupa from each process that has it on its path."""
    (tmp_path / "sitecustomize.py").write_text("import sys\nsys.modules['lupa'] = None\n")
    return tmp_path


@pytest.mark.process
@pytest.mark.lua
def test_client_and_follower_without_lua_use_the_scripts_of_a_leader_that_has_it(site, hiding, without_lua):
    site.found("n1", CALM)
    site.serve("n2", CALM, "--join", site.address("n1"), "--resp-listen", site.address("redis"), source=hiding)
    site.wait_for_voters("n1", "n2")
    with tfraft.connect(site.address("n1")) as client, redis.from_url(f"redis://{site.address('redis')}") as follower:
        assert (client.execute("EVAL", ADD, 0), follower.eval(ADD, 0)) == (1, 2)
        follower.function_load(LIBRARY)
        assert follower.fcall("one", 0) == 1
        assert site.tf_raft("transfer", "n2", at="n1").returncode == 0
        assert follower.get("n") == b"2"


@pytest.mark.process
@pytest.mark.lua
def test_server_with_a_script_in_its_log_stops_until_it_has_lua_again(site, hiding, tmp_path_factory):
    old = last_release_before(3).source(tmp_path_factory)
    server = site.serve("n1", "--founders", site.address("n1"), source=old)
    server.wait_until_it_leads()
    with tfraft.connect(site.address("n1")) as client:
        client.execute("EVAL", ADD, 0)
    server.end(signal.SIGKILL)
    server = site.serve("n1", source=hiding)
    assert server.exit_code() != 0
    assert "pip install lupa" in server.last_words
    site.serve("n1").wait_until_it_leads()
    with tfraft.connect(site.address("n1")) as client:
        assert client.get("n") == b"1"
