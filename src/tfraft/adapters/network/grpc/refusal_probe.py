"""RefusalProbe: finds out on Windows that a server has ended, while gRPC is still trying to reconnect to it.

Windows reports a refusal only after two seconds, and gRPC does not turn that off. By then its attempt has timed out,
which proves nothing (see `gone_watch.py`). So we make an attempt with a socket of our own, which is refused at once.
"""

import asyncio
from collections.abc import Callable
from typing import Final

from tfraft.adapters.network.sockets import connect_socket
from tfraft.support.system.connections import REFUSES_SLOWLY
from tfraft.support.system.futures import cancel_and_wait

_HEAD_START_S: Final = 0.02
"""The time for gRPC to reconnect before a probe. An ending process also closes its port in this time."""


class RefusalProbe:
    """Probes `address` only after a connection has been lost, and only until a probe is not refused: a server with TLS
    logs a probe as a failed handshake. `is_connecting` says whether gRPC's own attempt is still open."""

    def __init__(self, address: str, timeout_s: float, is_connecting: Callable[[], bool]) -> None:
        self._address = address
        self._timeout_s = timeout_s
        self._is_connecting = is_connecting
        self._is_armed = False
        self._task: asyncio.Task[bool] | None = None

    def note_connected(self) -> None:
        """Note that gRPC has a connection."""
        self._is_armed = REFUSES_SLOWLY

    def start(self) -> asyncio.Task[bool] | None:
        """A task whose result is whether the address refuses connections; None if no probe is due. Callers share it."""
        if not self._is_armed:
            return None
        if self._task is None or self._task.done():
            self._task = asyncio.create_task(self._is_refused())
        return self._task

    async def close(self) -> None:
        """Cancel the current probe."""
        self._is_armed = False
        await cancel_and_wait(self._task)

    async def _is_refused(self) -> bool:
        await asyncio.sleep(_HEAD_START_S)
        if not self._is_connecting():
            return False
        host, _, port = self._address.rpartition(":")
        try:
            sock = await connect_socket(host.strip("[]"), int(port), self._timeout_s)
        except ConnectionRefusedError:
            return True
        except OSError, ValueError:
            pass
        else:
            sock.close()
        if self._is_connecting():
            self._is_armed = False
        return False


def was_refused(probe: asyncio.Task[bool] | None) -> bool:
    """Whether this task from `RefusalProbe.start` has ended with a refusal."""
    return probe is not None and probe.done() and not probe.cancelled() and probe.result()
