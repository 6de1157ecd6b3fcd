"""TRANSFER and CONSISTENCY, and what they have in common with the verbs of membership: errors, HELP, TAB and JSON."""

import json

import pytest
from prompt_toolkit.completion import CompleteEvent
from prompt_toolkit.document import Document

from tests.cli.fake_cluster import FakeCluster
from tests.cli.transcript import Shell
from tfraft.cli.output.json_lines import JsonOutput
from tfraft.cli.prompt.completion import LineCompleter
from tfraft.cli.prompt.session import Result
from tfraft.cli.prompt.verb import Context
from tfraft.core.requests import Answer, AnswerStatus, Consistency, TransferLeadership

# --- TRANSFER (§3.10) ---


def test_transfer_makes_the_named_node_the_leader(shell: Shell) -> None:
    assert shell.type("TRANSFER N3") == "n3 leads now (§3.10)."
    assert shell.cluster.requests == [TransferLeadership("n3")]
    assert shell.cluster.leader == ("n3", 2)


def test_transfer_without_a_name_shows_the_node_chosen_by_the_leader(shell: Shell) -> None:
    assert shell.type("transfer") == "n2 leads now (§3.10)."
    assert shell.cluster.requests == [TransferLeadership()]


def test_transfer_to_the_leader_reports_that_it_leads_already(shell: Shell) -> None:
    shell.cluster.change_answer = Answer(AnswerStatus.OK, reason="n1 is already the leader")
    assert shell.type("TRANSFER n1") == "n1 is already the leader"


@pytest.mark.parametrize(
    ("line", "reason"),
    [
        ("ADD n1", "n1 is already a member"),
        ("ADD n4 LEARNER", "n4 is already a learner"),
        ("CHANGE n1,n2,n3", "these are already the voters"),
        ("UPDATE n1 here", "n1 already has the address here"),
    ],
)
def test_membership_verb_that_changes_nothing_says_so(shell, line, reason):
    shell.cluster.change_answer = Answer(AnswerStatus.OK, reason=reason)
    assert shell.type(line).startswith(f"{reason}.")


def test_a_failed_transfer_shows_the_reason(shell: Shell) -> None:
    shell.cluster.change_answer = Answer(AnswerStatus.REFUSED, reason="n2 did not take over in time")
    assert shell.type("TRANSFER n2") == "(error) leadership was not transferred: n2 did not take over in time"
    shell.cluster.change_answer = Answer(
        AnswerStatus.TIMEOUT, reason="the connection to the leader was lost before it answered"
    )
    assert shell.type("TRANSFER n2").startswith(
        "(error) UNKNOWN outcome: the connection to the leader was lost before it answered."
    )


# --- Invalid arguments ---


@pytest.mark.parametrize(
    ("line", "told"),
    [
        ("TRANSFER n9", "there is no node n9. The nodes are n1 n2 n3."),
        ("TRANSFER n1 n2", "TRANSFER has wrong arguments. Usage: TRANSFER [node]"),
        ("UPDATE n9 host:1", "there is no node n9. The nodes are n1 n2 n3."),
        ("UPDATE n2", "UPDATE has wrong arguments. Usage: UPDATE node address"),
        ("UPDATE n2 a:1 b:2", "UPDATE has wrong arguments. Usage: UPDATE node address"),
        ("CHANGE", "CHANGE has wrong arguments. Usage: CHANGE node,…"),
        ("CHANGE ,", "CHANGE needs a node: CHANGE n1,n4,n5"),
        ("ADD n4 n5", "ADD needs one node, and LEARNER if it should not vote: ADD n4 LEARNER"),
        ("ADD LEARNER n4", "ADD needs one node, and LEARNER if it should not vote: ADD n4 LEARNER"),
        ("ADD n4 n5 LEARNER", "ADD has wrong arguments. Usage: ADD [node] [LEARNER]"),
        ("CONSISTENCY fast", "fast is not a consistency level. Choose linearizable, lease, follower, stale, such as"),
        ("CONSISTENCY \x1b[2J", r"\x1b[2J is not a consistency level. Choose"),
        ("CONSISTENCY stale", "stale needs a maximum age, and the other levels have none: CONSISTENCY stale 5s"),
        ("CONSISTENCY lease 5s", "stale needs a maximum age, and the other levels have none"),
        ("CONSISTENCY stale soon", "soon is not a duration. Use seconds or milliseconds, such as 5s or 200ms"),
        ("CONSISTENCY stale -1s", "-1s is not a duration. Use seconds or milliseconds, such as 5s or 200ms"),
        ("CONSISTENCY stale 1e3", "1e3 is not a duration. Use seconds or milliseconds, such as 5s or 200ms"),
        ("CONSISTENCY stale nan", "nan is not a duration. Use seconds or milliseconds, such as 5s or 200ms"),
        ("CONSISTENCY stale 5 s", "CONSISTENCY has wrong arguments. Usage: CONSISTENCY"),
    ],
)
def test_invalid_arguments_are_refused_with_a_valid_example(shell: Shell, line: str, told: str) -> None:
    assert told in shell.type(line)
    assert shell.results == [Result.FAILED]
    assert shell.cluster.requests == []
    assert list(shell.cluster.states) == ["n1", "n2", "n3"]
    assert shell.context.consistency is Consistency.LINEARIZABLE


# --- CONSISTENCY (§6.4) ---


@pytest.mark.parametrize(
    ("line", "told", "allowed"),
    [
        ("CONSISTENCY lease", "lease: reads are linearizable if clock drift", (Consistency.LEASE, 0.0)),
        ("consistency FOLLOWER", "follower: reads are linearizable on any node", (Consistency.FOLLOWER, 0.0)),
        ("CONSISTENCY stale 5s", "may miss writes of the last 5 s.", (Consistency.STALE, 5.0)),
        ("CONSISTENCY stale 200ms", "of the last 0.2 s.", (Consistency.STALE, 0.2)),
        ("CONSISTENCY Stale 2.5", "of the last 2.5 s.", (Consistency.STALE, 2.5)),
        ("CONSISTENCY stale 1S", "of the last 1 s.", (Consistency.STALE, 1.0)),
        ("CONSISTENCY linearizable", "reads see every write acknowledged", (Consistency.LINEARIZABLE, 0.0)),
    ],
)
def test_consistency_applies_to_the_following_reads(
    shell: Shell, line: str, told: str, allowed: tuple[Consistency, float]
) -> None:
    assert told in shell.type(line)
    shell.type("GET k")
    assert shell.cluster.allowed[0] == allowed


def test_consistency_without_an_argument_shows_the_current_level(shell: Shell) -> None:
    assert shell.type("CONSISTENCY").startswith("linearizable: reads see every write")
    shell.type("CONSISTENCY stale 5s")
    assert shell.type("CONSISTENCY") == "stale: reads on any node may miss writes of the last 5 s."


def test_an_invalid_consistency_does_not_change_the_level(shell: Shell) -> None:
    shell.type("CONSISTENCY stale 5s", "CONSISTENCY stale")
    assert (shell.context.consistency, shell.context.max_staleness_s) == (Consistency.STALE, 5.0)


# --- HELP, completion, JSON ---


@pytest.mark.parametrize("name", ["TRANSFER", "CHANGE", "UPDATE", "ADD", "CONSISTENCY"])
def test_help_shows_the_usage_of_each_verb(shell: Shell, name: str) -> None:
    shown = shell.type(f"HELP {name.lower()}")
    verb = shell.context.verbs[name]
    assert shown.splitlines()[:3] == [verb.usage, verb.summary, f"Example: {verb.example}"]


def complete(context: Context, shell: Shell, text: str) -> list[str]:
    """The completions that TAB offers after `text`."""
    completer = LineCompleter(context, shell.session.keys)
    return [one.text for one in completer.get_completions(Document(text), CompleteEvent())]


@pytest.mark.parametrize(
    ("text", "offered"),
    [
        ("TRA", ["TRANSFER"]),
        ("TRANSFER n", ["n1", "n2", "n3"]),
        ("CHANGE n1,n2,n", ["n1", "n2", "n3"]),
        ("KILL ", ["n1", "n2", "n3", "leader"]),
        ("PARTITION n2,LE", ["leader"]),
        ("UPDATE n2", ["n2"]),
        ("CONSISTENCY ", ["linearizable", "lease", "follower", "stale"]),
        ("CONSISTENCY l", ["linearizable", "lease"]),
        ("CONSISTENCY stale ", []),
        ("ADD n4 ", ["LEARNER"]),
        ("ADD n4 LE", ["LEARNER"]),
        ("ADD n4 le", ["LEARNER"]),
        ("ADD ", ["LEARNER"]),
    ],
)
def test_tab_completes_the_arguments_of_verbs(shell: Shell, text: str, offered: list[str]) -> None:
    assert complete(shell.context, shell, text) == offered


@pytest.mark.parametrize(
    "line", ["TRANSFER n2", "CHANGE n1,n2,n4", "UPDATE n2 a:1", "ADD n4 LEARNER", "CONSISTENCY stale 5s"]
)
def test_json_output_is_one_document_for_each_verb(cluster: FakeCluster, line: str) -> None:
    shell = Shell(cluster)
    shell.context.output = JsonOutput(shell.write)
    [document] = [json.loads(text) for text in shell.type(line).splitlines()]
    assert list(document) == ["ok", "value"]
    assert document["ok"] is True
