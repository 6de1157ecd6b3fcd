"""No behaviour of a node crashes the check, its explanation or the debugger."""

import random
from dataclasses import replace

import msgspec
import pytest

from tests.learn.course.final.nodes import JAVASCRIPT, edited, needs_node
from tests.learn.course.final.test_snapshots import WITH_SNAPSHOTS
from tfraft.learn.course.debugger.timeline import RunTimeline
from tfraft.learn.course.debugger.views import TimelineView
from tfraft.learn.course.final.answers import wrong_answer
from tfraft.learn.course.final.client_call import ClientCall
from tfraft.learn.course.final.command import CommandProgram
from tfraft.learn.course.final.failures import NodeRun
from tfraft.learn.course.final.order import first_impossible
from tfraft.learn.course.final.program import CLIENTS, FileProgram, shown_log
from tfraft.learn.course.final.scenarios.scenes import SCENES
from tfraft.learn.course.final.verdict import DISCARDS_MEMORY, check_node
from tfraft.learn.course.steps.check import Report, explanation
from tfraft.learn.course.student import RAISES_NOTHING, Broken, Mistake
from tfraft.learn.course.syllabus import NODE_WITH_SNAPSHOTS


class Hostile:
    def __getattr__(self, name):
        raise KeyError(name)


RESULTS = (None, "", "OK", "a", "ab", "ba", "aa", "\udc80", 0, 1, 2, 3, -1, True, 10**30)
RAW = (b"1e999", b'"\xff"', b"[" * 900 + b"]" * 900, b"9" * 5000, b'{"type":1}', b'{"":{}}', b'["a",{}]', b"null")
VALUES = (*RESULTS, *map(msgspec.Raw, RAW), float("nan"), {(1, 2): {3}}, b"\xff", len, Hostile(), "[" * 1500, 10**5000)


class Erratic(FileProgram):
    """A correct node, some of whose turns are changed in a few ways that the seed chooses."""

    last_event = None

    def __init__(self, path, seed):
        super().__init__(path)
        self._rng = rng = random.Random(seed)
        self._kinds, self._share = rng.sample(range(11), rng.randint(1, 3)), rng.choice((0.003, 0.03, 0.3, 1))

    def recover(self):
        pass

    def call(self, server_id, now_ms, function, *arguments):
        turn = super().call(server_id, now_ms, function, *arguments)
        return self._changed(turn, function, arguments) if self._rng.random() < self._share else turn

    def _changed(self, turn, function, arguments):
        rng, effects = self._rng, turn.effects
        pick, client = rng.choice, arguments[:2] if function == "on_request" else (rng.choice(CLIENTS[:3]), 1)
        match pick(self._kinds):
            case 0:
                effects = [(*one[:2], (one[2][0], pick(RESULTS))) if one[0] == "answer" else one for one in effects]
            case 1:
                effects = [("answer", client[0], (client[1], pick(RESULTS))), *effects]
            case 2:
                effects = rng.sample(effects, rng.randint(0, len(effects)))
            case 3:
                effects = [one for one in effects if one[0] != pick(("save", "answer"))]
            case 4:
                effects = [*effects, pick((("send", pick(self._servers), pick(VALUES)), ("save", None, pick(VALUES))))]
            case 5:
                effects = [*effects, ("timer", pick(("election", "heartbeat", "")), pick((None, 0, 1, 1e11)))]
            case 6:
                return replace(turn, role=pick(("leader", "follower", "candidate", "pre-candidate", "down")))
            case 7:
                return replace(turn, term=pick((0, -1, 1, turn.term + 1, 2**63 - 1)))
            case 8:
                entries = [(rng.randint(1, 3), pick(VALUES)) for _ in range(rng.randrange(4))]
                return replace(turn, shown=shown_log(entries, rng.randrange(5), pick((0, 0, 1, 3, 2**62))))
            case 9:
                effects = [one for one in effects if one[0] != "save"]
            case _:
                raise Broken(Mistake(RAISES_NOTHING, "it has raised"))
        return replace(turn, effects=effects)


def tier_of(seed):
    return [pytest.mark.slow] * (seed >= 5) + [pytest.mark.campaign] * (seed >= 60)


@pytest.mark.parametrize("seed", [pytest.param(seed, marks=tier_of(seed)) for seed in range(600)])
def test_generated_answers_get_a_verdict(tmp_path, seed):
    (path := tmp_path / "node.py").write_text(f"{WITH_SNAPSHOTS}SHOWS_LOG = {seed % 2}\n")
    rng, program = random.Random(seed), Erratic(path, seed)
    scene = rng.choice(NODE_WITH_SNAPSHOTS.scenes)
    scene = replace(scene, plays=[rng.choice(scene.plays)])
    report = msgspec.json.decode(msgspec.json.encode(check_node(program, 0, scenes=[scene])), type=Report)
    assert report.failure is None or explanation(report.failure, path)
    timeline = RunTimeline(program, NodeRun(scene, scene.plays[0], stall_timeout_ms=1000))
    view = TimelineView(timeline)
    numbers = [*rng.choices(range(1, len(timeline.events) + 1), k=10), *(number for _, number in view.marks())]
    assert msgspec.json.encode([view.details(number) for number in numbers])


def random_call(rng, place, times):
    verb, first = rng.choice(("GET", "GET", "APPEND", "APPEND", "SET")), rng.choice(times[:-1])
    text = rng.choice(("abcdef"[place],) * 9 + ("", "two"))
    call = ClientCall(place, f"c{place}", 1, ("GET", "x") if verb == "GET" else (verb, "x", text), [first])
    call.sent_at += [at for at in times if at > first and rng.random() < 0.2]
    if rng.random() < 0.8:
        value = "".join(rng.choices("abcdef", k=rng.randrange(4)))
        call.result = {"GET": value or None, "SET": "OK", "APPEND": len(value)}[verb]
        call.answered_at, call.answered_by = rng.choice([at for at in times if at > first]) + 10, "s1"
    return call


def test_generated_history_is_judged_as_wrong_whenever_no_order_explains_it():
    rng = random.Random(1)
    for _ in range(3000):
        calls = [random_call(rng, place, range(place + 1, 160, 20)) for place in range(rng.randint(1, 6))]
        assert wrong_answer(calls) or not first_impossible(calls)


@needs_node
@pytest.mark.slow
@pytest.mark.process
@pytest.mark.parametrize("name", ["values", "sessions"])
def test_node_with_a_global_variable_is_told_that_start_must_discard_it(tmp_path, name):
    code = edited(JAVASCRIPT, f"this.{name} = new Map()", f"this.{name} = {name}")
    (tmp_path / "node.js").write_text(f"const {name} = new Map();\n{code}", encoding="utf-8")
    with CommandProgram(["node", str(tmp_path / "node.js")]) as program:
        assert check_node(program, 0, scenes=SCENES[11:13]).failure.mistake.rule is DISCARDS_MEMORY
