"""Libraries are part of the state, and their functions run like scripts: on a draft, and then as their effects."""

from types import SimpleNamespace

import pytest
from msgspec.msgpack import Ext

from tests.support.script_lab import Leader, encoded
from tfraft.errors import CorruptState
from tfraft.store import Store, codec, replies
from tfraft.store.scripting.shebang import declares_no_writes
from tfraft.store.snapshots import snapshot
from tfraft.store.state.database import Database
from tfraft.store.state.libraries import Library, LibraryFunction, encode_library
from tfraft.store.transactions import transaction
from tfraft.support.batch_format import join_commands

pytestmark = pytest.mark.lua

CODE = """#!lua name=lib
redis.register_function('add', function(keys, args) return redis.call('INCRBY', keys[1], args[1]) end)
redis.register_function{function_name='get', flags={'no-writes'}, callback=function(keys)
    return redis.call('GET', keys[1])
end}
redis.register_function('hang', function(keys) redis.call('SET', keys[1], 1) while true do end end)"""


@pytest.fixture
def leader():
    leader = Leader(tick_s=0.01, script_time_limit_s=1.0)
    assert leader.run("FUNCTION", "LOAD", CODE) == replies.bulk(b"lib")
    return leader


def replayed(leader):
    store = Store()
    for command in leader.log:
        store.apply(command)
    return store


def restored(leader):
    store = Store()
    store.restore(list(leader.store.snapshot()))
    return store


@pytest.mark.parametrize("copy", [replayed, restored])
def test_another_server_has_the_same_state_and_can_call_the_functions(leader, copy):
    leader.run("FCALL", "add", 1, "n", 2)
    store = copy(leader)
    assert store.digest() == leader.store.digest()
    assert Leader(store).run("FCALL", "ADD", 1, "n", 3) == b":5\r\n"


def test_a_draft_changes_its_libraries_without_copying_or_changing_the_real_ones(leader):
    before, draft = leader.store.digest(), leader.store.draft(0)
    assert draft.apply(encoded("FUNCTION", "DELETE", "lib")) == replies.OK
    assert (draft.script_counts(), leader.store.script_counts(), leader.store.digest()) == (
        (0, 0, 0),
        (0, 1, 3),
        before,
    )


def test_the_digest_depends_on_the_libraries(leader):
    before = leader.store.digest()
    leader.run("FUNCTION", "DELETE", "lib")
    assert leader.store.digest() != before


def test_a_server_calls_the_new_code_after_another_has_replaced_it(leader):
    follower = Leader(replayed(leader))
    assert follower.store.query(encoded("FCALL_RO", "get", 1, "n")) == replies.NIL
    leader.run("FUNCTION", "LOAD", "REPLACE", CODE.replace("'GET'", "'EXISTS'"))
    follower.store.apply(leader.log[-1])
    assert follower.store.query(encoded("FCALL_RO", "get", 1, "n")) == b":0\r\n"


def test_a_function_that_is_stopped_changes_nothing_and_the_others_still_work(leader):
    assert b"was stopped, and has changed nothing" in leader.run("FCALL", "hang", 1, "n")
    assert leader.run("FCALL", "add", 1, "n", 2) == b":2\r\n"


@pytest.mark.parametrize(
    ("code", "error"),
    [
        ("#!lua name=lib\nwhile true do end", b"FUNCTION LOAD timeout"),
        ("#!lua name=lib\nx x", b"Error compiling function"),
        ("#!lua name=lib\nerror()", b"Error registering functions"),
        ("#!lua name=lib\n", b"No functions registered"),
        (CODE.replace("=lib", "=other"), b"Function add already exists"),
        ("return 1", b"Missing library metadata"),
        ("#!lua name=lib", b"Invalid library metadata"),
        ("#!lua x\n", b"Invalid metadata value given: x"),
        ("#!lua name=a name=b\n", b"given multiple times"),
        ("#!lua\n", b"Library name was not given"),
        ("#!lua name=a-b\n", b"Library names can only contain"),
        ("#!js name=a\n", b"Engine 'js' not found"),
    ],
)
def test_a_library_that_cannot_be_loaded_leaves_the_old_one(leader, code, error):
    assert error in leader.run("FUNCTION", "LOAD", "REPLACE", code)
    assert leader.run("FCALL", "add", 1, "n", 2) == b":2\r\n"


@pytest.mark.parametrize(
    ("line", "reply"),
    [
        ("FCALL nope 0", b"-ERR Function not found"),
        ("FCALL_RO add 1 n 1", b"-ERR Can not execute a script with write flag"),
        ("FUNCTION LOAD x y", b"-ERR Unknown option given: x"),
        ("FUNCTION LIST", b"$5\r\nflags\r\n~1\r\n+no-writes"),
        ("FUNCTION LIST LIBRARYNAME L* WITHCODE", CODE.encode()),
        ("FUNCTION LIST LIBRARYNAME x", b"*0"),
        ("FUNCTION LIST LIBRARYNAME", b"-ERR library name argument was not given"),
        ("FUNCTION LIST x", b"-ERR Unknown argument x"),
        ("FUNCTION STATS", b"functions_count\r\n:3"),
        ("FUNCTION FLUSH x", b"-ERR FUNCTION FLUSH only supports"),
        ("FUNCTION FLUSH x y", b"-ERR unknown subcommand or wrong number"),
        ("FUNCTION RESTORE x y z", b"-ERR unknown subcommand or wrong number"),
        ("FUNCTION RESTORE x y", b"-ERR Wrong restore policy"),
        ("FUNCTION RESTORE x", b"-ERR DUMP payload version or checksum are wrong"),
    ],
)
def test_a_command_for_functions_returns_its_reply(leader, line, reply):
    assert reply in leader.run(*line.split())


def test_a_library_is_replaced_only_on_request(leader):
    assert leader.run("FUNCTION", "LOAD", CODE) == b"-ERR Library 'lib' already exists\r\n"


@pytest.mark.parametrize(
    ("policy", "reply"), [("APPEND", b"-ERR Library lib already exists\r\n"), ("FLUSH", replies.OK)]
)
def test_a_dump_of_the_libraries_is_restored_by_its_policy(leader, policy, reply):
    assert leader.run("FUNCTION", "RESTORE", replies.parse(leader.run("FUNCTION", "DUMP")), policy) == reply
    assert leader.run("FCALL", "add", 1, "n", 2) == b":2\r\n"


def test_the_dump_of_a_key_is_not_restored_as_a_library(leader):
    leader.run("SET", "a", 1)
    payload = replies.parse(leader.run("DUMP", "a"))
    assert leader.run("FUNCTION", "RESTORE", payload) == b"-ERR given type is not a function\r\n"


def test_a_library_can_be_loaded_and_called_in_one_transaction_of_a_batch():
    commands = [encoded("function", "load", CODE), encoded("TF.IN", 1, "fcall", "add", 1, "n", 2)]
    reply = Leader().apply(join_commands([encoded("SET", "a", 1), codec.encode(transaction([], commands))]))
    assert codec.decode(reply) == [replies.OK, b"*2\r\n$3\r\nlib\r\n:2\r\n"]


def test_at_the_memory_limit_only_functions_that_cannot_write_are_called(leader):
    leader.limits.shortage = SimpleNamespace(error=b"OOM full")
    assert [leader.run("FCALL", name, 1, "n", 1) for name in ("add", "get")] == [b"-OOM full\r\n", replies.NIL]


def test_the_store_returns_the_flags_of_a_function(leader):
    assert [leader.store.function_flags(name) for name in (b"GET", b"add", b"nope")] == [[b"no-writes"], [], []]


def test_a_snapshot_with_the_same_library_twice_is_damaged():
    row = b"a", Ext(110, encode_library(Library(b"a", b"", [LibraryFunction(b"f", None, [])]))), None
    with pytest.raises(CorruptState):
        snapshot.add_rows(Database(), [row, row])


def test_doubles_in_the_reply_of_a_script_have_their_shortest_digits(leader):
    assert leader.evaluate("return {{double=0.1}, '\\n,0.10'}") == b"*2\r\n,0.1\r\n$6\r\n\n,0.10\r\n"


def test_a_script_can_ask_the_server(leader):
    assert b"not allowed from script" in leader.evaluate("return redis.call('LASTSAVE')")
    leader.scripts.runner.ask_server = replies.bulks
    assert leader.evaluate("return redis.call('info', 'server')") == replies.bulks([b"info", b"server"])


@pytest.mark.parametrize(
    ("text", "expected"), [(b"#!lua flags=no-writes\n", True), (b"#!lua\n", False), (b"#!x\n", False), (None, False)]
)
def test_only_a_valid_first_line_declares_that_a_script_does_not_write(text, expected):
    assert declares_no_writes(text) == expected


def test_missing_keys_are_counted_in_any_database(leader):
    leader.run("SET", "a", 1)
    assert [leader.store.missing_keys(number, [b"a", b"b"]) for number in (0, 5)] == [[b"b"], [b"a", b"b"]]


def test_a_script_may_declare_an_empty_list_of_flags(leader):
    assert leader.evaluate("#!lua flags=\nreturn 1") == b":1\r\n"


def test_library_from_valkey_can_use_the_name_server():
    leader = Leader()
    leader.run("FUNCTION", "LOAD", CODE.replace("redis.", "server."))
    assert leader.run("FCALL", "add", 1, "n", 2) == replies.integer(2)


def test_name_server_remains_an_error_where_scripts_are_replayed():
    assert Store().apply(encoded("EVAL", "return server.call('SET', 'a', 1)", 0)).startswith(b"-ERR ")
