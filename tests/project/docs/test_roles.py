"""The picture of roles and messages in docs/architecture.md."""

import pytest

from website.roles import PICTURE, draw


@pytest.mark.slow
def test_the_picture_shows_what_the_core_does() -> None:
    assert draw() == PICTURE.read_text(), "run python -m website.roles to update it"
