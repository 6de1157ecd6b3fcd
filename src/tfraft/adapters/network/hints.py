"""Errors that say what to write in place of a method of the TypeScript tf-raft (see docs/from-typescript.md)."""

from collections.abc import Mapping
from typing import TYPE_CHECKING, ClassVar, Final

_PEER: Final = "with peer = peers(leader_id, address) and peers = peer_factory(...)"
_CLIENT: Final = "client = AsyncClient(ClusterClient(peers, {server_id: address})), which has set, get and so on"

REQUEST_HINTS: Final = {
    "addserver": f"await peer.request(AddServer(server_id, address), timeout_s=10), {_PEER}",
    "removeserver": f"await peer.request(RemoveServer(server_id), timeout_s=10), {_PEER}",
    "ask": "await peer.request(request, timeout_s=10)",
    "clientrequest": _CLIENT,
    "clientquery": _CLIENT,
    "set": _CLIENT,
    "get": _CLIENT,
}
NETWORK_HINTS: Final = {
    "getnetwork": "network = MemoryNetwork(), and use that for all nodes",
    "addserver": "network.add(server_id, server)",
}


def _missing(cls: type[Hinting], name: str) -> AttributeError:
    message = f"{cls.__name__} has no attribute {name!r}"
    if hint := cls._hints.get(name.replace("_", "").lower()):
        message += f": write {hint}"
    return AttributeError(message)


class Hinting:
    """Adds a hint to the error for a missing attribute. The keys of `_hints` have no capitals or underscores."""

    _hints: ClassVar[Mapping[str, str]] = REQUEST_HINTS

    if not TYPE_CHECKING:  # Type checkers would accept any name.

        def __getattr__(self, name: str) -> object:
            raise _missing(type(self), name)


class MissingStaticMethod:
    """Gives the same hint for a name that is looked up on the class, where `__getattr__` does not apply."""

    def __set_name__(self, owner: type[Hinting], name: str) -> None:
        self._name = name

    def __get__(self, instance: object, owner: type[Hinting]) -> None:
        raise _missing(owner, self._name)
