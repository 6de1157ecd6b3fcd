"""`tf-raft check` on files of Jepsen: no wrong store passes, and no correct one fails."""

import json
import shlex
from dataclasses import replace
from random import Random

import pytest

from tfraft.cli.app import run
from tfraft.cli.exit_codes import ExitCode
from tfraft.errors import SettingError
from tfraft.testing.judge.jepsen import recording_in
from tfraft.testing.judge.linearizability import STEPS, judge
from tfraft.testing.judge.readings import best_reading


def event(process, outcome, function, value, more=""):
    return f"{{:process {process}, :type :{outcome}, :f :{function}, :value {value} {more}}}\n"


def call(function, value, result=None, outcome="ok", process=0, more=""):
    return event(process, "invoke", function, value, more) + event(process, outcome, function, result or value, more)


def read(value, **details):
    return call("read", "nil", value, **details)


def passes(text, initial=None):
    return judge(recording_in(text, initial=initial).operations).is_linearizable


@pytest.fixture
def check(tmp_path, capsys):
    def check(text, *options):
        path = tmp_path / "history.edn"
        path.write_text(text, encoding="utf-8")
        return run(["check", str(path), *options]), capsys.readouterr().out.splitlines()

    return check


@pytest.mark.parametrize("more", [":time -1", ":time 0", ":time 1700000000000000000", ":time nil"])
def test_order_of_the_file_decides_if_the_times_do_not(more):
    assert not passes(call("write", "1", more=more) + call("write", "2", more=more) + read("1", process=1, more=more))


def test_times_decide_in_a_file_that_is_sorted_by_process():
    assert passes(read("1", more=":time 9") + call("write", "1", process=1, more=":time 5"))


def test_process_with_a_keyword_is_a_client():
    assert not passes(call("write", "1") + call("write", "2") + read("1", process=":reader"))


@pytest.mark.parametrize(
    ("text", "complaint"),
    [
        (event(1, "ok", "read", "1"), "has no :invoke"),
        (event(1, "invoke", "write", "2") + read("1", process=1), "second :invoke"),
        (read("1", outcome="okay"), "the :type :okay"),
        (call("write", "2", "17"), "a :write of 2 returns 17"),
        (call("write", "[nil 2]", "[17 2]"), "a model of its own"),
        (call("cas", "[1 2]", "[1 2 17]"), "a model of its own"),
        (call("cas", "[1 2 3]"), r"instead of \[old new\]"),
        (call("read", "[[:r 0 nil]]", "[[:r 0 1]]"), "a model of its own"),
        (event(1, "invoke", "write", "2") + event(1, "ok", "read", "2"), "other keys or functions"),
    ],
)
def test_history_that_fits_no_model_is_refused(text, complaint):
    with pytest.raises(SettingError, match=complaint):
        recording_in(call("write", "1") + text)


@pytest.mark.parametrize("result", ["nil", "true", ":ok", '"OK"'])
def test_write_may_return_an_acknowledgement(result):
    assert passes(call("write", "1", result) + read("1"))


def test_write_may_name_its_value_only_on_completion():
    assert passes(call("write", "nil", "3") + read("3"))


@pytest.mark.parametrize(
    ("written", "seen", "is_equal"),
    [
        ("[1 2]", "[1 2]", True),
        ("[1 2]", "[2 1]", False),
        ("[]", "nil", False),
        ("#{1 2}", "#{2 1}", True),
        ("{:a 1, :b {1 2, 3 4}}", "{:b {3 4, 1 2}, :a 1}", True),
        ('"1"', "1", False),
        ('"nil"', "nil", False),
        ('["a b"]', '["a" "b"]', False),
    ],
)
def test_values_are_compared_as_in_clojure(written, seen, is_equal):
    transactions = call("txn", f"[[:w 1 {written}]]") + call("txn", "[[:r 1 nil]]", f"[[:r 1 {seen}]]")
    assert (passes(call("write", written) + read(seen)), passes(transactions)) == (is_equal, is_equal)


def test_history_without_reads_can_have_keys():
    assert passes(call("write", "[7 1]") + call("cas", "[7 [1 2]]"))


@pytest.mark.parametrize(
    ("failure", "is_linearizable"),
    [("[1 2]", False), (":connection-refused", True), ("[1 2]\t:connection-refused", True), ("[1 2] [:down 1]", True)],
)
def test_cas_in_a_log_has_found_another_value_only_if_it_names_no_error(failure, is_linearizable):
    lines = [":invoke :write 1", ":ok :write 1", ":invoke :cas [1 2]", f":fail :cas {failure}"]
    assert passes("".join(f"INFO  jepsen.util - 0\t{line}\n" for line in lines)) is is_linearizable


BEGINS_WITH_A_VALUE = {
    "0": read("0") + call("write", "1") + read("1"),
    "1": call("cas", "[1 2]", outcome="info") + read("2", process=1),
    "2": call("cas", "[3 2]", outcome="fail") + read("2"),
    '[1 "a b"]': read('[1 "a b"]'),
    '"a b"': call("get", "nil", '"a b"', more=":key 1") + call("put", '"c"', more=":key 1"),
    "3": event(1, "invoke", "write", "3") + read("3") + call("write", "1") + read("1") + read("3"),
    "{:x 1, :y 2}": call("txn", "[[:r :x nil] [:r :y nil]]", "[[:r :x 1] [:r :y 2]]"),
}


@pytest.mark.parametrize(("value", "text"), BEGINS_WITH_A_VALUE.items(), ids=range(len(BEGINS_WITH_A_VALUE)))
def test_unstated_initial_value_gets_no_verdict_but_the_options_that_decide(check, value, text):
    code, lines = check(text)
    assert (code, f"if the initial value is {value}," in lines[0]) == (ExitCode.UNHEALTHY, True)
    assert (check(text, "--initial", value)[0], check(text, "--initial", "nil")[0]) == (0, ExitCode.VIOLATION)


def test_write_of_0_beside_the_first_read_does_not_rule_out_that_the_register_began_at_0(check):
    text = event(1, "invoke", "write", "0") + read("0") + call("write", "1") + read("1") + read("0")
    assert check(text)[0] == ExitCode.UNHEALTHY


def test_json_names_the_initial_value_that_is_needed(check):
    _, (line,) = check(read("0"), "--json")
    assert json.loads(line)["value"] == {"operations": 1, "undecided": 1, "impossible": None, "needs_initial": "0"}


@pytest.mark.parametrize("attempt", [("write", "3"), ("cas", "[nil 3]")])
def test_value_of_a_refused_write_is_a_violation_once_the_initial_value_is_stated(check, attempt):
    text = call(*attempt, outcome="fail") + read("3")
    assert (check(text)[0], check(text, "--initial", "nil")[0]) == (ExitCode.UNHEALTHY, ExitCode.VIOLATION)


def test_value_of_a_refused_write_after_the_first_read_is_a_violation(check):
    assert check(read("nil") + call("write", "3", outcome="fail") + read("3"))[0] == ExitCode.VIOLATION


def test_write_that_times_out_may_name_its_value_only_then():
    assert passes(call("write", "1") + call("write", "nil", "3", outcome="info") + read("3", process=1))


KEYED = call("write", "[1 1]") + call("write", "[2 2]") + read("[1 1]") + read("nil", outcome="info")


def test_reads_of_nil_in_a_history_of_pairs_get_no_verdict_but_the_options_that_decide(check):
    code, lines = check(KEYED)
    assert (code, lines[1]) == (ExitCode.UNHEALTHY, "State whether your test has keys: --keys yes, or --keys no")
    assert (check(KEYED, "--keys", "yes")[0], check(KEYED, "--keys", "no")[0]) == (0, ExitCode.VIOLATION)


def test_json_names_the_keys_that_are_needed(check):
    _, (line,) = check(KEYED, "--json")
    assert json.loads(line)["value"]["needs_keys"] == "yes"


@pytest.mark.parametrize(
    "text",
    [
        call("add", "[1 5]") + call("add", "[2 6]") + read("[1 #{5}]"),
        call("add", "[1 5]") + call("add", "[2 6]") + read("[1 5]"),
        call("write", "[1 1]", ":ok") + call("write", "[2 2]", "nil") + read("[1 1]"),
    ],
    ids=["sets", "counters", "acknowledgements"],
)
def test_other_histories_with_keys_and_reads_of_nil_do_not_fail(check, text):
    assert (check(text)[0], check(text, "--keys", "yes")[0]) == (ExitCode.UNHEALTHY, 0)


def test_failure_is_not_blamed_on_a_read_of_another_key(check):
    _, lines = check(KEYED + call("write", "[2 3]", process=1) + read("[2 2]", process=1))
    assert 'the reply "2"' in lines[0]


def test_keys_are_yes_or_no(check):
    assert check(KEYED, "--keys", "1")[0] == 2


def test_failed_call_needs_no_valid_value(check):
    assert check(call("write", "1") + call("cas", "nil", outcome="fail") + read("1"))[0] == ExitCode.OK


def test_read_that_is_invoked_with_its_pair_is_refused():
    with pytest.raises(SettingError, match="may be a value, or a key and its value"):
        recording_in(call("write", "[1 1]") + call("write", "[2 2]") + call("read", "[1 1]"))


def test_failure_is_not_blamed_on_a_read_of_the_initial_value(check):
    code, lines = check(read("0") + call("write", "1") + call("write", "2") + read("1"))
    assert (code, 'the reply "1"' in lines[0]) == (ExitCode.VIOLATION, True)
    assert "The history fails with every initial value." in lines


def test_command_that_draws_keeps_the_initial_value(check):
    _, lines = check(read("nil"), "--initial", "0")
    assert shlex.split(lines[-1])[-2:] == ["--initial", "0"]


def test_counter_can_have_an_initial_value():
    assert passes(call("add", "1") + read("11"), initial="10")


@pytest.mark.parametrize(("text", "initial"), [(call("add", "1"), "0"), (read("1"), "1 2"), (read("1"), "[")])
def test_unusable_initial_value_is_refused(text, initial):
    with pytest.raises(SettingError, match="--initial"):
        recording_in(text, initial=initial)


# --- Compared with a search through all orders ---

VALUES = ["nil", "0", "1", "[1 2]"]


def random_events(rng):
    """Tuples of a process, a type, a function and its values. The replies are random."""
    events = []
    running = {}
    processes = [0, 1, ":c"]
    for number in range(rng.randint(4, 12)):
        process = rng.choice(processes)
        if process not in running:
            function = rng.choice(["read", "read", "write", "cas"])
            values = {"read": ["nil"], "write": [rng.choice(VALUES)], "cas": rng.choices(VALUES, k=2)}[function]
            running[process] = function, values
            events.append((process, "invoke", function, values))
            continue
        function, values = running.pop(process)
        outcome = rng.choice(["ok", "ok", "ok", "fail", "info"])
        if outcome == "info":
            processes[processes.index(process)] = 10 + number
        events.append((process, outcome, function, [rng.choice(VALUES)] if function == "read" else values))
    return events


def has_order(events, value, running=(), done=()):
    """Whether a register with this value can give the replies. `running` has the calls that have not taken effect."""
    if not events:
        return True
    (process, outcome, function, values), *later = events
    if outcome == "invoke":
        end = next((other for other in later if other[0] == process), (process, "info", function, values))
        return has_order(later, value, running if end[1] == "fail" else (*running, end), done)
    if outcome != "ok" or process in done:
        return has_order(later, value, running, tuple(other for other in done if other != process))
    for chosen in running:
        who, _, what, its_values = chosen
        if what == "write" or its_values[0] == value:
            others = tuple(other for other in running if other is not chosen)
            if has_order(events, its_values[-1], others, (*done, who)):
                return True
    return False


def as_edn(events, rng):
    time_of = rng.choice([lambda _: "nil", lambda _: -1, lambda number: number // 3, lambda number: number * 10**9])
    has_keys = rng.random() < 0.3 and any(function == "read" for _, _, function, _ in events)
    text = event(":nemesis", "info", "start", "nil") + read("nil", outcome="fail") * (not has_keys)
    for number, (process, outcome, function, values) in enumerate(events):
        value = f"[{' '.join(values)}]" if function == "cas" else values[0]
        text += event(process, outcome, function, f"[7 {value}]" if has_keys else value, f":time {time_of(number)}")
    return text


def test_verdict_for_a_stated_initial_value_is_that_of_a_search_through_all_orders():
    for seed in range(200):
        rng = Random(seed)
        events = random_events(rng)
        initial = rng.choice(VALUES)
        assert passes(as_edn(events, rng), initial) is has_order(events, initial), seed


def test_history_fails_exactly_if_no_initial_value_explains_it():
    for seed in range(200):
        rng = Random(seed)
        events = random_events(rng)
        reading = best_reading(replace(recording_in(as_edn(events, rng)), other_reading=None), STEPS)
        if reading.verdict.is_linearizable:
            assert has_order(events, reading.initial or "nil"), seed
            assert has_order(events, "nil") is reading.is_first, seed
        else:
            assert not any(has_order(events, value) for value in VALUES), seed
