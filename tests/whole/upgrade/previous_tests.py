"""Runs the tests of a release against the current code.

    python -m tests.whole.upgrade.previous_tests COMMIT [ARGUMENT ...]

The arguments go to pytest, and replace the default choice of tests. Some failures are expected, so judge each one: the
test uses a private detail, it expects a result that has since been corrected, or it has found a break.
"""

import io
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from tests.support.project import ROOT
from tests.whole.upgrade.releases import extract

PUBLIC_BEHAVIOUR = ("project/docs", "project/examples", "docs", "examples")
"""The folders of `tests/` that run what the manual shows. Up to 0.13.0, they are not in `project/`."""


def unpack_with_current_code(commit, directory):
    """Fill `directory` with the files of `commit`, except for `src/`, which is a copy of the current one."""
    archive = subprocess.run(["git", "archive", commit], cwd=ROOT, stdout=subprocess.PIPE)
    if archive.returncode:
        sys.exit(f"expected a commit of this repository, but found {commit}")
    extract(io.BytesIO(archive.stdout), directory)
    shutil.rmtree(directory / "src")
    shutil.copytree(ROOT / "src", directory / "src")
    if (ROOT / "build" / "redis").exists():
        (directory / "build").mkdir()
        (directory / "build" / "redis").symlink_to(ROOT / "build" / "redis")


def run_tests(commit, arguments):
    """Run pytest on the tests of `commit`, and return its exit code."""
    with tempfile.TemporaryDirectory() as temporary:
        directory = Path(temporary)
        unpack_with_current_code(commit, directory)
        if not arguments:
            folders = [f"tests/{name}" for name in PUBLIC_BEHAVIOUR if (directory / "tests" / name).exists()]
            arguments = ["-m", "not slow and not campaign", *folders]
        command = [sys.executable, "-m", "pytest", "--continue-on-collection-errors", "--tb=short", *arguments]
        environment = {**os.environ, "PYTHONPATH": str(directory / "src")}
        with subprocess.Popen(command, cwd=directory, env=environment) as pytest:
            try:
                return pytest.wait()
            except KeyboardInterrupt:  # Ctrl-C also reaches pytest, which then prints the failures so far.
                return pytest.wait()


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    sys.exit(run_tests(sys.argv[1], sys.argv[2:]))
