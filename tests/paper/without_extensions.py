"""A pytest plugin that turns the hooks of the extensions off, so that only basic Raft is left."""

import inspect

from tfraft.core import eligibility, extensions
from tfraft.core.entry import EntryKind

BASIC_ANSWERS = {
    "must_postpone_election": False,
    "may_vote": True,
    "ignores_candidate": False,
    "must_step_down": False,
    "first_entry": (EntryKind.NO_OP, b""),
    "accept_reply": True,
    "overload_reason": "",
}
"""What Figure 3.1 would answer in place of each hook. All other hooks do nothing, and return None."""


def stub(answer):
    return lambda *arguments, **named: answer


def pytest_configure():
    for module in (eligibility, extensions):
        for name, function in inspect.getmembers(module, inspect.isfunction):
            if function.__module__ == module.__name__:
                setattr(module, name, stub(BASIC_ANSWERS.get(name)))
