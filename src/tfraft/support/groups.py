"""Reads the groups of a partition, for the prompt and for scenes."""

import re
from collections.abc import Callable


def groups_in(text: str, server_named: Callable[[str], str], server_count: int) -> list[list[str]]:
    """The groups in `a,b | c`. Raises ValueError if they are no partition, or one that cuts nothing."""
    groups = [[server_named(name) for name in re.findall(r"[^\s,]+", part)] for part in text.split("|")]
    named = [server for group in groups for server in group]
    if duplicates := sorted(server for server in named if named.count(server) > 1):
        raise ValueError(f"{duplicates[0]} cannot be on two sides of a partition")
    if not all(groups) or (len(groups) == 1 and len(named) == server_count):
        raise ValueError("each side of a partition needs a node")
    return groups
