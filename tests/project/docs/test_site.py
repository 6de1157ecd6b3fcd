"""The site of the documentation is built without a warning, and its pages load nothing from elsewhere."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.project import ROOT

ASKS_ELSEWHERE = re.compile(r'<(?:script|img|iframe|link)\b[^>]* (?:src|href)="(?:https?:)?//[^>]*>')
"""An element that makes a browser ask another server."""


@pytest.mark.slow
@pytest.mark.process
def test_the_site_is_built_without_a_warning_and_loads_nothing_from_elsewhere(tmp_path: Path) -> None:
    """A page that no other leads to is a warning, and so is a link that leads nowhere."""
    words = ["--quiet", "--fail-on-warning", "--keep-going", "-c", str(ROOT / "website"), str(ROOT), str(tmp_path)]
    done = subprocess.run([sys.executable, "-m", "sphinx", *words], capture_output=True, text=True, timeout=250)
    assert (done.returncode, done.stderr) == (0, "")
    pages = {str(path.relative_to(tmp_path)): path.read_text(encoding="utf-8") for path in tmp_path.rglob("*.html")}
    assert {f"docs/{path.stem}.html" for path in (ROOT / "docs").glob("*.md")} <= pages.keys()
    for path in tmp_path.glob("docs/*.html"):
        moved = re.search(r'http-equiv="refresh" content="0; url=(.*?)"', path.read_text(encoding="utf-8"))
        assert moved is None or (path.parent / moved[1]).exists(), path.name
    assert {name: found for name, text in pages.items() if (found := ASKS_ELSEWHERE.findall(text))} == {}
