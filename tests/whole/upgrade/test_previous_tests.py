"""The command that runs the tests of a release against the current code."""

import pytest

from tests.whole.upgrade.previous_tests import run_tests
from tests.whole.upgrade.releases import RELEASES
from tfraft import __version__


@pytest.mark.process
def test_old_tests_run_with_the_current_code(tmp_path, tmp_path_factory):
    release = RELEASES[-1]
    release.source(tmp_path_factory)  # Skips this test without the git history.
    probe = tmp_path / "test_probe.py"
    probe.write_text(f"""
import tfraft
from pathlib import Path

def test_probe():
    assert tfraft.__version__ == {__version__!r}
    assert {release.commit!r} not in Path("CHANGELOG.md").read_text("utf-8")  # No commit can name itself.
""")
    assert run_tests(release.commit, [str(probe)]) == 0
