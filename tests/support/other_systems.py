"""What differs on another operating system: the rules of a time zone, and the locale."""

import subprocess
from importlib.resources import files

from tests.support.programs import require

ZONE = "America/Vancouver"
OLD_RULES, NEW_RULES = "America/Los_Angeles", "America/Phoenix"
"""Zones with the rules that Vancouver had up to 2026, and with those since then: no more winter time."""


def zone_directory(path, rules):
    """A directory for `zoneinfo.TZPATH`, in which `ZONE` has the rules of another zone."""
    directory = path / rules.replace("/", "-")
    (directory / ZONE).parent.mkdir(parents=True, exist_ok=True)
    (directory / ZONE).write_bytes((files("tzdata.zoneinfo") / rules).read_bytes())
    return str(directory)


def german_environment(path):
    """The variables with which `locale.setlocale(LC_ALL, "")` chooses a decimal comma, and letters beyond ASCII."""
    require("locale-gen")  # Its package has the definitions of the locales.
    subprocess.run([require("localedef"), "-i", "de_DE", "-f", "ISO-8859-1", str(path / "de_DE")], check=True)
    return {"LOCPATH": str(path), "LC_ALL": "de_DE", "PYTHONUTF8": "1"}
