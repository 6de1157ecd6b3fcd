"""The JavaScript modules that need no browser have tests of their own in `page/`.

They run on the Node.js of Playwright, so that no other one is necessary.
"""

import re
import subprocess
from graphlib import TopologicalSorter
from pathlib import Path

import playwright
import pytest

from tfraft.tools.dashboard.page_files import STATIC

NODE = Path(playwright.__file__).parent / "driver" / "node"
TESTS = sorted(Path(__file__).parent.joinpath("page").glob("*.test.js"))


def test_module_tests_exist() -> None:
    """An empty folder would pass."""
    assert len(TESTS) >= 3


@pytest.mark.ci
@pytest.mark.parametrize("path", TESTS, ids=lambda path: path.name)
def test_module_tests_pass(path: Path) -> None:
    done = subprocess.run([NODE, "--test", path], capture_output=True, text=True, check=False, timeout=120)
    assert done.returncode == 0, done.stdout + done.stderr


def test_modules_of_the_page_have_no_import_cycle() -> None:
    """Imports of types count, too. `static_order` raises CycleError."""
    imports = {
        path: {(path.parent / name).resolve() for name in re.findall(r'"(\.[\w./]+\.js)"', path.read_text("utf-8"))}
        for path in STATIC.resolve().rglob("*.js")
    }
    assert set(TopologicalSorter(imports).static_order()) == imports.keys()
