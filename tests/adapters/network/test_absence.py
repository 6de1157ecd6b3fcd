"""The errors of a server that runs, but gives no status."""

import pytest

from tfraft.adapters.network.absence import NotJoined, StillStarting, assembled_node_error, read_absence
from tfraft.errors import Unavailable
from tfraft.server.health.status_reply import request_status

WAITING = "n4 answers, but has not joined a cluster yet: no answer"


@pytest.mark.parametrize(
    ("text", "kind", "message"),
    [
        ("the node is still starting", StillStarting, "a:1: it is still loading its snapshot and its log"),
        ("no backup: the node is still starting", StillStarting, "a:1: it is still loading its snapshot and its log"),
        (WAITING, NotJoined, f"a:1: {WAITING}"),
        ("no backup: n1 keeps no snapshots", Unavailable, "n1 keeps no snapshots"),
    ],
)
def test_text_of_a_released_server_gets_its_class(text, kind, message):
    error = read_absence("a:1", text)
    assert type(error) is kind
    assert str(error) == message


def test_text_of_grpc_is_no_absence():
    assert read_absence("a:1", "Socket closed") is None


async def test_status_reply_keeps_the_fields_of_its_error():
    async def refuse():
        raise assembled_node_error("a:1")

    error = (await request_status(refuse())).error
    assert error.reason == f"a:1: {error.detail}"
    assert error.remedy.startswith("use it with tfraft.ClusterClient")
