"""`tf-raft scene`: where its scene comes from, its bugs, its trace, and its exit codes."""

import io
import re
import shlex
import sys
from dataclasses import replace

import pytest

from tests.project.docs.blocks import the_block
from tests.support.project import ROOT
from tests.support.systems import needs_unix
from tfraft.cli.app import run
from tfraft.learn.museum.registry import EXHIBITS
from tfraft.learn.scenes import scene_of_bug, shipped_scenes
from tfraft.testing.scenes.scene import VERBS
from tfraft.trace.step import read_header

TEXT = "# Zwölf\ncluster a b c\n\nelect a\n"


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def scene(capsys):
    def play(*arguments):
        code = run(["scene", *arguments])
        return code, *capsys.readouterr()

    return play


@pytest.mark.parametrize("name", ["figure_3_7", "Figure-3.7"])
def test_shipped_scene_plays_by_name(scene, name):
    text = shipped_scenes()["figure_3_7"].read_text("utf-8")
    assert scene(name) == (0, f"{text}# No harm in this scene.\n", "")


def test_file_comes_before_a_shipped_scene(scene, tmp_path):
    (tmp_path / "figure_3_7").write_text(TEXT, "utf-8")
    assert scene("figure_3_7")[1].startswith("# Zwölf\n")


def test_missing_file_is_not_replaced_by_a_shipped_scene(scene):
    code, _, error = scene("figure_3_7.txt")
    assert (code, "Did you mean the scene figure_3_7" in error) == (2, True)


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_file_from_windows_plays_like_a_clean_one(scene, tmp_path, encoding):
    (tmp_path / "clean.txt").write_text(TEXT, "utf-8")
    (tmp_path / "saved.txt").write_text(TEXT, encoding, newline="\r\n")
    assert scene("saved.txt") == scene("clean.txt")


def test_scene_is_read_from_a_pipe(scene, monkeypatch):
    monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(b"cluster a\nelct a")))
    code, _, error = scene()
    assert (code, "line 2: 'elct' is no verb" in error) == (2, True)


def test_at_a_terminal_a_slip_does_not_end_the_scene(scene, monkeypatch):
    typed = io.StringIO("cluster a\nelct a\nhelp elect\nelect a\nexit\n")
    typed.isatty = lambda: True
    monkeypatch.setattr(sys, "stdin", typed)
    code, output, error = scene()
    assert (code, error.count("error: ")) == (0, 1)
    assert "elect SERVER" in output
    assert "a  leader" in output


@pytest.mark.process
@needs_unix("it uses a pseudo-terminal")
def test_ctrl_c_drops_only_the_line_that_is_being_typed(tmp_path):
    import pexpect

    with pexpect.spawn(sys.executable, ["-m", "tfraft", "scene", "--trace", "typed.trace"], timeout=120) as child:
        child.expect_exact("scene> ")
        child.send("clu")
        child.expect_exact("clu")
        child.sendintr()
        child.expect_exact("scene> ")
        child.sendline("cluster a")
        child.expect_exact("a  follower")
        child.sendline("exit")
        child.expect_exact("# No harm in this scene.")
        child.expect(pexpect.EOF)
    assert (tmp_path / "typed.trace").exists()


def test_comment_cannot_control_the_terminal(scene, tmp_path):
    (tmp_path / "mine.txt").write_text("# \x1b[2J\ncluster a\n")
    assert "\x1b" not in scene("mine.txt")[1]


def test_bug_alone_plays_its_scene_and_ends_with_the_harm(scene):
    code, output, _ = scene("--bug", "any-log-is-good-enough")
    assert (code, output.splitlines()[-1].startswith("# Harm: ")) == (6, True)


def test_output_of_a_bug_passes_without_the_bug(scene, tmp_path):
    (tmp_path / "mine.txt").write_text(scene("--bug", "any-log-is-good-enough")[1], "utf-8")
    code, output, _ = scene("mine.txt")
    assert (code, "Harm" in output) == (0, False)


def test_bug_without_harm_ends_with_its_broken_rule(scene):
    code, output, _ = scene("--bug", "one-pre-vote-is-enough-to-stand")
    assert (code, output.splitlines()[-1].startswith("# Broken rule: ")) == (5, True)


def test_scene_that_misses_its_bug_names_one_that_shows_it(scene):
    code, _, error = scene("first_election", "--bug", "reads-ask-nobody")
    assert (code, "tf-raft scene --bug reads-ask-nobody" in error) == (0, True)


@pytest.mark.parametrize("is_in_core", [False, True])
def test_bug_that_a_scene_cannot_show_is_refused(scene, is_in_core):
    name = next(name for name, bug in EXHIBITS.items() if bug.is_in_core == is_in_core and not scene_of_bug(name))
    code, output, error = scene("first_election", "--bug", name)
    assert (code, output, f"tf-raft museum run {name}" in error) == (2, "", True)


def test_trace_has_the_verdict_as_its_title(scene, tmp_path):
    scene("stale_read", "--trace", "read.trace")
    assert read_header(tmp_path / "read.trace").title == "No harm in this scene"


def test_trace_with_a_bug_has_its_name_as_the_title(scene, tmp_path):
    scene("stale_read", "--bug", "reads-ask-nobody", "--trace", "read.trace")
    assert read_header(tmp_path / "read.trace").title == "reads-ask-nobody"


def test_second_bug_is_refused(scene):
    code, output, error = scene("--bug", "reads-ask-nobody", "--bug", "any-log-is-good-enough")
    assert (code, output, "one bug" in error) == (2, "", True)


def test_bug_that_acts_without_harm_names_the_line(scene):
    _, _, error = scene("raft_dev_2015", "--bug", "a-change-needs-no-entry-of-the-term")
    assert re.search(r"The bug has acted in line \d+", error)


def test_bug_whose_text_was_changed_is_refused_with_its_file(scene, monkeypatch):
    bug = EXHIBITS["reads-ask-nobody"]
    monkeypatch.setattr(bug, "edits", [replace(bug.edits[0], old="a learner has deleted this")])
    code, output, error = scene("--bug", bug.name)
    assert (code, output, "src/tfraft/core/" in error) == (2, "", True)


def test_trace_does_not_change_the_output(scene):
    assert scene("snapshot_resumes", "--trace", "snapshot.trace") == scene("snapshot_resumes")


def test_trace_never_replaces_its_scene(scene, tmp_path):
    (tmp_path / "mine.txt").write_text(TEXT, "utf-8")
    assert scene("mine.txt", "--trace", "./mine.txt")[0] == 2
    assert (tmp_path / "mine.txt").read_text("utf-8") == TEXT


def test_list_names_each_scene(scene):
    assert shipped_scenes().keys() <= set(scene("--list")[1].splitlines())


def test_verbs_are_listed_with_their_usage(scene):
    assert {f"  {verb.usage}" for verb in VERBS.values()} <= set(scene("--verbs")[1].splitlines())


def test_guide_shows_what_its_scene_does(scene, tmp_path):
    (tmp_path / "votes.txt").write_text(the_block("docs/puzzles.md", "config ").text, "utf-8")
    correct, broken = the_block("docs/puzzles.md", "tf-raft scene").text.splitlines()
    assert scene(*correct.split()[2:])[0] == 0
    _, output, _ = scene(*broken.split()[2:])
    shown = the_block("docs/puzzles.md", "deliver a,b").text
    assert [part for part in shown.split("…\n") if part not in output] == []


def test_command_of_the_readme_loses_a_write(scene):
    (command,) = re.findall(r"`tf-raft scene (.*?)` loses a write", (ROOT / "README.md").read_text("utf-8"))
    assert "without the write" in scene(*command.split())[1].splitlines()[-1]


# --- The links of puzzles ---

WON = "puzzles.html#bug=followers-answer-reads&scene=config+elections+basic%0Acluster+s1+s2+s3%0A"
WON += "elect+s1%0Apropose+s1+w1%0Adeliver%0Aquery+s3+r1%0A"


def test_teachers_command_in_the_guide_finds_a_win(scene):
    code, output, _ = scene(*shlex.split(the_block("docs/teaching.md", "tf-raft scene --judge").text)[2:])
    assert (code, output.splitlines()[-1]) == (0, "# Won in 3 moves: writes-are-acknowledged-when-they-are-appended")


@pytest.mark.parametrize(
    ("link", "reason"),
    [
        (WON.replace("query", "%23+query"), "No harm is done."),
        (WON.replace("s3%0Aelect", "s3+s4%0Aelect"), "does not begin as the puzzle does."),
    ],
    ids=["no harm", "another cluster"],
)
def test_link_that_does_not_win_is_judged_with_the_reason(scene, link, reason):
    code, output, _ = scene("--judge", link)
    assert code == 5
    assert output.endswith(f"{reason}\n")


@pytest.mark.parametrize("link", [WON.partition("&")[0], "https://example.org/", WON.replace("elect", "eject")])
def test_link_that_is_cut_off_or_wrong_is_refused(scene, link):
    assert scene("--judge", link)[:2] == (2, "")


def test_win_behind_the_pause_counts(scene):
    assert scene("--judge", WON.replace("query", "%23+------+paused+here+------%0Aquery"))[0] == 0
