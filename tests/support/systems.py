"""Other operating systems: tests that cannot run there, and processes that see what they would see there."""

import ctypes
import os
import sys

import pytest

from tests.support.project import ROOT

SYSTEM = getattr(sys, "imitated_system", {"darwin": "macOS", "win32": "Windows"}.get(sys.platform, "Linux"))
IS_WINDOWS = sys.platform == "win32"
IS_WINE = IS_WINDOWS and hasattr(ctypes.WinDLL("ntdll"), "wine_get_version")

HAS_LATER_TIERS = not IS_WINDOWS and not os.environ.get("WITHOUT_LATER_TIERS")
"""Whether `.ci/install` and `.ci/run` run on this machine. The workflow sets the variable in the jobs that do not."""

TAKES_SECONDS = [pytest.mark.ci] if HAS_LATER_TIERS else []
"""The `pytestmark` of a file that would be in `make test` but for its time. It stays there if no later tier runs."""
takes_long = pytest.mark.ci if HAS_LATER_TIERS else lambda test: test
"""The same for one test. The remaining quick tests should reach all branches that it does."""


def needs_linux(why):
    """A marker for a test that uses something that only Linux has."""
    return pytest.mark.skipif(SYSTEM != "Linux", reason=f"needs Linux: {why}")


def needs_unix(why):
    """A marker for a test that uses something that Windows lacks."""
    return pytest.mark.skipif(IS_WINDOWS, reason=f"needs Linux or macOS: {why}")


def needs_windows(why):
    """A marker for a test of something that only Windows has."""
    return pytest.mark.skipif(not IS_WINDOWS, reason=f"needs Windows: {why}")


def not_under_wine(why):
    """A marker for a test that applies to Windows, but meets a limit of Wine."""
    return pytest.mark.skipif(IS_WINE, reason=f"a limit of Wine: {why}")


def skip_module_on_windows(why):
    """Like `needs_unix` for a whole module. Call it before the imports that fail there."""
    if IS_WINDOWS:
        pytest.skip(f"needs Linux or macOS: {why}", allow_module_level=True)


def environ_of(system, environ=os.environ):
    """The environment for a process on "macOS". Linux imitates it: see `tests/whole/systems/`."""
    if system == SYSTEM:
        return dict(environ)
    if SYSTEM != "Linux":
        pytest.skip(f"needs Linux or {system}")
    return {**environ, "PYTHONPATH": str(ROOT / "tests" / "whole" / "systems" / system.lower())}
