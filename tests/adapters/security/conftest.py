"""Fixtures for the tests of access control."""

import pytest

from tests.support.accounts import Stranger


@pytest.fixture
def stranger(monkeypatch):
    return Stranger(monkeypatch)
