"""The response at the address of a fork that no longer exists. Its tab often stays open for longer than the fork."""

from typing import Final

from starlette.responses import HTMLResponse, Response

from tfraft.tools.dashboard.problems import RequestRefused
from tfraft.tools.dashboard.responses import problem_response
from tfraft.tools.dashboard.unknown_host import OF_BROWSERS, PAGE_HEAD

_REASON: Final = "a fork ends with tf-raft, or when its page has not been used for a while"
_PAGE: Final = f"""<h1>This fork has ended</h1>
<p>{_REASON.capitalize()}.
<p><a href="../../">Open the dashboard</a>
"""


def ended_fork_response(accept: str) -> Response:
    """A page if `accept` is the Accept header of a browser. Otherwise the problem as JSON."""
    if accept.startswith(OF_BROWSERS):
        return HTMLResponse(PAGE_HEAD.format(title="This fork has ended") + _PAGE, 404)
    return problem_response(RequestRefused(404, "this fork has ended", _REASON))
