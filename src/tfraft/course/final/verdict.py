"""Checks a whole node: the scenes, then random runs. The answers of each run must be linearizable."""

import io
from collections.abc import Callable
from contextlib import redirect_stdout
from dataclasses import replace
from typing import Final

from tfraft.course.check import FailedRun, OnResult, Report
from tfraft.course.final.moves import DirectedNetwork
from tfraft.course.final.program import NodeProgram
from tfraft.course.final.scenes import SCENES, NodeScene, random_play
from tfraft.course.student import Broken, Guarantee, Mistake, Rule
from tfraft.testing.judge.explanation import explain
from tfraft.testing.judge.history import Reply
from tfraft.testing.judge.linearizability import judge
from tfraft.trace.step import Header, Step, line_of

_SEARCH_STEPS: Final = 100_000

LINEARIZABLE: Final = Rule(
    "Clients get the answers of a single server that executes each request once, between request and answer.",
    "§6.3",
    Guarantee.STATE_MACHINE_SAFETY,
)


def check_node(
    program: NodeProgram, seeds: int, on_result: OnResult = lambda title, passed: None, first_seed: int = 1
) -> Report:
    """Check a student's node."""
    failures: dict[str, FailedRun] = {}

    def passes(scene: NodeScene, seed: int = 0) -> bool:
        if failure := failure_in(scene, program, seed):
            failures[scene.title] = failure
        on_result(scene.title, failure is None)
        return failure is None

    passed = [scene.title for scene in SCENES if passes(scene)]
    failed = list(failures)
    count = 0
    while not failed and count < seeds and passes(random_play(count + 1, first_seed + count), first_seed + count):
        count += 1
    rules = tuple(dict.fromkeys(failure.mistake.rule for failure in failures.values()))
    return Report(passed, failed, count, seeds, next(iter(failures.values()), None), rules)


def failure_in(scene: NodeScene, program: NodeProgram, seed: int = 0) -> FailedRun | None:
    """The first run of a scene that fails, if there is one. `seed` is for the random numbers of the student's code."""
    for play in scene.plays:
        world = DirectedNetwork(program, scene.size, seed)
        with redirect_stdout(io.StringIO()) as printed:
            mistake = _played(world, play)
        steps = world.steps
        if wrong := _wrong_answer(world):
            mistake, steps = wrong
        if mistake is not None:
            if scene.advice and mistake.rule.section:
                mistake = replace(mistake, facts=f"{mistake.facts}. {scene.advice}")
            story = [step.text for step in steps if step.text]
            return FailedRun(scene.title, story, mistake, printed.getvalue(), _trace(scene, world, steps, mistake))
    return None


def _played(world: DirectedNetwork, play: Callable[[DirectedNetwork], None]) -> Mistake | None:
    try:
        world.connect(world.names)
        for name in world.names:
            world.restart(name)
        play(world)
        world.audit()
    except Broken as broken:
        return broken.mistake
    return None


def _wrong_answer(world: DirectedNetwork) -> tuple[Mistake, list[Step]] | None:
    """The first answer that is not linearizable, and the steps up to it."""
    impossible = judge([call.operation for call in world.calls], _SEARCH_STEPS).impossible
    if impossible is None:
        return None
    call = next(call for call in world.calls if call.operation is impossible.operation)
    facts = f"{call.client} gets {_shown(call.operation.replies[0])} for {call}, which contradicts the other answers"
    if alternatives := explain(impossible).alternatives:
        facts += f"; {' or '.join(map(_shown, alternatives))} would be possible"
    earlier = sum(other.operation.returned_at < call.operation.returned_at for other in world.calls)
    end = [place for place, step in enumerate(world.steps) if step.action == "Reply"][earlier]
    return Mistake(LINEARIZABLE, facts), world.steps[: end + 1]


def _shown(reply: Reply) -> str:
    return f"{reply.decode() if isinstance(reply, bytes) else reply!r:.60}"


def _trace(scene: NodeScene, world: DirectedNetwork, steps: list[Step], mistake: Mistake) -> str:
    text = f"Broken rule: {mistake.rule.text} {mistake.facts}"
    end = Step(steps[-1].t, "Violation", text=text, section=mistake.rule.section)
    header = Header(source="simulator", title=f"node: {scene.title}", servers=list(world.names))
    return b"\n".join([line_of(header), *map(line_of, steps), line_of(end), b""]).decode()
