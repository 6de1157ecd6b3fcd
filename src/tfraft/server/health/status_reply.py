"""The reply of one server to a request for its status. Unlike `survey.py`, this needs no gRPC, which browsers lack."""

import time
from collections.abc import Awaitable
from dataclasses import field

from tfraft.errors import Unavailable
from tfraft.node.reporting.status import NodeStatus
from tfraft.server.health.cluster_status import ClockReading
from tfraft.support.record import record


@record
class StatusReply:
    """The status of a server and its clock, or the reason why there is no answer."""

    status: NodeStatus | None = None
    error: Unavailable | None = None
    clock: ClockReading = field(default_factory=lambda: ClockReading(0.0, 0.0))


async def request_status(request: Awaitable[NodeStatus | None]) -> StatusReply:
    """Request a status, and estimate how far the server's clock is ahead of ours.

    The server read its clock at some moment between the request and the answer. We assume the middle, so the estimate
    is uncertain by half the round trip."""
    requested_at_s = time.time()
    try:
        status = await request
    except Unavailable as error:
        # A traceback would keep the gRPC call alive, whose channel then dials on after it is closed. `copy` would keep
        # the traceback in a program that uses tblib, as dask does.
        without_traceback = type(error)(*error.args)
        vars(without_traceback).update(vars(error))
        return StatusReply(error=without_traceback)
    uncertainty_s = (time.time() - requested_at_s) / 2
    clock_s = status.clock_s if status else 0.0
    return StatusReply(status, clock=ClockReading(clock_s - requested_at_s - uncertainty_s, uncertainty_s))
