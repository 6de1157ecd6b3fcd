"""A pytest plugin that turns the hooks of the extensions off, so that only basic Raft is left."""

import inspect

import pytest

from tfraft.core import eligibility, extensions
from tfraft.core.entry import EntryKind

BASIC_ANSWERS = {
    "must_postpone_election": False,
    "may_vote": True,
    "ignores_candidate": False,
    "must_step_down": False,
    "first_entry": (EntryKind.NO_OP, b""),
    "answer_reads_early": False,
    "accept_reply": True,
    "overload_reason": "",
}
"""What Figure 3.1 would answer in place of each hook that returns a value. All other hooks do nothing."""


def stub_of(hook):
    returns_a_value = hook.__annotations__.get("return", object) is not None

    def stub(*arguments, **named):
        if returns_a_value and hook.__name__ not in BASIC_ANSWERS:
            pytest.exit(f"Add the answer of {hook.__name__} to BASIC_ANSWERS in tests/paper/without_extensions.py.")
        return BASIC_ANSWERS.get(hook.__name__)

    return stub


def pytest_configure():
    for module in (eligibility, extensions):
        for name, function in inspect.getmembers(module, inspect.isfunction):
            if function.__module__ == module.__name__:
                setattr(module, name, stub_of(function))
