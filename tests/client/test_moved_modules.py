"""The module paths of earlier releases keep working.

The lists are copied from `git ls-tree -r --name-only RELEASE src/tfraft/client`, and not from the table under test.
"""

from importlib import import_module
from pathlib import Path

import pytest

MODULES_OF_RELEASES = {
    "1eab1ef": """
        asynchronous background blocking commands fate hashes keys options pipeline prepare queue reading request
        routing search session sets settings strings transaction words
    """,
    "94f19aab": """
        asynchronous background bits blocking command_queue commands conversion encoded_command fork_safe hash_fields
        hashes keys leader_search lists once options pipeline request retry retry_unknown return_types routing scans
        session sets settings sorted_sets strings transaction
    """,
    "d5fd09ed": """
        asynchronous background bits blocking blocking_pops changes command_queue command_table commands contender
        conversion elections encoded_command fork_safe hash_fields hashes keys leader_search leases lists locks once
        options pipeline reading_scripts request retry retry_unknown return_types routing scans session sets settings
        sorted_sets strings transaction waiting watch_position watchers
    """,
    "d258b337": """
        asynchronous background bits blocking blocking_pops changes combined_writes combining command_queue
        command_table commands contender conversion dropping elections encoded_command fork_safe full_sessions
        hash_fields hashes holders keys large_writes leader_search leases leavable_peer lists lock_queue locks once
        options pipeline reading_scripts request retry retry_unknown return_types routing scans session sets settings
        sorted_sets strings transaction waiting watch_position watchers
    """,
    "9c916b74": """
        asynchronous background blocking changes command_queue command_table conflicts conversion dropping
        encoded_command fork_safe locking.contender locking.elections locking.holders locking.leases locking.lock_queue
        locking.locks once pipeline request retry sending.combined_writes sending.combining sending.large_writes
        sending.leader_search sending.leavable_peer sending.reading_scripts sending.retry_unknown sending.routing
        sending.session sending.session_writes sending.write settings transaction typed.bits typed.blocking_pops
        typed.commands typed.hash_fields typed.hashes typed.keys typed.lists typed.options typed.return_types
        typed.scans typed.sets typed.sorted_sets typed.strings waiting watch_position watchers
    """,
}
REMOVED = {"fate", "full_sessions", "prepare", "queue", "reading", "search", "words"}
"""Internal modules that a later release has renamed or merged. No released interface names them."""


@pytest.mark.parametrize("release", MODULES_OF_RELEASES)
def test_former_name_gives_the_same_module_as_the_current_one(release):
    for name in MODULES_OF_RELEASES[release].split():
        if name in REMOVED:
            continue
        module = import_module(f"tfraft.client.{name}")
        assert Path(module.__file__).stem == name.rpartition(".")[2]
        assert module is import_module(module.__spec__.name)
