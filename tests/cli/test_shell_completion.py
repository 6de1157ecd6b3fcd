"""TAB completion of `tf-raft`: what it offers, and what installing it does to the user's files."""

from pathlib import Path

import psutil
import pytest

from tests.cli.test_main import restored_logging
from tests.support.systems import needs_unix
from tfraft.cli.exit_codes import ExitCode
from tfraft.cli.main import main

__all__ = ["restored_logging"]

SCRIPTS = {
    "bash": ".bash_completions/tf-raft.sh",
    "zsh": ".zfunc/_tf-raft",
    "fish": ".config/fish/completions/tf-raft.fish",
}


@pytest.fixture(autouse=True)
def home(tmp_path, monkeypatch):
    """An empty home directory. The shell that runs the tests is hidden, so that SHELL decides."""
    (tmp_path / "home").mkdir()
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    monkeypatch.setenv("USERPROFILE", str(tmp_path / "home"))
    monkeypatch.delenv("ZDOTDIR", raising=False)
    monkeypatch.delenv("XDG_CONFIG_HOME", raising=False)
    monkeypatch.setattr(psutil.Process, "parents", lambda process: [])
    return tmp_path / "home"


@pytest.fixture
def in_shell(tmp_path, monkeypatch):
    """Runs `tf-raft` with an option in the shell of a name, and returns the exit code."""

    def run(shell, option="--install-completion"):
        monkeypatch.setenv("SHELL", str(tmp_path / shell))
        return main([option])

    return run


@pytest.fixture
def offered(monkeypatch, capsys):
    """Returns what bash gets for a TAB at the end of a line."""

    def complete(line):
        monkeypatch.setenv("_TF_RAFT_COMPLETE", "bash_complete")
        monkeypatch.setenv("COMP_WORDS", line)
        monkeypatch.setenv("COMP_CWORD", str(line.count(" ")))
        assert main([]) == 0
        return capsys.readouterr().out.split()

    return complete


def files_in(home):
    return {path.relative_to(home).as_posix(): path.read_bytes() for path in home.rglob("*") if path.is_file()}


@pytest.mark.parametrize(
    ("line", "words"),
    [
        ("tf-raft sta", ["start", "status"]),
        ("tf-raft start T", ["TCP"]),
        ("tf-raft serve --found", ["--founders"]),
        ("tf-raft user add-", ["add-password"]),
        ("tf-raft learn check election --sav", ["--save-input"]),
        ("tf-raft scene cloud", ["cloudflare_outage"]),
        ("tf-raft scene --bug any-log", ["any-log-is-good-enough"]),
        ("tf-raft museum show a-torn", ["a-torn-end-is-taken-for-damage"]),
        ("tf-raft nonsense --fo", []),
    ],
)
def test_tab_offers_the_matching_words(line, words, offered):
    assert offered(line) == [f"plain,{word}" for word in words]


@pytest.mark.parametrize(
    "line",
    [
        "tf-raft restore un",
        "tf-raft start un",
        "tf-raft start --data un",
        "tf-raft start --objects un",
        "tf-raft serve --data-dir un",
        "tf-raft serve --objects un",
        "tf-raft status --tls-ca un",
        "tf-raft check-class un",
        "tf-raft lock nightly -- un",
    ],
)
def test_tab_offers_files_where_a_value_may_name_one(line, offered):
    assert offered(line) == ["file,un"]


def test_tab_offers_the_scenes_of_the_user_beside_ours(offered, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "cloudy.txt").touch()
    assert offered("tf-raft scene cloud") == ["plain,cloudflare_outage", "plain,cloudy.txt"]


@pytest.mark.parametrize("option", ["--install-completion", "--show-completion", "--version", "--help"])
def test_tab_does_not_carry_out_an_option_in_the_line(option, offered, home, monkeypatch):
    monkeypatch.setenv("SHELL", "zsh")
    assert offered(f"tf-raft {option} stat") == ["plain,status"]
    assert files_in(home) == {}


@pytest.mark.parametrize("request_", ["complete_bash", "complete_zsh", "complete_fish", "complete_powershell"])
def test_request_of_an_older_script_prints_nothing(request_, monkeypatch, capsys):
    """The script that 0.14.0 has installed for zsh would execute the output."""
    monkeypatch.setenv("_TF_RAFT_COMPLETE", request_)
    assert main([]) == 1
    assert capsys.readouterr() == ("", "")


@pytest.mark.parametrize("shell", SCRIPTS)
def test_install_replaces_an_older_script_by_the_one_that_is_shown(shell, in_shell, home, capsys):
    script = home / SCRIPTS[shell]
    script.parent.mkdir(parents=True)
    script.write_text("an older script\n")
    assert in_shell(shell, "--show-completion") == 0
    shown = capsys.readouterr().out
    assert in_shell(shell) == 0
    assert f"_TF_RAFT_COMPLETE={shell}_complete" in shown
    assert script.read_bytes() == shown.encode()


@pytest.mark.parametrize("shell", SCRIPTS)
def test_second_install_changes_nothing(shell, in_shell, home):
    assert in_shell(shell) == 0
    first = files_in(home)
    assert in_shell(shell) == 0
    assert files_in(home) == first


@pytest.mark.parametrize(
    "before", [b"", b"alias l=ls", b"# caf\xe9\r\n\n\n", b"  # source ~/.bash_completions/tf-raft.sh\n"]
)
def test_install_only_appends_a_line_to_the_startup_file(before, in_shell, home):
    (home / ".bashrc").write_bytes(before)
    assert in_shell("bash") == 0
    assert (home / ".bashrc").read_bytes() == before + b"\nsource ~/.bash_completions/tf-raft.sh\n"


@pytest.mark.parametrize(
    ("shell", "line"),
    [
        ("bash", "source '/home/ada/.bash_completions/tf-raft.sh'"),
        ("zsh", "fpath+=~/.zfunc; autoload -Uz compinit; compinit"),
    ],
)
def test_install_adds_no_line_beside_that_of_an_older_release(shell, line, in_shell, home):
    (home / f".{shell}rc").write_text(line)
    assert in_shell(shell) == 0
    assert (home / f".{shell}rc").read_text() == line


@needs_unix("symbolic links")
def test_startup_file_stays_a_link(in_shell, home):
    (home / "dotfile").touch()
    (home / ".zshrc").symlink_to("dotfile")
    assert in_shell("zsh") == 0
    assert (home / ".zshrc").readlink() == Path("dotfile")
    assert "compinit" in (home / "dotfile").read_text()


@pytest.mark.parametrize(
    ("shell", "variable", "files"),
    [
        ("zsh", "ZDOTDIR", {".zfunc/_tf-raft", "moved/.zshrc"}),
        ("fish", "XDG_CONFIG_HOME", {"moved/fish/completions/tf-raft.fish"}),
    ],
)
def test_install_follows_a_moved_configuration(shell, variable, files, in_shell, home, monkeypatch):
    (home / "moved").mkdir()
    monkeypatch.setenv(variable, str(home / "moved"))
    assert in_shell(shell) == 0
    assert set(files_in(home)) == files


def test_install_names_the_file_that_it_cannot_write(in_shell, home, capsys):
    (home / ".zshrc").mkdir()
    assert in_shell("zsh") == ExitCode.USAGE
    assert capsys.readouterr().err.startswith(f"error: {home / '.zshrc'} cannot be written: ")


@pytest.mark.parametrize("option", ["--install-completion", "--show-completion"])
@pytest.mark.parametrize(("program", "name"), [("pwsh", "pwsh"), ("powershell.exe", "powershell"), ("tcsh", "tcsh")])
def test_other_shells_are_refused(program, name, option, in_shell, home, capsys):
    assert in_shell(program, option) == ExitCode.USAGE
    assert capsys.readouterr() == ("", f"error: TAB completion is only for bash, zsh and fish, not for {name}\n")
    assert files_in(home) == {}


def test_install_is_refused_without_any_shell(monkeypatch, capsys):
    monkeypatch.delenv("SHELL", raising=False)
    assert main(["--install-completion"]) == ExitCode.USAGE
    assert "only for bash, zsh and fish: run this command in one of them" in capsys.readouterr().err


def write_bash(directory, version):
    (directory / "bash").write_text(f"#!/bin/sh\necho 'GNU bash, version {version}(1)-release'\n")
    (directory / "bash").chmod(0o755)


@needs_unix("a shell script")
@pytest.mark.parametrize("version", ["3.2", "4.3"])
def test_bash_before_4_4_is_refused(version, in_shell, home, tmp_path, capsys):
    write_bash(tmp_path, f"{version}.57")
    assert in_shell("bash") == ExitCode.USAGE
    assert f"needs bash 4.4 or later, and {tmp_path / 'bash'} is {version}:" in capsys.readouterr().err
    assert files_in(home) == {}


@needs_unix("a shell script")
@pytest.mark.parametrize("version", ["4.4.0", "10.0.1"])
def test_bash_from_4_4_on_is_accepted(version, in_shell, tmp_path):
    write_bash(tmp_path, version)
    assert in_shell("bash") == 0
