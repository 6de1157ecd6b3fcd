"""Several servers, with a network and disks that are plain values. The caller controls every step.

It delivers, drops or duplicates each message, and completes each save (on slow disks; others save at once). A crash
loses everything except the disk. After every turn, all invariants are checked, including some that require a view of
all disks.
"""

import zlib
from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import replace
from typing import Final

from tfraft.core.base import Base, Snapshot
from tfraft.core.config import RaftConfig
from tfraft.core.configuration import Configuration, ServerId
from tfraft.core.effects import Committed, Effects, Envelope, Saved
from tfraft.core.entry import Entry, EntryKind
from tfraft.core.idle import is_idle
from tfraft.core.messages import AppendEntries, InstallSnapshot, Message, sender_of
from tfraft.core.raft import Raft
from tfraft.core.state import Role
from tfraft.support.record import record
from tfraft.testing.lab.basics import CONFIG, Chance
from tfraft.testing.lab.callers import Callers, Done, Outcome, Read
from tfraft.testing.lab.disk import File, Machine, applied_in, file_of, saved_on, trimmed
from tfraft.testing.lab.observer import Vote

__all__ = ["Done", "Lab", "NoEnd", "Outcome", "Packet", "Read"]

MAX_STEPS: Final = 10_000


class NoEnd(AssertionError):
    """There are still messages or timers after `MAX_STEPS` of them."""


@record
class Packet:
    """A message in transit."""

    sender: ServerId
    receiver: ServerId
    message: Message


class Lab(Callers):
    """The `voters`, and `strangers`, which are new servers without a configuration. "abc" means three servers."""

    def __init__(
        self,
        voters: Sequence[ServerId] = "abc",
        strangers: Sequence[ServerId] = "",
        *,
        config: RaftConfig = CONFIG,
        disks: dict[ServerId, Saved] | None = None,
    ) -> None:
        super().__init__()
        self.config = config
        self.packets: list[Packet] = []
        self.cut: set[tuple[ServerId, ServerId]] = set()
        self.starts = 0
        fresh = {name: Saved(base=Base(configuration=Configuration.of(voters))) for name in voters}
        fresh |= {name: Saved() for name in strangers}
        self.machines = {name: Machine(disk, None) for name, disk in {**fresh, **(disks or {})}.items()}
        for name in self.machines:
            self.restart(name)

    # --- The servers ---

    @property
    def running(self) -> list[ServerId]:
        """The running servers, sorted."""
        return sorted(name for name, machine in self.machines.items() if machine.raft)

    def crash(self, name: ServerId, *, written: bool = False) -> None:
        """Stop a server, and keep only its disk. If `written`, a save in progress has reached the disk."""
        machine = self.machines[name]
        if written and machine.writing is not None:
            machine.disk = saved_on(machine.disk, machine.writing)
        machine.raft = None
        machine.writing = None
        machine.trim = None
        machine.taking = None
        machine.held = []
        machine.pieces = []
        machine.received = b""
        machine.applied = []
        self.waiting[name] = set()
        self.invariants.restarted(name)

    def lose_disk(self, name: ServerId) -> None:
        """Crash a server, and restart it with a disk that has lost all data except the term, and has detected this."""
        disk = self.machines[name].disk
        self.replace_disk(name, Saved(disk.current_term, incarnation=disk.incarnation + 1, repairing=True))
        self.restart(name)

    def replace_disk(self, name: ServerId, disk: Saved) -> None:
        """Crash a server, and give it this disk without a snapshot."""
        self.crash(name)
        machine = self.machines[name]
        self.lost.append((name, Machine(machine.disk, None, machine.latest)))
        machine.disk = disk
        machine.latest = None

    def restart(self, name: ServerId) -> None:
        """Start a server from its disk."""
        self.waiting[name] = set()
        self.starts += 1
        machine = self.machines[name]
        if machine.latest is not None:
            machine.applied = applied_in(machine.latest)
        latest = machine.latest.snapshot if machine.latest else None
        machine.raft = self._new_raft(name, machine.disk, latest)
        self.turn(name)

    def _new_raft(self, name: ServerId, disk: Saved, latest: Snapshot | None) -> Raft:
        """Each server has a different election timeout; that of `a` is the shortest."""
        draw = 0.5 * sorted(self.machines).index(name) / len(self.machines)
        return Raft(self.config, name, Chance(draw, self.starts), self.now, disk, latest)

    def deadline(self, name: ServerId) -> float:
        """When the timer of a server expires."""
        return self.raft(name).deadline

    # --- Inputs ---

    def tick(self, name: ServerId) -> None:
        """Pass the current time to one server."""
        self.raft(name).tick(self.clock(name))
        self.turn(name)

    def time_out(self, name: ServerId) -> None:
        """Advance the time until the timer of one server expires. The other servers are not called."""
        self.now = max(self.now, self.deadline(name))
        self.tick(name)
        self._check_rule(self._check_leader_has_contact, self.raft(name).state)

    # --- The disk ---

    def save(self, name: ServerId) -> None:
        """Complete the save in progress on one server, and send the replies that depend on it."""
        machine = self.machines[name]
        save = machine.writing
        held = machine.held
        assert save is not None, f"{name} saves nothing"
        machine.disk = saved_on(machine.disk, save)
        if machine.trim is not None:
            machine.disk = trimmed(machine.disk, machine.trim)
        machine.writing = None
        machine.held = []
        machine.trim = None
        self._post_replies(name, held)
        self.raft(name).saved(save.current_term, save.last_index, self.optional_clock(name))
        self.turn(name)

    # --- Snapshots ---

    def begin_snapshot(self, name: ServerId) -> None:
        """Start a snapshot of the applied entries. It is durable after `finish_snapshot`."""
        machine = self.machines[name]
        state = self.raft(name).state
        machine.taking = file_of(state.base_at(state.last_applied), machine.applied)

    def finish_snapshot(self, name: ServerId) -> None:
        """Make the started snapshot durable. If a later one was received from a leader, that remains the latest."""
        machine = self.machines[name]
        assert machine.taking is not None, f"{name} takes no snapshot"
        file = machine.taking
        machine.taking = None
        if machine.latest is not None and machine.latest.snapshot.base.index > file.snapshot.base.index:
            file = machine.latest
        machine.latest = file
        base = self.raft(name).snapshot_taken(file.snapshot, self.optional_clock(name))
        if base is not None and machine.writing is None:
            machine.disk = trimmed(machine.disk, base)
        elif base is not None:
            machine.trim = base
        self.turn(name)

    def take_snapshot(self, name: ServerId) -> None:
        """Start and finish a snapshot."""
        self.begin_snapshot(name)
        self.finish_snapshot(name)

    def write_pieces(self, name: ServerId) -> None:
        """Write the received pieces of a leader's snapshot. A complete one becomes the latest on disk."""
        machine = self.machines[name]
        raft = self.raft(name)
        pieces = machine.pieces
        machine.pieces = []
        for piece in pieces:
            machine.received = machine.received if piece.offset else b""
            self._check_rule(self._check_piece_is_next, name, piece)
            machine.received += piece.data
            raft.piece_written(piece.snapshot, len(machine.received))
            if piece.is_last:
                self._finish_received(name, piece.snapshot)
        self.turn(name)

    def _finish_received(self, name: ServerId, snapshot: Snapshot) -> None:
        machine = self.machines[name]
        raft = self.raft(name)
        file = File(snapshot, machine.received)
        if zlib.crc32(file.data) != snapshot.checksum:
            raft.snapshot_refused(snapshot)
            return
        if machine.latest is None or machine.latest.snapshot.base.index <= snapshot.base.index:
            machine.latest = file
        raft.snapshot_received(machine.latest.snapshot)

    # --- The network ---

    def between(self, sender: Collection[ServerId] = (), receiver: Collection[ServerId] = ()) -> list[Packet]:
        """The messages in transit from one of `sender` to one of `receiver`. By default, any server matches."""
        senders = sender or self.machines
        receivers = receiver or self.machines
        return [packet for packet in self.packets if packet.sender in senders and packet.receiver in receivers]

    def deliver(self, *packets: Packet) -> None:
        """Deliver these messages, with one turn for each. Messages to stopped servers are lost."""
        for packet in packets:
            self.packets.remove(packet)
            raft = self.machines[packet.receiver].raft
            if raft is None:
                self.on_lost(packet, f"{packet.receiver} is down")
                continue
            self._note_round(packet)
            before = Vote(raft.state.current_term, raft.state.voted_for)
            raft.receive(packet.message, self.clock(packet.receiver))
            self._check_rule(self._check_reaction, raft.state, before, packet.message)
            self.on_received(packet)
            self.turn(packet.receiver)

    def on_received(self, packet: Packet) -> None:
        """Called when a server has processed a message, before its turn."""

    def on_sent(self, packet: Packet) -> None:
        """Called when a server has sent a message that is now in transit."""

    def on_lost(self, packet: Packet, reason: str) -> None:
        """Called when a fault takes a message."""

    def _note_round(self, packet: Packet) -> None:
        message = packet.message
        if isinstance(message, AppendEntries) and message.term >= self.raft(packet.receiver).state.current_term:
            place = (message.term, packet.receiver)
            self.heard[place] = max(self.heard.get(place, 0), message.read_round)

    def drop(self, *packets: Packet) -> None:
        """Drop these messages."""
        for packet in packets:
            self.packets.remove(packet)

    def partition(self, *groups: Iterable[ServerId]) -> None:
        """Cut all links between servers of different groups, and drop the messages in transit on them."""
        members = [set(group) for group in groups]
        self.cut = {
            (one, other)
            for one in self.machines
            for other in self.machines
            if not any(one in group and other in group for group in members)
        }
        self.packets = [packet for packet in self.packets if self.passes(packet)]

    def cut_links(self, links: Collection[tuple[ServerId, ServerId]]) -> None:
        """Also cut these links, each from a sender to a receiver, and drop the messages in transit on them."""
        self.cut |= set(links)
        self.packets = [packet for packet in self.packets if self.passes(packet)]

    def _send(self, packet: Packet) -> None:
        if self.passes(packet):
            self.packets.append(packet)
            self.on_sent(packet)

    def passes(self, packet: Packet) -> bool:
        """Whether the link of a message works. If not, the message is reported as lost."""
        if (packet.sender, packet.receiver) in self.cut:
            self.on_lost(packet, "the link is cut")
            return False
        return True

    def heal(self) -> None:
        """Restore all links."""
        self.cut = set()

    def _post_replies(self, name: ServerId, replies: list[Envelope]) -> None:
        self._check_rule(self._check_promises, name, replies)
        self._post(name, replies)

    def _post(self, sender: ServerId, envelopes: list[Envelope]) -> None:
        for receiver, message in envelopes:
            assert sender_of(message) == sender, f"{sender} sends a message with another sender"
            self._note_vote(receiver, message)
            if receiver in self.machines:
                if isinstance(message, InstallSnapshot):
                    message = self._filled(sender, message)
                self._send(Packet(sender, receiver, message))

    def _filled(self, sender: ServerId, message: InstallSnapshot) -> InstallSnapshot:
        """The message with the data of the snapshot."""
        file = self.machines[sender].latest
        assert file is not None, f"{sender} sends a snapshot that it does not have"
        assert file.snapshot == message.snapshot, f"{sender} sends a snapshot that it does not have"
        data = file.data[message.offset : message.offset + message.size_bytes]
        assert len(data) == message.size_bytes > 0
        return replace(message, data=data)

    # --- Several steps at once ---

    def deliver_all(self) -> None:
        """Deliver all messages in the order in which they were sent, including new ones."""
        for _ in range(MAX_STEPS):
            if not self.packets:
                return
            self.deliver(self.packets[0])
        raise NoEnd

    def elect(self, name: ServerId) -> None:
        """Let the election timer of one server expire, and deliver all messages, so that it becomes leader and commits
        its no-op."""
        self.time_out(name)
        self.deliver_all()
        assert self.leaders[-1:] == [name], f"{name} was not elected: leaders are {self.leaders}"

    def heartbeat(self, name: ServerId) -> None:
        """Let a leader send heartbeats, and deliver all messages."""
        self.time_out(name)
        self.deliver_all()

    def run(self, seconds: float) -> None:
        """Advance the time for all servers, with a network that delivers at once."""
        end = self.now + seconds
        self.deliver_all()
        for _ in range(MAX_STEPS):
            # Of timers that expire together, the first server's comes first, whatever the rounding of its clock.
            name = min(self.running, key=lambda name: round(self.deadline(name), 4), default=None)
            if name is None or self.deadline(name) > end:
                self.now = end
                return
            self.time_out(name)
            self.deliver_all()
        raise NoEnd

    @property
    def leaders(self) -> list[ServerId]:
        """The servers in the leader role, including outdated leaders, sorted by term."""
        leading = [
            (self.raft(name).state.current_term, name)
            for name in self.running
            if self.raft(name).state.role is Role.LEADER
        ]
        return [name for _, name in sorted(leading)]

    # --- The turn ---

    def turn(self, name: ServerId) -> None:
        """Carry out the effects of a server in the order that `Effects` requires."""
        machine = self.machines[name]
        raft = self.raft(name)
        configuration = raft.state.configuration
        committed_before = len(self.invariants.committed)
        time_before = raft.state.now
        rounds_before = list(raft.state.reads.open_rounds)
        was_idle = is_idle(raft.state)
        effects = raft.take_effects(self.optional_clock(name))
        if was_idle and raft.state.now == time_before:
            self._check_rule(self._check_turn_is_empty, name, effects)
        self._check_rule(self._check_turn, raft.state)
        for before in rounds_before:
            self._check_rule(self._check_round_was_heard, raft.state, before)
        self._check_rule(self._check_commits_are_on_disks, configuration, committed_before)
        self._post(name, effects.messages)
        if effects.save is None:
            self._check_rule(self._check_nothing_is_left_to_save, name)
            self._post_replies(name, effects.replies)
        else:
            assert machine.writing is None, f"{name} starts a second save"
            machine.writing = effects.save
            machine.held = effects.replies
        if effects.repaired:
            machine.disk = replace(machine.disk, repairing=False)
        machine.pieces.extend(effects.pieces)
        self._answer(name, effects)
        if effects.save is not None and not machine.slow_disk:
            self.save(name)
        if machine.pieces and not machine.slow_disk:
            self.write_pieces(name)

    def _check_rule(self, check: Callable[..., None], *arguments: object) -> None:
        """Check a rule of our design. The arena overrides this, and only warns."""
        check(*arguments)

    def _answer(self, name: ServerId, effects: Effects) -> None:
        machine = self.machines[name]
        if effects.installed is not None:
            assert machine.latest is not None, f"{name} installs a snapshot that is not on its disk"
            assert machine.latest.snapshot == effects.installed, f"{name} installs a snapshot that is not the latest"
            assert effects.installed.base.index > len(machine.applied), f"{name} goes back to an older state"
            machine.applied = applied_in(machine.latest)
            self.raft(name).snapshot_installed(effects.installed)
        if effects.committed is not None:
            assert effects.committed.first_index == len(machine.applied) + 1, "applied out of order"
            self._apply(name, effects.committed)
        for reads in effects.reads:
            assert reads.read_index <= len(machine.applied), "a read at an index that is not applied yet"
            for handle in reads.handles:
                fresh = handle in self.stale or reads.read_index >= self.asked[handle]
                assert fresh, f"the read {handle} misses entries committed before it"
                self.answer(name, handle, Read(reads.read_index))
        for settled in effects.settled:
            self.answer(name, settled.handle, settled.answer)
        assert machine.applied == self.invariants.committed[: len(machine.applied)], f"{name} has applied other entries"

    def _apply(self, name: ServerId, committed: Committed) -> None:
        applied = self.machines[name].applied
        for row, entry in enumerate(committed.entries):
            applied.append(entry)
            self.on_applied(name, len(applied), entry)
            if committed.handles and committed.handles[row] is not None:
                self.answer(name, committed.handles[row], Done(len(applied)))

    def on_applied(self, name: ServerId, index: int, entry: Entry) -> None:
        """Called when a server has applied an entry, before its client gets the answer."""

    def commands(self, name: ServerId) -> list[str]:
        """The commands that a server has applied, in order."""
        return [entry.data.decode() for entry in self.machines[name].applied if entry.kind is EntryKind.COMMAND]
