"""Property: many cheap random histories. Each seed has its own cluster and its own kinds of faults (swarm testing).

Compared with test_core.py, these are less systematic, but much faster: about a thousand turns in ten milliseconds, with
all checks of the test lab. A failure contains its seed."""

from random import Random

import pytest

from tests.support.raftlab import Lab
from tfraft.core.config import RaftConfig
from tfraft.core.effects import Saved
from tfraft.core.requests import Consistency

SEEDS_IN_A_BLOCK = 50
STEPS = 250


class History:
    """One cluster with random events."""

    def __init__(self, seed: int) -> None:
        self.chance = Random(seed)
        choice = self.chance.choice
        config = RaftConfig(
            election_timeout_s=1.0,
            heartbeat_interval_s=0.25,
            max_batch_entries=choice([1, 2, 100]),
            max_inflight=choice([1, 2, 64]),
            catch_up_rounds=3,
            catch_up_timeout_s=4.0,
            pre_vote=choice([False, True, True]),
            lease_reads=choice([False, True]),
            keep_entries=choice([0, 0, 2, 100]),
            snapshot_piece_bytes=choice([40, 200, 100_000]),
            snapshot_window=choice([1, 2, 4]),
        )
        self.lab = Lab("abcde"[: choice([1, 2, 3, 3, 3, 4, 5])], choice(["", "xy"]), config=config)
        for machine in self.lab.machines.values():
            machine.slow_disk = self.chance.random() < 0.5
        self.requests = 0
        self.old_packets = [self.lab.packets[0]] if self.lab.packets else []
        self.weights = {
            self.deliver: choice([10, 30]),
            self.drop: choice([0, 1, 5]),
            self.duplicate: choice([0, 1, 4]),
            self.redeliver: choice([0, 1, 4]),
            self.partition: choice([0, 0, 0.3]),
            self.tick: choice([1, 4]),
            self.wait: 2.0,
            self.time_out: choice([0.3, 1]),
            self.elect: choice([0, 0.3, 1]),
            self.crash_and_return: choice([0, 0.3]),
            self.propose: 2,
            self.query: choice([1, 6]),
            self.save: 6,
            self.crash: choice([0, 0.3]),
            self.restart: 1,
            self.add_server: choice([0, 0.4]),
            self.remove_server: choice([0, 0.4]),
            self.add_learner: choice([0, 0.3]),
            self.change_servers: choice([0, 0, 0.3]),
            self.transfer: choice([0, 0.5]),
            self.ask: choice([0, 1, 4]),
            self.read_by_lease: choice([0, 2]),
            self.read_stale: choice([0, 0.5]),
            self.isolate_and_compact: choice([0, 0, 0.3]),
            self.lose_disk: choice([0, 0, 0.2]),
            self.take_snapshot: choice([0, 0.5, 2]),
            self.finish_snapshot: 1,
            self.write_pieces: 6,
        }
        if self.weights[self.lose_disk]:
            # A cluster reduced to two servers, one of which is being repaired, has no quorum.
            self.weights |= {self.remove_server: 0, self.change_servers: 0}

    def run(self) -> None:
        """Run random events, then end all faults: all servers must agree, and all requests must be answered."""
        steps = self.chance.choices(list(self.weights), list(self.weights.values()), k=STEPS)
        for step in steps:
            step()
        self.lab.settle_down()
        leader = self.lab.leaders[-1]
        members = self.lab.raft(leader).state.configuration.members
        assert [self.lab.machines[name].applied for name in members] == [self.lab.invariants.committed] * len(members)
        assert [self.lab.waiting[name] for name in members] == [set()] * len(members)

    def any_server(self) -> str:
        """A random running server; most often the leader."""
        favourites = self.lab.leaders[-1:] * 2 * len(self.lab.running)
        return self.chance.choice([*self.lab.running, *favourites])

    def token(self) -> str:
        """A unique token for the next request."""
        self.requests += 1
        return f"request {self.requests}"

    # --- Events ---

    def deliver(self) -> None:
        """Deliver the oldest packet, or any."""
        if self.lab.packets:
            packet = self.lab.packets[0] if self.chance.random() < 0.6 else self.chance.choice(self.lab.packets)
            if self.chance.random() < 0.1:
                self.old_packets.append(packet)
            self.lab.deliver(packet)

    def drop(self) -> None:
        """Lose any packet."""
        if self.lab.packets:
            self.lab.drop(self.chance.choice(self.lab.packets))

    def duplicate(self) -> None:
        """Duplicate any packet."""
        if self.lab.packets:
            self.lab.duplicate(self.chance.choice(self.lab.packets))

    def redeliver(self) -> None:
        """Deliver an old packet again."""
        if self.old_packets:
            self.lab.packets.append(self.chance.choice(self.old_packets))

    def partition(self) -> None:
        """Partition the cluster into two groups, or heal the partition."""
        names = list(self.lab.machines)
        if self.lab.cut:
            self.lab.heal()
        else:
            self.chance.shuffle(names)
            middle = self.chance.randrange(len(names) + 1)
            self.lab.partition(names[:middle], names[middle:])

    def tick(self) -> None:
        """Pass the current time to a server."""
        if self.lab.running:
            self.lab.tick(self.any_server())

    def wait(self) -> None:
        """Advance the time without passing it to the servers."""
        self.lab.now += self.chance.random() * 0.4

    def time_out(self) -> None:
        """Let the timer of a server expire."""
        if self.lab.running:
            self.lab.time_out(self.any_server())

    def elect(self) -> None:
        """Start an election once the others have no current leader, and deliver its packets immediately."""
        if self.lab.running:
            name = self.any_server()
            self.lab.now += self.lab.config.election_timeout_s
            self.lab.time_out(name)
            self.exchange_messages(name)

    def exchange_messages(self, name: str) -> None:
        """Deliver all packets from and to one server, three times."""
        for _ in range(3):
            self.lab.deliver(*self.lab.between(name))
            self.lab.deliver(*self.lab.between(receiver=name))

    def crash_and_return(self) -> None:
        """Restart a server immediately, and let it lead again while its old packets are still in transit."""
        if self.lab.running:
            name = self.any_server()
            self.lab.crash(name)
            self.lab.restart(name)
            self.lab.now += self.lab.config.election_timeout_s
            self.lab.time_out(name)
            self.exchange_messages(name)

    def propose(self) -> None:
        """Send a write."""
        if self.lab.running:
            self.lab.propose(self.any_server(), self.token())

    def ask(self) -> None:
        """Send a follower read to any server."""
        if self.lab.running:
            self.lab.query(self.any_server(), self.token(), Consistency.FOLLOWER)

    def read_by_lease(self) -> None:
        """Send a lease read to any server in the leader role."""
        if self.lab.leaders:
            self.lab.query(self.chance.choice(self.lab.leaders), self.token(), Consistency.LEASE)

    def read_stale(self) -> None:
        """Send a stale read to any server."""
        if self.lab.running:
            self.lab.query(self.any_server(), self.token(), Consistency.STALE, self.chance.random() * 4)

    def query(self) -> None:
        """Send a read to any server in the leader role."""
        if self.lab.leaders:
            self.lab.query(self.chance.choice(self.lab.leaders), self.token())

    def isolate_and_compact(self) -> None:
        """Isolate a server while the others write and compact their logs."""
        if self.lab.leaders:
            leader, behind = self.lab.leaders[-1], self.chance.choice(list(self.lab.machines))
            self.lab.partition([name for name in self.lab.machines if name != behind], [behind])
            for _ in range(self.chance.randrange(1, 4)):
                self.lab.propose(leader, self.token())
                self.exchange_messages(leader)
            if leader in self.lab.leaders:
                self.lab.take_snapshot(leader)
            self.lab.heal()

    def lose_disk(self) -> None:
        """Restart a server with an empty disk, if the others form a quorum with intact disks."""
        machines = self.lab.machines.values()
        known = [places for machine in machines if machine.raft for _, places in machine.raft.state.configurations]
        enough = all(len(configuration.voters) > 2 for configuration in known if configuration.members)
        if self.lab.running and enough and not any(machine.disk.repairing for machine in machines):
            name = self.any_server()
            if self.lab.machines[name].disk != Saved():
                self.lab.lose_disk(name)

    def take_snapshot(self) -> None:
        """Start a snapshot on a server."""
        if self.lab.running:
            self.lab.begin_snapshot(self.any_server())

    def finish_snapshot(self) -> None:
        """Complete a snapshot."""
        taking = [name for name, machine in self.lab.machines.items() if machine.taking is not None]
        if taking:
            self.lab.finish_snapshot(self.chance.choice(taking))

    def write_pieces(self) -> None:
        """Write received pieces of a snapshot."""
        receiving = [name for name, machine in self.lab.machines.items() if machine.pieces]
        if receiving:
            self.lab.write_pieces(self.chance.choice(receiving))

    def save(self) -> None:
        """Complete the save in progress on a server."""
        writing = [name for name, machine in self.lab.machines.items() if machine.writing is not None]
        if writing:
            self.lab.save(self.chance.choice(writing))

    def crash(self) -> None:
        """Crash a server. The save in progress may have reached the disk."""
        if self.lab.running:
            self.lab.crash(self.any_server(), written=self.chance.random() < 0.3)

    def restart(self) -> None:
        """Restart a stopped server."""
        down = [name for name in self.lab.machines if name not in self.lab.running]
        if down:
            self.lab.restart(self.chance.choice(down))

    def add_server(self) -> None:
        """Ask any server in the leader role to add a server."""
        if self.lab.leaders:
            new_server = self.chance.choice(list(self.lab.machines))
            self.lab.add_server(self.chance.choice(self.lab.leaders), new_server, self.token())

    def remove_server(self) -> None:
        """Ask any server in the leader role to remove a server."""
        if self.lab.leaders:
            old_server = self.chance.choice(list(self.lab.machines))
            self.lab.remove_server(self.chance.choice(self.lab.leaders), old_server, self.token())

    def add_learner(self) -> None:
        """Ask any server in the leader role to add a learner."""
        if self.lab.leaders:
            learner = self.chance.choice(list(self.lab.machines))
            self.lab.add_learner(self.chance.choice(self.lab.leaders), learner, self.token())

    def change_servers(self) -> None:
        """Ask any server in the leader role to replace the voters."""
        if self.lab.leaders:
            names = list(self.lab.machines)
            voters = "".join(sorted(self.chance.sample(names, self.chance.randrange(1, len(names) + 1))))
            self.lab.change_servers(self.chance.choice(self.lab.leaders), voters, self.token())

    def transfer(self) -> None:
        """Ask any server in the leader role to transfer its leadership."""
        if self.lab.leaders:
            target = self.chance.choice(["", *self.lab.machines])
            self.lab.transfer(self.chance.choice(self.lab.leaders), target, self.token())


@pytest.mark.parametrize("block", [0, 1, *(pytest.param(block, marks=pytest.mark.slow) for block in range(2, 8))])
def test_raft_keeps_its_promises_in_random_histories(block: int) -> None:
    """The seeds are fixed, so failures are reproducible."""
    for seed in range(block * SEEDS_IN_A_BLOCK, (block + 1) * SEEDS_IN_A_BLOCK):
        try:
            History(seed).run()
        except BaseException as error:
            error.add_note(f"seed {seed}")
            raise
