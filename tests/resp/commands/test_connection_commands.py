"""The commands that are executed by the connection itself, with the replies of Redis 7.4."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from tests.resp.resp_lab import STATUS, lab, on_both_loops, request, requests
from tests.support.recorder import eventually
from tests.support.systems import needs_unix
from tfraft.core.requests import Answer, AnswerStatus
from tfraft.resp.commands.clients import _LINES_PER_STEP, _join_in_steps, verbatim
from tfraft.resp.commands.declaration import ConnectionCommand
from tfraft.resp.commands.registry import CONNECTION_COMMANDS
from tfraft.store.registry import COMMANDS as STORE_COMMANDS

NO_PASSWORD = (
    "-ERR AUTH <password> called without any password configured for the default user. "
    "Are you sure your configuration is correct?"
)
WRONG_PASSWORD = "-WRONGPASS invalid username-password pair or user is disabled."
BAD_NAME = "-ERR Client names cannot contain spaces, newlines or special characters."
NOT_A_NUMBER = "-ERR value is not an integer or out of range"
BAD_SETTING = "-ERR CONFIG SET failed (possibly related to argument"
HELP_OF_READMODE = "-ERR READMODE takes linearizable, lease, follower, or stale and a number of seconds"


@pytest.mark.parametrize(
    ("command", "reply"),
    [
        ("ping", "+PONG"),
        ("PING a", "$1\r\na"),
        ("PING a b", "-ERR wrong number of arguments for 'ping' command"),
        ("ECHO", "-ERR wrong number of arguments for 'echo' command"),
        ("FOO", "-ERR unknown command 'FOO', with args beginning with: "),
        ("NOPE a", "-ERR unknown command 'NOPE', with args beginning with: 'a' "),
        ("HELLO 4", "-NOPROTO unsupported protocol version"),
        ("HELLO x", "-ERR Protocol version is not an integer or out of range"),
        ("HELLO 3 FOO", "-ERR Syntax error in HELLO option 'FOO'"),
        ("HELLO 3 AUTH u", "-ERR Syntax error in HELLO option 'AUTH'"),
        ("HELLO 3 AUTH u p", WRONG_PASSWORD),
        ("HELLO 3 SETNAME", "-ERR Syntax error in HELLO option 'SETNAME'"),
        ("AUTH x", NO_PASSWORD),
        ("AUTH default x", "+OK"),
        ("AUTH u x", WRONG_PASSWORD),
        ("AUTH", "-ERR wrong number of arguments for 'auth' command"),
        ("AUTH a b c", "-ERR syntax error"),
        ("SELECT 0", "+OK"),
        ("SELECT 15", "+OK"),
        ("SELECT 16", "-ERR DB index is out of range"),
        ("SELECT -1", "-ERR DB index is out of range"),
        ("SELECT x", NOT_A_NUMBER),
        ("RESET", "+RESET"),
        ("TIME x", "-ERR wrong number of arguments for 'time' command"),
        ("CLIENT", "-ERR wrong number of arguments for 'client' command"),
        ("CLIENT FOO", "-ERR unknown subcommand 'FOO'. Try CLIENT HELP."),
        ("CLIENT ID", ":1"),
        ("CLIENT ID x", "-ERR wrong number of arguments for 'client|id' command"),
        ("CLIENT GETNAME", "$-1"),
        ("CLIENT SETINFO LIB-NAME x", "+OK"),
        ("CLIENT SETINFO FOO x", "-ERR Unrecognized option 'FOO'"),
        ("CLIENT MAINT_NOTIFICATIONS ON", "-ERR unknown subcommand 'MAINT_NOTIFICATIONS'. Try CLIENT HELP."),
        ("CLIENT REPLY X", "-ERR syntax error"),
        ("CLIENT NO-EVICT on", "+OK"),
        ("CLIENT NO-TOUCH x", "-ERR syntax error"),
        ("CLIENT LIST TYPE x", "-ERR Unknown client type 'x'"),
        ("CLIENT LIST TYPE pubsub", "$0\r\n"),
        ("CLIENT LIST FOO", "-ERR syntax error"),
        ("CLIENT LIST ID x", "-ERR Invalid client ID"),
        ("CLIENT LIST ID 99", "$0\r\n"),
        ("CLIENT KILL x", "-ERR No such client"),
        ("CLIENT KILL ID 99", ":0"),
        ("CLIENT KILL ID x", "-ERR client-id should be greater than 0"),
        ("CLIENT KILL FOO 1", "-ERR syntax error"),
        ("CLIENT KILL ID 1 SKIPME", "-ERR syntax error"),
        ("CLIENT KILL SKIPME x ID 2", "-ERR syntax error"),
        ("CLIENT KILL TYPE x", "-ERR Unknown client type 'x'"),
        ("CLIENT KILL USER u", "-ERR No such user 'u'"),
        ("CLIENT KILL TYPE normal", ":0"),
        ("CONFIG", "-ERR wrong number of arguments for 'config' command"),
        ("CONFIG GET", "-ERR wrong number of arguments for 'config|get' command"),
        ("CONFIG GET save", "*2\r\n$4\r\nsave\r\n$0\r\n"),
        ("CONFIG GET foo", "*0"),
        ("CONFIG GET MAXC* timeou?", "*4\r\n$10\r\nmaxclients\r\n$5\r\n10000\r\n$7\r\ntimeout\r\n$1\r\n0"),
        ("CONFIG SET maxclients", "-ERR wrong number of arguments for 'config|set' command"),
        ("CONFIG SET foo bar", "-ERR Unknown option or number of arguments for CONFIG SET - 'foo'"),
        ("CONFIG SET maxclients x", f"{BAD_SETTING} 'maxclients') - argument couldn't be parsed into an integer"),
        (
            "CONFIG SET maxclients 0",
            f"{BAD_SETTING} 'maxclients') - argument must be between 1 and 4294967295 inclusive",
        ),
        ("CONFIG SET timeout 0 timeout 1", f"{BAD_SETTING} 'timeout') - duplicate parameter"),
        (
            "CONFIG SET maxmemory-policy allkeys-lru",
            f"{BAD_SETTING} 'maxmemory-policy') - tf-raft never evicts keys, so the only policy is noeviction: give "
            "cached keys a time to live",
        ),
        ("CONFIG SET appendonly no appendfsync everysec maxmemory-clients 10% lua-time-limit 10", "+OK"),
        ("CONFIG SET save 900", f"{BAD_SETTING} 'save') - Invalid save parameters"),
        (
            "CONFIG SET maxmemory-clients 200%",
            f"{BAD_SETTING} 'maxmemory-clients') - percentage argument must be less or equal to 100",
        ),
        (
            "CONFIG SET stream-node-max-entries -1",
            f"{BAD_SETTING} 'stream-node-max-entries') - argument must be between 0 and {2**63 - 1} inclusive",
        ),
        ("CONFIG SET databases 3", f"{BAD_SETTING} 'databases') - can't set immutable config"),
        (
            "CONFIG SET client-output-buffer-limit x",
            f"{BAD_SETTING} 'client-output-buffer-limit') - Wrong number of arguments in buffer limit configuration.",
        ),
        ("CONFIG RESETSTAT", "+OK"),
        ("CONFIG REWRITE", "-ERR The server is running without a config file"),
        ("COMMAND GETKEYS MSET a 1 b 2", "*2\r\n$1\r\na\r\n$1\r\nb"),
        ("COMMAND GETKEYS WATCH a b", "*2\r\n$1\r\na\r\n$1\r\nb"),
        ("COMMAND GETKEYS CONFIG GET x", "-ERR The command has no key arguments"),
        ("COMMAND GETKEYS FOO x", "-ERR Invalid command specified"),
        ("COMMAND GETKEYS SINTERCARD 2 a b LIMIT 3", "*2\r\n$1\r\na\r\n$1\r\nb"),
        ("COMMAND GETKEYS SINTERCARD 3 a b", "-ERR Invalid arguments specified for command"),
        ("COMMAND GETKEYS SINTERCARD 0 a b", "-ERR Invalid arguments specified for command"),
        ("COMMAND GETKEYS SINTERCARD x a b", "-ERR Invalid arguments specified for command"),
        ("COMMAND GETKEYS GET x y", "-ERR Invalid number of arguments specified for command"),
        ("COMMAND LIST FILTERBY PATTERN ech?", "*1\r\n$4\r\necho"),
        ("COMMAND LIST FILTERBY MODULE x", "*0"),
        ("COMMAND LIST FILTERBY X y", "-ERR syntax error"),
        ("COMMAND LIST x", "-ERR syntax error"),
        ("COMMAND DOCS foo", "*0"),
        ("COMMAND INFO foo", "*1\r\n$-1"),
        ("INFO foo", "$0\r\n"),
        ("INFO keyspace", "$12\r\n# Keyspace\r\n"),
        ("WAIT 1", "-ERR wrong number of arguments for 'wait' command"),
        ("WAIT x 0", NOT_A_NUMBER),
        ("WAIT 0 x", "-ERR timeout is not an integer or out of range"),
        ("WAIT 1 -1", "-ERR timeout is negative"),
        ("WAIT 1 0", ":1"),
        ("WAIT 2 20", ":1"),
        ("WAITAOF 1 1 0", "*2\r\n:1\r\n:1"),
        ("WAITAOF 0 2 20", "*2\r\n:1\r\n:1"),
        ("WAITAOF 2 1 0", "-ERR value is out of range, value must between 0 and 1"),
        ("WAITAOF 1 x 0", NOT_A_NUMBER),
        ("CLIENT KILL MAXAGE 1000", ":0"),
        ("CLIENT KILL MAXAGE x", "-ERR maxage is not an integer or out of range"),
        ("CLIENT KILL MAXAGE 0", "-ERR maxage should be greater than 0"),
        ("CLUSTER MYID", "$40\r\n86f7e437faa5a7fce15d1ddcb9eaeaea377667b8"),
        ("CLUSTER MYSHARDID", "$40\r\nda39a3ee5e6b4b0d3255bfef95601890afd80709"),
        ("CLUSTER FOO", "-ERR unknown subcommand 'FOO'. Try CLUSTER HELP."),
        ("READMODE", "$12\r\nlinearizable"),
        ("READMODE fast", HELP_OF_READMODE),
        ("READMODE stale", HELP_OF_READMODE),
        ("READMODE stale -1", HELP_OF_READMODE),
        ("READMODE stale nan", HELP_OF_READMODE),
        ("READMODE lease 1", HELP_OF_READMODE),
        ("READMODE LEASE\nREADMODE", "+OK\r\n$5\r\nlease"),
        ("READMODE Stale 2.5\nREADMODE", "+OK\r\n$9\r\nstale 2.5"),
        ("READONLY\nREADMODE\nREADWRITE\nREADMODE", "+OK\r\n$8\r\nfollower\r\n+OK\r\n$12\r\nlinearizable"),
    ],
)
@on_both_loops
async def test_connection_commands_reply_as_in_redis(command: str, reply: str) -> None:
    async with lab() as one:
        client = await one.client()
        assert await client.replies_to(requests(command)) == reply.encode() + b"\r\n"


@on_both_loops
async def test_waitaof_waits_for_the_local_disk():
    async with lab() as one:
        client, one.gateway.answered_index = await one.client(), 5
        await client.ask(requests("WAITAOF 1 0 1\nWAITAOF 1 0 0"), b"*2\r\n:0\r\n:1\r\n")
        one.gateway.durable_index = 5
        await client.expect(b"*2\r\n:1\r\n:1\r\n")


def test_connection_commands_and_store_commands_have_different_names() -> None:
    """A command of the store is not searched among those of the connection."""
    assert not CONNECTION_COMMANDS.keys() & {name.partition(b" ")[0] for name in STORE_COMMANDS}


@on_both_loops
async def test_hello_describes_the_server_and_sets_the_client_name() -> None:
    async with lab() as one:
        client = await one.client()
        fields = b"server=redis version=7.4.0 proto=3 id=1 mode=standalone role=master modules="
        seen = await client.replies_to(requests("HELLO 3 AUTH default p SETNAME n"))
        for field in fields.split():
            name, _, value = field.partition(b"=")
            shown = (
                b":" + value if name in (b"proto", b"id") else b"$%d\r\n%b" % (len(value), value) if value else b"*0"
            )
            assert b"$%d\r\n%b\r\n%b\r\n" % (len(name), name, shown) in seen
        await client.ask(requests("CLIENT GETNAME\nRESET\nCLIENT GETNAME"), b"$1\r\nn\r\n+RESET\r\n$-1\r\n")
        await client.ask(request("HELLO", "3", "SETNAME", "a b"), BAD_NAME.encode() + b"\r\n")
        await client.ask(request("CLIENT", "SETNAME", "a b"), BAD_NAME.encode() + b"\r\n")


@on_both_loops
async def test_info_shows_no_persistence_for_a_node_with_state_in_memory() -> None:
    async with lab(durable=False) as one:
        client = await one.client()
        assert b"\r\naof_enabled:0\r\n" in await client.replies_to(requests("HELLO 3\nINFO persistence"))
        answer = await client.replies_to(requests("CONFIG GET append*"))
        assert answer == b"%2\r\n$11\r\nappendfsync\r\n$2\r\nno\r\n$10\r\nappendonly\r\n$2\r\nno\r\n"


@on_both_loops
@needs_unix("it replaces `resource.getrusage`")
async def test_peak_memory_is_never_less_than_used_memory(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("resource.getrusage", lambda who: SimpleNamespace(ru_maxrss=1))  # It is updated with a delay.
    async with lab() as one:
        client = await one.client()
        lines = (await client.replies_to(requests("INFO memory"))).decode().splitlines()
        memory = dict(line.split(":") for line in lines if ":" in line)
        assert int(memory["used_memory_peak"]) >= int(memory["used_memory"])


@on_both_loops
async def test_commandstats_counts_rejected_and_failed_calls() -> None:
    """This includes commands in transactions. CLIENT LIST shows the last command of a client."""
    async with lab() as one:
        client, other = await one.client(), await one.client()
        await client.replies_to(
            requests("SET a 1\nSET a\nSET a 1 FOO\nHGET a\nNOPE\nMULTI\nINCR a\nINCR a\nEXEC\nOBJECT FREQ a")
        )
        lines = (await other.replies_to(requests("INFO commandstats"))).decode().splitlines()
        counted = dict(line.removeprefix("cmdstat_").split(":") for line in lines if line.startswith("cmdstat_"))
        seen = {name: dict(field.split("=") for field in fields.split(",")) for name, fields in counted.items()}
        assert {
            name: (fields["calls"], fields["rejected_calls"], fields["failed_calls"]) for name, fields in seen.items()
        } == {
            "exec": ("1", "0", "0"),
            "hget": ("0", "1", "0"),
            "incr": ("2", "0", "0"),
            "info": ("1", "0", "0"),
            "multi": ("1", "0", "0"),
            "object|freq": ("1", "0", "1"),
            "ping": ("1", "0", "0"),  # The lab marks the end of replies with PING.
            "set": ("2", "1", "1"),
        }
        assert float(seen["set"]["usec_per_call"]) > 0
        await client.ask(requests("OBJECT ENCODING a"), b"$3\r\nint\r\n")
        clients = (await other.replies_to(requests("CLIENT LIST"))).decode()
        assert " cmd=object|encoding " in clients
        assert " cmd=client|list " in clients


@on_both_loops
async def test_info_has_the_fields_of_redis_and_is_verbatim_in_resp3() -> None:
    async with lab() as one:
        client = await one.client()
        await client.replies_to(requests("HELLO 3\nSET a 1\nGET"))
        seen = (await client.replies_to(requests("INFO"))).decode()
        assert seen.startswith("=")
        assert seen.partition("\r\n")[2].startswith("txt:# Server\r\nredis_version:7.4.0\r\nredis_mode:standalone\r\n")
        for field in (
            *("os:", "arch_bits:64", "process_id:", "run_id:", f"tcp_port:{one.server.port}", "uptime_in_seconds:0"),
            *("connected_clients:1", "blocked_clients:0", "maxclients:10000", "used_memory:", "used_memory_human:"),
            *("used_memory_rss:", "maxmemory:0", "loading:0", "rdb_bgsave_in_progress:0", "aof_enabled:1"),
            *("total_connections_received:1", "total_commands_processed:4", "total_error_replies:1", "role:master"),
            *("connected_slaves:2", "master_repl_offset:10", "cluster_enabled:0", "db0:keys=1,expires=0,avg_ttl=0"),
            *("raft_node_id:a", "raft_role:leader", "raft_term:7", "raft_leader_id:a", "raft_leader_addr:10.0.0.1:1"),
            *("raft_commit_index:10", "raft_applied_index:10", "raft_quorum_ok:1", "raft_peer1:id=c,match=8,lag=4"),
            "errorstat_ERR:count=1",
        ):
            assert f"\r\n{field}" in seen, field
        one.gateway.lose_leader()
        assert "raft_quorum_ok:0" in (await client.replies_to(requests("INFO raft"))).decode()
        await client.replies_to(requests("CONFIG RESETSTAT"))
        assert "total_commands_processed:2\r\n" in (await client.replies_to(requests("INFO stats"))).decode()


@on_both_loops
async def test_wait_returns_when_enough_servers_have_the_log_or_after_the_timeout() -> None:
    async with lab() as one:
        client = await one.client()
        client.send(requests("WAIT 2 0"))
        await eventually(lambda: one.server.state.statistics.calls["WAIT"] == 1)
        one.gateway.current = replace(STATUS, peers=[STATUS.peers[0]] * 2)
        await client.expect(b":2\r\n")
        one.gateway.lose_leader()
        await client.ask(requests("WAIT 2 0\nWAIT 1 0"), b":1\r\n:1\r\n")


@on_both_loops
async def test_wait_counts_no_replica_after_a_write_that_has_failed():
    async with lab() as one:
        client = await one.client()
        one.gateway.refusals.append(Answer(AnswerStatus.TIMEOUT))
        await client.ask(requests("CLIENT REPLY SKIP\nSET a 1\nWAIT 1 0"), b":0\r\n")
        await client.ask(requests("SET a 1\nWAIT 1 0"), b"+OK\r\n:1\r\n")


@on_both_loops
async def test_wait_without_a_timeout_ends_when_the_server_no_longer_leads() -> None:
    async with lab() as one:
        client = await one.client()
        client.send(requests("WAIT 2 0"))
        await eventually(lambda: one.server.state.statistics.calls["WAIT"] == 1)
        one.gateway.lose_leader()
        await client.expect(b":1\r\n")


@on_both_loops
async def test_client_kill_closes_the_connection_and_gets_a_reply() -> None:
    async with lab() as one:
        killer, victim = await one.client(), await one.client()
        await victim.ask(requests("CLIENT SETNAME victim\nCLIENT ID"), b"+OK\r\n:2\r\n")
        assert b" name=victim " in await killer.replies_to(requests("CLIENT LIST"))
        await killer.ask(requests("CLIENT KILL ID 2"), b":1\r\n")
        assert await victim.read_until_closed() == b""
        await eventually(lambda: len(one.server.state.clients) == 1)
        await killer.ask(requests("CLIENT KILL TYPE normal SKIPME no"), b":1\r\n")
        assert await killer.read_until_closed() == b""


@on_both_loops
async def test_config_set_takes_effect_immediately() -> None:
    async with lab() as one:
        client = await one.client()
        value = b"normal 5000000 0 0 pubsub 0 0 0"
        await client.ask(request("CONFIG", "SET", "maxclients", "1", "client-output-buffer-limit", value), b"+OK\r\n")
        await client.ask(
            requests("CONFIG GET client-output-buffer-limit"),
            b"*2\r\n$26\r\nclient-output-buffer-limit\r\n$31\r\nnormal 5000000 0 0 pubsub 0 0 0\r\n",
        )
        assert (await (await one.client()).read_until_closed()).startswith(b"-ERR max number of clients")


@on_both_loops
async def test_command_describes_all_commands_with_arity_keys_and_documentation() -> None:
    async with lab() as one:
        client = await one.client()
        names = {name.decode().lower().partition(" ")[0] for name in (*CONNECTION_COMMANDS, *STORE_COMMANDS)}
        assert await client.replies_to(requests("COMMAND COUNT")) == b":%d\r\n" % len(names)
        assert (await client.replies_to(requests("COMMAND"))).startswith(b"*%d\r\n*10\r\n" % len(names))
        listed = await client.replies_to(requests("COMMAND LIST"))
        listed_names = listed.decode().split("\r\n")[2::2]
        assert sorted(name for name in listed_names if "|" not in name) == sorted(names)
        assert {"client|list", "object|encoding"} <= set(listed_names)
        seen = await client.replies_to(requests("COMMAND INFO get"))
        assert seen.startswith(b"*1\r\n*10\r\n$3\r\nget\r\n:2\r\n*2\r\n+readonly\r\n+fast\r\n:1\r\n:1\r\n:1\r\n")
        docs = await client.replies_to(requests("COMMAND DOCS client|id object|encoding"))
        assert docs.startswith(b"*4\r\n$9\r\nclient|id\r\n")
        assert b"tf." not in await client.replies_to(requests("COMMAND DOCS"))


@pytest.mark.parametrize("command", [command for command in CONNECTION_COMMANDS.values() if command.subcommands])
@on_both_loops
async def test_help_lists_each_subcommand(command: ConnectionCommand) -> None:
    async with lab() as one:
        client = await one.client()
        seen = await client.replies_to(requests(f"{command.name} HELP"))
        assert seen.startswith(b"*%d\r\n+%b <subcommand>" % (1 + 2 * len(command.subcommands), command.name.encode()))


@pytest.mark.ci
@on_both_loops
async def test_commands_never_raise_for_any_arguments() -> None:
    """Every command gets a reply, and the connection stays open."""
    async with lab() as one:
        client = await one.client()
        words = ("", "0", "-1", "99999999999999999999", "x", "\0", "nan", "normal", "\udcff")
        for name, command in CONNECTION_COMMANDS.items():
            for start in [(name,), *((name, member) for member in command.subcommands)]:
                if start[-1] in (b"QUIT", b"REPLY", b"KILL", b"WAIT", b"MULTI", b"SLEEP"):
                    continue
                for count in range(4):
                    for word in words:
                        raw = word.encode(errors="surrogateescape")
                        await client.replies_to(request(*start, *([raw] * count)))


@on_both_loops
async def test_command_duration_is_measured_from_arrival_to_reply() -> None:
    async with lab() as one:
        client, times = await one.client(), one.server.state.statistics.times
        await client.ask(requests("PING"), b"+PONG\r\n")
        assert sum(times["PING"].counts) == 1
        one.gateway.holds = True
        client.send(requests("SET a 1"))
        await one.asked(1)
        assert sum(times["SET"].counts) == 0
        one.gateway.release()
        await client.expect(b"+OK\r\n")
        assert sum(times["SET"].counts) == 1


def test_client_list_is_created_in_several_iterations_of_the_event_loop():
    scheduled, replies = [], []
    loop = SimpleNamespace(call_soon=lambda *call: scheduled.append(call))
    lines = [f"{number}\n" for number in range(2 * _LINES_PER_STEP)]
    _join_in_steps(loop, iter(lines), replies.append)
    while scheduled:
        assert not replies
        call, *args = scheduled.pop()
        call(*args)
    assert replies == [verbatim("".join(lines))]


@pytest.mark.parametrize(("name", "value"), [("appendonly", "yes"), ("save", "900 1")])
@pytest.mark.parametrize(("durable", "reply"), [(True, b"+OK"), (False, b"-ERR CONFIG SET failed")])
@on_both_loops
async def test_only_a_server_with_a_disk_accepts_a_request_for_persistence(durable, reply, name, value):
    async with lab(durable=durable) as one:
        await (await one.client()).ask(request("CONFIG", "SET", name, value), reply)
