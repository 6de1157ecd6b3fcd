"""The Python client. The classes that users call are in this folder.

* `typed/` has a typed method for each command.
* `locking/` has locks, leases and elections.
* `sending/` sends requests to the leader, and ensures that each write is executed only once.

Earlier releases had all modules in this folder. Programs and pickles can still import them from here.
"""

import sys
from importlib import import_module
from importlib.machinery import ModuleSpec
from types import ModuleType
from typing import Any, Final, cast

_MODULES_BY_FOLDER: Final = {
    "typed": [
        "bits",
        "blocking_pops",
        "commands",
        "hash_fields",
        "hashes",
        "keys",
        "lists",
        "options",
        "return_types",
        "scans",
        "sets",
        "sorted_sets",
        "strings",
    ],
    "locking": ["contender", "elections", "holders", "leases", "lock_queue", "locks"],
    "sending": [
        "combined_writes",
        "combining",
        "large_writes",
        "leader_search",
        "leavable_peer",
        "reading_scripts",
        "retry_unknown",
        "routing",
        "session",
    ],
}
_MOVED: Final = {
    f"{__name__}.{module}": f"{__name__}.{folder}.{module}"
    for folder, modules in _MODULES_BY_FOLDER.items()
    for module in modules
}
"""The current name of each moved module, by its former name."""


class _MovedModules:
    """A finder and loader for `sys.meta_path`. Importing a former name returns the module with the current name."""

    def find_spec(self, name: str, path: object = None, target: object = None) -> ModuleSpec | None:
        return ModuleSpec(name, cast(Any, self)) if name in _MOVED else None

    def create_module(self, spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        sys.modules[module.__name__] = import_module(_MOVED[module.__name__])


sys.meta_path.append(_MovedModules())
