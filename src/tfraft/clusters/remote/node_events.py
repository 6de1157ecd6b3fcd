"""Receives events and trace steps from a node in another process, and reconnects when the connection is lost."""

import asyncio
from collections import deque
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Final

from tfraft.adapters.network.grpc.admin_client import MAX_EVENTS, AdminClient
from tfraft.errors import Unavailable
from tfraft.node.reporting.status import Event
from tfraft.support.backoff import Backoff
from tfraft.trace.step import OnStep

FIRST_PAUSE_S: Final = 0.1
"""The first pause before reconnecting; it doubles up to a second."""

LONGEST_PAUSE_S: Final = 1.0


class EventSubscription:
    """A task that calls `listen` again and again. `listen` raises `Unavailable` when its connection is lost."""

    def __init__(self, listen: Callable[[], Awaitable[None]], name: str) -> None:
        self._listen = listen
        self._backoff = Backoff(FIRST_PAUSE_S, LONGEST_PAUSE_S)
        self._task = asyncio.create_task(self._run(), name=name)

    def stop(self) -> None:
        """Stop at once; nothing more is passed on."""
        self._task.cancel()

    async def close(self) -> None:
        """Stop, and wait for the end of the task."""
        self.stop()
        await asyncio.wait([self._task])

    def on_data(self) -> None:
        """Reset the pause, because data has arrived."""
        self._backoff.reset()

    async def _run(self) -> None:
        while True:
            with suppress(Unavailable):
                await self._listen()
            await asyncio.sleep(self._backoff.next_s())


class EventListener(EventSubscription):
    """Passes each event of the node to `on_event` exactly once.

    On each connection, the node first repeats its recent events. So the events during an interruption are not lost."""

    def __init__(self, admin: AdminClient, on_event: Callable[[Event], None], name: str) -> None:
        self._admin = admin
        self._on_event = on_event
        self._received: deque[Event] = deque(maxlen=MAX_EVENTS)
        super().__init__(self._listen_to_events, f"events of {name}")

    async def _listen_to_events(self) -> None:
        async for event in self._admin.watch():
            self.on_data()
            if event not in self._received:
                self._received.append(event)
                self._on_event(event)


class StepListener(EventSubscription):
    """Passes each step of the node to `on_step`. The first one after each connection contains the complete state."""

    def __init__(self, admin: AdminClient, on_step: OnStep, name: str) -> None:
        self._admin = admin
        self._on_step = on_step
        super().__init__(self._listen_to_steps, f"steps of {name}")

    async def _listen_to_steps(self) -> None:
        async for step in self._admin.steps():
            self.on_data()
            self._on_step(step)
