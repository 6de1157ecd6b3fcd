"""Which requests contain commands that may add far more than their size."""

import pytest

from tests.support.script_lab import encoded
from tfraft.store import codec, registry
from tfraft.store.growth import contains_expanding
from tfraft.store.scripting.finding import needs_draft
from tfraft.store.transactions import transaction
from tfraft.support.batch_format import join_commands

SET, MARK = encoded("SET", "plain", 1), encoded("TF.CLIENT", "name")
EXPANDING = [command for command in registry.COMMANDS.values() if "expands" in command.flags]


def multi(*commands):
    return codec.encode(transaction([], list(commands)))


@pytest.mark.parametrize("declared", EXPANDING, ids=lambda command: command.name)
def test_an_expanding_command_needs_a_draft_only_with_a_memory_limit(declared):
    words = declared.name.title(), *declared.example.split()[1:]
    for command in (encoded(*words), multi(encoded(*words)), encoded("TF.IN", 1, *words)):
        for request in (command, join_commands([SET, command])):
            assert (needs_draft(request, True), needs_draft(request, False)) == (True, False)


@pytest.mark.parametrize("command", [SET, b"", join_commands([MARK, SET]), multi(SET), encoded("SETBIT", "too few")])
def test_other_commands_need_no_draft(command):
    assert not needs_draft(command, True)
    assert not contains_expanding(command)
