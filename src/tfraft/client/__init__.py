"""The Python client. The classes that users call are in this folder.

* `typed/` has a typed method for each command.
* `locking/` has locks, leases and elections.
* `sending/` sends requests to the leader, and ensures that each write is executed only once.

Earlier releases had all modules in this folder. Programs and pickles can still import them from here.
"""

from typing import Final

from tfraft.moved_modules import MOVED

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
for _folder, _names in _MODULES_BY_FOLDER.items():
    for _name in _names:
        MOVED[f"{__name__}.{_name}"] = f"{__name__}.{_folder}.{_name}"
