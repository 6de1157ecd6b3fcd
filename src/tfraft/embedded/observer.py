"""Passes the events of an embedded node to the application, in order, on a thread of their own.

On the thread of the node, an observer that calls the cluster would wait for itself, and a slow one would cause
elections.
"""

import logging
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from queue import SimpleQueue
from typing import Final

from tfraft.node.reporting.status import Event

logger = logging.getLogger(__name__)

LAST_EVENTS_S: Final = 1.0
"""How long a node that stops waits for the observer."""


@contextmanager
def observing(observe: Callable[[Event], None] | None) -> Iterator[Callable[[Event], None] | None]:
    """A function that queues an event for `observe`; None without an observer."""
    if observe is None:
        yield None
        return
    events: SimpleQueue[Event | None] = SimpleQueue()
    thread = threading.Thread(target=_deliver, args=(events, observe), name="tf-raft observer", daemon=True)
    thread.start()
    try:
        yield events.put
    finally:
        events.put(None)
        thread.join(LAST_EVENTS_S)


def _deliver(events: SimpleQueue[Event | None], observe: Callable[[Event], None]) -> None:
    while (event := events.get()) is not None:
        try:
            observe(event)
        except Exception:
            logger.exception("observe has failed for the event: %s", event.text)
