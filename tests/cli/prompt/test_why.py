"""WHY and HELP explain the terms in the lines about elections, which fit a terminal of 80 columns."""

import pytest

from tests.cli.transcript import Shell
from tfraft.cli.prompt.verbs.election_progress import WIDTH, event_lines
from tfraft.node.reporting.status import Event, EventKind


@pytest.mark.parametrize("line", ["HELP §9.6", "help 9.6", "WHY §9.6", "WHY pre-vote"])
def test_a_section_is_explained(shell: Shell, line: str) -> None:
    shown = shell.type(line)
    assert shown.startswith("§9.6 Preventing disruptions when a server rejoins the cluster\n  Before a server starts")


@pytest.mark.parametrize("line", ["HELP term", "WHY terms", "why Term"])
def test_a_raft_term_is_explained(shell: Shell, line: str) -> None:
    assert "Time is divided into terms" in shell.type(line)


@pytest.mark.parametrize("line", ["WHY raft", "why Raft?", "WHY Byzantine faults", "WHY lying servers", "HELP raft"])
def test_raft_is_explained_with_its_limit(shell, line):
    assert "but not servers that lie" in " ".join(shell.type(line).split())


def test_why_alone_refers_to_the_explanation_of_raft(shell):
    shell.type("KILL n1")
    assert shell.type("WHY").splitlines()[-1].startswith("WHY raft ")


def test_a_term_of_two_words_is_explained(shell: Shell) -> None:
    assert shell.type("HELP election timeout").startswith("§3.4 Leader election")


def test_help_for_a_command_refers_to_the_raft_term_of_the_same_name(shell: Shell) -> None:
    shown = shell.type("HELP log")
    assert shown.startswith("LOG [node]")
    assert shown.endswith("WHY log explains the term in Raft.")


def test_why_explains_each_section_of_the_latest_election_once(shell: Shell) -> None:
    shell.type("KILL n1")
    titles = [line for line in shell.type("WHY").splitlines() if line.startswith("§")]
    assert titles == ["§3.4 Leader election", "§3.6.2 Committing entries from previous terms"]


@pytest.mark.parametrize(
    ("line", "complaint"),
    [
        ("WHY trem", "there is no explanation of trem. Did you mean WHY term?"),
        ("WHY §9.9", "there is no explanation of §9.9. Try: WHY raft, WHY quorum, WHY §3.4"),
    ],
)
def test_an_unknown_term_is_refused_with_suggestions(shell: Shell, line: str, complaint: str) -> None:
    assert complaint in shell.type(line)


@pytest.mark.parametrize(
    ("text", "section"),
    [
        ("n3 election timeout → requests pre-votes", "§9.6"),
        ("n3 → candidate of term 12", "§3.4"),
        ("n1 votes for n3 in term 12 (its log is up-to-date)", "§3.6.1"),
        ("n3 leader of term 12 (votes n1 n3 n5), appends a no-op", "§3.6.2 / §6.4"),
    ],
)
def test_a_typical_line_of_an_election_fits_80_columns(text: str, section: str) -> None:
    (line,) = event_lines(Event(1.5, "n3", EventKind.LEADER, 12, text, section), 1.0)
    assert line.startswith(f"  +500 ms  {text}  ")
    assert line.endswith(f"  why: {section.split(' / ')[0]}")
    assert len(line) <= WIDTH


def test_a_long_line_of_an_election_is_wrapped_between_words() -> None:
    text = "n12 refuses n13: n13's log ends at 1000000 of term 12, its own at 1000001 of term 12"
    lines = event_lines(Event(1.5, "n12", EventKind.REFUSED_VOTE, 12, text, "§3.6.1"), 1.0)
    assert max(map(len, lines)) <= WIDTH
    assert " ".join(" ".join(lines).split()) == f"+500 ms {text} why: §3.6.1"


def test_the_list_of_commands_describes_each_within_80_columns(shell: Shell, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    line = next(line for line in shell.type("HELP strings").splitlines() if line.startswith(" GETEX"))
    assert len(line.split("  ", 1)[1].strip()) > 10
