"""Runs `serve`: one node in this process, until it is stopped, removed from its cluster, or its disk fails."""

import logging
import os
import sys
from collections.abc import AsyncIterator, Callable, Collection, Mapping
from contextlib import AsyncExitStack, asynccontextmanager
from functools import partial
from typing import TYPE_CHECKING

from tfraft.cli.exit_codes import ExitCode, exit_code_of_server
from tfraft.clusters.server.logs import log_to
from tfraft.clusters.server.setting_sources import read_settings
from tfraft.errors import TfRaftError

if TYPE_CHECKING:
    from tfraft.clusters.server.access import Guards
    from tfraft.clusters.server.settings import ServeSettings
    from tfraft.node.node import RaftNode

logger = logging.getLogger(__name__)


def serve(
    options: Mapping[str, object],
    environ: Mapping[str, str],
    *,
    config: str | None,
    other_variables: Callable[[], Collection[str]],
) -> ExitCode:
    """Run one node until it stops. Logs to standard error; the last line says why it stopped.

    Raises SettingError for invalid settings, before anything has been started."""
    settings = read_settings(options, environ, config=config, other_variables=other_variables)
    # Imported only here: gRPC takes long to load, and errors in settings should be reported at once.
    from tfraft.clusters.event_loop import run
    from tfraft.clusters.server.serve import serve as serve_until_end

    # All files that the server creates are private to its user.
    os.umask(0o077)
    # Standard error may be closed.
    stream = sys.stderr or open(os.devnull, "w")  # noqa: SIM115 -- it is open to the end
    log_to(stream, settings.log_format, settings.log_level, server_id=settings.id)
    try:
        run(serve_until_end(settings, partial(_run_dashboard_and_trace, settings)))
    except TfRaftError as error:
        logger.error("%s", error)
        return exit_code_of_server(error)
    except Exception:
        logger.exception("%s failed unexpectedly", settings.id)
        return ExitCode.INTERNAL
    return ExitCode.OK


@asynccontextmanager
async def _run_dashboard_and_trace(
    settings: "ServeSettings", node: "RaftNode", guards: "Guards"
) -> AsyncIterator[None]:
    """Run the dashboard and the trace of this server during the block, if they are enabled."""
    from tfraft.clusters.trace.recording import Recording
    from tfraft.clusters.trace.single_node import SingleNode
    from tfraft.dashboard.cluster_view import ClusterOfNode
    from tfraft.dashboard.page_server import ClusterPageServer

    async with AsyncExitStack() as stack:
        if settings.trace:
            await stack.enter_async_context(Recording(SingleNode(node, settings.address), settings.trace))
        if settings.http:
            view = ClusterOfNode(node, settings.address, settings.http_hosts, guards)
            url = (await stack.enter_async_context(ClusterPageServer(view, settings.http, guards.http_context()))).url
            logger.info("%s has its dashboard at %s, and its metrics at %s/metrics", settings.id, url, url)
        yield
