"""Executes a command of the HTTP API, and finds its entry in the logs.

The text of a command does not identify its entry: two clients, or two attempts of one user, may send the same words.
The numbers of its session do (§6.3). The answer to a write names its entry. While there is no answer, the entry is
searched among those that are not committed, so that the page can show which nodes store it.
"""

import asyncio
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Final

from tfraft.client.sending.receipt import Receipt
from tfraft.clusters.cluster import Cluster
from tfraft.core.configuration import ServerId
from tfraft.core.requests import Consistency
from tfraft.errors import TfRaftError
from tfraft.node.reporting.status import LogEntry

SEARCH_EVERY_S: Final = 0.1
SEARCHED_ENTRIES: Final = 100
"""The maximum number of entries that one search reads from a node."""


async def execute_command(
    cluster: Cluster,
    words: Sequence[bytes],
    consistency: Consistency,
    max_staleness_s: float,
    on_entry: Callable[[int, int], None] | None,
) -> tuple[bytes, int]:
    """The reply, and the index of the entry that has executed the command: 0 if there is none, or it is not found.

    Until then, `on_entry` gets the index and the term of each entry that the command makes."""
    receipt = Receipt(on_entry or (lambda index, term: None))
    search = asyncio.create_task(_search_uncommitted(cluster, receipt)) if on_entry else None
    try:
        reply = await cluster.execute_with_receipt(words, receipt, consistency, max_staleness_s)
    finally:
        if search is not None:
            search.cancel()
    if receipt.attempts <= 1:
        return reply, receipt.answered_index
    leader, _ = cluster.leader or ("", 0)
    entry = await _find(cluster, leader, receipt, 1, receipt.answered_index)
    return reply, entry.index if entry else 0


async def _search_uncommitted(cluster: Cluster, receipt: Receipt) -> None:
    """Report the entries of the command, until this task is cancelled."""
    reported: set[tuple[int, int]] = set()

    async def search(node: ServerId) -> None:
        with suppress(TfRaftError):  # The node has been removed.
            status = await cluster.status(node)
            entry = status and await _find(cluster, node, receipt, status.commit_index + 1, status.last_index)
            if entry and (entry.index, entry.term) not in reported:
                reported.add((entry.index, entry.term))
                receipt.on_entry(entry.index, entry.term)

    while True:
        await asyncio.sleep(SEARCH_EVERY_S)
        if receipt.numbers is not None:
            await asyncio.gather(*[search(member.server_id) for member in cluster.members])


async def _find(cluster: Cluster, node: ServerId, receipt: Receipt, first: int, last: int) -> LogEntry | None:
    """The first entry of the command among these entries of a node."""
    if first > last:
        return None
    try:
        entries = await cluster.log(node, max(first, last - SEARCHED_ENTRIES + 1), last)
    except TfRaftError:
        return None
    return next((entry for entry in entries if (entry.client_id, entry.sequence_num) == receipt.numbers), None)
