"""New code with `...` and more than three named parameters is refused. Stored and logged code runs as before.

No test calls such a function with fewer arguments than it has names."""

import pytest

from tests.support.script_lab import Leader, encoded
from tfraft.store.scripting.stored import sha_of
from tfraft.store.state.libraries import Library, LibraryFunction, encode_library

pytestmark = pytest.mark.lua

REASON = b"a function with '...' may have at most 3 named parameters"
SCRIPT = b"local function f(a, b, c, d, ...) return ... end return f(1, 2, 3, 4, 5)"
LIBRARY = b"#!lua name=lib\nredis.register_function('five', function() %b end)" % SCRIPT
FIVE = b":5\r\n"


@pytest.fixture
def leader():
    return Leader()


@pytest.fixture
def upgraded():
    """A leader whose log has the script and the library, as an earlier release has stored them."""
    leader = Leader()
    library = Library(b"lib", LIBRARY, [LibraryFunction(b"five", None, [])])
    leader.store.apply(encoded("TF.KEEP", sha_of(SCRIPT), SCRIPT, "LOADED"))
    leader.store.apply(encoded("TF.LIBRARIES", "APPEND", encode_library(library)))
    return leader


@pytest.mark.parametrize(
    "words",
    [
        ("EVAL", SCRIPT, 0),
        ("EVAL", "return function() return function(a, b, c, d, ...) end end", 0),
        ("EVAL", "local t = {} function t:f(a, b, c, ...) return ... end", 0),
        ("SCRIPT", "LOAD", SCRIPT),
        ("FUNCTION", "LOAD", LIBRARY),
    ],
    ids=["EVAL", "nested", "with self", "SCRIPT LOAD", "FUNCTION LOAD"],
)
def test_new_code_is_refused_and_not_stored(leader, words):
    before = leader.store.digest()
    assert REASON in leader.run(*words)
    assert leader.store.digest() == before


def test_new_code_in_a_query_is_refused(leader):
    assert REASON in leader.store.query(encoded("EVAL_RO", SCRIPT, 0))


def test_new_code_in_a_dump_of_functions_is_refused(leader, upgraded):
    dump = upgraded.run("FUNCTION", "DUMP").partition(b"\r\n")[2].removesuffix(b"\r\n")
    assert REASON in leader.run("FUNCTION", "RESTORE", dump)


@pytest.mark.parametrize("padding", [0, 20_000], ids=["short", "long"])
@pytest.mark.parametrize("call", ["loadstring(ARGV[1])", "load(function() return table.remove(ARGV) end)"])
def test_code_that_a_script_compiles_is_refused(leader, call, padding):
    script = f"local chunk, reason = {call} return {{chunk == nil, reason}}"
    reply = leader.evaluate(script, SCRIPT + b" " * padding)
    assert (reply.startswith(b"*2\r\n:1\r\n"), REASON in reply) == (True, True)


@pytest.mark.parametrize("words", [("TF.KEEP", "1" * 40, "return 1", "LOADED"), ("TF.LIBRARIES", "FLUSH")], ids=str)
def test_client_cannot_store_code_with_an_internal_command(leader, words):
    assert leader.run(*words) == b"-ERR a script cannot be part of this command\r\n"


@pytest.mark.parametrize(
    "script",
    [
        "local function f(a, b, c, ...) return ... end return f(1, 2, 3, 5)",
        "local function f(a, b, c, d, e) return e end return f(1, 2, 3, 4, 5) -- function(a, b, c, d, ...)",
    ],
)
def test_three_named_parameters_or_more_without_dots_are_accepted(leader, script):
    assert [leader.evaluate(script), leader.evaluate("return loadstring(ARGV[1])()", script)] == [FIVE, FIVE]


def test_stored_code_still_runs(upgraded):
    calls = [("EVALSHA", sha_of(SCRIPT), 0), ("EVAL", SCRIPT, 0), ("FCALL", "five", 0)]
    assert [upgraded.run(*words) for words in calls] == [FIVE] * 3


def test_stored_code_can_be_loaded_again_as_programs_do_at_their_start(upgraded):
    assert upgraded.run("SCRIPT", "LOAD", SCRIPT) == b"$40\r\n%b\r\n" % sha_of(SCRIPT)
    assert upgraded.run("FUNCTION", "LOAD", "REPLACE", LIBRARY) == b"$3\r\nlib\r\n"


def test_changed_library_is_new_code(upgraded):
    assert REASON in upgraded.run("FUNCTION", "LOAD", "REPLACE", LIBRARY + b" -- changed")


def test_flushed_script_is_new_code_although_the_leader_has_compiled_it(upgraded):
    upgraded.evaluate(SCRIPT)
    upgraded.run("SCRIPT", "FLUSH")
    assert REASON in upgraded.evaluate(SCRIPT)


@pytest.mark.parametrize("words", [(SCRIPT, 0), ("return loadstring(ARGV[1])()", 0, SCRIPT)], ids=["EVAL", "compiled"])
def test_script_in_a_log_keeps_its_outcome(any_store, words):
    assert any_store.apply(encoded("EVAL", *words)) == FIVE
