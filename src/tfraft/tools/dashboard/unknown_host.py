"""The refusal of a request with an unknown host name. People behind a proxy get it, so it explains the remedy."""

import re
from typing import Final

from starlette.responses import HTMLResponse, Response

from tfraft.tools.dashboard.problems import RequestRefused
from tfraft.tools.dashboard.responses import problem_response

PROXY_HINT: Final = "behind a proxy, allow its name with --http-hosts NAME, or the setting http_hosts"

OF_BROWSERS: Final = "text/html,application/xhtml+xml"
"""The start of the Accept header when a browser opens a page. Java's HTTP client also names text/html first."""
_PLAIN_NAME: Final = re.compile(r"[a-z0-9][a-z0-9._-]*")
PAGE_HEAD: Final = """<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<link rel="icon" href="data:,">
<title>{title} · tf-raft</title>
<style>
  body {{ max-width: 40em; margin: 2em auto; padding: 0 1em; font: 16px/1.5 system-ui; overflow-wrap: anywhere; }}
  pre {{ padding: 0.7em; border: 1px solid; white-space: pre-wrap; }}
</style>
"""
_PAGE: Final = """<h1>This host name is not allowed yet</h1>
<p>tf-raft refuses unknown host names, so that other websites cannot control it.
<p>If <b>{name}</b> is your own machine or proxy, as in Codespaces, stop tf-raft.
Run the same <code>tf-raft</code> command again, and add this option:
<pre id="option">--http-hosts {name}</pre>
<p>If you use <code>make start</code>:
<pre id="make">make start ARGS="--http-hosts {name}"</pre>
<p>Then reload this page. Keep the proxy private: unless the server has users, anyone who can open the page controls it.
<p>In a settings file or an embedded node, add the name to <code>http_hosts</code>.
For a <code>Dashboard</code> in Python, add it to <code>hosts</code>.
"""


class UnknownHost(RequestRefused):
    """The Host header of a request has the name `host`, which is not allowed."""

    def __init__(self, host: str) -> None:
        hint = f"use 127.0.0.1 or localhost; {PROXY_HINT}"
        super().__init__(421, "this host name is not allowed", "the Host header of the request is not allowed", hint)
        self._host = host

    def response(self, accept: str) -> Response:
        """A page if `accept` is the Accept header of a browser. Otherwise the problem as JSON."""
        if not accept.startswith(OF_BROWSERS):
            return problem_response(self)
        # The name becomes part of the HTML, and of a command that the reader pastes into a shell.
        name = self._host if _PLAIN_NAME.fullmatch(self._host) else "NAME"
        return HTMLResponse(PAGE_HEAD.format(title="Unknown host name") + _PAGE.format(name=name), self.problem.status)
