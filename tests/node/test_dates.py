"""While log time is ahead of the clock, a key with a date still expires at that date by the clock."""

import pytest

from tests.support.node_lab import NOW_S, Lab
from tests.support.script_lab import encoded
from tfraft.core.messages import AppendEntriesReply, RequestVoteReply
from tfraft.core.requests import ClientRequest
from tfraft.node.clock import RATE_AHEAD, LogClock
from tfraft.store import codec
from tfraft.store.transactions import transaction
from tfraft.support.batch_format import join_commands, replies_in

HOURS_2 = 7200
SOON = str(int(NOW_S) + 600)


class Leader:
    """A leader whose clock was `ahead_s` ahead for one write, which is applied only if `is_applied`."""

    def __init__(self, ahead_s=HOURS_2, *, is_applied=True):
        self.error_s = ahead_s
        self.lab = Lab(wall_clock_s=lambda _: NOW_S + self.error_s).lead()
        self.lab.node.request(ClientRequest(encoded("SET", "k", "old")), lambda answer: None)
        self.lab.loop.run()
        if is_applied:
            self.commit()
        self.error_s = 0

    def commit(self):
        while self.lab.disk.saves:
            self.lab.saved()
        raft = self.lab.node.raft.state
        self.lab.receive(AppendEntriesReply(raft.current_term, "b", True, match_index=raft.log.last_index))

    def reply_to(self, command):
        self.lab.node.request(ClientRequest(command), self.lab.answers.append)
        self.lab.loop.run()
        self.commit()
        self.commit()
        return self.lab.answers.pop().response

    @property
    def left_s(self):
        """The time by the clock until the key expires."""
        return int(self.lab.machine.query(encoded("PTTL", "k"))[1:]) / 1000 / RATE_AHEAD


@pytest.mark.parametrize(
    "command",
    [
        pytest.param(encoded("SET", "k", "new", "EXAT", SOON), id="alone"),
        pytest.param(encoded("TF.IN", "0", "EXPIREAT", "k", SOON), id="in a database"),
        pytest.param(
            codec.encode(transaction([], [encoded("SET", "k", "new"), encoded("EXPIREAT", "k", SOON)])),
            id="in a transaction",
        ),
        pytest.param(
            encoded("EVAL", "redis.call('SET', 'k', 'new') redis.pcall('EXPIREAT', 'k', ARGV[1])", "0", SOON),
            id="in a script",
            marks=pytest.mark.lua,
        ),
        pytest.param(
            encoded("EVAL", "redis.call('TIME') redis.call('SET', 'k', 'new', 'EXAT', ARGV[1])", "0", SOON),
            id="in a script that has read the time",
            marks=pytest.mark.lua,
        ),
    ],
)
def test_date_that_log_time_has_passed_is_kept(command):
    leader = Leader()
    leader.reply_to(command)
    assert leader.left_s == pytest.approx(600, abs=1.1)


def test_other_commands_of_a_batch_are_executed():
    batch = join_commands([encoded("EXPIREAT", "k", SOON), encoded("INCR", "n")])
    assert replies_in(Leader().reply_to(batch)) == [b":1\r\n", b":1\r\n"]


@pytest.mark.parametrize("in_s", [1, HOURS_2, 5 * 3600, 5 * 86400])
def test_key_expires_at_its_date_by_the_clock(in_s):
    leader = Leader()
    leader.reply_to(encoded("PEXPIREAT", "k", str(int((NOW_S + in_s) * 1000))))
    assert leader.left_s == pytest.approx(in_s, abs=0.1)


@pytest.mark.parametrize("ahead_s", [0, 0.5])
def test_date_is_unchanged_while_the_clocks_nearly_agree(ahead_s):
    leader = Leader(ahead_s)
    leader.reply_to(encoded("EXPIREAT", "k", SOON))
    assert leader.lab.machine.query(encoded("EXPIRETIME", "k")) == b":%b\r\n" % SOON.encode()


@pytest.mark.lua
@pytest.mark.parametrize("date", ["redis.call('TIME')[1] + 600", "redis.call('EXPIRETIME', 'other')"])
def test_script_may_compute_its_date_from_log_time(date):
    script = f"redis.call('SETEX', 'other', 600, 1) redis.call('EXPIREAT', 'k', {date}) return redis.call('TTL', 'k')"
    assert Leader().reply_to(encoded("EVAL", script, "0")) == b":600\r\n"


def test_new_leader_converts_a_date_only_when_it_has_applied_its_log():
    leader = Leader(is_applied=False)
    lab = leader.lab
    raft = lab.node.raft.state
    lab.receive(AppendEntriesReply(raft.current_term + 1, "b", False))
    leader.commit()
    lab.time_out()
    leader.commit()
    lab.receive(RequestVoteReply(raft.current_term, "b", True))
    leader.reply_to(encoded("EXPIREAT", "k", SOON))
    assert leader.left_s == pytest.approx(600, abs=1.1)


@pytest.mark.parametrize(
    ("others_s", "trusted_s"),
    [([], 0), ([600], 0), ([600, 600], 600), ([0, 600], 0), ([-600, -600], 0), ([5, 600], 5), ([0, 0, 600, 600], 0)],
)
def test_own_clock_is_trusted_unless_a_majority_is_ahead_of_it(others_s, trusted_s):
    clock = LogClock(lambda: NOW_S, lambda: 0.0, 0, print)
    for server, other_s in enumerate(others_s):
        clock.note_clock_of(str(server), int(1000 * (NOW_S + other_s)))
    assert clock.trusted_wall_ms(map(str, range(len(others_s)))) == 1000 * (NOW_S + trusted_s)


def test_clock_of_a_former_voter_does_not_count():
    clock = LogClock(lambda: NOW_S, lambda: 0.0, 0, print)
    for server in "bc":
        clock.note_clock_of(server, int(1000 * (NOW_S + 600)))
    assert clock.trusted_wall_ms("ab") == 1000 * NOW_S
