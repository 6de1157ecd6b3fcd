"""A store that runs on the files of a student: commands are replicated, and survive failures."""

import asyncio
from contextlib import asynccontextmanager
from random import Random

import msgspec
import pytest

from tests.learn.course.solutions import answer, changed, correct_files
from tests.support.recorder import eventually, run_virtually
from tfraft.clusters.cluster import NodeState
from tfraft.core.requests import AnswerStatus
from tfraft.errors import OutcomeUnknown, SettingError
from tfraft.learn.course.final.live import WholeNodeCluster
from tfraft.learn.course.live.cluster import TICK_S, StudentCluster
from tfraft.learn.course.live.node import COMPACTED_AFTER, FILES, TimedCommand
from tfraft.learn.course.syllabus import NODE
from tfraft.tools.dashboard.cluster_view import OwnCluster
from tfraft.tools.dashboard.openapi import description
from tfraft.trace.step import line_of

PACE = 5.0
"""Time passes faster, so that elections take less than a second."""


@asynccontextmanager
async def cluster_of(folder, steps=FILES, **codes):
    """A cluster with the solutions of these steps, or with other code for some."""
    files = {step: folder / f"{step}.py" for step in steps}
    for step, path in files.items():
        path.write_text(codes.get(step) or answer(step))
    async with StudentCluster(files, rng=Random(1)) as cluster:
        await cluster.set_pace(PACE)
        yield cluster


async def execute(cluster, *words):
    return await cluster.execute([word.encode() for word in words], timeout_s=30)


@pytest.mark.virtual_time
async def test_acknowledged_command_survives_the_loss_of_the_leader(tmp_path):
    async with cluster_of(tmp_path) as cluster:
        assert await execute(cluster, "SET", "greeting", "hello wörld") == b"+OK\r\n"
        await cluster.kill_node(cluster.leader[0])
        assert await execute(cluster, "GET", "greeting") == b"$12\r\nhello w\xc3\xb6rld\r\n"


@pytest.mark.slow
@pytest.mark.virtual_time
@pytest.mark.parametrize(
    ("step", "statement", "is_harmless"),
    [
        ("election", "me.votes_granted.add(me)", True),
        ("log", "me.next_index[me] = me.match_index['all'] = 0", True),
        ("log", "me.next_index['all'] = 1", True),
        ("log", "me.next_index[reply.server_id] = reply", False),
        ("persistence", "me.log.append(command)", False),
        ("persistence", "me.append_command(me)", False),
    ],
)
async def test_object_in_a_field_stops_at_most_its_own_node(tmp_path, step, statement, is_harmless):
    line = {
        "election": 'me.role = "leader"',
        "log": "me.next_index[follower] = me.match_index[follower] + 1",
        "persistence": "me.append_command(command)",
    }[step]
    code = changed(step, line, f"{line}; {statement}")
    async with cluster_of(tmp_path, {"election", "log", step}, **{step: code}) as cluster:
        cluster.watch(line_of)
        for _ in range(300):
            cluster.pass_time(TICK_S)
        for member in cluster.members:
            msgspec.json.encode(await cluster.status(member.server_id))
        assert all(member.state is NodeState.RUNNING for member in cluster.members) == is_harmless


@pytest.mark.virtual_time
async def test_command_that_would_wait_says_that_it_does_not(tmp_path):
    async with cluster_of(tmp_path) as cluster:
        assert b"do not wait" in await execute(cluster, "BLPOP", "none", "0")


@pytest.mark.virtual_time
async def test_first_two_steps_alone_keep_commands_when_all_nodes_restart(tmp_path):
    async with cluster_of(tmp_path, ("election", "log")) as cluster:
        await asyncio.gather(*(execute(cluster, "INCR", "count") for _ in range(COMPACTED_AFTER + 1)))
        for member in cluster.members:
            await cluster.kill_node(member.server_id)
            await cluster.start_node(member.server_id)
        assert await execute(cluster, "INCR", "count") == b":22\r\n"


@pytest.mark.virtual_time
async def test_whole_node_keeps_commands_when_all_nodes_restart():
    async with WholeNodeCluster(NODE.answer_file) as cluster:
        await cluster.set_pace(PACE)
        assert await execute(cluster, "set", "a", "b") == b"+OK\r\n"
        for member in cluster.members:
            await cluster.kill_node(member.server_id)
            await cluster.start_node(member.server_id)
        assert await execute(cluster, "APPEND", "a", "c") == b":2\r\n"
        assert await execute(cluster, "GET", "a") == b"$2\r\nbc\r\n"
        assert (await execute(cluster, "INCR", "a")).startswith(b"-ERR your node has only GET")


@pytest.mark.virtual_time
async def test_whole_node_shows_its_messages_by_type_and_its_log():
    async with WholeNodeCluster(NODE.answer_file) as cluster:
        steps = []
        cluster.watch(steps.append)
        await cluster.set_pace(PACE)
        await execute(cluster, "SET", "a", "b")
        assert {step.message.kind for step in steps if step.message} >= {"RequestVote", "Vote", "Appended"}
        assert next(step.log.commands for step in steps if step.log) == ["SET a b"]
        assert (await cluster.status(cluster.leader[0])).commit_index >= 1
        assert {tuple(step.state["unknown"]) for step in steps if "unknown" in step.state} == {("leader", "votes")}
        await eventually(lambda: {node.leader_id for node in cluster._nodes.values()} == {cluster.leader[0]})


@pytest.mark.virtual_time
async def test_leader_of_whole_nodes_has_contact_with_the_followers_that_answer():
    async with WholeNodeCluster(NODE.answer_file) as cluster:
        await cluster.set_pace(0)
        await cluster.kill_node("s3")
        for _ in range(3_000):
            cluster.pass_time(TICK_S)
            if cluster.leader:
                break
        write = asyncio.ensure_future(execute(cluster, "SET", "a", "b"))
        await asyncio.sleep(0)
        for _ in range(20):
            cluster.pass_time(TICK_S)
        peers = (await cluster.status(cluster.leader[0])).peers
        await write
        assert [(peer.match_index, peer.heard_s is not None) for peer in peers] == [(1, True), (0, False)]


@pytest.mark.parametrize("is_whole", [True, False])
def test_dashboard_offers_only_what_the_cluster_of_a_student_accepts(is_whole):
    cluster = WholeNodeCluster(NODE.answer_file) if is_whole else StudentCluster({})
    paths = description(OwnCluster(cluster, "", ()).lacks)["paths"]
    assert ("/v1/nodes" in paths, "delete" in paths["/v1/nodes/{id}"]) == (not is_whole, not is_whole)
    assert not paths.keys() & {"/v1/nodes/{id}:snapshot", "/v1/leader:transfer", "/v1/backup"}
    assert "/v1/nodes/{id}:kill" in paths


@pytest.mark.virtual_time
async def test_node_that_needs_discarded_entries_receives_a_snapshot(tmp_path):
    async with cluster_of(tmp_path) as cluster:
        await execute(cluster, "PING")
        absent = next(one.server_id for one in cluster.members if one.server_id != cluster.leader[0])
        await cluster.kill_node(absent)
        for _ in range(2 * COMPACTED_AFTER):
            await execute(cluster, "INCR", "count")
        await cluster.start_node(absent)
        leader = await cluster.status(cluster.leader[0])
        await eventually(lambda: cluster._nodes[absent].server.commit_index == leader.commit_index)
        assert (await cluster.status(absent)).snapshot_index >= COMPACTED_AFTER
        digests = {cluster._nodes[name].store.digest() for name in (absent, cluster.leader[0])}
        assert len(digests) == 1


@pytest.mark.slow
@pytest.mark.parametrize(
    "styles",
    [
        {"election": "dataclasses", "log": "paper", "snapshots": "keep_log", "membership": "careful"},
        {"election": "global_variable", "log": "other_choices", "snapshots": "threshold", "membership": "loops"},
        {"persistence": "lazy", "snapshots": "paper"},
        {"persistence": "decorator", "snapshots": "discard_first"},
    ],
)
@pytest.mark.virtual_time
async def test_solutions_of_any_style_bring_a_restarted_node_up_to_date(styles, tmp_path):
    codes = {step: correct_files(step)[style].read_text() for step, style in styles.items()}
    async with cluster_of(tmp_path, steps=list(styles), **codes) as cluster:
        await execute(cluster, "PING")
        absent = cluster.leader[0]
        await cluster.kill_node(absent)
        await asyncio.gather(*(execute(cluster, "INCR", "count") for _ in range(COMPACTED_AFTER + 5)))
        await cluster.start_node(absent)
        await eventually(lambda: len({node.store.digest() for node in cluster._nodes.values()}) == 1)
        assert await execute(cluster, "INCR", "count") == b":26\r\n"
        assert {member.state for member in cluster.members} == {NodeState.RUNNING}


@pytest.mark.virtual_time
async def test_leader_can_be_replaced_by_a_new_node(tmp_path):
    async with cluster_of(tmp_path) as cluster:
        await execute(cluster, "SET", "a", "1")
        added, outcome = await cluster.add(timeout_s=30)
        assert (added, outcome.status) == ("s4", AnswerStatus.OK)
        first = cluster.leader[0]
        assert (await cluster.remove(first, timeout_s=30)).status is AnswerStatus.OK
        assert await execute(cluster, "GET", "a") == b"$1\r\n1\r\n"
        assert {*(await cluster.status(cluster.leader[0])).voters} == {"s1", "s2", "s3", "s4"} - {first}


def test_each_command_is_executed_once_despite_killed_nodes_and_partitions(tmp_path):
    async def story():
        chance = Random(7)
        async with cluster_of(tmp_path) as cluster:
            await cluster.set_pace(0)  # Time passes only in `pass_time`.
            commands = []
            names = [member.server_id for member in cluster.members]
            for moment in range(1500):
                cluster.pass_time(TICK_S)
                await asyncio.sleep(0)
                if moment % 10 == 0 and cluster._current_leader():
                    commands.append(asyncio.ensure_future(execute(cluster, "INCR", "count")))
                if moment % 100 == 50:
                    await cluster.kill_node(names[moment // 100 % 3])
                    await cluster.partition([[chance.choice(names)]])
                if moment % 100 == 99:
                    await cluster.start_node(names[moment // 100 % 3])
                    await cluster.heal()
            await cluster.set_pace(PACE)
            replies = await asyncio.gather(*commands)
            assert sorted(replies) == sorted(b":%d\r\n" % number for number in range(1, len(commands) + 1))
            assert {member.state for member in cluster.members} == {NodeState.RUNNING}

    run_virtually(story(), limit_s=120)


@pytest.mark.virtual_time
async def test_node_with_an_exception_fails_and_its_line_is_reported(tmp_path):
    code = changed("persistence", "    me.append_command(command)", "    me.append_command(comand)")

    async with cluster_of(tmp_path, persistence=code) as cluster:
        await eventually(lambda: any(one.state is NodeState.FAILED for one in cluster.members))
        (failed,) = (one for one in cluster.members if one.state is NodeState.FAILED)
        assert "has raised NameError: name 'comand' is not defined" in failed.detail
        line = 1 + code[: code.index("(comand)")].count("\n")
        assert failed.detail.endswith(f"(line {line})")


@pytest.mark.virtual_time
async def test_exception_during_a_command_fails_only_one_node(tmp_path):
    code = changed(
        "persistence", "    me.append_command(command)", "    me.append_command(command)\n    assert 'x' not in command"
    )

    async with cluster_of(tmp_path, persistence=code) as cluster:
        await execute(cluster, "SET", "a", "1")
        with pytest.raises(OutcomeUnknown, match="AssertionError"):
            await execute(cluster, "SET", "x", "1")
        assert await execute(cluster, "GET", "a") == b"$1\r\n1\r\n"


def test_file_without_a_required_function_is_refused(tmp_path):
    files = dict.fromkeys(FILES, tmp_path / "empty.py")
    (tmp_path / "empty.py").write_text("")
    with pytest.raises(SettingError, match="there is no function on_election_timeout"):
        StudentCluster(files)


def test_command_with_any_bytes_is_readable_in_the_log():
    command = TimedCommand(1735689600000, [b"SET", b"a b", b"\xff\x00"])
    assert command.encode() == '1735689600000 ["SET", "a b", "\\udcff\\u0000"]'
    assert TimedCommand.decode(command.encode()) == command


@pytest.mark.virtual_time
async def test_script_without_lua_gets_the_remedy(tmp_path, without_lua):
    async with cluster_of(tmp_path) as cluster:
        assert b"pip install lupa" in await execute(cluster, "EVAL", "return 1", "0")
