"""The runs of the scenes. Each creates a situation in which some mistakes show, with the same means for any design.

`directed_network.py` explains the methods of `world`, and `scenes.py` groups these runs into scenes.
"""

from itertools import product
from typing import Final

from tfraft.learn.course.final.network import MAX_MESSAGES, TICK_MS
from tfraft.learn.course.final.scenarios.directed_network import ATTEMPT_MS, RETRY_MS, STALL_TIMEOUT_MS, DirectedNetwork
from tfraft.learn.course.final.scenarios.long_logs import write
from tfraft.learn.course.final.symptoms import FLOOD, HELD_BACK, NO_ELECTION, NO_LEADER, UNSTABLE, Stalled
from tfraft.learn.course.server import CANDIDATE

_MISSED_WRITES: Final = 100
"""A leader that goes back one entry per round trip needs 2 s for these, twice the longest election timeout."""

# --- Elections. These need no clients. ---


def first_election(world: DirectedNetwork) -> None:
    """A leader is elected, in a term above 0. The other scenes cannot test a node that does not count terms."""
    leader = world.require_leader(world.names)
    if not world.hosts[leader].term:
        advice = "The check aims its faults by the term that a server shows. Does each election increase it?"
        raise world.stalled(NO_LEADER, f"{leader} claims to lead, but its term is still 0", advice)


def vote_without_clocks(world: DirectedNetwork) -> None:
    """s1 is elected while the other clocks stand still.

    Most scenes begin like this, so a node that fails here would pass them without being tested."""
    world.elect("s1", *world.names)
    if "s1" not in world.leaders:
        world.run_together(world.names)
        world.require_leader(world.names)
        raise world.stalled(HELD_BACK, "s1 is not elected while the clocks of the others stand still")


def quiet(world: DirectedNetwork) -> None:
    """Nothing changes once there is a leader."""
    world.require_leader(world.names)
    world.run(ATTEMPT_MS)
    before = [(host.role, host.term) for host in world.hosts.values()]
    if len(world.leaders) != 1:
        raise world.stalled(UNSTABLE, f"{len(world.leaders)} servers lead, although no message was lost")
    if world.run(2 * ATTEMPT_MS, lambda: before != [(host.role, host.term) for host in world.hosts.values()]):
        name, host = max(world.hosts.items(), key=lambda item: item[1].term)
        raise world.stalled(UNSTABLE, f"{name} becomes a {host.role} in term {host.term}, without any fault")


def leader_crashes(world: DirectedNetwork) -> None:
    """The followers have received heartbeats before."""
    world.elect("s1", "s2", "s3")
    world.run(RETRY_MS)
    world.crash("s1")


def failed_elections(world: DirectedNetwork) -> None:
    """All messages are lost for a while, so all servers become candidates."""
    world.connect()
    world.tell("all messages are lost for a while")
    world.run(ATTEMPT_MS)


def old_heartbeats(world: DirectedNetwork) -> None:
    """s1 does not learn that its term is over, and the leader of the next one has crashed."""
    world.elect("s1", *world.names)
    world.run(RETRY_MS)
    world.elect("s2", "s3", "s4", "s5")
    world.run(RETRY_MS)
    world.crash("s2")
    rest = ["s3", "s4", "s5"]
    world.connect(rest, one_way=product(["s1"], rest))
    world.tell("the messages of s1 arrive again, but it receives none", at="s1")
    world.run_clocks(world.names)
    if all(world.hosts[name].term > world.hosts["s1"].term for name in rest):
        world.require_leader(rest)


def halves(world: DirectedNetwork) -> None:
    """Each half of four servers has an election."""
    world.elect("s1", "s2")
    world.elect("s3", "s4")


def late_vote(world: DirectedNetwork, is_candidate: bool) -> None:
    """The vote of s2 arrives when s1 has begun its next election, or has voted for s3."""
    world.elect("s1", "s2", "s3", role=CANDIDATE)
    world.connect(one_way=[("s1", "s2"), ("s1", "s3")])
    world.settle()
    old = world.between("s2", "s1")
    if is_candidate:
        world.elect("s1", "s3", role=CANDIDATE)
        world.elect("s3", "s2")
    else:
        world.elect("s3", "s1")
    world.delayed(old)


def vote_twice(world: DirectedNetwork) -> None:
    """s1 has one other vote of five, and gets it three times."""
    world.elect("s1", *world.names, role=CANDIDATE)
    world.connect(["s1", "s2"])
    world.settle()
    world.delayed(world.between("s2", "s1") * 2)
    world.elect("s3", "s4", "s5")


def votes_of_two_terms(world: DirectedNetwork) -> None:
    """s1 has one other vote in each of two terms."""
    world.elect("s1", *world.names, role=CANDIDATE)
    world.connect(["s1", "s2"], one_way=[("s1", "s3")])
    world.settle()
    world.elect("s1", "s4", "s5", role=CANDIDATE)
    world.connect(["s1", "s5"])
    world.settle()
    world.elect("s3", "s2", "s4")


def candidates_with_one_vote(world: DirectedNetwork) -> None:
    """s1 and s3 each have one other vote of five. Then s3 asks s1, and s1 asks s5."""
    for candidate, voter in (("s3", "s4"), ("s1", "s2")):
        world.elect(candidate, voter, "s5", role=CANDIDATE)
        world.connect([candidate, voter])
        world.settle()
    world.connect(one_way=[("s1", "s3")])
    world.delayed(world.between("s3", "s1"))
    world.settle()
    world.ask_for_votes("s1", "s5")


def second_vote(world: DirectedNetwork, asked: str, ticks: int, crashes: bool = False, verb: str = "") -> None:
    """s1 and s3 are candidates of one term. s1 wins, and after some ticks the request of s3 reaches s1 or its voter."""
    world.elect("s3", "s2", role=CANDIDATE)
    world.hosts[asked].is_fragile = crashes
    world.elect("s1", "s2")
    world.run(ticks * TICK_MS)
    world.lose_all()
    if crashes:
        world.restart(asked)
    if verb:
        world.request(asked, verb, 2 * TICK_MS)
    world.ask_for_votes("s3", asked)


def vote_in_a_known_term(world: DirectedNetwork) -> None:
    """s2 learns the term from a refusal, so that its vote is the only reason to save. It crashes when it has voted."""
    for name in ("s2", "s1", "s1", "s3", "s3"):
        if world.hosts[name].term <= world.hosts["s2"].term:
            world.elect(name, "s1" if name == "s2" else "s2", role=CANDIDATE)
            world.lose_all()
    world.connect(one_way=[("s3", "s2")])
    world.delayed(world.between("s2", "s3"))
    world.settle()
    world.connect(["s1", "s2"])
    world.hosts["s2"].is_fragile = True
    before = len(world.between("s2", "s1"))
    world.delayed(world.between("s1", "s2")[-1:])
    world.run(RETRY_MS, lambda: len(world.between("s2", "s1")) > before)
    world.restart("s2")
    world.connect(one_way=[("s2", "s1")])  # A no-op of s1 would be a reason to refuse s3.
    world.settle()
    world.ask_for_votes("s3", "s2")


def rival_gives_up(world: DirectedNetwork) -> None:
    """The votes for s3 are still on their way when it has become a follower of the next term's winner."""
    world.elect("s3", *world.names, role=CANDIDATE)
    world.connect(one_way=product(["s3"], world.names))
    world.settle()
    world.elect("s1", *world.names)
    world.run(RETRY_MS)
    for name in ("s1", "s2"):
        world.delayed(world.between(name, "s3"))


# --- The log ---


def commands(world: DirectedNetwork) -> None:
    """All commands, with two keys, and then several at once."""
    for verb, key in zip(("GET", "APPEND", "GET", "APPEND", "SET", "GET", "APPEND", "GET"), "xxxyxxxy", strict=True):
        world.serve(verb=verb, key=key)
    for name in world.names * 3:
        world.ask(name)
    world.serve()


def longer_texts(world: DirectedNetwork) -> None:
    """Writes with texts of several letters. The writes of most other runs have one letter."""
    for verb, text in (("APPEND", "one"), ("SET", "two"), ("APPEND", "three"), ("GET", "")):
        world.serve(verb=verb, key="words", text=text)


def write_without_clocks(world: DirectedNetwork) -> None:
    """s1 answers a write while the other clocks stand still. Most scenes with a log begin like this."""
    world.elect("s1", *world.names)
    for _ in range(3):  # A new leader may ignore requests.
        if world.request("s1").is_answered:
            return
    world.serve()
    raise world.stalled(HELD_BACK, "s1 answers only while the clocks of its followers run")


def leader_crashes_after_a_write(world: DirectedNetwork, ticks: int) -> None:
    """The leader crashes `ticks` ticks after it has received a write."""
    world.lead("s1", "s2", "s3")
    world.ask("s1")
    world.run(ticks * TICK_MS)
    world.crash("s1")
    world.serve("s2", "s3")


def catching_up(world: DirectedNetwork, leader: str) -> None:
    """s3 lacks many entries, and is needed for a majority."""
    world.lead("s1", "s2", writes=8)
    world.elect(leader, "s1", "s2")
    world.crash("s2" if leader == "s1" else "s1")
    world.serve(leader, "s3")


def far_behind(world: DirectedNetwork) -> None:
    """s3 lacks so many entries that a new leader may need more than an election timeout to find the end of its log.

    Until then, s3 refuses every request. If refusals do not restart its election timer, or do not count for a leader
    that checks its quorum, the leader is deposed, and the next one begins the search again. The run requires only an
    answer: a node whose repair is quick enough passes, whatever it does with its timers.

    Do not drop messages to make the repair last longer. The check cannot tell which of them are heartbeats, so a
    correct node would lose its leader."""
    world.tell(f"clients write {_MISSED_WRITES} times, while s3 is cut off")
    for _ in range(_MISSED_WRITES):
        write(world, ("s1", "s2"))
    leader = world.require_leader(("s1", "s2"))
    # A correct leader with rare heartbeats may need two for each entry: one to go back, and one to send it.
    world.stall_timeout_ms *= 3
    try:
        world.serve("s2" if leader == "s1" else "s1", "s3")
    except Stalled as stalled:
        if stalled.finding.symptom is not FLOOD or len(world.sent) > MAX_MESSAGES:
            raise
        # If each reply causes a request, each heartbeat adds a chain of messages until the repair ends. That is
        # wasteful but correct, so end the repair, and leave floods to the other runs.
        world.crash("s3")


def only_one_can_win(world: DirectedNetwork, winner: str) -> None:
    """s3 lacks an entry, and asks for votes in vain. The winner is the old leader, or its follower."""
    world.lead("s1", "s2")
    world.run(ATTEMPT_MS // 2)
    world.crash("s2" if winner == "s1" else "s1")
    world.connect()
    world.run_clocks(["s3"])
    world.run(ATTEMPT_MS)
    world.give_turn(winner, "s3")
    world.tell(f"s3 reaches {winner} again, and its last request for a vote keeps arriving", at=winner)
    host = world.hosts[winner]
    term = world.hosts["s3"].term
    request = world.between("s3", winner)[-1:]
    # s3 can win if the write has failed. Otherwise, the audit shows the harm of that.
    for _ in range(world.stall_timeout_ms // (2 * TICK_MS)):
        world.repeat(request)
        if world.run(2 * TICK_MS, lambda: any(world.hosts[name].term >= term for name in world.leaders)):
            world.serve(winner, "s3")
            return
    facts = f"{winner} has the only complete log, and has not won an election in {world.stall_timeout_ms // 1000} s"
    raise world.stalled(NO_LEADER, facts, NO_ELECTION if host.term <= term else "")


def old_leader(world: DirectedNetwork, writes: int, target: str) -> None:
    """s1 has missed an election, and reaches the new leader or its follower."""
    world.lead("s1", "s2", "s3")
    world.run(RETRY_MS)
    world.lead("s2", "s3", writes=writes)
    world.strand("s1", 1)
    world.connect(one_way=[("s1", target)])
    world.run_clocks(["s1"])
    world.run(RETRY_MS)
    world.connect(["s1", target])
    world.request("s1", ms=RETRY_MS)
    world.delayed(world.between("s1", target))


def halves_with_writes(world: DirectedNetwork) -> None:
    """Four servers split into halves, one of them with the leader. Each half gets a write."""
    world.lead("s1", *world.names)
    world.connect(["s1", "s2"])
    world.run(RETRY_MS)
    world.lead("s3", "s4")
    world.lead("s1", "s2")


def _diverge(world: DirectedNetwork, stranded: int, writes: int, leader: str) -> None:
    """Give s1 `stranded` entries that no other server has. Then s2 is elected, and gets `writes` other entries."""
    world.lead("s1", "s2", "s3", writes=2)
    world.run(6 * TICK_MS)
    world.strand("s1", stranded)
    world.lead("s2", "s3", writes=writes)
    if leader != "s2":
        world.run(RETRY_MS // 2)  # A heartbeat brings the commit index to the next leader.
        world.elect(leader, "s2", "s3")


def conflict(world: DirectedNetwork, stranded: int, writes: int, leader: str) -> None:
    """The log of s1 is repaired while the cluster is idle, and then needed."""
    _diverge(world, stranded, writes, leader)
    world.connect(world.names)
    world.run(RETRY_MS)
    world.crash("s2" if leader == "s3" else "s3")
    world.serve("s1", leader)


def conflict_in_a_long_log(world: DirectedNetwork) -> None:
    """A leader that goes back by whole terms first sends only entries that s1 has, with a much higher commit index."""
    world.lead("s1", "s2", "s3")
    world.pile_up("s1", world.strand("s1", 1)[0])
    world.connect(world.names)
    world.request("s1")
    conflict(world, 1, 1, "s3")


def write_during_repair(world: DirectedNetwork, stranded: int, writes: int, leader: str, ticks: int) -> None:
    """A write depends on s1, whose log the leader has only begun to repair. Then the third server takes over."""
    _diverge(world, stranded, writes, leader)
    world.connect(["s1", leader])
    if ticks:
        world.run(ticks * TICK_MS)
        call = world.strand(leader, 1)[0]
        world.delayed(world.between("s1", leader)[-8:])
        world.connect(["s1", leader])
        world.run(ATTEMPT_MS, lambda: call.answered_by)
    else:
        world.request(leader)
    world.checkpoint()
    world.lead("s2" if leader == "s3" else "s3", "s1")


def replaced_at_once(world: DirectedNetwork, stranded: int, writes: int) -> None:
    """One message can replace the entries of s1 by fewer, as many, or more, and writes depend on it.

    s1 has learned the term before, so the entries are its only reason to save."""
    world.lead("s1", "s2", "s3")
    world.run(6 * TICK_MS)
    world.strand("s1", stranded)
    world.settle()  # A heartbeat with these entries may be on its way.
    world.elect("s2", "s1", "s3")
    last = world.strand("s2", writes)[-1]
    world.connect(["s1", "s2"])
    world.run(ATTEMPT_MS, lambda: last.answered_by)
    world.checkpoint()
    world.lead("s3", "s1")


def stale_candidate(world: DirectedNetwork, stranded: int, writes: int, voter: str) -> None:
    """s1 has missed a term with writes. Its log is shorter, as long, or longer."""
    _diverge(world, stranded, writes, "s2")
    world.connect()
    world.lead("s1", voter)
    world.serve("s1", voter)


def short_candidate(world: DirectedNetwork, voter: str) -> None:
    """s3 has missed the last write of the same term."""
    world.lead("s1", "s2", "s3")
    world.run(6 * TICK_MS)
    world.connect(["s1", "s2"])
    world.request("s1")
    world.lead("s3", voter)


def overtaken_candidate(world: DirectedNetwork) -> None:
    """The log of s3 is complete when it begins an election, as a pre-vote finds, but not when its request arrives."""
    world.lead("s1", "s2", "s3")
    world.run(RETRY_MS)
    world.elect("s3", "s2", role=CANDIDATE)
    world.give_turn("s1", "s2")
    world.request("s1")
    world.ask_for_votes("s3", "s2")
    world.request("s3")


def voter_lags_behind(world: DirectedNetwork, catches_up: bool) -> None:
    """s2 has refused the entries of the winner, or has the first ones, so its log is no reason to refuse a vote."""
    world.lead("s5", "s1", "s3", "s4", writes=2)
    world.run(RETRY_MS)
    world.lose_all()
    world.delay_timers("s1", "s2", "s3", "s4")
    world.elect("s3", "s2", "s4", role=CANDIDATE)
    world.elect("s1", "s2", "s4")
    links = [("s1", "s2")]
    if catches_up:
        links.append(("s2", "s1"))
    world.connect(one_way=links)
    voter = world.hosts["s2"]
    before = voter.saves
    world.run(RETRY_MS, lambda: catches_up and voter.saves > before)
    world.ask_for_votes("s3", "s2", "s5")


def figure_8(world: DirectedNetwork, stranded: int, saves: int, writes: int, is_long: bool = False) -> None:
    """s1 copies entries of its earlier term to s2, until s2 has saved `saves` times. s3 can still replace them.

    The last replies of s2 arrive when s1 is cut off, and has `writes` entries of its new term."""
    world.lead("s1", "s2", "s3")
    world.run(6 * TICK_MS)
    calls = world.strand("s1", stranded)
    if is_long:
        world.pile_up("s1", calls[0])
    world.elect("s3", "s2")
    world.strand("s3", 1)
    world.elect("s1", "s2")
    follower = world.hosts["s2"]
    before = follower.saves
    ms = STALL_TIMEOUT_MS if is_long else ATTEMPT_MS // 2  # The leader may go back by one entry with each heartbeat.
    world.run(ms, lambda: calls[0].answered_by or follower.saves >= before + saves)
    if calls[0].is_answered:
        world.checkpoint()  # The next request would make s1 save what it may have left out, such as its no-op.
    world.strand("s1", writes)
    if writes or is_long:  # A leader may have forgotten the clients of its earlier term.
        world.ask_again("s1", calls[0])
    world.run_clocks(["s1", "s2"])
    world.run(6 * TICK_MS)
    world.delayed(world.between("s2", "s1")[-2:])
    world.run(6 * TICK_MS)
    world.ask_again("s1", calls[0])
    world.lead("s3", "s2", writes=2)
    if is_long and "s3" in world.leaders:
        # If s1 has applied a batch that is now replaced, it answers again only when the log is as long as that.
        world.pile_up("s3", world.strand("s3", 1)[0])
        world.serve("s1", "s3")


def later_entries_lose(world: DirectedNetwork) -> None:
    """s3 is needed for a majority, and must replace its entries by some of an earlier term."""
    world.lead("s1", "s2", "s3")
    world.run(6 * TICK_MS)
    world.strand("s1", 2)
    world.elect("s3", "s2")
    world.strand("s3", 1)
    world.lead("s1", "s2")
    world.serve("s1", "s3")


def old_requests(world: DirectedNetwork, writes: int, last: int, missed: int = 0) -> None:
    """The last `last` messages of the leader arrive at s2 again, in reverse order.

    The oldest messages carry `missed` writes of an earlier term, which s2 has missed."""
    if missed:
        world.lead("s3", "s1", writes=missed)
    world.lead("s1", "s2", writes=writes)
    old = world.between("s1", "s2")
    world.request("s1")
    world.crash("s1")
    world.delayed(old[::-1][:last])
    world.lead("s3", "s2")
    world.serve("s2", "s3")


def old_replies(world: DirectedNetwork) -> None:
    """A leader that is cut off gets all replies again, while it has a write."""
    world.lead("s1", "s2", "s3")
    world.run(RETRY_MS)
    world.strand("s1", 1)
    world.delayed(world.between("s2", "s1"))
    world.run(RETRY_MS)
    world.lead("s2", "s3")


def refusals_of_an_earlier_term(world: DirectedNetwork) -> None:
    """The requests of s1 from term 1 reach s2 when s1 leads again, so that the replies have its new term."""
    world.lead("s1", "s2", "s3")
    world.strand("s1", 6)
    world.run(RETRY_MS)
    old = world.between("s1", "s2")
    world.lead("s2", "s3")
    world.connect(world.names)
    world.run(RETRY_MS)
    world.elect("s1", *world.names)
    world.run(RETRY_MS)
    world.strand("s1", 1)
    world.connect(one_way=[("s2", "s1")])
    world.delayed(old)
    world.run(RETRY_MS)
    world.lead("s3", "s2")


def replies_of_an_earlier_term(world: DirectedNetwork) -> None:
    """s2 has confirmed more entries in term 1 than s1 has when it leads again."""
    world.elect("s1", *world.names)
    world.connect(["s1", "s2"])
    for _ in range(6):
        world.ask("s1")
    world.run(ATTEMPT_MS // 3)
    old = world.between("s2", "s1")
    world.lead("s3", "s4", "s5")
    world.connect(["s1", "s3", "s4", "s5"])
    world.run(ATTEMPT_MS // 3)
    world.elect("s1", "s3", "s4", "s5")
    world.connect(["s1", "s3"])
    world.request("s1", ms=RETRY_MS)
    world.delayed(old)
    world.run(RETRY_MS)
    world.lead("s4", "s2", "s5")


def repeated_confirmation(world: DirectedNetwork) -> None:
    """Only s2 has a write, and its replies arrive three times."""
    world.lead("s1", *world.names)
    world.connect(["s1", "s2"])
    world.request("s1", ms=RETRY_MS)
    world.delayed(world.between("s2", "s1") * 2)
    world.lead("s3", "s4", "s5")


def entry_on_a_minority(world: DirectedNetwork) -> None:
    """s2 has entries that are not committed, and another leader then commits others at their indexes."""
    world.lead("s1", *world.names)
    world.connect(["s1", "s2"])
    world.request("s1", ms=6 * TICK_MS)
    world.request("s1", ms=RETRY_MS)
    world.lead("s3", "s4", "s5", writes=3)


# --- Crashes ---


def all_restart(world: DirectedNetwork) -> None:
    """All servers restart twice, because they may save what they have rebuilt after the first restart."""
    for _ in range(2):
        world.serve()
        world.serve(verb="GET")
        world.restart_all()


def restart_during_a_write(world: DirectedNetwork, name: str, ticks: int) -> None:
    """One of the two servers that a write needs restarts while the write is on its way."""
    world.lead("s1", "s2", "s3")
    world.connect(["s1", "s2"])
    world.hosts[name].is_fragile = True
    world.ask("s1")
    world.run(ticks * TICK_MS)
    world.checkpoint()
    world.restart(name)
    world.run(3 * TICK_MS)
    world.request("s1", ms=RETRY_MS)
    world.lead("s3", name)


def messages_after_a_restart(world: DirectedNetwork) -> None:
    """Each message finds a server that has forgotten why it was sent."""
    world.lead("s1", "s2", "s3")
    world.lead("s2", "s1", "s3")
    world.restart_all()
    for source, target in product(world.names, repeat=2):
        world.delayed(world.between(source, target))


def forgotten_term(world: DirectedNetwork, writes: int, name: str) -> None:
    """A server of the new majority restarts, and the old leader reaches only that server.

    Then the new leader writes."""
    world.lead("s1", "s2", "s3")
    world.run(RETRY_MS)
    world.lead("s2", "s3", writes=writes)
    world.connect()
    world.restart(name)
    for leader, follower in (("s1", name), ("s2", "s3")):
        world.give_turn(leader, follower)
        world.request(leader, ms=RETRY_MS)
