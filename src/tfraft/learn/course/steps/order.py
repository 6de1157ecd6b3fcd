"""The first five steps of the course, in their order. In these steps, students write single functions of Raft."""

from collections.abc import Mapping
from pathlib import Path
from types import ModuleType
from typing import Final

from tfraft.learn.course.carry import carry_code_over
from tfraft.learn.course.steps import election, log, membership, persistence, snapshots
from tfraft.learn.course.steps.election import Election
from tfraft.learn.course.steps.log import Replication
from tfraft.learn.course.steps.membership import Membership
from tfraft.learn.course.steps.persistence import Persistence
from tfraft.learn.course.steps.runs import CourseScene
from tfraft.learn.course.steps.snapshots import Snapshots
from tfraft.learn.course.steps.world import CourseWorld
from tfraft.support.record import record

_FILES: Final = Path(__file__).parents[1] / "files"


class StepFiles:
    """The files of a step."""

    __slots__ = ()
    name: str

    @property
    def start(self) -> str:
        """The file that students begin with if they have no code from earlier steps."""
        return self.start_with({})

    @property
    def new_part(self) -> str:
        """The task, and the functions that are new in this step."""
        return self._file("start").read_text(encoding="utf-8")

    def start_with(self, codes: Mapping[str, str]) -> str:
        """The file that a student begins with. `codes` has the student's code for earlier steps, by step."""
        return carry_code_over(self.name, self.new_part, codes, {name: step.new_part for name, step in STEPS.items()})

    @property
    def answer(self) -> str:
        """A solution; empty in a package for a class."""
        return self.answer_file.read_text(encoding="utf-8") if self.answer_file.exists() else ""

    @property
    def answer_file(self) -> Path:
        """The file with the solution."""
        return self._file("answer")

    def _file(self, kind: str) -> Path:
        return _FILES / f"{self.name}_{kind}.py"


@record
class CourseStep(StepFiles):
    """A step: what students learn in it, and how their file is checked."""

    name: str
    summary: str
    world: type[CourseWorld]
    scenes: tuple[CourseScene, ...]
    hints: tuple[str, ...]


def _step_in(module: ModuleType, world: type[CourseWorld], summary: str) -> CourseStep:
    """The step that has the name, the SCENES and the HINTS of this module."""
    return CourseStep(module.__name__.rpartition(".")[2], summary, world, module.SCENES, module.HINTS)


STEPS: Final = {
    step.name: step
    for step in (
        _step_in(election, Election, "servers vote for a leader, at most one in each term (§3.4)"),
        _step_in(log, Replication, "the leader's entries reach all servers, and are committed (§3.5, §3.6.2)"),
        _step_in(persistence, Persistence, "a server that stops and starts again keeps its promises (§3.8)"),
        _step_in(
            snapshots, Snapshots, "the state takes the place of old entries, and reaches those who need them (§5.1)"
        ),
        _step_in(membership, Membership, "servers are added and removed while the cluster works (chapter 4)"),
    )
}
