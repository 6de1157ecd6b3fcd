"""A state machine that raises an exception, contrary to its contract: the effects on clients, log and other servers."""

import asyncio

import pytest

from tests.support.node_lab import Lab
from tests.support.recorder import eventually
from tfraft.adapters.network.memory import MemoryNetwork, MemoryServer
from tfraft.adapters.state.memory import MemoryStateManager
from tfraft.client.sending.routing import ClusterClient
from tfraft.core.config import IN_PROCESS
from tfraft.core.configuration import Configuration
from tfraft.core.messages import AppendEntriesReply
from tfraft.core.requests import AnswerStatus, ClientQuery, ClientRequest
from tfraft.errors import OutcomeUnknown, Refused
from tfraft.node.node import RaftNode

NAMES = ("a", "b", "c")


class Bank:
    """Debits one account and credits another one; a command that names an exception raises it in between."""

    def __init__(self):
        self.bookings = []

    def apply(self, command):
        self.bookings.append(b"debit")
        if command in RAISED:
            raise RAISED[command]
        self.bookings.append(b"credit")
        return b"done"

    def query(self, query):
        raise KeyError(query)

    def snapshot(self):
        yield b""

    def restore(self, pieces):
        pass


RAISED = {b"KeyError": KeyError("no such account"), b"CancelledError": asyncio.CancelledError()}


def execute(lab, *commands):
    """Commit these commands in one turn."""
    for command in commands:
        lab.node.request(ClientRequest(command), lab.answers.append)
    lab.loop.run()
    lab.commit(lab.node.raft.state.log.last_index)
    return [answer.status for answer in lab.answers]


def test_a_command_whose_execution_raises_is_answered_with_failed():
    lab = Lab(machine=Bank()).lead()
    [status] = execute(lab, b"KeyError")
    assert status.name == "FAILED"
    assert lab.answers[0].reason == "the state machine raised KeyError('no such account')"


def test_an_exception_of_the_state_machine_is_logged_with_traceback_and_entry_index(caplog):
    execute(Lab(machine=Bank()).lead(), b"transfer", b"KeyError")
    [logged] = caplog.records
    assert "entry 3," in logged.getMessage()
    assert logged.exc_info[1].__traceback__.tb_next.tb_frame.f_code is Bank.apply.__code__


@pytest.mark.parametrize("raised", RAISED)
def test_the_entries_after_a_failed_command_are_executed(raised):
    lab = Lab(machine=Bank()).lead()
    execute(lab, raised, b"transfer")
    assert lab.node.machine.bookings == [b"debit", b"debit", b"credit"]


def test_a_query_whose_execution_raises_is_refused():
    lab = Lab(machine=Bank()).lead()
    lab.ask(ClientQuery(b"balance"))
    lab.receive(AppendEntriesReply(1, "b", True, match_index=1, read_round=1))
    assert [answer.status for answer in lab.answers] == [AnswerStatus.REFUSED]
    assert execute(lab, b"transfer")[-1] is AnswerStatus.OK


async def test_the_error_of_a_failed_command_says_that_it_may_have_been_partly_executed():
    network, machines, nodes = MemoryNetwork(), [], []
    for name in NAMES:
        server = MemoryServer()
        network.add(name, server)
        machines.append(Bank())
        founders = Configuration.of({name: name for name in NAMES})
        peers = MemoryStateManager(), network.connect
        node = RaftNode.create(name, server, *peers, configuration=founders, machine=machines[-1], config=IN_PROCESS)
        nodes.append(await node)
        nodes[-1].busy.count_all_delays()
    client = ClusterClient(network.connect, {name: name for name in NAMES})
    with pytest.raises(OutcomeUnknown, match="no such account") as raised:
        await client.apply(b"KeyError")
    assert type(raised.value).__name__ == "ExecutionFailed"
    with pytest.raises(Refused, match="balance"):
        await client.query(b"balance")
    assert await client.apply(b"transfer") == b"done"
    await eventually(lambda: all(machine.bookings == [b"debit", b"debit", b"credit"] for machine in machines))
    await client.close()
    for node in nodes:
        await node.stop(hand_over=False)
