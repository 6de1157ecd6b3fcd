"""The client's table of common commands agrees with the declarations of the store."""

from tfraft import store
from tfraft.client import command_table, encoded_command
from tfraft.client.waiting import MAY_WAIT
from tfraft.node.service.load.costs import may_take_long
from tfraft.store import codec, transactions
from tfraft.store.command import ONE_KEY


def test_common_commands_have_the_arguments_and_the_kind_of_their_declarations():
    for name, (counts, writes) in command_table.COMMON_COMMANDS.items():
        declared = store.COMMANDS[name]
        assert (declared.writes, declared.is_read) == (writes, None), name
        assert [count for count in range(20) if declared.takes(count)] == [n for n in range(20) if n in counts], name


def test_commands_with_large_values_have_one_key():
    assert {store.COMMANDS[name].keys for name in command_table.WITH_LARGE_VALUES} == {ONE_KEY}


def test_quick_writes_are_the_short_ones_for_which_a_leader_never_splits_a_batch():
    def is_quick(name):
        commands = (codec.encode([name, *[b"1"] * count]) for count in range(20))
        return not any(map(may_take_long, commands))

    assert set(filter(is_quick, command_table.WITH_SHORT_REPLIES)) == command_table.QUICK_WRITES


def test_limits_are_those_of_the_store():
    for name in "MAX_KEY_BYTES", "MAX_VALUE_BYTES", "MAX_COMMAND_BYTES":
        assert getattr(command_table, name) == getattr(store, name)


def test_client_knows_all_commands_that_wait():
    assert {name for name, declared in store.COMMANDS.items() if declared.wait is not None} == MAY_WAIT


def test_transactions_have_the_format_of_the_store():
    arguments = [(b"a", 1), (b"b", 20)], [b"first", b"second"]
    assert encoded_command.transaction(*arguments) == transactions.transaction(*arguments)
