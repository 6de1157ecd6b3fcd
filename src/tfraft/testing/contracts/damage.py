"""Damages the files of an adapter, whatever their format, in the ways that disks and careless copies do."""

import shutil
from collections.abc import Callable, Iterator
from pathlib import Path
from tempfile import TemporaryDirectory

DAMAGE: dict[str, Callable[[bytes], bytes]] = {
    "overwritten": lambda data: b"?" * len(data),
    "filled with zeros": lambda data: bytes(len(data)),
    "cut in half": lambda data: data[: len(data) // 2],
    "emptied": lambda data: b"",
}


def each_damage(directory: Path) -> Iterator[str]:
    """Damage each file in each way, and then all at once. Yields what was done, and restores the files afterwards."""
    files = sorted(path for path in directory.rglob("*") if path.is_file() and path.stat().st_size)
    selections = [[path] for path in files]
    if len(files) > 1:
        selections.append(files)
    with TemporaryDirectory() as intact:
        shutil.copytree(directory, intact, dirs_exist_ok=True)
        for selection in selections:
            names = " and ".join(str(path.relative_to(directory)) for path in selection)
            for how, damage in DAMAGE.items():
                for path in selection:
                    path.write_bytes(damage(path.read_bytes()))
                yield f"{names} {how}"
                shutil.rmtree(directory)
                shutil.copytree(intact, directory)
