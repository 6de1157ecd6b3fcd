"""The dates in commands: where they are, and which of them a log time that is ahead spoils."""

from contextlib import nullcontext

import pytest

from tests.support.script_lab import encoded
from tfraft.store import codec, registry
from tfraft.store.dates import TimeAhead, dates_in, may_have_date, with_duration
from tfraft.store.scripting.runner import ScriptLimits, ScriptRunner, ScriptStopped
from tfraft.store.store import Store
from tfraft.store.transactions import join_commands, split_commands, transaction

AHEAD = TimeAhead(wall_ms=10_000, log_ms=20_000)
DATED = {
    "SET k v NX exat 5": [5000],
    "SET k EXAT EX 5": [],
    "GETEX k PXAT 5": [5],
    "MSETEX 2 EXAT 1 b 2 EXAT 5": [5000],
    "INCREX k BYINT 2 EXAT 5": [5000],
    "EXPIREAT k 5 NX": [5000],
    "PEXPIREAT k 5": [5],
    "HEXPIREAT k 5 FIELDS 1 f": [5000],
    "HPEXPIREAT k 5 FIELDS 1 f": [5],
    "HGETEX k EXAT 5 FIELDS 1 f": [5000],
    "HSETEX k PXAT 5 FIELDS 1 EXAT 7": [5],
    "RESTORE k 5 payload REPLACE ABSTTL": [5],
    "RESTORE k 5 payload": [],
    "HGETEX k FIELDS 2 EXAT 7": [],
    "TF.IN 1 EXPIREAT k 5": [5000],
    "EXPIREAT k": [],
}


@pytest.mark.parametrize(("line", "expected"), DATED.items())
def test_dates_are_found_among_the_options_only(line, expected):
    assert list(dates_in(line.encode().split())) == expected
    assert may_have_date(encoded(*line.split())) or not expected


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
    ],
)
def test_future_date_can_be_turned_into_a_duration(line, expected):
    assert with_duration(line.encode().split(), lambda date_ms: date_ms - 1000) == expected.encode().split()


def test_each_command_that_takes_a_date_is_known():
    commands = registry.COMMANDS.values()
    dated = {command.name for command in commands if "unix-time" in command.usage or "ABSTTL" in command.usage}
    assert dated - {line.split()[0] for line in DATED} == {"XCLAIM"}  # Its time is that of a delivery.


def test_each_part_with_a_spoiled_date_is_replaced_as_a_whole():
    spoiled = codec.encode(transaction([], [encoded("INCR", "n"), encoded("EXPIREAT", "k", "25")]))
    others = [encoded("EXPIREAT", "k", "10"), encoded("EXPIREAT", "k", "30"), b"no command"]
    refusal = AHEAD.with_refusals(spoiled)
    assert codec.decode(refusal)[0] == b"TF.REFUSE"
    assert split_commands(AHEAD.with_refusals(join_commands([spoiled, *others]))) == [refusal, *others]


@pytest.mark.lua
@pytest.mark.parametrize(
    ("read", "date", "is_stopped"),
    [("'GET', 'k'", 25, True), ("'TIME'", 25, False), ("'EXPIRETIME', 'k'", 25, False), ("'TIME'", 15, True)],
)
def test_script_that_has_read_log_time_is_stopped_only_for_a_date_that_has_passed(read, date, is_stopped):
    runner = ScriptRunner(ScriptLimits(10, 1 << 24, 1 << 20), clock=lambda: 0)
    runner.time_ahead = AHEAD
    script = f"redis.call({read}) redis.call('EXPIREAT', 'k', {date})"
    with pytest.raises(ScriptStopped, match="too early") if is_stopped else nullcontext():
        runner.run(Store().draft(AHEAD.log_ms).first_database, [b"EVAL", script.encode(), b"0"])
