"""Histories in which something from an earlier reign returns: a message, a leader, or a leader's log.

The reigns of `adversary.py` seldom do harm in this way, since each of them soon buries what the last one has left.
"""

from tests.safety.adversary import Adversary
from tests.safety.troubles import listed
from tfraft.core.state import Role


class Ambush(Adversary):
    def play(self):
        kinds, ambush = self.choose(
            [
                (["reads", "transfers"], self.return_messages),
                (["reads"], self.return_messages),
                (["slow disks"], self.return_leader),
                (["snapshots", "changes of members"], self.return_log),
            ]
        )
        if not set(kinds) <= set(self.options.troubles):
            return
        self.kinds = kinds
        self.noise = 0
        self.loss = 0
        self.start_cluster()
        leader = self.choose(self.voters)
        if len(self.voters) >= 3:
            ambush(leader)

    @property
    def voters(self):
        return "".join(name for name in self.names if self.arena.state(name).configuration.members)

    def others(self, names):
        return "".join(name for name in self.voters if name not in names)

    def exchange(self, name, group):
        """Let a server talk to a group, and to nobody else, until nothing is left to say."""
        for _ in range(6):
            if not self.deliver(name, group) | self.deliver(group, name):
                return

    def win(self, name, group):
        """Returns whether `name` has been elected by `group`."""
        has_won = self.elect(name, group)
        self.exchange(name, group)
        return has_won

    def return_messages(self, leader):
        """A leader's messages reach a server much later, and its replies later still."""
        late = self.choose(self.others(leader))
        self.win(leader, self.others(leader + self.choose([late, ""])))
        self.do("drop")
        self.do(f"timeout {leader}")
        self.do(f"transfer {leader} {late}" if "transfers" in self.kinds else f"query {leader} {self.handle('r')}")
        former = leader
        self.do(f"delay {leader}->{late}")
        if self.maybe(0.3):
            self.write(leader)
            self.exchange(leader, self.others(leader + late))
            self.do("wait 9")
        else:
            self.do(f"restart {leader}")
            leader = self.choose(leader + self.others(late))
            self.win(leader, self.others(leader))
        self.do("release")
        self.deliver(former, late)
        self.do(f"stale {late} {self.handle('r')} 1.5")
        self.do(f"delay {late}->{leader}")
        group = self.others(late + leader)
        if self.arena.state(late).role is Role.CANDIDATE:
            self.exchange(late, group)
        else:
            self.win(late, group)
        self.write(late)
        self.exchange(late, group)
        self.do("drop")
        self.read(leader)
        self.do("release")
        self.deliver(late, leader)

    def return_leader(self, leader):
        """A former leader reaches a server that has restarted in the middle of saving its successor's entry."""
        self.win(leader, self.others(leader))
        shared = self.choose(self.others(leader))
        successor = self.choose(self.others(leader + shared))
        if len(self.voters) < 5 or not self.win(successor, self.others(leader + shared + successor)):
            return
        self.do("drop")
        self.do(f"defer-saves {shared}")
        self.write(successor)
        self.do(f"timeout {successor}")
        group = shared + self.choose(self.others(leader + shared + successor))
        for _ in range(self.choose([1, 2, 3])):
            self.do(f"deliver {successor}->{listed(group)}")
            self.do(f"save {shared}")
            self.do(f"deliver {listed(group)}->{successor}")
        self.do(f"restart {shared}")
        self.do(f"catch-up {shared}")
        self.write(leader)
        self.exchange(leader, shared)
        self.challenge_commit()

    def return_log(self, leader):
        """A snapshot replaces the long log of a former leader. It and its successor each remove the other's helper."""
        self.win(leader, self.others(leader))
        successor = self.choose(self.others(leader))
        helper = self.choose(self.others(leader + successor))
        for _ in range(self.choose([1, 3])):
            self.write(leader)
        self.do(f"force {leader} {self.choose(self.others(leader + helper))} {self.handle('m')}")
        if not self.win(successor, self.others(leader + successor)):
            return
        self.do("drop")
        self.do(f"snapshot {successor}")
        self.do(f"timeout {successor}")
        self.exchange(successor, leader)
        self.do(f"force {successor} {helper} {self.handle('m')}")
        self.write(successor)
        self.exchange(successor, self.others(leader + successor + helper))
        self.win(leader, helper)
