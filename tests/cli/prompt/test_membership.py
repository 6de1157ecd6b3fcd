"""ADD, REMOVE, CHANGE and UPDATE (ch. 4): their requests to the cluster, and their output."""

import pytest

from tests.cli.fake_cluster import FakeCluster
from tests.cli.transcript import Shell
from tfraft.core.requests import Answer, AnswerStatus, UpdateServer


def test_add_explains_an_even_number_of_voters(shell: Shell) -> None:
    assert shell.type("ADD") == (
        "n4 added: it has caught up and is now a voter (§4.2.1). 4 voters, quorum 3: the cluster tolerates 1 failure, "
        "as it would with 3 voters."
    )
    assert shell.type("ADD n9").endswith("5 voters, quorum 3.")


@pytest.mark.parametrize(
    ("count", "ending"),
    [
        (1, "the only voter, by joint consensus (§4.3). 1 voter, quorum 1: the cluster tolerates no failure."),
        (2, "2 voters, quorum 2: the cluster tolerates no failure."),
        (3, "3 voters, quorum 2."),
        (6, "6 voters, quorum 4: the cluster tolerates 2 failures, as it would with 5 voters."),
    ],
)
def test_a_change_says_how_many_failures_are_tolerated(shell, count, ending):
    voters = ",".join(f"n{number + 1}" for number in range(count))
    assert shell.type(f"CHANGE {voters}").endswith(ending)


def test_removing_the_leader_shows_the_election(shell: Shell) -> None:
    assert shell.type("REMOVE n3").startswith("n3 removed (§4.2.2). 2 voters, quorum 2")
    shell.type("ADD")
    shown = shell.type("REMOVE n1")
    assert shown.startswith("n1 removed (§4.2.2).")
    assert "n2 leader of term 2" in shown


def test_a_learner_is_added_without_a_vote(shell: Shell) -> None:
    assert shell.type("ADD n4 LEARNER") == (
        "n4 added as a learner: it receives all entries, but has no vote. 3 voters, quorum 2."
    )
    assert " – learner, " in " ".join(shell.type("STATUS").splitlines()[4].split())
    assert shell.type("ADD learner").startswith("n5 added as a learner")


def test_a_learner_is_promoted_by_adding_it_again(shell: Shell) -> None:
    shell.type("ADD n4 LEARNER")
    assert shell.type("ADD n4").startswith("n4 added: it has caught up and is now a voter (§4.2.1). 4 voters")
    assert shell.cluster.learners == []


def test_change_makes_the_named_nodes_the_voters_in_one_step(shell: Shell) -> None:
    assert shell.type("CHANGE n1,n4,n5") == (
        "n1 n4 n5 are now the voters, by joint consensus (§4.3). 3 voters, quorum 2."
    )
    assert list(shell.cluster.states) == ["n1", "n4", "n5"]


@pytest.mark.parametrize("line", ["CHANGE n1 n2", "CHANGE N1, n2", "change n1,,N2,"])
def test_change_accepts_names_separated_by_spaces_or_commas(shell: Shell, line: str) -> None:
    assert shell.type(line).startswith("n1 n2 are now the voters")


def test_change_asks_for_confirmation_if_data_is_stored() -> None:
    """Nodes that are not named are stopped, and their names cannot be reused."""

    async def no(question: str) -> bool:
        return False

    kept = Shell(FakeCluster(data_dir="./demo"))
    kept.context.confirm = no
    assert kept.type("CHANGE n1,n2") == "CHANGE was cancelled."


def test_update_changes_the_address_of_a_node(shell: Shell) -> None:
    assert shell.type("UPDATE N2 10.0.0.2:7000") == "n2 now has the address 10.0.0.2:7000."
    assert shell.cluster.requests == [UpdateServer("n2", "10.0.0.2:7000")]


@pytest.mark.parametrize(
    ("answer", "told"),
    [
        (Answer(AnswerStatus.REFUSED, reason="another change is under way"), "another change is under way"),
        (Answer(AnswerStatus.NOT_LEADER), "there is no leader now"),
    ],
)
def test_a_refused_membership_change_shows_the_reason(shell: Shell, answer: Answer, told: str) -> None:
    shell.cluster.change_answer = answer
    assert shell.type("ADD n4") == f"(error) n4 was not added: {told}"
    assert shell.type("REMOVE n2") == f"(error) n2 was not removed: {told}"


@pytest.mark.parametrize(
    ("line", "told"),
    [
        ("CHANGE n1,n4", "the voters were not changed: no quorum would be left"),
        ("UPDATE n2 a:1", "the address of n2 was not changed: no quorum would be left"),
        ("ADD n4 LEARNER", "n4 was not added: no quorum would be left"),
    ],
)
def test_a_refused_change_shows_the_reason(shell: Shell, line: str, told: str) -> None:
    shell.cluster.change_answer = Answer(AnswerStatus.REFUSED, reason="no quorum would be left")
    assert shell.type(line) == f"(error) {told}"


def test_a_change_without_an_answer_has_an_unknown_outcome(shell: Shell) -> None:
    shell.cluster.change_answer = Answer(AnswerStatus.TIMEOUT)
    assert shell.type("ADD") == ("(error) UNKNOWN outcome: no answer in time. The change may still happen: see STATUS.")


def test_add_counts_the_voters_that_are_down(shell):
    shell.type("KILL n3")
    assert shell.type("ADD").endswith("1 of the voters is already down or cut off.")
