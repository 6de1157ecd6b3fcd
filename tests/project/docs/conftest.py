"""The tutorial is played in the environment of the end-to-end tests."""

from tests.whole.e2e.conftest import environ as environ
