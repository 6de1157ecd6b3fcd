"""Finds the real program behind a name on PATH, and the folders that the program needs.

A version manager such as rustup or pyenv puts a shim on PATH, which reads settings in the home folder. A submission has
no access to the home folder. So the manager is asked once for the real program, and only the installation of that
program is mounted in the sandbox. Managers that change PATH themselves, such as nvm, sdkman and conda, have no shim and
need not be asked.
"""

import os
import shutil
import subprocess
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

from tfraft.support.record import record

_MANAGERS: Final = ("rustup", "pyenv", "rbenv", "nodenv", "goenv", "jenv", "asdf", "mise", "volta")
"""Each prints the real program for `MANAGER which NAME`."""
_MANAGER_TIMEOUT_S: Final = 30.0
_PARTS: Final = ("bin", "lib", "lib64", "libexec", "include", "*-linux-*")
"""The folders of an installation that a program needs. The others may be private, such as conda's environments."""


@record
class Toolchain:
    """`program` runs in place of `found`. `parts` are the files and folders outside /usr that it needs."""

    found: Path
    program: Path
    parts: tuple[Path, ...]


def toolchain_of(found: str) -> Toolchain:
    """The toolchain of a program that exists."""
    on_path = Path(found).absolute()
    program = _behind_manager(on_path)
    real = program.resolve()
    # sdkman's `current` is a link to a version. The program itself may be a link whose name matters, as in clang++.
    direct = program.parent.resolve() / program.name
    parts = {real, *_installation_of(direct), *_installation_of(real)}
    outside = tuple(sorted(part for part in parts if not part.is_relative_to("/usr")))
    return Toolchain(on_path, direct, outside)


def search_path(tools: Sequence[Toolchain]) -> str:
    """PATH, with the folder of each real program before the folder of its shim."""
    folders = []
    for folder in os.get_exec_path():
        folders += [str(tool.program.parent) for tool in tools if tool.found.parent == Path(folder)]
        folders.append(folder)
    return os.pathsep.join(dict.fromkeys(folders))


def _behind_manager(program: Path) -> Path:
    manager = _manager_of(program)
    if manager is not None:
        with suppress(OSError, subprocess.SubprocessError):  # The self-test then shows the manager's own message.
            command = [manager, "which", program.name]
            answer = subprocess.run(command, capture_output=True, text=True, timeout=_MANAGER_TIMEOUT_S, check=True)
            return Path(shutil.which(answer.stdout.strip()) or program)
    return program


def _manager_of(program: Path) -> str | None:
    """The version manager behind a shim, or None.

    A shim is the manager under another name, or is in the manager's folder, as in ~/.pyenv/shims."""
    owner = program.parent.parent
    for name in _MANAGERS:
        beside = program.with_name(name)
        if beside.is_file() and beside.samefile(program):
            return str(beside)
        if owner.name.lstrip(".") == name:
            return shutil.which(name) or shutil.which(owner / "bin" / name)
    return None


def _installation_of(program: Path) -> list[Path]:
    root = program.parent.parent
    is_personal = Path.home().resolve().is_relative_to(root) or root.name == ".local"
    if program.parent.name != "bin" or is_personal:
        return []
    if (root / "lib/modules").is_file() or (root / "pkg/tool").is_dir():  # A JDK or Go, which needs all its folders.
        return [root]
    if not (root / "lib").is_dir():
        return []
    return [part for pattern in _PARTS for part in root.glob(pattern) if part.is_dir()]
