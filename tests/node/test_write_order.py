"""With a custom state machine, too, a write that is `in_order` is never executed after a later one."""

from random import Random

import pytest

from tests.node.test_state_machine_errors import Bank
from tests.support.node_lab import Lab
from tfraft.core.messages import AppendEntriesReply
from tfraft.core.requests import AnswerStatus, ClientRequest, RegisterClient


class Journal(Bank):
    def apply(self, command):
        self.bookings.append(int(command))
        return command


def commit(lab):
    while lab.disk.saves:
        lab.saved()
    lab.receive(AppendEntriesReply(1, "b", True, match_index=lab.node.raft.state.log.last_index))


def send(lab, number):
    lab.ask(ClientRequest(b"%d" % number, int(lab.answers[0].response), number, 1, in_order=True))


@pytest.fixture
def lab():
    lab = Lab(machine=Journal()).lead()
    lab.ask(RegisterClient())
    commit(lab)
    return lab


@pytest.mark.parametrize("seed", range(10))
def test_only_writes_above_all_earlier_ones_are_executed(lab, seed):
    random = Random(seed)
    numbers = [place + random.randint(1, 5) for place in range(20)]
    for number in numbers:
        send(lab, number)
        if random.random() < 0.3:
            commit(lab)
    commit(lab)
    assert lab.machine.bookings == [one for place, one in enumerate(numbers) if one > max(numbers[:place], default=0)]


def test_repeated_write_gets_its_response_and_an_overtaken_one_a_refusal(lab):
    for number in (1, 3, 1, 2):
        send(lab, number)
        commit(lab)
    assert [answer.status for answer in lab.answers[3:]] == [AnswerStatus.OK, AnswerStatus.REFUSED]
