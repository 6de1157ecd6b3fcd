"""TAB completion in bash, zsh and fish, installed as a user does it."""

import os
import re
import subprocess
import sysconfig

import pytest

from tests.support.programs import require
from tests.support.systems import needs_linux, skip_module_on_windows

skip_module_on_windows("a pseudo-terminal")

import pexpect  # noqa: E402

pytestmark = [pytest.mark.process, needs_linux("the bash of macOS is too old")]

PROMPTS = {
    ".bashrc": "PS1='ready> '\n",
    ".zshrc": "PS1='ready> '\n",
    ".config/fish/config.fish": "function fish_prompt; echo 'ready> '; end\n",
}


@pytest.fixture(scope="module", params=["bash", "zsh", "fish"])
def installed(request, tmp_path_factory):
    """A shell, and the environment of a user who has installed completion from it, but logs in with another one."""
    shell = require(request.param)
    home = tmp_path_factory.mktemp("home")
    (home / ".config/fish").mkdir(parents=True)
    (home / ".local/share/fish/generated_completions").mkdir(parents=True)  # Or fish reads all manual pages.
    for name, text in PROMPTS.items():
        (home / name).write_text(text)
    (home / "monday.backup").touch()
    path = os.pathsep.join([sysconfig.get_path("scripts"), os.environ["PATH"]])
    environ = {"HOME": str(home), "PATH": path, "SHELL": "/bin/tcsh", "TERM": "dumb"}
    # Without a second command, the shell would replace itself with the first.
    subprocess.run([shell, "-c", "tf-raft --install-completion && true"], env=environ, check=True)
    return shell, environ


@pytest.mark.parametrize(
    ("typed", "completed"),
    [
        ("stat", "status"),
        ("serve --found", "serve --founders"),
        ("start T", "start TCP"),
        ("restore mon", "restore monday.backup"),
        ("restore ~/mon", "restore ~/monday.backup"),
    ],
)
def test_tab_completes_the_line_in_a_new_terminal(typed, completed, installed):
    assert completed_words(typed, *installed) == completed.split()


def test_tab_completes_a_file_after_an_equals_sign(installed):
    shell, environ = installed
    if os.path.basename(shell) == "zsh":
        pytest.skip("click's script for zsh lacks that")
    assert completed_words("serve --config=mon", shell, environ) == ["serve", "--config=monday.backup"]


def completed_words(typed, shell, environ):
    with pexpect.spawn(shell, ["-i"], env=environ, cwd=environ["HOME"], encoding="utf-8", timeout=60) as terminal:
        terminal.expect_exact("ready> ")
        # Ctrl-A moves to the start of the line, so that the shell prints the completed words instead of running them.
        terminal.send(f"tf-raft {typed}\t\x01printf '<%s>' \r")
        terminal.expect(r"<tf-raft>((?:<[^>]*>)*)[^<]")
        printed = terminal.match[1].replace(environ["HOME"], "~")
    return re.findall(r"<([^>]*)>", printed)
