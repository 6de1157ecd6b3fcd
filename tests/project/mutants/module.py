"""Replaces a module in a running program by a changed version."""

import ast
import gc
import inspect
import sys
from collections.abc import Iterator
from importlib import import_module
from importlib.abc import Loader, MetaPathFinder
from importlib.machinery import ModuleSpec
from importlib.util import spec_from_loader
from types import CodeType, FunctionType, ModuleType

Location = tuple[str, int]
"""The qualified name of a function, and its first line."""


class ChangedModule(MetaPathFinder, Loader):
    """A module of the program that can be replaced by a changed version."""

    def __init__(self, name: str) -> None:
        self._name = name
        self._file = import_module(name).__file__ or ""
        with open(self._file, "rb") as file:
            self._codes = dict(functions_in(compile(file.read(), self._file, "exec")))
        gc.unfreeze()  # gc.get_objects() does not return frozen objects.
        self._functions = [
            found
            for found in gc.get_objects()
            if isinstance(found, FunctionType) and found.__code__.co_filename == self._file
        ]

    def change_functions(self, program: ast.Module) -> bool:
        """Give each function its code in `program`. Returns False if the change is not in a function.

        This also affects modules that have already imported the function."""
        codes = dict(functions_in(compile(program, self._file, "exec")))
        for function in self._functions:
            function.__code__ = codes[location_of(function.__code__)]
        return codes != self._codes

    def import_changed_module(self, program: ast.Module) -> None:
        """Load `program` when the module is imported, and remove all modules so that they are imported again."""
        self._code = compile(program, self._file, "exec")
        for name in [name for name in sys.modules if name.partition(".")[0] in ("tfraft", "tests")]:
            del sys.modules[name]
        sys.meta_path.insert(0, self)

    def find_spec(self, fullname: str, path: object, target: ModuleType | None = None) -> ModuleSpec | None:
        return spec_from_loader(fullname, self) if fullname == self._name else None

    def exec_module(self, module: ModuleType) -> None:
        exec(self._code, module.__dict__)  # noqa: S102 - it is our own code


def functions_in(code: CodeType) -> Iterator[tuple[Location, CodeType]]:
    """The code of each function, including nested ones."""
    for part in code.co_consts:
        if isinstance(part, CodeType):
            if part.co_flags & inspect.CO_OPTIMIZED:
                yield location_of(part), part
            yield from functions_in(part)


def location_of(code: CodeType) -> Location:
    """The location of a function. The line distinguishes a property from its setter, which has the same name."""
    return code.co_qualname, code.co_firstlineno
