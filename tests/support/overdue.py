"""Keeps keys overdue for a long time, without a million other keys."""

import pytest

from tfraft.store.state import database

BALLAST = [("SET", f"key {number}", "v", "PX", 1) for number in range(300)]
BALLAST += [("HSETEX", f"hash {number}", "PX", 1, "FIELDS", 1, "f", "v") for number in range(300)]
"""Commands for one transaction. Whatever expires later is removed only after about 300 entries."""


@pytest.fixture
def slow_removal(monkeypatch):
    """An entry removes only one key and one hash."""
    monkeypatch.setattr(database, "EXPIRED_AT_ONCE", 0)
