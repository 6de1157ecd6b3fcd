"""The pages about the prompt and the commands agree with the program."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.project.docs.blocks import the_block
from tests.support.project import ROOT
from tests.support.systems import needs_unix
from tfraft.cli.prompt.verbs.table import VERBS
from tfraft.clusters.faults import FAULTS, LastingFault
from tfraft.store.registry import COMMANDS
from website.tables import connection_commands, redis_commands

PROMPT = (ROOT / "docs" / "prompt.md").read_text()


def test_the_website_has_the_syntax_and_description_of_every_command():
    rows = [row.replace(r"\|", "|") for row in redis_commands() if row.startswith("| `")]
    commands = [*COMMANDS.values(), *connection_commands()]
    assert sorted(rows) == sorted(f"| `{command.usage}` | {command.summary} |" for command in commands)


def test_the_prompt_page_lists_every_verb() -> None:
    """For lasting faults it refers to HELP, so that a new one needs no change here."""
    lasting = {fault.verb for fault in FAULTS.values() if isinstance(fault, LastingFault)}
    assert [name for name in VERBS.keys() - lasting if not re.search(rf"\b{name}\b", PROMPT)] == []


@pytest.mark.process
@needs_unix("the script is for bash")
def test_the_script_on_the_prompt_page_prints_what_the_page_shows() -> None:
    typed = the_block("docs/prompt.md", "$ printf").typed()
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    done = subprocess.run(
        ["bash", "-c", typed.line], capture_output=True, text=True, timeout=60, env={**os.environ, "PATH": path}
    )
    assert (done.returncode, done.stdout.splitlines()) == (0, typed.seen)
