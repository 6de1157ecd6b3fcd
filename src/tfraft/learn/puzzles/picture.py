"""The servers with their logs and the messages on the way to them, and the requests of clients."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final

from tfraft.core.configuration import ServerId
from tfraft.core.entry import Entry
from tfraft.core.messages import AppendEntries
from tfraft.core.state import Role
from tfraft.learn.puzzles.moves import Move, moves_at, moves_of_packet
from tfraft.learn.puzzles.narrator import Narrator
from tfraft.learn.puzzles.words import entry_words, message_words, outcome_words, request_words
from tfraft.support.sentences import join_names
from tfraft.testing.lab.disk import Machine
from tfraft.testing.lab.harm import members_of
from tfraft.testing.lab.lab import Packet

MAX_CELLS: Final = 16
MAX_REQUESTS: Final = 12


@dataclass
class LogCell:
    """An entry. `state` is committed, stored or unsaved."""

    index: int
    term: int
    text: str
    state: str


@dataclass
class Letter:
    """A message on its way. Its first move delivers it."""

    sender: ServerId
    term: int
    title: str
    detail: str
    entries: list[LogCell]
    moves: list[Move]


@dataclass
class ServerRow:
    """One row of the picture. For a server that is down, this is its disk."""

    name: ServerId
    role: str
    term: int
    facts: list[str]
    faults: list[str]
    log: list[LogCell]
    inbox: list[Letter]
    moves: list[Move]


def server_of(arena: Narrator, name: ServerId, *, has_moves: bool) -> ServerRow:
    """The row of a server."""
    machine = arena.machines[name]
    stored = machine.raft.state if machine.raft else machine.disk
    inbox = [_letter(arena, packet, has_moves=has_moves) for packet in arena.between([], [name])]
    inbox += [_letter(arena, packet, "delayed") for packet in arena.delayed if packet.receiver == name]
    return ServerRow(
        name=name,
        role=machine.raft.state.role.value if machine.raft else "down",
        term=stored.current_term,
        facts=list(_facts(arena, name)),
        faults=list(_faults(arena, name)),
        log=_log(machine)[-MAX_CELLS:],
        inbox=inbox,
        moves=list(moves_at(arena, name)) if has_moves else [],
    )


def _facts(arena: Narrator, name: ServerId) -> Iterator[str]:
    machine = arena.machines[name]
    state = machine.raft.state if machine.raft else None
    vote = (state or machine.disk).voted_for
    if state and state.role is Role.CANDIDATE and state.votes_granted:
        voters = sorted(state.votes_granted)
        yield f"counts the {'votes' if len(voters) > 1 else 'vote'} of {join_names(voters)}"
    elif vote:
        yield f"voted for {vote}"
    if state is None:
        return
    if name not in members_of(state.configuration):
        yield "not a member"
    latest_term = max(arena.judge.leaders, default=0)
    if state.role is Role.LEADER and state.current_term < latest_term:
        yield f"unaware that {arena.judge.leaders[latest_term]} has won term {latest_term}, which is no harm in itself"


def _faults(arena: Narrator, name: ServerId) -> Iterator[str]:
    others = [other for other in arena.machines if other != name]
    if unreached := [other for other in others if (name, other) in arena.cut]:
        yield "cut off" if unreached == others else f"cannot reach {join_names(unreached)}"
    if arena.machines[name].slow_disk:
        yield "slow disk"
    if arena.machines[name].disk.repairing:
        yield "under repair"


def _log(machine: Machine) -> list[LogCell]:
    if machine.raft is None:
        snapshot = LogCell(machine.disk.base.index, machine.disk.base.term, "snapshot", "committed")
        cells = [_cell(index, entry, "stored") for index, entry in enumerate(machine.disk.entries, snapshot.index + 1)]
    else:
        state = machine.raft.state
        snapshot = LogCell(state.log.base_index, state.log.base_term, "snapshot", "committed")
        cells = []
        for index in range(max(snapshot.index, state.log.last_index - MAX_CELLS) + 1, state.log.last_index + 1):
            stored = "stored" if index <= state.durable_index else "unsaved"
            cells.append(_cell(index, state.log.entry(index), "committed" if index <= state.commit_index else stored))
    return [snapshot, *cells] if snapshot.index else cells


def _cell(index: int, entry: Entry, state: str) -> LogCell:
    return LogCell(index, entry.term, entry_words(entry), state)


def _letter(arena: Narrator, packet: Packet, remark: str = "", *, has_moves: bool = False) -> Letter:
    message = packet.message
    title, detail = message_words(message)
    entries = []
    if isinstance(message, AppendEntries):
        entries = [_cell(index, one, "stored") for index, one in enumerate(message.entries, message.prev_log_index + 1)]
    moves = list(moves_of_packet(arena, packet)) if has_moves else []
    return Letter(packet.sender, message.term, title, remark or detail, entries[:MAX_CELLS], moves)


def requests_of(arena: Narrator) -> list[str]:
    """The latest requests, with what their clients were told."""
    texts = []
    for handle, name in list(arena.server_of.items())[-MAX_REQUESTS:]:
        if handle in arena.outcomes:
            answer = outcome_words(arena.outcomes[handle], arena.judge)
        else:
            answer = "no answer yet" if handle in arena.waiting[name] else "no answer, because of a crash"
        texts.append(f"{request_words(handle, arena.judge).removeprefix('the ')} at {name}: {answer}")
    return texts
