"""What the page of the puzzles shows for an address."""

import json

import pytest

from tests.learn.puzzles.solutions import SOLUTIONS, after, offered
from tests.scenarios.playing import play
from tfraft.learn.museum.registry import EXHIBITS
from tfraft.learn.puzzles.board import answer, board_of
from tfraft.learn.puzzles.game import address_of
from tfraft.learn.puzzles.puzzle import PUZZLES
from tfraft.learn.puzzles.scene_text import PAUSE
from tfraft.learn.scenes import bugs_with_scene, shipped_scenes
from tfraft.testing.lab.harm import HarmKind
from tfraft.testing.scenes.player import VerdictKind

TWO_VOTES = "a-second-candidate-gets-a-vote-too"
ANY_LOG = "any-log-is-good-enough"
ELECTED = ["timeout s1", "deliver"]
KINDS = {VerdictKind.HARM: "harm", VerdictKind.BROKEN_RULE: "broken", VerdictKind.NO_HARM: ""}
each_puzzle = pytest.mark.parametrize("bug", PUZZLES)


def free(*lines):
    return after(lines, example="free_play")


# --- Winning ---


@pytest.mark.ci
@each_puzzle
def test_each_move_of_a_solution_has_a_button(bug):
    lines = SOLUTIONS[bug]
    assert [line for row, line in enumerate(lines) if line not in offered(after(lines[:row], bug=bug))] == []


@each_puzzle
def test_solution_wins(bug):
    board = after(SOLUTIONS[bug], bug=bug)
    assert (board.verdict.kind, board.move) == ("won", len(SOLUTIONS[bug]))


@each_puzzle
def test_our_scene_ends_in_the_goal(bug):
    assert EXHIBITS[bug].shows in PUZZLES[bug].goal.harms


@pytest.mark.parametrize(
    ("bug", "moral"),
    [
        (TWO_VOTES, "s3 would have refused s2 at move 5, since it had voted for s1 in term 1"),
        ("followers-answer-reads", "s3 would have refused the read r1 at move 6, since it did not lead"),
        ("reads-ask-nobody", "s1 would have held back its answer to the read r1 at move 8, since no majority"),
        ("half-of-an-even-number-is-a-quorum", "s1 would not have become the leader with those votes at move 3"),
        ("the-entry-before-is-not-checked", "s3 would have refused the AppendEntries of s1 at move 2"),
        ("entries-of-older-terms-are-committed-by-counting", "s1 would not have committed entry 2 at move 8"),
    ],
)
def test_win_says_what_the_rule_would_have_done(bug, moral):
    assert after(SOLUTIONS[bug], bug=bug).verdict.moral.startswith(f"With the rule, {moral}")


def test_stepping_through_our_scene_is_no_win():
    board = board_of({"bug": TWO_VOTES, "scene": board_of({"bug": TWO_VOTES}).texts["show"].replace(PAUSE, "")})
    assert (board.is_ours, board.verdict.kind) == (True, "harm")


def test_cluster_that_runs_by_itself_wins_nothing():
    verdict = after(["settle"], bug="writes-are-acknowledged-when-they-are-appended").verdict
    assert (verdict.kind, verdict.obstacle) == ("harm", "That does not win, because the cluster has run by itself.")


def test_scene_with_another_beginning_wins_nothing():
    text = "\n".join(["config elections basic", "cluster s1 s2 s3 + s4", *SOLUTIONS[TWO_VOTES]])
    assert "does not begin as the puzzle does" in board_of({"bug": TWO_VOTES, "scene": text}).verdict.obstacle


def test_outdated_leader_is_explained_and_wins_nothing():
    board = after([*ELECTED, "cut s1", "timeout s2", "deliver", "propose s2 w1", "deliver"], bug=ANY_LOG)
    assert board.verdict.kind == ""
    assert "unaware that s2 has won term 2, which is no harm in itself" in board.servers[0].facts


# --- Moves and their news ---


def test_deliver_all_leaves_the_replies_in_transit():
    [line] = [move.line for move in free("timeout s1").moves if move.label == "Deliver all"]
    assert [letter.title for letter in free("timeout s1", line).servers[0].inbox] == ["Vote", "Vote"]


@pytest.mark.parametrize(
    ("lines", "sentence"),
    [
        (
            ["crash s1", "restart s1"],
            "s1 starts as a follower, with the term, the vote and the log that are on its disk",
        ),
        ([*ELECTED, "timeout s1"], "s1 sends Heartbeat to s2 and s3"),
        ([*ELECTED, "propose s2 w1"], "s2 answers the write w1: refused, ask the leader s1"),
        (["timeout s1", "drop s1->s2 RequestVote"], "RequestVote from s1 to s2 is lost: dropped"),
        (["timeout s4"], "Nothing changes."),
    ],
)
def test_move_is_told(lines, sentence):
    assert sentence in free(*lines).news


def test_broken_rule_is_told_only_at_its_move():
    lines = SOLUTIONS[TWO_VOTES][:5]
    assert after(lines, bug=TWO_VOTES).verdict.sentence.startswith("A rule is broken")
    assert after([*lines, "drop"], bug=TWO_VOTES).verdict.sentence == ""


def test_undo_and_next_lead_back_to_the_same_text():
    board = free(*ELECTED, "crash s2")
    undone = board_of({"scene": board.texts["undo"]})
    assert (undone.position, undone.texts["next"]) == ("Move 2 of 3", board.text)


def test_undo_after_a_wrong_line_deletes_nothing():
    board = free("timeout s1", "delivr", "crash s2", "crash s3")
    assert board.texts["undo"].replace(f"{PAUSE}\n", "") == board.text


# --- Wrong addresses ---


def test_wrong_line_is_reported_with_its_number_in_the_editor_and_without_a_command():
    board = board_of({"scene": "cluster s1\n    s1  follower   term 0  log |\nwrite s1 x\n"})
    assert board.verdict.sentence == "Line 3, “write s1 x”: 'write' is no verb of a scene. Did you mean propose?"


def test_unknown_bug_is_not_called_the_correct_raft():
    board = board_of({"bug": "any-log-is-good"})
    assert board.card.title == "This link does not open"
    assert f"Did you mean {ANY_LOG}?" in board.verdict.sentence


def test_saved_file_gives_the_same_board():
    clean = free(*ELECTED)
    assert board_of({"scene": "\ufeff" + clean.text.replace("\n", "\r\n").upper()}).position == clean.position


@pytest.mark.parametrize(
    ("text", "limit"),
    [
        ("#" * 200_001, "200,000 characters"),
        ("cluster a\n" + "show\n" * 500, "500 lines"),
        ("cluster a b c\ntimeout a\n" + "copy a->\nrelease\n" * 20, "300 messages"),
        ("cluster a\nelect a\nregister a\nrequest a 2#1 SETRANGE k 500000000 x", "a request is one of"),
        pytest.param("cluster a b c d e\n" + "run 100\n" * 400, "20,000 steps", marks=pytest.mark.slow),
    ],
    ids=lambda value: value[:20],
)
def test_link_beyond_a_limit_is_refused_and_keeps_its_text(text, limit):
    board = json.loads(answer(address_of(scene=text)))
    assert limit in board["verdict"]["sentence"]
    assert board["text"] == text


@pytest.mark.slow
def test_endless_loop_in_the_core_ends_with_a_message():
    from tfraft.core import election
    from tfraft.learn.museum.edits import Edit, applied

    loop = Edit(election.count_vote, "raft.votes_granted.add(reply.server_id)", "while True: pass")
    with applied([loop]):
        assert "endless loop in count_vote" in free(*ELECTED).verdict.sentence


# --- The same as in a terminal ---


def tier_of(bug):
    return pytest.mark.slow if EXHIBITS[bug].shows is HarmKind.NO_RECOVERY else pytest.mark.ci


@pytest.mark.parametrize("bug", [pytest.param(bug, marks=tier_of(bug)) for bug in bugs_with_scene()])
def test_scene_of_a_bug_has_the_verdict_of_the_terminal(bug):
    text = EXHIBITS[bug].scene.read_text("utf-8")
    with EXHIBITS[bug].activated():
        output, verdict = play(text)
    shown = board_of({"bug": bug, "scene": "\n".join(output)}).verdict
    assert shown.kind == KINDS[verdict.result]
    assert verdict.kind is None or (shown.sentence, "please report" in shown.moral) == (verdict.sentence, False)


@pytest.mark.ci
@pytest.mark.parametrize("example", shipped_scenes())
def test_shipped_scene_can_be_stepped_through_under_its_own_title(example):
    board = board_of({"example": example})
    while "next" in board.texts:
        board = board_of({"example": example, "scene": board.texts["next"]})
    assert (board.verdict.kind, PAUSE in board.text) == ("", False)
    assert board.card.title.lower().split()[0] == example.split("_")[0]
