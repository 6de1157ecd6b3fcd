"""Tells without a simulation whether a mutant of a whole node behaves like its original in a run.

The calls of the original are recorded, each with the state before it. If the mutant computes the same state and the
same effects from each of them, its run is the same, by induction. Only calls that reach an edited function need to be
tried, and many runs have calls in common. This is about ten times faster than the simulation.
"""

import marshal
import sys
from collections import defaultdict
from types import SimpleNamespace

from tfraft.learn.course.final.program import FileProgram

NOT_RANDOM = SimpleNamespace(uniform=lambda *limits: limits, randint=lambda *limits: limits)
"""Stands in for the module `random`. A number is known by its limits."""


class Probe:
    """A quick `me`. Its containers are copies, and have only constants in them."""

    __slots__ = ("__dict__", "effects")

    def __init__(self, state):
        self.__dict__ = {name: value.copy() if type(value) in (list, dict, set) else value for name, value in state}
        self.effects = []

    def send(self, *arguments):
        self.effects.append(("send", marshal.dumps(arguments, 2)))

    def set_timer(self, *arguments):
        self.effects.append(("timer", arguments))

    cancel_timer = set_timer

    def save(self, value):
        if (saved := marshal.dumps(value, 2)) != self.on_disk:
            self.on_disk = saved
            self.effects.append(("save", saved))


def functions_of(text):
    exec(text, names := {})  # noqa: S102
    names["random"] = NOT_RANDOM
    return names


def result_of(functions, state, function, arguments):
    me = Probe(state)
    functions[function](me, *marshal.loads(arguments))  # noqa: S302
    return vars(me), me.effects


class Recorder(FileProgram):
    """Adds the calls of the original to `calls`: state, function, arguments, result, and the functions reached."""

    def __init__(self, path):
        super().__init__(path)
        self.text = path.read_text(encoding="utf-8")
        self.calls = {}
        self._functions = functions_of(self.text)
        self._states = {}
        self._known = {}

    def call(self, server_id, now_ms, function, *arguments):
        if function == "on_start":
            self._states[server_id] = {"server_id": server_id, "servers": self._servers, "on_disk": None}
        call = self._states[server_id].items(), function, marshal.dumps(arguments, 2)
        if (key := marshal.dumps((self._states[server_id], *call[1:]), 2)) not in self._known:
            reached = set()
            sys.setprofile(lambda frame, *_: reached.add(frame.f_code.co_name))
            result = result_of(self._functions, *call)
            sys.setprofile(None)
            self._known[key] = *call, result, reached
        self.calls[key] = known = self._known[key]
        self._states[server_id] = known[3][0]
        return super().call(server_id, now_ms, function, *arguments)


def by_function(calls):
    """Recorded calls by each function that they reach."""
    found = defaultdict(list)
    for call in calls.values():
        for name in call[-1]:
            found[name].append(call)
    return found


class Screen:
    """Compares a mutant with the recorded calls of its original."""

    def __init__(self, text, original):
        pairs = zip(text.split("\ndef "), original.split("\ndef "), strict=True)
        self._edited = [new.partition("(")[0] for new, old in pairs if new != old]
        self._functions = functions_of(text)
        self._same = set()

    def is_same(self, calls):
        """Whether these calls of a run, from `by_function`, all have their recorded result."""
        for call in (call for name in self._edited for call in calls[name]):
            if id(call) not in self._same:
                try:
                    if result_of(self._functions, *call[:3]) != call[3]:
                        return False
                except Exception:
                    return False
                self._same.add(id(call))
        return True
