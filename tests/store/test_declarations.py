"""What is derived from the declaration of a command."""

import pkgutil
from importlib import import_module
from pathlib import Path

import pytest

from tfraft.store import codec, commands, replies
from tfraft.store.command import AS_TWIN, Declarations, is_twin
from tfraft.store.failures import NoSuchKey
from tfraft.store.registry import ALL_COMMANDS, COMMANDS, find, register, version_needed
from tfraft.store.state.database import Database
from tfraft.store.transactions import transaction, version_in
from tfraft.support.batch_format import join_commands


def words(line):
    return line.encode().split()


def encoded(line):
    return codec.encode(words(line))


def test_a_declaration_gives_the_name_the_help_and_the_arity():
    command = Declarations("list")

    @command("LFIRST list [count]", since=3, arity=-2, max_args=2, flags="readonly fast uses_time", example="tasks")
    def lfirst(database, args):
        """Return the first item
        of a list.

        A note for maintainers."""

    [made] = command.commands
    assert (made.name, made.summary, made.example) == ("LFIRST", "Return the first item of a list.", "LFIRST tasks")
    assert [count for count in range(5) if made.takes(count)] == [1, 2]
    assert (made.writes, made.public_flags, made.categories) == (False, ("readonly", "fast"), "@list")


def test_a_variant_has_the_properties_of_its_sibling_unless_it_declares_its_own():
    command = Declarations("list")

    @command("LFIRST list [n]", since=3, arity=-2, max_args=2, flags="readonly", access="RO", in_resp2=AS_TWIN)
    def lfirst(database, args):
        """Return the first item."""

    @command.like(lfirst, "LLAST list [n]", since=4, example="tasks", access="RO access")
    def llast(database, args):
        """Return the last item."""

    _, _, made, twin = command.commands
    assert (made.summary, made.example, made.since) == ("Return the last item.", "LLAST tasks", 4)
    assert (made.min_args, made.max_args, made.flags, made.access) == (1, 2, ("readonly",), "RO access")
    assert (made.in_resp2, twin.name, twin.handler) == (b"TF.LLAST", "TF.LLAST", llast)


def test_a_declaration_needs_a_version():
    with pytest.raises(TypeError, match="since"):
        Declarations("list")("LFIRST list", arity=2, flags="readonly")


def test_released_cluster_versions_have_exactly_the_commands_of_their_releases():
    """Fails if a new command has the `since` of an old one. Each paragraph of the file has those of one version."""
    paragraphs = Path(__file__).with_name("released_commands.txt").read_text("utf-8").split("\n\n")
    released = {name: version for version, text in enumerate(paragraphs, start=1) for name in text.split()[2:]}
    declared = {command.name.replace(" ", "|"): command.since for command in ALL_COMMANDS.values()}
    assert {name: since for name, since in declared.items() if since <= len(paragraphs)} == released


def test_a_subcommand_whose_handler_has_another_name_is_refused(monkeypatch):
    monkeypatch.setattr("tfraft.store.registry.ALL_COMMANDS", {})
    monkeypatch.setattr("tfraft.store.registry.COMMANDS", {})
    command = Declarations("key")
    command("OBJECT AGE key", since=3, arity=3, flags="readonly")(lambda database, args: replies.NIL)
    with pytest.raises(AssertionError, match="name the handler of OBJECT AGE key after its first two words"):
        register(command)


@pytest.mark.parametrize("flags", ["readonly fsat", "fast", "write readonly"])
def test_a_declaration_with_invalid_flags_is_refused(flags):
    with pytest.raises(AssertionError, match=flags):
        Declarations("key")("TF.NEW", since=3, arity=1, flags=flags)


def test_a_raised_error_becomes_the_reply():
    command = Declarations("key")

    @command("FAIL", since=3, arity=1, flags="readonly")
    def fail(database, args):
        raise NoSuchKey

    assert command.commands[0].run(Database(), [b"FAIL"]) == b"-ERR no such key\r\n"


def test_a_twin_is_internal_and_has_the_handler_and_version_of_its_command():
    command = Declarations("key")

    @command("WHICH", since=3, arity=1, flags="readonly", in_resp2=AS_TWIN)
    def which(database, args):
        return replies.boolean(is_twin(args))

    plain, twin = command.commands
    assert (plain.in_resp2, twin.name, twin.internal, twin.since) == (b"TF.WHICH", "TF.WHICH", True, 3)
    assert (plain.run(Database(), [b"WHICH"]), twin.run(Database(), [b"tf.which"])) == (replies.FALSE, replies.TRUE)


MODULES = list(pkgutil.walk_packages(commands.__path__, f"{commands.__name__}."))


@pytest.mark.parametrize("name", [module.name for module in MODULES if not module.ispkg])
def test_the_commands_of_every_module_are_registered(name):
    declared = import_module(name).command.commands
    assert [ALL_COMMANDS.get(command.name.encode()) for command in declared] == declared


@pytest.mark.parametrize(
    ("args", "needed"),
    [
        (words("get a"), (1, "GET")),
        (words("LPUSH a b"), (2, "LPUSH")),
        (words("xgroup destroy a b"), (2, "XGROUP DESTROY")),
        (words("SET a IFEQ"), (1, "SET")),
        (words("SET a b ifeq c"), (2, "SET")),
        (words("HSCAN a 0 NOVALUES"), (2, "HSCAN")),
        (words("TF.HRANDFIELD a"), (1, "TF.HRANDFIELD")),
        (words("TF.ZRANGE a 0 1"), (2, "TF.ZRANGE")),
        (words("NOSUCH a"), (1, "")),
        (words("TF.IN 1 GET a"), (2, "TF.IN")),
        (words("TF.IN 1"), (2, "TF.IN")),
        (codec.decode(join_commands([encoded("SET a b"), b"garbage"])), (1, "TF.EACH")),
        (codec.decode(join_commands([encoded("SET a b"), encoded("LPOP a"), encoded("RPOP a")])), (2, "LPOP")),
        (transaction([(b"a@b", 7)], [encoded("SET a b")]), (1, "TF.EXEC")),
        (transaction([(b"a", version_in(1, 7))], []), (2, "TF.EXEC")),
        (transaction([], [encoded("COPY a b DB 1")]), (2, "COPY")),
        (words("TF.EXEC"), (1, "TF.EXEC")),
        (words("TF.EXEC x"), (1, "TF.EXEC")),
    ],
)
def test_a_command_needs_the_highest_version_among_itself_and_what_it_wraps(args, needed):
    assert version_needed(args) == needed


def test_the_version_of_a_new_command_is_found_inside_all_wrappers(monkeypatch):
    monkeypatch.setattr(COMMANDS[b"BLPOP"], "since", 99)
    queued = encoded("TF.IN 1 TF.NULLARRAY TF.WAIT BLPOP tasks 0 ticket")
    assert version_needed(codec.decode(join_commands([codec.encode(transaction([], [queued]))]))) == (99, "BLPOP")


def test_wrappers_that_are_nested_too_deeply_need_the_newest_version(monkeypatch):
    monkeypatch.setattr(COMMANDS[b"BLPOP"], "since", 99)
    assert version_needed([b"TF.NULLARRAY"] * 100_000) == (99, "TF.NULLARRAY")


@pytest.mark.parametrize(
    ("line", "keys"),
    [
        ("SET a b", ["a: OW update"]),
        ("SET a b get", ["a: RW access update"]),
        ("BITFIELD a GET u8 0", ["a: RO access"]),
        ("MSETEX 2 a 1 b 2 NX", ["a: OW update", "b: OW update"]),
        ("LMPOP 9 a LEFT", []),
        ("ZUNIONSTORE a 2 b c WEIGHTS 1 2", ["a: OW update", "b: RO access", "c: RO access"]),
        ("SORT a STORE b STORE c", ["a: RO access", "c: OW update"]),
        ("GEORADIUS a 0 0 1 km STORE b", ["a: RO access", "b: OW update"]),
        ("EVAL script 1 a b", ["a: RW access update"]),
    ],
)
def test_the_keys_of_a_call_are_found_with_their_access(line, keys):
    found = find(words(line)).keys_with_access(words(line))
    assert [f"{key.decode()}: {access}" for key, access in found] == keys
