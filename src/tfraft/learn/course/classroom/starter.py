"""Builds the wheel that a class installs: tf-raft without the solutions and hints of the course."""

import ast
import base64
import hashlib
import shutil
from importlib.metadata import distribution
from pathlib import Path
from tempfile import TemporaryDirectory
from zipfile import ZIP_DEFLATED, ZipFile

from tfraft.version import __version__


def copy_package(target: Path, *, with_answers: bool) -> None:
    """Copy the sources of `tfraft` to a new folder. Compiled files are left out, because they have the hints, too."""
    ignored = ("__pycache__", "*.pyc") if with_answers else ("__pycache__", "*.pyc", "*_answer.py")
    shutil.copytree(Path(__file__).parents[3], target, ignore=shutil.ignore_patterns(*ignored))
    if with_answers:
        return
    for path in (target / "learn" / "course").rglob("*.py"):
        path.write_text(_without_hints(path.read_text(encoding="utf-8")), encoding="utf-8")


def _without_hints(code: str) -> str:
    lines = code.split("\n")
    for statement in reversed(ast.parse(code).body):
        match statement:
            case ast.AnnAssign(target=ast.Name(id="HINTS"), value=hints):
                empty = "{}" if isinstance(hints, ast.Dict) else "()"
                lines[statement.lineno - 1 : statement.end_lineno] = [f"HINTS: Final = {empty}"]
    return "\n".join(lines)


def write_wheel(folder: Path) -> Path:
    """Write a wheel of this tf-raft without solutions into a folder.

    Its version ends with "+class", so that pip replaces an installed tf-raft that has the solutions."""
    version = f"{__version__}+class"
    dist_info = f"tf_raft-{version}.dist-info"
    installed = distribution("tf-raft")
    metadata = installed.read_text("METADATA") or ""
    with TemporaryDirectory() as name:
        copy_package(Path(name, "tfraft"), with_answers=False)
        paths = sorted(path for path in Path(name).rglob("*") if path.is_file())
        files = {path.relative_to(name).as_posix(): path.read_bytes() for path in paths}
    texts = {
        "METADATA": metadata.replace(f"\nVersion: {installed.version}\n", f"\nVersion: {version}\n", 1),
        "WHEEL": "Wheel-Version: 1.0\nGenerator: tf-raft\nRoot-Is-Purelib: true\nTag: py3-none-any\n",
        "entry_points.txt": installed.read_text("entry_points.txt"),
        "licenses/LICENSE": installed.read_text("licenses/LICENSE"),
    }
    files |= {f"{dist_info}/{name}": text.encode() for name, text in texts.items() if text}
    record = [f"{name},sha256={_digest(data)},{len(data)}\n" for name, data in files.items()]
    files[f"{dist_info}/RECORD"] = "".join([*record, f"{dist_info}/RECORD,,\n"]).encode()
    folder.mkdir(parents=True, exist_ok=True)
    wheel = folder / f"tf_raft-{version}-py3-none-any.whl"
    with ZipFile(wheel, "w", ZIP_DEFLATED) as archive:
        for name, data in files.items():
            archive.writestr(name, data)
    return wheel


def _digest(data: bytes) -> str:
    return base64.urlsafe_b64encode(hashlib.sha256(data).digest()).decode().rstrip("=")
