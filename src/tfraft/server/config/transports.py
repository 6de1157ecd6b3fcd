"""Maps the transport names that users can choose to network adapters."""

from enum import StrEnum
from functools import partial
from typing import TYPE_CHECKING, Any

from tfraft.adapters.network.access.credentials import NO_CREDENTIALS, Credentials
from tfraft.adapters.network.memory import MemoryNetwork
from tfraft.adapters.network.wire.identity import UNNAMED, Claim
from tfraft.core.configuration import ServerId
from tfraft.errors import SettingError
from tfraft.ports import PeerFactory

if TYPE_CHECKING:
    from tfraft.adapters.network.connector import Connector


class Transport(StrEnum):
    """The protocol that a node uses to send. All nodes accept both at one port, so they can be mixed in a cluster."""

    TCP = "tcp"
    GRPC = "grpc"


def client_of(
    transport: Transport, credentials: Credentials = NO_CREDENTIALS, claim: Claim | None = None
) -> PeerFactory:
    """The factory for a client's connections to servers, with these credentials."""
    # Imported only when used: gRPC takes long to load.
    if transport is Transport.TCP:
        from tfraft.adapters.network.tcp import server as tcp_server

        return partial(tcp_server.connect, credentials=credentials, claim=claim)
    from tfraft.adapters.network.grpc import server as grpc_server

    return partial(grpc_server.connect, credentials=credentials, claim=claim)


def connector_of(
    transport: Transport, cluster_id: str, own_id: ServerId, credentials: Credentials = NO_CREDENTIALS
) -> "Connector[Any]":
    """The factory for the connections of the node `own_id` to its peers. Raises `SettingError` for invalid names."""
    if transport is Transport.TCP:
        from tfraft.adapters.network.tcp import server as tcp_server

        return tcp_server.connector(cluster_id, own_id, credentials)
    from tfraft.adapters.network.grpc import server as grpc_server

    return grpc_server.connector(cluster_id, own_id, credentials)


def peer_factory(protocol: str, network: MemoryNetwork | None = None) -> PeerFactory:
    """The factory of peers for `protocol`: `memory`, `TCP` or `RPC`, in any case. Only `memory` takes a `network`.

        connect = peer_factory("TCP")
        leader = connect("n1", "127.0.0.1:50051")

    Over a MemoryNetwork the address may be empty: then the identifier is the address.
    Raises SettingError for any other protocol, and if `network` is missing or does not apply."""
    match str(protocol).lower(), network:
        case "memory", MemoryNetwork():
            return network.connect
        case "memory", _:
            raise SettingError(
                'the peers of "memory" need a network: write peers = peer_factory("memory", network), '
                "then peers(server_id, address)"
            )
        case "tcp", None:
            return client_of(Transport.TCP, claim=UNNAMED)
        case "rpc", None:
            return client_of(Transport.GRPC, claim=UNNAMED)
        case (("tcp" | "rpc"), _):
            raise SettingError(
                f"the peers of {protocol} use addresses, and accept no network: "
                f'write peers = peer_factory("{protocol}"), then peers(server_id, address)'
            )
        case _:
            raise SettingError(f'"{protocol}" is not a network. Choose memory, TCP or RPC')
