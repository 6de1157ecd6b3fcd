"""Which Python names are public: those that a release has recorded, and those in `public_names.txt`."""

import json
from functools import cache
from pathlib import Path

HERE = Path(__file__).parent


def listed_names():
    """The names in `public_names.txt`."""
    lines = (HERE / "public_names.txt").read_text("utf-8").splitlines()
    return {line.strip() for line in lines if line.strip() and not line.startswith("#")}


@cache
def public_names():
    """All public names with their module, such as `tfraft.Client.get`."""
    names = listed_names()
    for module, members in json.loads((HERE / "interface.json").read_text("utf-8"))["python"].items():
        names.update(f"{module}.{member}" for member in members)
    return frozenset(names)
