"""Joining a cluster: the requests of a new server, when it retries, and when it gives up."""

import logging
from dataclasses import replace

import pytest

from tests.support.cluster_lab import run, until
from tests.support.hosted import CLUSTER, Hosted
from tfraft.adapters.network.grpc.server import connector
from tfraft.core.configuration import Configuration
from tfraft.core.requests import AddServer, Answer, AnswerStatus, RemoveServer
from tfraft.errors import SettingError
from tfraft.node.reporting.status import EventKind, NodeStatus
from tfraft.server.joining.join import (
    JoinProcess,
    belongs_to_cluster,
    excludes,
    next_request,
    refusal_reason,
    refuse_existing_member,
    removed_while_away,
)

LEADER = NodeStatus(
    server_id="n1",
    role="leader",
    current_term=1,
    voted_for="n1",
    leader_id="n1",
    first_index=1,
    last_index=1,
    commit_index=1,
    last_applied=1,
    voters={"n1": "a:1", "n2": "a:2"},
    peers=[],
    learners={"n3": "a:3"},
)


def test_new_server_becomes_a_learner_before_it_becomes_a_voter() -> None:
    """§4.2.1."""
    assert next_request(LEADER, "n4", "a:4") == AddServer("n4", "a:4", learner=True)
    assert next_request(LEADER, "n3", "a:3") == AddServer("n3", "a:3")
    assert next_request(LEADER, "n2", "a:2") is None


@pytest.mark.parametrize(
    ("name", "address", "told"),
    [
        ("n4", "a:2", "a:2 is already the address of n2 in the cluster. If n4 replaces it, run tf-raft remove n2"),
        (
            "n3",
            "a:9",
            "n3 has the address 'a:3' in the cluster, not a:9: advertise that address, or change it "
            "in the cluster first",
        ),
    ],
)
def test_join_with_a_conflicting_address_is_refused(name: str, address: str, told: str) -> None:
    with pytest.raises(SettingError, match=told):
        next_request(LEADER, name, address)


def test_members_include_voters_that_are_being_removed() -> None:
    refuse_existing_member(LEADER, "n4")
    for leader, name in [(LEADER, "n2"), (LEADER, "n3"), (replace(LEADER, old_voters={"n9": "a:9"}), "n9")]:
        with pytest.raises(SettingError, match=f"{name} is already a member"):
            refuse_existing_member(leader, name)


def test_each_refused_join_step_has_a_reason() -> None:
    assert refusal_reason(Answer(AnswerStatus.REFUSED, reason="too slow")) == "too slow"
    assert refusal_reason(Answer(AnswerStatus.NOT_LEADER)) == "there is no leader now"
    assert refusal_reason(Answer(AnswerStatus.TIMEOUT)) == "no answer"


def joining(hosted: Hosted, name: str, *, is_new: bool = True) -> JoinProcess:
    address = hosted.address(name)
    return JoinProcess(name, address, [hosted.address("n1")], connector(CLUSTER, name), is_new=is_new)


def test_server_joins_and_retries_until_it_has_caught_up(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.INFO)

    async def main() -> None:
        async with Hosted("n1") as hosted:
            await hosted.leader()
            await hosted.start("n2")
            await joining(hosted, "n2").run()
            assert set(hosted.nodes["n1"].status().voters) == {"n1", "n2"}

    run(main())
    assert [record.getMessage() for record in caplog.records if "n2 is now a" in record.getMessage()] == [
        "n2 is now a learner, and becomes a voter when it has caught up (§4.2.1)",
        "n2 is now a voter",
    ]


async def test_new_server_does_not_join_if_its_name_is_taken_meanwhile() -> None:
    async with Hosted("n1", "n2") as hosted:
        await hosted.leader()
        with pytest.raises(SettingError, match=r"n2 is already a member, and runs at .*: give each server its own"):
            await joining(hosted, "n2").run()
        await joining(hosted, "n2", is_new=False).run()


async def test_leader_refuses_the_id_of_a_removed_server_and_its_join_ends() -> None:
    async with Hosted("n1", "n2", "n3") as hosted:
        leader = await hosted.leader()
        gone = next(name for name in hosted.nodes if name not in (leader, "n1"))
        answers: list[Answer] = []
        hosted.nodes[leader].request(RemoveServer(gone), answers.append)

        async def answered() -> bool:
            return bool(answers)

        await until(answered)
        assert answers[0].status is AnswerStatus.OK
        with pytest.raises(SettingError, match="its id cannot be reused"):
            await joining(hosted, gone).run()


async def test_only_a_later_committed_configuration_proves_a_removal() -> None:
    async with Hosted("n1", "n2", "n3") as hosted:
        raft = hosted.nodes["n3"].raft.state
        later = replace(LEADER, learners={}, configuration_index=5, commit_index=5, current_term=9)
        assert excludes(later, raft)
        assert not excludes(replace(later, commit_index=4), raft)
        assert not excludes(replace(later, configuration_index=0), raft)
        assert not excludes(replace(later, current_term=-1), raft)
        assert not excludes(replace(later, learners={"n3": "a:3"}), raft)


async def test_server_in_contact_with_its_leader_is_not_removed() -> None:
    async with Hosted("n1") as hosted:
        await hosted.leader()
        raft = hosted.nodes["n1"].raft.state
        assert raft.configuration == Configuration.of({"n1": hosted.address("n1")})
        assert not await removed_while_away(raft, CLUSTER)


async def test_returning_server_learns_from_the_leader_that_it_was_removed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("tfraft.server.joining.join.ASK_AFTER_TIMEOUTS", 0.1)

    async with Hosted("n1") as hosted:
        await hosted.leader()
        await hosted.start("n2")
        await joining(hosted, "n2").run()
        answers: list[Answer] = []
        hosted.nodes["n1"].request(RemoveServer("n2", force=True), answers.append)

        async def is_removed() -> bool:
            return any(event.kind is EventKind.REMOVED for event in hosted.events)

        await until(is_removed)
        both = Configuration.of({name: hosted.address(name) for name in ("n1", "n9")})
        await hosted.start("n9", both)
        hosted.nodes["n9"].halt()
        assert await removed_while_away(hosted.nodes["n9"].raft.state, CLUSTER)


async def test_answer_of_another_cluster_at_the_same_address_is_ignored() -> None:
    async with Hosted("n1") as hosted:
        assert await belongs_to_cluster(CLUSTER, hosted.address("n1"))
        assert not await belongs_to_cluster("d" * 32, hosted.address("n1"))
        assert not await belongs_to_cluster(CLUSTER, hosted.address("unknown"))
