"""The dashboard and the trace of a single server, if its settings enable them."""

import logging
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager

from tfraft.clusters.trace.recording import Recording, SingleNode
from tfraft.node.node import RaftNode
from tfraft.server.access import Guards
from tfraft.server.config.settings import ServeSettings
from tfraft.tools.dashboard.cluster_view import ClusterOfNode
from tfraft.tools.dashboard.page_server import ClusterPageServer

logger = logging.getLogger(__name__)


@asynccontextmanager
async def run_dashboard_and_trace(settings: ServeSettings, node: RaftNode, guards: Guards) -> AsyncIterator[None]:
    """Run the dashboard and the trace of this server during the block, if they are enabled."""
    async with AsyncExitStack() as stack:
        if settings.trace:
            await stack.enter_async_context(Recording(SingleNode(node, settings.address), settings.trace))
        if settings.http:
            view = ClusterOfNode(node, settings.address, settings.http_hosts, guards)
            server = await stack.enter_async_context(ClusterPageServer(view, settings.http, guards.http_context()))
            url = server.url
            logger.info("%s has its dashboard at %s, and its metrics at %s/metrics", settings.id, url, url)
        yield
