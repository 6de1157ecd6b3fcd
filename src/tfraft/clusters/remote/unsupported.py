"""Operations that are impossible for a remote cluster. Each raises an error that suggests an alternative."""

from collections.abc import Iterable
from typing import NoReturn

from tfraft.clusters.faults import FAULTS, Fault, lasting_fault
from tfraft.core.configuration import ServerId
from tfraft.errors import SettingError


class UnsupportedOperations:
    """The part of a `Cluster` that controls processes and the network, for nodes that we have not started."""

    async def stop_node(self, server_id: ServerId) -> None:
        _refuse(FAULTS["stop"], server_id)

    async def start_node(self, server_id: ServerId) -> None:
        _refuse(FAULTS["start"], server_id)

    async def kill_node(self, server_id: ServerId) -> None:
        _refuse(FAULTS["kill"], server_id)

    async def pause_node(self, server_id: ServerId) -> None:
        _refuse(FAULTS["pause"], server_id)

    async def resume_node(self, server_id: ServerId) -> None:
        _refuse(FAULTS["resume"], server_id)

    @property
    def pace(self) -> float:
        """Always real time."""
        return 1.0

    async def set_pace(self, rate: float) -> None:
        _refuse(FAULTS["pace"])

    async def partition(self, groups: Iterable[Iterable[ServerId]]) -> None:
        _refuse(FAULTS["partition"])

    async def cut(self, source: ServerId, target: ServerId) -> None:
        _refuse(FAULTS["cut"])

    async def heal(self) -> None:
        _refuse(FAULTS["heal"])

    async def inject(self, name: str, *nodes: ServerId, amount: float = 1.0) -> None:
        _refuse(lasting_fault(name), *nodes[:1])


def _refuse(fault: Fault, node: ServerId = "") -> NoReturn:
    alternative = fault.alternative or f"{fault.verb or 'It'} is for the clusters of tf-raft start"
    text = f"this command cannot {fault.refusal} in a cluster of tf-raft serve. {alternative}."
    raise SettingError(text.format(node=node))
