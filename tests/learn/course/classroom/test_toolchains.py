"""What the sandbox shows of the tools in a home folder."""

import os
import sys

import pytest

from tfraft.learn.course.classroom.toolchains import search_path, toolchain_of

pytestmark = pytest.mark.skipif(sys.platform == "win32", reason="grading needs Unix")


@pytest.fixture
def home(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    return tmp_path.resolve()


def create(home, *paths, text=""):
    for path in paths:
        (home / path).parent.mkdir(parents=True, exist_ok=True)
        (home / path).write_text(f"#!/bin/sh\n{text}\n", encoding="utf-8")
        (home / path).chmod(0o755)


def parts_of(home, program):
    return [str(part.relative_to(home)) for part in toolchain_of(str(home / program)).parts]


@pytest.mark.parametrize(
    ("manager", "stand_in"), [(".cargo/bin/rustup", ".cargo/bin/tool"), (".pyenv/bin/pyenv", ".pyenv/shims/tool")]
)
def test_program_behind_a_version_manager_comes_first_on_the_path(home, monkeypatch, manager, stand_in):
    create(home, "versions/1/bin/tool")
    create(home, manager, text=f"echo {home}/versions/1/bin/$2")
    (home / stand_in).parent.mkdir(exist_ok=True)
    os.link(home / manager, home / stand_in)
    monkeypatch.setenv("PATH", str((home / stand_in).parent))
    assert search_path([toolchain_of(str(home / stand_in))]) == f"{home}/versions/1/bin:{(home / stand_in).parent}"


def test_settings_and_other_environments_of_an_installation_stay_hidden(home):
    create(home, "conda/bin/node", "conda/lib/libnode.so", "conda/.condarc", "conda/envs/private/bin/python")
    assert parts_of(home, "conda/bin/node") == ["conda/bin", "conda/bin/node", "conda/lib"]


def test_link_to_the_current_version_is_followed(home):
    create(home, "java/21/bin/java", "java/21/lib/modules")
    (home / "java/current").symlink_to("21")
    assert parts_of(home, "java/current/bin/java") == ["java/21", "java/21/bin/java"]


@pytest.mark.parametrize("folder", ["", ".local/"])
def test_home_folder_is_no_installation(home, folder):
    create(home, f"{folder}bin/tool", f"{folder}bin/private", f"{folder}lib/private")
    assert parts_of(home, f"{folder}bin/tool") == [f"{folder}bin/tool"]
