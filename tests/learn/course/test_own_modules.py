"""Each server has the student's modules as a process of its own would, and gets values as from another process."""

import random
import sys

import pytest

from tfraft.learn.course.check_process import check_apart
from tfraft.learn.course.final.program import FileProgram
from tfraft.learn.course.own_modules import MODULE, SaveCopier, modules_with_state, switch_to
from tfraft.learn.course.source import outline_of
from tfraft.learn.course.steps.order import STEPS
from tfraft.learn.course.student import Broken
from tfraft.learn.course.tried import meaning_of_a_pass

UNUSED = "on_timer = on_message = on_request = print\n"


@pytest.fixture
def program_with(tmp_path, monkeypatch):
    def program_with(code, helpers):
        for name, text in {"node.py": UNUSED + code, **helpers}.items():
            (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / name).write_text(text)
        monkeypatch.syspath_prepend(tmp_path)
        program = FileProgram(tmp_path / "node.py")
        program.begin(("s1", "s2"), 0)
        return program

    yield program_with
    switch_to(type(sys)(MODULE), ())


COUNT = "calls = 0\ndef count():\n    global calls\n    calls += 1\n    return calls\n"


@pytest.mark.parametrize(
    ("code", "helpers"),
    [
        ("from counter import count", {"counter.py": COUNT}),
        ("from outer import count", {"outer.py": "from counter import count", "counter.py": COUNT}),
        ("import raft.deep.counter\ndef count(): return raft.deep.counter.count()", {"raft/deep/counter.py": COUNT}),
        ("from raft import count", {"raft/__init__.py": "from .counter import count", "raft/counter.py": COUNT}),
        ("def count():\n    import counter\n    return counter.count()", {"counter.py": COUNT}),
        ("import state\ndef count():\n    state.calls += 1\n    return state.calls", {"state.py": "calls = 0"}),
        ("from state import N\ndef count():\n    N[0] += 1\n    return N[0]", {"state.py": "N = [0]"}),
        ("from state import N as M\ndef count(): return M.append(1) or len(M)", {"state.py": "N = []"}),
        ("N = {'a': [0]}\ndef count():\n    N['a'][0] += 1\n    return N['a'][0]", {}),
        ("N = [0]\ndef count():\n    same = N\n    same[0] += 1\n    return N[0]", {}),
        ("class Own: calls = 0\ndef count():\n    Own().__class__.calls += 1\n    return Own.calls", {}),
    ],
)
def test_each_server_has_its_own_state_in_all_modules_and_loses_it_in_a_restart(program_with, code, helpers):
    functions = "\ndef on_start(me, _): me.current_term = count()\non_timer = on_start"
    program = program_with(code + functions, helpers)
    calls = [("s1", "on_start"), ("s2", "on_start"), ("s1", "on_timer"), ("s2", "on_timer"), ("s1", "on_start")]
    assert [program.call(name, 0, function, None).term for name, function in calls] == [1, 1, 2, 2, 1]


@pytest.mark.parametrize(
    ("code", "expected"),
    [
        ("from kinds import KINDS\nHANDLERS = {'a': print}\ndef f(): return HANDLERS['a'], KINDS.get('a')", set()),
        ("import kinds\ndef f():\n    global node", {MODULE}),
        ("import kinds\ndef f(): kinds.KINDS.clear()", {MODULE, "kinds"}),
    ],
)
def test_only_modules_with_state_are_loaded_for_each_server(program_with, tmp_path, code, expected):
    program_with(code, {"kinds.py": "class Vote: pass\nKINDS = {'a': Vote}"})
    assert modules_with_state(outline_of(tmp_path / "node.py"), tmp_path) == expected


TYPES = """
from collections import defaultdict, deque
from dataclasses import dataclass
from enum import Enum, Flag
from types import SimpleNamespace
from typing import NamedTuple
Kind, Bits = Enum("Kind", "VOTE"), Flag("Bits", "A B")
class Base: __slots__ = ("term",)
class Vote(Base):
    __slots__ = ("granted",)
    def __init__(self): self.term, self.granted = 7, True
class Outer:
    @dataclass(frozen=True, slots=True)
    class Vote: term: int
class Pair(NamedTuple): kind: Kind
class Log(deque): pass
class Term(int): pass
class Ring:
    def __init__(self): self.next = self
"""


@pytest.mark.parametrize("is_in_helper", [False, True])
@pytest.mark.parametrize(
    ("value", "test"),
    [
        ("Vote()", "type(got) is Vote and (got.term, got.granted) == (7, True)"),
        ("Outer.Vote(7)", "got == Outer.Vote(7)"),
        ("SimpleNamespace(kind=Kind.VOTE)", "got.kind is Kind.VOTE"),
        ("{Kind.VOTE: Bits.A | Bits.B}", "got[Kind.VOTE] == Bits.A | Bits.B"),
        ("defaultdict(lambda: 7, vote=Pair(Kind.VOTE))", "got['vote'].kind is Kind.VOTE and got['new'] == 7"),
        ("Log([Term(7)])", "type(got) is Log and type(got[0]) is Term and got[0] == 7"),
        ("[range(3), bytearray(1), max, SimpleNamespace]", "got == [range(3), bytearray(1), max, SimpleNamespace]"),
        ("Ring()", "type(got) is Ring and got.next is got"),
    ],
)
def test_message_arrives_whole_and_with_the_classes_of_its_receiver(program_with, value, test, is_in_helper):
    code = "from kinds import *" if is_in_helper else TYPES
    code += f"\ndef on_start(me, _): me.send('s2', {value})\ndef on_message(me, _, got): me.current_term = int({test})"
    program = program_with(code, {"kinds.py": TYPES})
    [(_, _, message)] = program.call("s1", 0, "on_start", None).effects
    program.call("s2", 0, "on_start", None)
    assert program.call("s2", 0, "on_message", "s1", message).term == 1


def test_me_cannot_be_saved(program_with):
    with pytest.raises(Broken, match="me itself cannot be sent or saved"):
        program_with("def on_start(me, _): me.save({'me': me})", {}).call("s1", 0, "on_start", None)


class Plain:
    def __init__(self, term):
        self.terms = [term]


def test_each_save_of_a_long_log_keeps_what_the_log_had_then():
    rng, copier, log, saves = random.Random(1), SaveCopier(), list(map(Plain, range(30))), []
    for number in range(100):
        rng.choice(log).terms += [number] * (rng.random() < 0.2)
        log[len(log) - rng.randrange(2) :] = map(Plain, [number] * rng.randrange(3))
        saves.append((copier.copied(log), [entry.terms[:] for entry in log]))
    assert [[entry.terms for entry in saved] for saved, _ in saves] == [expected for _, expected in saves]


@pytest.mark.slow
@pytest.mark.process
def test_pass_warns_of_each_package_that_the_sandbox_of_a_teacher_lacks(tmp_path):
    (tmp_path / "helpers.py").write_text("import json, pytest")
    (tmp_path / "election.py").write_text(f"import helpers, os.path, rich.text\n{STEPS['election'].answer}")
    lines = meaning_of_a_pass(STEPS["election"], check_apart(STEPS["election"], tmp_path / "election.py", 0))
    warnings = [line.partition(".")[0] for line in lines if line.startswith("Warning:")]
    assert warnings == ["Warning:   Your code imports pytest", "Warning:   Your code imports rich"]
