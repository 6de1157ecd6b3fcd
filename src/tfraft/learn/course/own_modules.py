"""Gives each server its own copy of a student's modules, and copies values from one server to another.

All servers run in one process. Each server has a module for the student's file, and the helper modules that the file
imports from its folder. `switch_to` puts one server's modules into `sys.modules`, where `import`, `pickle` and
`dataclasses` look for them.
"""

import ast
import sys
from collections.abc import Iterable, Sequence
from contextlib import suppress
from copy import deepcopy
from enum import Enum
from functools import reduce
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path
from types import FunctionType, ModuleType
from typing import Any, Final

from tfraft.learn.course.server import Entry
from tfraft.learn.course.source import Outline, outline_of

MODULE: Final = "students_raft"
"""The module name of the student's file."""
_HELPERS: Final = "__helpers__"
"""The attribute of a server's module that maps names to helper modules. A helper is None until it is imported."""
_ATOMS: Final = frozenset((type(None), bool, int, float, str, bytes, Entry))
"""The immutable types, whose values need no copy."""


def allow_imports_beside(path: Path) -> None:
    """Let a student's file import the modules in its folder. Installed modules of the same name take precedence."""
    if (folder := str(path.absolute().parent)) not in sys.path:
        sys.path.append(folder)


def modules_with_state(outline: Outline, folder: Path) -> set[str]:
    """The names of the modules that may have global state, with MODULE for the student's file.

    Each server loads these modules for itself. Servers share all others, because a check has thousands of restarts."""
    files = {MODULE: outline, **_helpers_of(outline, folder)}
    if any(file.assigns_shared for file in files.values()):
        return set(files)
    passed_on = set[str]().union(*(file.passed_on for file in files.values()))
    with_state = {name.partition(".")[0] for name, file in files.items() if file.has_global_state(passed_on)}
    for _ in files:  # A module that imports one with state has state, too. Each round follows one more import.
        with_state |= {name.partition(".")[0] for name, file in files.items() if file.imported & with_state}
    return {name for name in files if name.partition(".")[0] in with_state}


def packages_imported_by(path: Path) -> list[str]:
    """What a file and its helpers import that the sandbox of `learn grade` lacks (see `classroom/sandbox.py`)."""
    outline = outline_of(path)
    helpers = _helpers_of(outline, path.absolute().parent)
    imported = outline.imported.union(*(helper.imported for helper in helpers.values()))
    return sorted(imported - {*helpers, *sys.stdlib_module_names, "msgspec", "tfraft"})


def files_imported_by(path: Path) -> list[Path]:
    """The files in the folder of a Python file that it imports, directly or not. Empty if it is not valid Python."""
    folder = path.absolute().parent
    search_path = sys.path.copy()
    allow_imports_beside(path)
    try:
        packages = {name.partition(".")[0] for name in _helpers_of(outline_of(path), folder)}
        return [file for name in sorted(packages) for file in _files_of(name, folder)]
    except OSError, SyntaxError, ValueError, RecursionError, MemoryError:
        return []
    finally:
        sys.path[:] = search_path


def _helpers_of(outline: Outline, folder: Path) -> dict[str, Outline]:
    """The modules in a folder that a file imports, directly or not, by their names."""
    helpers: dict[str, Outline] = {}
    names = list(outline.imported)
    for name in names:  # The loop also visits the names that it appends.
        for path in _files_of(name, folder):
            parts = path.relative_to(folder).with_suffix("").parts
            for depth in range(1, len(parts)):  # A package needs no __init__.py.
                helpers.setdefault(".".join(parts[:depth]), Outline(ast.Module([], [])))
            with suppress(OSError, SyntaxError, ValueError):  # The import reports it.
                helper = outline_of(path)
                helpers[".".join(parts).removesuffix(".__init__")] = helper
                names += helper.imported.difference(names)
    return helpers


def _files_of(name: str, folder: Path) -> list[Path]:
    file = folder / f"{name}.py"
    package = folder / name
    is_in_folder = name != "tfraft" and (file.is_file() or package.is_dir())
    spec = find_spec(name) if is_in_folder else None
    if spec is None:
        return []
    if str(package) in (spec.submodule_search_locations or ()):
        return sorted(package.rglob("*.py"))
    return [file] if spec.origin == str(file) else []


def switch_to(module: ModuleType, helpers: Iterable[str] | None = None) -> None:
    """Put a server's module and its helpers into `sys.modules`. For a new module, pass the names of its helpers."""
    if helpers is not None:
        vars(module)[_HELPERS] = dict.fromkeys(helpers)
    before = sys.modules.get(MODULE)
    if before is module:
        return
    sys.modules[MODULE] = module
    helpers_before = getattr(before, _HELPERS, {})
    for name in helpers_before:
        helpers_before[name] = sys.modules.pop(name, None)
    for name, helper in getattr(module, _HELPERS).items():
        if helper is not None:
            sys.modules[name] = helper


# --- Copies ---

_LONG_LOG: Final = 25
_CONSTANTS: Final[dict[int, tuple[Any, ...]]] = {}
"""Tuples in which nothing can change, by their identity. Not copying them saves a third of the time of a check."""


def _is_constant(value: tuple[Any, ...]) -> bool:
    """Whether a tuple contains only immutable values. If so, it is also added to `_CONSTANTS`."""
    for item in value:
        if type(item) in _ATOMS:
            continue
        if type(item) is not tuple:
            return False
        if id(item) not in _CONSTANTS and not _is_constant(item):
            return False
    if len(_CONSTANTS) > 10_000:
        _CONSTANTS.clear()
    _CONSTANTS[id(value)] = value
    return True


def copy_value(value: Any) -> Any:
    """A deep copy, in which objects of the student's classes have the classes of the present server."""
    return _copied(value, {})


class SaveCopier(dict[int, tuple[Any, Any]]):
    """Copies what a server saves. If a log has only grown, its copy shares the old entries with the previous copy.

    Without this sharing, a log of a thousand objects takes half a minute to grow. The object also serves as the `seen`
    dict of `_copied`."""

    _log: Sequence[Any] = ()

    def copied(self, value: Any) -> Any:
        """Like the function `copy_value`, but the result must never be changed."""
        self.clear()
        return _copied(value, self)

    def of_log(self, log: list[Any]) -> list[Any]:
        """A copy of a long list in the value."""
        before = self._log
        start = log[: len(self._log)]
        kept = before if start == before or _attributes(start) == _attributes(before) else ()
        added = [_copied(entry, self) for entry in log[len(kept) :]]
        self._log = [*kept, *added]
        return self._log


def _attributes(entries: Sequence[Any]) -> list[Any]:
    """The type and the attributes of each entry, for comparing objects whose class has no `__eq__`."""
    return [(type(entry), getattr(entry, "__dict__", None) or entry) for entry in entries]


def _copied(value: Any, seen: dict[int, tuple[Any, Any]]) -> Any:
    kind = type(value)
    if kind in _ATOMS:
        return value
    # The items are tested in place, because that saves a call for most of them.
    if kind is dict:
        return {
            key if type(key) in _ATOMS else _copied(key, seen): (
                item if type(item) in _ATOMS or id(item) in _CONSTANTS else _copied(item, seen)
            )
            for key, item in value.items()
        }
    if kind is tuple and _is_constant(value):
        return value
    if kind is list:
        if len(value) > _LONG_LOG and isinstance(seen, SaveCopier):
            return seen.of_log(value)
        return [item if id(item) in _CONSTANTS else _copied(item, seen) for item in value]
    if kind in (tuple, set, frozenset):
        return kind([item if type(item) in _ATOMS else _copied(item, seen) for item in value])
    if isinstance(value, type | Enum | FunctionType):
        return _local_version(value)
    if id(value) in seen:
        _original, copy = seen[id(value)]
        return copy
    return _rebuilt(value, seen)


def _rebuilt(value: Any, seen: dict[int, tuple[Any, Any]]) -> Any:
    """A copy made with `__reduce_ex__`. `deepcopy` does the same, but would keep the classes of the sender."""
    try:
        parts = value.__reduce_ex__(4)
    except TypeError:
        return deepcopy(value)
    if isinstance(parts, str):  # The name of a constant.
        return value
    padded: tuple[Any, ...] = (*parts, None, None, None)  # The last three are optional.
    create, arguments, state, items, pairs = padded[:5]
    create = _copied(create, seen)
    copy = create(*[_copied(argument, seen) for argument in arguments])
    seen[id(value)] = value, copy  # Objects may refer to each other, as in a doubly linked list.
    state = _copied(state, seen)
    if state is not None and hasattr(type(copy), "__setstate__"):
        copy.__setstate__(state)
    else:
        for attributes in state if isinstance(state, tuple) else (state,):  # Those in __dict__, and those in slots.
            for name, item in (attributes or {}).items():
                object.__setattr__(copy, name, item)
    for item in items or ():
        copy.append(_copied(item, seen))
    for key, item in pairs or ():
        copy[_copied(key, seen)] = _copied(item, seen)
    return copy


def _is_students(named: Any) -> bool:
    return named.__module__ == MODULE or named.__module__ in getattr(sys.modules.get(MODULE), _HELPERS, ())


def _local_version(named: Any) -> Any:
    """The present server's version of a class, a function or a member of an enum."""
    if isinstance(named, Enum):
        kind = _local_version(type(named))
        return kind.__members__[named.name] if named.name in kind.__members__ else kind(named.value)
    if not _is_students(named):
        return named
    try:
        module = sys.modules.get(named.__module__) or import_module(named.__module__)
        return reduce(getattr, named.__qualname__.split("."), module)
    except AttributeError:  # It was defined in a function.
        return named
