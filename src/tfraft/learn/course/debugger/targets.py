"""Describes the node that is debugged, and finds scenes by the names that `--scene` takes."""

import re
from typing import Final

from tfraft.errors import SettingError
from tfraft.learn.course.final.scenarios.scenes import NODE_SEEDS, NodeScene, random_play
from tfraft.learn.course.final.search.plan import FailureSearch
from tfraft.learn.course.syllabus import NODE, NODE_WITH_SNAPSHOTS
from tfraft.support.record import prepare_decoding, record

_RANDOM: Final = re.compile(r"random-(?:cluster-)?([1-9][0-9]{0,8})")


def name_of(title: str) -> str:
    """The name of a scene for `--scene`, which needs no quotes in any shell."""
    return "-".join(re.findall(r"[a-z0-9]+", title.lower()))


def is_random_cluster(name: str) -> bool:
    """Whether this name for `--scene` is that of a random cluster."""
    return _RANDOM.fullmatch(name) is not None


@prepare_decoding
@record
class DebugTarget:
    """The node to debug, and the settings of the check.

    The node is the program that `command` starts or, without a command, the Python file at `path`."""

    path: str
    command: tuple[str, ...] = ()
    build: tuple[str, ...] = ()
    snapshots: bool = False
    seeds: int = NODE_SEEDS
    first_seed: int = 1

    @property
    def scenes(self) -> tuple[NodeScene, ...]:
        """The scenes of a whole check."""
        return NODE_WITH_SNAPSHOTS.scenes if self.snapshots else NODE.scenes

    def scene_named(self, text: str) -> tuple[NodeScene, int]:
        """The scene that `text` names, and its seed. A unique part of a name is enough. Raises SettingError."""
        name = name_of(text)
        if match := _RANDOM.fullmatch(name):
            seed = self.first_seed + int(match[1]) - 1
            return random_play(int(match[1]), seed), seed
        if run := FailureSearch.scene_named(name):
            return run, 0
        found = [scene for scene in NODE_WITH_SNAPSHOTS.scenes if name and name in name_of(scene.title)]
        # Prefer an exact name, and then the scenes of this check.
        if exact := [scene for scene in found if name == name_of(scene.title)]:
            found = exact
        if checked := [scene for scene in found if scene in self.scenes]:
            found = checked
        if len(found) == 1:
            return found[0], 0
        names = ", ".join(name_of(scene.title) for scene in found[:3])
        if len(found) > 3:
            names += ", …"
        problem = f"{text!r} fits several scenes: {names}" if found else f"there is no scene {text!r}"
        raise SettingError(problem, remedy="tf-raft learn check node --scene list")
