"""Keeps the commands of the store away from a user's own state machine.

To a node, a command is only bytes. It would commit `SET a 1` and pass it to the user's `apply`, which may take it for a
command of its own; the caller would then get an error, because the response is no reply of the store. The node cannot
tell these bytes from the user's, which may look the same. So the sender decides: in such a cluster, all that sends
commands of the store gets a `RefusingClient`, and only `cluster.client` reaches the nodes.
"""

from collections.abc import Callable

from tfraft.client.sending.routing import ClusterClient
from tfraft.errors import SettingError
from tfraft.ports import PeerFactory, StateMachine
from tfraft.store import Store


class MachineFactory:
    """Creates the state machines of a cluster by calling `create`, and knows whether they are stores."""

    def __init__(self, create: Callable[[], StateMachine]) -> None:
        self.create = create
        self._class: type | None = create if isinstance(create, type) else None

    def __call__(self) -> StateMachine:
        machine = self.create()
        self._class = type(machine)
        return machine

    @property
    def own_name(self) -> str:
        """The name of the user's class; empty for the store and its subclasses.

        Only a call shows what a function returns. So before the first node has started, this may create a machine."""
        machine_class = self._class or type(self())
        return "" if issubclass(machine_class, Store) else machine_class.__name__


def store_is_missing(own_name: str) -> SettingError:
    """The error for a command of the store in a cluster with this state machine."""
    return SettingError(
        f"nothing was sent: this cluster runs {own_name} instead of the key-value store, so it takes no commands of "
        "the store. Send your own bytes with cluster.client.apply and cluster.client.query. "
        "To keep these commands, derive your machine from tfraft.Store"
    )


class RefusingClient(ClusterClient):
    """Raises `store_is_missing` for each request. It has no addresses, so nothing can reach a node."""

    def __init__(self, connect: PeerFactory, own_name: str) -> None:
        super().__init__(connect, {})
        self._own_name = own_name

    def _check_process(self) -> None:
        raise store_is_missing(self._own_name)

    def clean_up(self, command: object, after: object = None) -> None:
        """Nothing has been sent, so there is nothing to undo."""

    def apply_in_background(self, command: object, timeout_s: float) -> None:
        """A lock calls this to leave its queue, which it has never entered."""
