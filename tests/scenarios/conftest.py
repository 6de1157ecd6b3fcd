"""`pytest tests/scenarios --rewrite` updates the scenes; check the difference before you commit it."""

import pytest


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add the option --rewrite."""
    parser.addoption("--rewrite", action="store_true", help="update the scenes, and the stories of the dashboard")


@pytest.fixture
def rewrite(request: pytest.FixtureRequest) -> bool:
    """Whether to update the scenes. The option is missing if pytest loaded this file after parsing its
    arguments."""
    return bool(request.config.getoption("--rewrite", default=False))
