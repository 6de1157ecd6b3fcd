"""Events of a node are delivered exactly once, even if the connection is lost in between."""

from tests.support.recorder import Recorder, eventually
from tfraft.adapters.network.grpc.admin import AdminServer
from tfraft.adapters.network.grpc.admin_client import AdminClient
from tfraft.adapters.network.grpc.server import GrpcServer
from tfraft.adapters.network.links import Links
from tfraft.clusters.local.ports import HOST
from tfraft.clusters.remote.node_events import EventListener
from tfraft.node.reporting.status import Event, EventKind
from tfraft.support.system.sockets import hold_port


def event(number: int) -> Event:
    return Event(float(number), "n1", EventKind.VOTED, number, f"event {number}")


async def test_events_before_and_during_a_lost_connection_are_delivered_once() -> None:
    heard: list[Event] = []
    held, port = hold_port(HOST)
    with held:
        teller = AdminServer(Links())
        server = GrpcServer(HOST, port, admin=teller)
        await server.start(Recorder())
        teller.publish(event(1))
        admin = AdminClient(server.address)
        listener = EventListener(admin, heard.append, "n1")
        await eventually(lambda: len(heard) == 1)
        await server.stop()
        teller.publish(event(2))
        await server.start(Recorder())
        await eventually(lambda: len(heard) >= 2)
        teller.publish(event(3))
        await eventually(lambda: event(3) in heard)
        await listener.close()
        await admin.close()
        await server.stop()
    assert heard == [event(1), event(2), event(3)]
