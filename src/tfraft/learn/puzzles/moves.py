"""The moves that are possible now, as buttons with the lines that they append."""

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import count

from tfraft.core.configuration import ServerId
from tfraft.core.state import Role
from tfraft.testing.lab.arena import Arena
from tfraft.testing.lab.harm import members_of
from tfraft.testing.lab.lab import Packet


@dataclass
class Move:
    """A button. `key` presses it from the keyboard. One that `is_rare` is shown under "More"."""

    label: str
    line: str
    key: str = ""
    is_rare: bool = False


def moves_for_all(arena: Arena) -> Iterator[Move]:
    """The moves that belong to no server. `settle` is none: its own client would win the puzzles."""
    if arena.packets:
        yield Move("Deliver all", "deliver ->", "a")
        yield Move("Deliver until none is left", "deliver", "e")
        yield Move("Drop all", "drop")
    if arena.delayed:
        yield Move("Release the delayed", "release")
    if arena.cut:
        yield Move("Heal the network", "heal", "h")
    if arena.config.elections == "stable":
        yield Move("Wait one timeout", "wait 1")


def moves_of_packet(arena: Arena, packet: Packet) -> Iterator[Move]:
    """The first one delivers the message."""
    link = f"{packet.sender}->{packet.receiver}"
    kind = type(packet.message).__name__
    alike = [one for one in arena.between([packet.sender], [packet.receiver]) if type(one.message).__name__ == kind]
    place = next(place for place, one in enumerate(alike, 1) if one is packet)
    which = f"{link} {kind}" + (f":{place}" if place > 1 else "")
    yield Move("Deliver", f"deliver {which}", "d")
    if packet in (sent := arena.sent.get((packet.sender, packet.receiver, kind), [])):
        yield Move("Deliver a copy", f"late {link} {kind} {sent.index(packet) + 1}")
    yield Move("Drop", f"drop {which}")


def moves_at(arena: Arena, name: ServerId) -> Iterator[Move]:
    """The moves of one server."""
    machine = arena.machines[name]
    if machine.raft is None:
        yield Move("Restart", f"restart {name}", "c")
        return
    is_leader = machine.raft.state.role is Role.LEADER
    reached = [other for other in arena.machines if other != name and (name, other) not in arena.cut]
    yield Move("Heartbeat" if is_leader else "Time out", f"timeout {name}", "t")
    yield Move("Write", f"propose {name} {_label(arena, 'w')}", "w")
    yield Move("Read", f"query {name} {_label(arena, 'r')}", "r")
    yield Move("Crash", f"crash {name}", "c")
    if reached:
        yield Move("Cut off", f"cut {name}", "x")
    if machine.writing is not None and name != arena.stuck:
        yield Move("Finish the save", f"save {name}")
    if is_leader:
        yield from _moves_of_operators(arena, name)
    if arena.config.lease_reads:
        yield Move("Read by lease", f"lease {name} {_label(arena, 'r')}", is_rare=True)
    for other in reached:
        yield Move(f"Lose all messages to {other}", f"cut {name} {other}", is_rare=True)
    if machine.slow_disk:
        yield Move("Make the disk fast", f"catch-up {name}", is_rare=True)
    else:
        yield Move("Make the disk slow", f"defer-saves {name}", is_rare=True)
    if 0 < len(machine.applied) == machine.raft.state.last_applied:
        yield Move("Take a snapshot", f"snapshot {name}", is_rare=True)


def _moves_of_operators(arena: Arena, leader: ServerId) -> Iterator[Move]:
    members = members_of(arena.state(leader).configuration)
    for name in arena.machines:
        if name in members:
            yield Move(f"Remove {name}", f"force {leader} {name}", is_rare=True)
        else:
            yield Move(f"Add {name}", f"add {leader} {name}", is_rare=True)
    for name in members:
        if name != leader:
            yield Move(f"Hand over to {name}", f"transfer {leader} {name}", is_rare=True)


def _label(arena: Arena, letter: str) -> str:
    return next(label for number in count(1) if (label := f"{letter}{number}") not in arena.asked)
