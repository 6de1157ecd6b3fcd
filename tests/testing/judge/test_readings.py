"""A history of a correct store never fails, however its test wrote it down. A clearly wrong one always does."""

from random import Random

import pytest

from tfraft.testing.judge.jepsen import recording_in
from tfraft.testing.judge.linearizability import STEPS
from tfraft.testing.judge.readings import best_reading

VALUES = ["0", "1", "2", "3"]
FORMS = ["one register", "keys", "keys and reads of nil", "transactions", "log"]


class CorrectRun:
    """Three clients of a correct store. A call takes effect while it runs; after a timeout, also later or never."""

    def __init__(self, form, seed):
        self.rng = Random(seed)
        self.form = form
        self.keys = ["7"] if form in ("one register", "log") else ["1", "2", "7"]
        choices = self.rng.choice([["nil"], ["0"], ["2"], ["9"], ["nil", "9", *VALUES]])
        self.values = {key: self.rng.choice(choices) for key in self.keys}
        self.lines = []
        steps = [self.client(number) for number in range(3)]
        for _ in range(self.rng.randint(10, 60)):
            next(self.rng.choice(steps))

    def client(self, number):
        for process in range(number, 1000, 3):
            function = self.rng.choice(["read", "write"] if self.form == "transactions" else ["read", "write", "cas"])
            keys = self.rng.choices(self.keys, k=2 if self.form == "transactions" else 1)
            expected, new = self.rng.choices(VALUES, k=2)
            asked = {"read": "nil", "write": new, "cas": f"[{expected} {new}]"}[function]
            fate = self.rng.choice(["ok", "ok", "ok", "ok", "refused", "lost", "late"])
            self.write(process, "invoke", function, keys, [asked] * len(keys))
            yield
            if fate != "ok":
                self.write(process, "fail" if fate == "refused" else "info", function, keys, [asked] * len(keys), True)
                yield
            if fate in ("refused", "lost"):
                continue
            found = [self.values[key] for key in keys]
            is_executed = function != "cas" or found == [expected]
            if function != "read" and is_executed:
                self.values |= dict.fromkeys(keys, new)
            yield
            if fate == "ok":
                results = found if function == "read" else [asked] * len(keys)
                self.write(process, "ok" if is_executed else "fail", function, keys, results)
                yield

    def write(self, process, outcome, function, keys, values, has_error=False):
        if self.form == "log":
            error = " :timed-out" if has_error else ""
            self.lines.append(f"INFO  jepsen.util - {process} :{outcome} :{function} {values[0]}{error}")
            return
        if self.form == "transactions":
            parts = [f"[:{function[0]} {key} {value}]" for key, value in zip(keys, values, strict=True)]
            function, value = "txn", f"[{' '.join(parts)}]"
        elif self.form == "one register":
            value = values[0]
        elif self.form == "keys and reads of nil" and function == "read" and outcome != "ok":
            value = "nil"
        else:
            value = f"[{keys[0]} {values[0]}]"
        self.lines.append(f"{{:process {process}, :type :{outcome}, :f :{function}, :value {value}}}")

    def add_stale_read(self):
        for function, asked, result in [("write", "5", "5"), ("write", "6", "6"), ("read", "nil", "5")]:
            self.write(1000, "invoke", function, ["7"], [asked])
            self.write(1000, "ok", function, ["7"], [result])

    def reading(self, initial=None, has_keys=None):
        return best_reading(recording_in("\n".join(self.lines), initial=initial, has_keys=has_keys), STEPS)


@pytest.mark.parametrize("form", FORMS)
def test_correct_history_passes_at_the_latest_with_the_options_that_are_named(form):
    for seed in range(40):
        run = CorrectRun(form, seed)
        reading = run.reading()
        assert reading.verdict.is_linearizable, seed
        stated = run.reading(reading.initial, reading.has_keys)
        assert (stated.verdict.is_linearizable, stated.is_first) == (True, True), seed


@pytest.mark.parametrize("form", FORMS)
def test_stale_read_fails_in_every_reading(form):
    for seed in range(15):
        run = CorrectRun(form, seed)
        run.add_stale_read()
        assert run.reading().verdict.impossible is not None, seed
