"""The dates in commands: where they are, and how they are converted to a log time that is ahead."""

import pytest

from tests.support.script_lab import encoded
from tfraft.store import codec, registry
from tfraft.store.dates import TimeAhead, may_have_date, with_duration
from tfraft.store.scripting.runner import ScriptLimits, ScriptRunner
from tfraft.store.store import Store
from tfraft.store.transactions import transaction
from tfraft.support.batch_format import join_commands

AHEAD = TimeAhead(wall_ms=10_000, log_ms=20_000, rate=0.5)
DATED = {
    "SET k v NX exat 14": "SET k v NX exat 22",
    "SET k EXAT EX 14": None,
    "GETEX k PXAT 14000": "GETEX k PXAT 22000",
    "MSETEX 2 EXAT 14 b 2 EXAT 14": "MSETEX 2 EXAT 14 b 2 EXAT 22",
    "INCREX k BYINT 2 EXAT 14": "INCREX k BYINT 2 EXAT 22",
    "EXPIREAT k 14 NX": "EXPIREAT k 22 NX",
    "PEXPIREAT k 14000": "PEXPIREAT k 22000",
    "HEXPIREAT k 14 FIELDS 1 f": "HEXPIREAT k 22 FIELDS 1 f",
    "HPEXPIREAT k 14000 FIELDS 1 f": "HPEXPIREAT k 22000 FIELDS 1 f",
    "HGETEX k EXAT 14 FIELDS 1 f": "HGETEX k EXAT 22 FIELDS 1 f",
    "HSETEX k PXAT 14000 FIELDS 1 EXAT 14": "HSETEX k PXAT 22000 FIELDS 1 EXAT 14",
    "RESTORE k 14000 payload REPLACE ABSTTL": "RESTORE k 22000 payload REPLACE ABSTTL",
    "RESTORE k 14000 payload": None,
    "HGETEX k FIELDS 2 EXAT 14": None,
    "TF.IN 14 EXPIREAT k 14": "TF.IN 14 EXPIREAT k 22",
    "TF.WAIT EXPIREAT k 14 ticket": None,
    "EXPIREAT k": None,
}
"""Commands, and what they are converted to; None if they stay as they are."""


@pytest.mark.parametrize(("line", "expected"), DATED.items())
def test_dates_are_found_among_the_options_only(line, expected):
    assert AHEAD.shift(line.encode().split()) == (expected or line).encode().split()
    assert may_have_date(encoded(*line.split())) or not expected


@pytest.mark.parametrize(
    ("date", "expected"),
    [(10, 10), (11, 21), (30, 30), (2**63 - 1, 2**63 - 1)],
    ids=["past", "rounded up", "after the two times meet", "huge"],
)
def test_date_becomes_the_log_time_of_that_moment(date, expected):
    assert AHEAD.shift([b"EXPIREAT", b"k", b"%d" % date])[2] == b"%d" % expected


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("SET k v NX exat 5", "SET k v NX PX 4000"),
        ("EXPIREAT k 5 NX", "PEXPIRE k 4000 NX"),
        ("HEXPIREAT k 5 FIELDS 1 f", "HPEXPIRE k 4000 FIELDS 1 f"),
        ("RESTORE k 5000 ABSTTL absttl REPLACE", "RESTORE k 4000 ABSTTL REPLACE"),
        ("PEXPIREAT k 1000", "PEXPIREAT k 1000"),
        ("SET k v", "SET k v"),
        ("SET", "SET"),
        ("UNKNOWN", "UNKNOWN"),
    ],
)
def test_future_date_can_be_turned_into_a_duration(line, expected):
    assert with_duration(line.encode().split(), lambda date_ms: date_ms - 1000) == expected.encode().split()


def test_each_command_that_takes_a_date_is_known():
    commands = registry.COMMANDS.values()
    dated = {command.name for command in commands if "unix-time" in command.usage or "ABSTTL" in command.usage}
    assert dated - {line.split()[0] for line in DATED} == {"XCLAIM"}  # Its time is that of a delivery.


def test_dates_in_a_batch_and_in_a_transaction_are_converted():
    def batch(date):
        expire = encoded("EXPIREAT", "k", date)
        watched_key = encoded("EXPIREAT", "k", "14")
        atomic = codec.encode(transaction([(watched_key, 1)], [encoded("INCR", "n"), expire, expire]))
        return join_commands([expire, b"no command", atomic, expire])

    assert AHEAD.shift_encoded(batch("14")) == batch("22")


@pytest.mark.lua
@pytest.mark.parametrize(
    ("read", "date", "expected"),
    [("'GET', 'k'", 26, 28), ("'TIME'", 26, 26), ("'EXPIRETIME', 'k'", 26, 26), ("'TIME'", 14, 22), ("'TIME'", 24, 27)],
)
def test_date_of_a_script_that_has_read_log_time_is_converted_if_it_has_passed_or_is_an_argument(read, date, expected):
    runner = ScriptRunner(ScriptLimits(10, 1 << 24, 1 << 20), clock=lambda: 0)
    runner.time_ahead = AHEAD
    database = Store().draft(AHEAD.log_ms).first_database
    script = f"redis.call({read}) redis.call('SET', 'k', 1, 'EXAT', {date})"
    runner.run(database, [b"EVAL", script.encode(), b"0", b"24"])
    assert registry.run(database, [b"EXPIRETIME", b"k"]) == b":%d\r\n" % expected


@pytest.mark.parametrize("date_ms", [10_000, 14_000, 30_000, 90_000])
def test_date_is_converted_to_log_time_and_back(date_ms):
    assert AHEAD.to_wall(AHEAD.to_log(date_ms)) == date_ms
