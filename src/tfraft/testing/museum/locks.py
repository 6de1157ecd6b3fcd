"""Bugs in the locks of clients: a holder can be paused at any moment, for any time."""

from tfraft.core.requests import ClientRequest
from tfraft.store.commands import transactions
from tfraft.store.database import Database
from tfraft.testing.museum.exhibit import Chapter
from tfraft.testing.museum.script import script
from tfraft.testing.museum.scripted_cluster import ScriptedCluster
from tfraft.testing.simulator.clients.lock_clients import TTL_S, LockContender

chapter = Chapter("Locks")
exhibit = chapter.exhibit


# --- Scenarios ---


def response_to(cluster: ScriptedCluster, request: ClientRequest) -> bytes:
    """Send a request to the leader, and wait for its response."""
    sent = cluster.request("s1", request)
    cluster.run_until(lambda: sent.is_done, "a request is answered")
    assert sent.answer is not None, "it is done"
    return sent.answer.response


@script()
def a_holder_pauses_before_its_write(cluster: ScriptedCluster) -> None:
    """The lock expires during the pause, and the next holder writes first."""
    first, second = LockContender("first"), LockContender("second")
    cluster.elect("s1")
    cluster.settle()
    first.queued(response_to(cluster, first.acquire()))
    cluster.settle(2 * TTL_S)
    second.queued(response_to(cluster, second.acquire()))
    second.check(response_to(cluster, second.write()))
    first.check(response_to(cluster, first.write()))


# --- Bugs ---


@exhibit(transactions, "check_fence", "§6.4.1", "locks without fencing tokens", a_holder_pauses_before_its_write)
def only_the_holder_checks_its_lease(database: Database, key: bytes, fence: bytes) -> None:
    """The store executes a write without checking that its sender still holds the lock. The client has checked that
    itself, but it may have been paused since, or the write delayed, while the lock passed to another client."""
