"""Enables OpenTelemetry tracing of writes. It is an optional extra, imported only when used."""

from collections.abc import AsyncIterator, Callable
from contextlib import AbstractAsyncContextManager, asynccontextmanager, nullcontext
from typing import Final

from tfraft.core.configuration import ServerId
from tfraft.errors import SettingError
from tfraft.node.node import RaftNode
from tfraft.support.system.threads import in_thread

FLUSH_MS: Final = 2_000
"""The maximum time that shutdown waits for the last spans to be sent."""

Traced = Callable[[RaftNode], AbstractAsyncContextManager[None]]
"""Traces the writes of a node until the end of the block."""


def telemetry(server_id: ServerId, cluster_id: str, *, enabled: bool) -> Traced:
    """The tracing context; it does nothing unless `enabled`. Raises SettingError if OpenTelemetry is not installed."""
    if not enabled:
        return lambda node: nullcontext()
    try:
        from tfraft.server.spans import create_provider, trace_writes
    except ImportError as error:
        raise SettingError(
            "otel needs packages that are not installed: "
            "pip install opentelemetry-sdk opentelemetry-exporter-otlp-proto-http",
            remedy=str(error),
        ) from None
    provider = create_provider(server_id)

    @asynccontextmanager
    async def tracing(node: RaftNode) -> AsyncIterator[None]:
        try:
            with trace_writes(node, cluster_id, provider):
                yield
        finally:
            await in_thread(provider.force_flush, FLUSH_MS)

    return tracing
