"""One declaration is enough to add a connection command: its help and all rules follow from it."""

import pytest

from tests.resp.resp_lab import lab, on_both_loops, request, requests
from tests.support.people import cheap, password_of, users
from tfraft.adapters.network.access.guard import Guard
from tfraft.adapters.security.rank import Rank
from tfraft.resp.commands import registry
from tfraft.resp.commands.declaration import ConnectionDeclarations
from tfraft.store.failures import CommandFailed


@pytest.fixture
def declare(monkeypatch):
    """A function that adds NEW THING, which returns OK, or fails if it has an argument."""
    monkeypatch.setattr(registry, "CONNECTION_COMMANDS", dict(registry.CONNECTION_COMMANDS))

    def declare(flags="", rank=Rank.READ, container_flags=""):
        command = ConnectionDeclarations("server")
        command.container("NEW", "A container.", flags=container_flags)

        @command("NEW THING [reason]", arity=-2, max_args=2, flags=flags, rank=rank)
        def thing(client, args):
            """Do a thing.

            This is not for users."""
            if len(args) > 2:
                raise CommandFailed(b"ERR " + args[2])
            return b"+OK\r\n"

        registry.register(command)

    return declare


@on_both_loops
async def test_the_arity_is_checked(declare):
    declare()
    async with lab() as one:
        expected = b"+OK\r\n-ERR wrong number of arguments for 'new|thing' command\r\n"
        await (await one.client()).ask(requests("new thing\nNEW THING a b"), expected)


@on_both_loops
async def test_help_shows_the_first_paragraph_of_the_docstring(declare):
    declare()
    async with lab() as one:
        seen = await (await one.client()).replies_to(requests("NEW HELP"))
        assert b"+THING [reason]\r\n+    Do a thing.\r\n+HELP\r\n" in seen


@on_both_loops
async def test_a_raised_error_is_the_reply_also_within_a_transaction(declare):
    declare()
    async with lab() as one:
        expected = b"-ERR a\r\n+OK\r\n+QUEUED\r\n*1\r\n-ERR b\r\n"
        await (await one.client()).ask(requests("NEW THING a\nMULTI\nNEW THING b\nEXEC"), expected)


@pytest.mark.parametrize(
    ("flags", "before", "reply"),
    [
        ("not_queued", "MULTI", b"+OK\r\n"),
        ("no_multi", "MULTI", b"-ERR Command not allowed inside a transaction\r\n"),
        ("", "SUBSCRIBE a", b"-ERR Can't execute 'new|thing'"),
        ("while_subscribed", "SUBSCRIBE a", b"+OK\r\n"),
    ],
)
@on_both_loops
async def test_flags_decide_in_which_states_a_command_runs(declare, flags, before, reply):
    declare(flags)
    async with lab() as one:
        client = await one.client()
        await client.ask(
            requests(before), b"+OK\r\n" if before == "MULTI" else b"*3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:1\r\n"
        )
        await client.ask(requests("NEW THING"), reply)


@on_both_loops
async def test_a_subcommand_inherits_the_private_flags_of_its_container(declare):
    declare(container_flags="during_pause")
    async with lab() as one:
        await (await one.client()).ask(requests("CLIENT PAUSE 600000\nNEW THING"), b"+OK\r\n+OK\r\n")


@on_both_loops
async def test_the_rank_is_required(declare, monkeypatch, tmp_path):
    cheap(monkeypatch)
    declare(rank=Rank.ADMIN)
    async with lab(guard=Guard(users=users(tmp_path))) as one:
        client = await one.client()
        await client.ask(request("AUTH", "will", password_of("will")), b"+OK\r\n")
        await client.ask(requests("NEW THING"), b"-NOPERM this user has no permissions to run the 'new|thing' command")


def test_a_command_cannot_be_declared_without_a_rank():
    with pytest.raises(TypeError, match="rank"):
        ConnectionDeclarations("server")("NEW", arity=1, flags="")


def test_an_unknown_flag_is_an_error(declare):
    with pytest.raises(AssertionError, match="unknown flag"):
        declare("while_subscibed")
