"""The registry of faults: all of them by name, and which ones can be injected on this machine."""

from collections.abc import Iterable
from typing import Final

from tfraft.errors import SettingError
from tfraft.support.user_text import items_in
from tfraft.testing.chaos import (
    damage_faults,
    disk_faults,
    machine_faults,
    membership_faults,
    network_faults,
    process_faults,
)
from tfraft.testing.chaos.fault_definition import ChaosFault

FAULTS: Final[dict[str, ChaosFault]] = {
    fault.name: fault
    for part in (process_faults, network_faults, membership_faults, disk_faults, damage_faults, machine_faults)
    for fault in part.FAULTS
}


def selected_faults(text: str) -> list[ChaosFault]:
    """The selected faults: all, none, or names separated by commas. Raises SettingError for an unknown name."""
    if text == "all":
        return list(FAULTS.values())
    names = [] if text == "none" else items_in(text)
    for name in names:
        if name not in FAULTS:
            raise SettingError(f"unknown fault {name!r}. Choose from {', '.join(FAULTS)}, or all, or none")
    return [FAULTS[name] for name in dict.fromkeys(names)]


def split_by_availability(faults: Iterable[ChaosFault]) -> tuple[tuple[ChaosFault, ...], dict[str, str]]:
    """The faults that can be injected here, and for each of the others the reason why not."""
    obstacles = {fault: fault.obstacle() for fault in faults}
    available = tuple(fault for fault, obstacle in obstacles.items() if not obstacle)
    skipped = {fault.name: obstacle for fault, obstacle in obstacles.items() if obstacle}
    return available, skipped
