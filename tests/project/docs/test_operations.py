"""What docs/operations.md says is so: its lines run, its table is that of the model, its codes are the program's."""

import os
import re
import shlex
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

from tests.project.docs.blocks import BLOCKS, PAGES
from tests.support.project import ROOT
from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import CALM_ENVIRON, Site
from tfraft.cli.commands.verbs import remote_verbs
from tfraft.cli.exit_codes import ExitCode
from tfraft.server.config.setting_sources import from_file
from tfraft.store import Store

PAGE = (ROOT / "docs" / "operations.md").read_text()


def blocks(language: str) -> list[str]:
    """The fenced blocks of the page in this language."""
    return re.findall(rf"^```{language}\n(.*?)^```$", PAGE, re.MULTILINE | re.DOTALL)


@pytest.mark.parametrize("page", ["docs/operations.md", "docs/limits.md"])
def test_the_file_in_the_page_is_a_file_of_settings(tmp_path: Path, page: str) -> None:
    (text,) = (block.text for block in BLOCKS if (block.page, block.language) == (page, "toml"))
    (tmp_path / "n2.toml").write_text(text)
    assert set(from_file(tmp_path / "n2.toml")) == set(tomllib.loads(text))


def test_every_exit_code_stands_in_the_page() -> None:
    page = PAGES["docs/reference/servers.md"]
    told = {int(code) for codes in re.findall(r"^\| ([0-9, ]+) \|", page, re.MULTILINE) for code in codes.split(",")}
    assert told == {code.value for code in ExitCode}


def test_every_verb_that_is_a_command_stands_in_the_page() -> None:
    assert [verb.name for verb in remote_verbs() if f"`{verb.name.lower()}`" not in PAGE] == []


@pytest.mark.process
def test_the_lines_in_the_page_do_what_the_page_says(tmp_path: Path) -> None:
    with Site(tmp_path) as site:
        founding, *using = (local(block, site) for block in blocks("console"))
        bin_ = Path(sys.executable).parent
        environ = {**site.environ, **CALM_ENVIRON, "PATH": f"{bin_}{os.pathsep}{os.environ['PATH']}"}
        for line in founding.splitlines():
            name, *words = shlex.split(line.removeprefix("$ ").removesuffix(" &"))
            with (tmp_path / "serve.log").open("ab") as log:
                server = subprocess.Popen([bin_ / name, *words], cwd=tmp_path, env=environ, stderr=log)
            site.processes.append(server)
        site.wait_for_voters("n1", "n2", "n3")
        for line, expected in re.findall(r"^\$ (.*)\n((?:[^$].*\n)*)", "".join(using), re.MULTILINE):
            done = subprocess.run(
                ["bash", "-c", line], capture_output=True, text=True, timeout=DEADLINE_S, cwd=tmp_path, env=environ
            )
            assert (done.returncode, done.stderr) == (0, "")
            assert done.stdout == expected or not expected
        assert site.voters("n1") == ["n1", "n2"]


def local(block: str, site: Site) -> str:
    """A block with ports that nobody else has."""
    return re.sub(r"127\.0\.0\.1:700(\d)", lambda found: site.address(f"n{found[1]}"), block)


def test_table_of_cluster_versions_ends_with_the_newest():
    versions = re.findall(r"^\| (\d+) \|", PAGES["docs/reference/versions.md"], re.MULTILINE)
    assert versions == [str(version) for version in range(1, Store().newest_version + 1)]
