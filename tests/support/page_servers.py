"""The pages of `tf-raft replay` and `tf-raft learn debug`, on a free port."""

from functools import partial

from tfraft.tools.dashboard.app import debugger_app, replay_app
from tfraft.tools.dashboard.page_server import PageServer


def trace_server(trace, *, insecure=False):
    return PageServer(partial(replay_app, trace, ()), "127.0.0.1:0", insecure=insecure)


def debugger_server(answer, *, insecure=False):
    return PageServer(partial(debugger_app, answer, ()), "127.0.0.1:0", insecure=insecure)
