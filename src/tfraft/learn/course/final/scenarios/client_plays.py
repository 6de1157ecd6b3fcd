"""The runs of the scenes about reads and repeated requests. `plays.py` has those of the earlier milestones.

Each function scripts one run, in which a typical mistake gives a client a wrong answer. It asserts nothing: the answers
are judged afterwards. A function runs only if a scene in `scenes.py` lists it, which also chooses its arguments and the
number of servers. Each run is followed by the audit, which heals the cluster, repeats requests, and reads and writes.

`directed_network.py` and `../network.py` have the methods of `world`. These are used most:

elect(a, *voters)   try to elect a. Afterwards, only these servers are connected, and only the clock of a runs.
lead(a, *voters)    the same, and then write once. An earlier leader that is not among the voters still claims to lead.
request(a, verb)    send a new request, by default APPEND to the key x, and wait a limited time for its answer
ask, ask_again      send a new request, or a *copy* of an earlier one with the same client and number, without waiting
serve()             connect all servers, and require the answer to a new request
give_turn(a, b)     connect only these servers, and let only the clock of a run
connect(*groups)    replace all links; without arguments, cut them all
between(a, b)       all messages that a has ever sent to b; `delayed` delivers them again, even over a cut link

A run must suit every correct design, so it cannot rely on the contents of messages, or on whether a leader appends a
no-op. A message takes TICK_MS. With the recommended heartbeats every 50 ms, `6 * TICK_MS` is time for one heartbeat,
and RETRY_MS for several. Numbers without a stated reason may be changed, but another number may let a wrong node pass.
After a change, run `tests/learn/course/final/`, which has correct and wrong nodes. The example of a failure in
`docs/reference/course.md` comes from `repeated_request`, and must change with it.
"""

from tfraft.learn.course.final.network import TICK_MS
from tfraft.learn.course.final.scenarios.directed_network import ATTEMPT_MS, RETRY_MS, DirectedNetwork


def read_at_old_leader(world: DirectedNetwork) -> None:
    """The old leader has a read, and gets old replies."""
    world.lead("s1", "s2", "s3")
    world.request("s1", "GET")
    world.run(RETRY_MS)
    world.connect(one_way=[("s1", "s3")])
    world.run(RETRY_MS // 2)
    world.lead("s2", "s3")
    world.request("s3", "GET")
    world.request("s1", "GET", RETRY_MS)
    world.delayed(world.between("s3", "s1"))
    world.give_turn("s1", "s3")
    world.run(RETRY_MS)


def read_with_one_follower(world: DirectedNetwork) -> None:
    """Only s2 confirms that s1 still leads, but again and again. A leader must count servers, and not replies.

    This needs five servers: with three, s1 and s2 would be a majority."""
    world.lead("s1", *world.names)
    world.run(RETRY_MS)
    world.lead("s3", "s4", "s5")
    world.give_turn("s1", "s2")
    for _ in range(2):
        world.request("s1", "GET", RETRY_MS)
    world.delayed(world.between("s2", "s1") * 2)


def read_at_a_follower(world: DirectedNetwork) -> None:
    """s3 lacks a write, and may ask the leader about its read (§6.4). The reply overtakes the entries."""
    world.lead("s1", "s2", "s3")
    world.run(RETRY_MS)
    world.connect(["s1", "s2"], one_way=[("s3", "s1")])
    world.request("s1")
    before = len(world.between("s1", "s3"))
    world.ask("s3", "GET")
    world.settle()
    world.delayed(world.between("s1", "s3")[before:][::-1])


def read_at_new_leader(world: DirectedNetwork, *followers: str) -> None:
    """s2 does not know yet that the last write is committed."""
    world.lead("s1", *followers, writes=3)
    world.connect()
    world.elect("s2", "s3")
    world.request("s2", "GET")


def read_in_a_later_term(world: DirectedNetwork) -> None:
    """s1 has served many reads in term 1, and gets those replies again when it leads and is deposed once more.

    A node may number its rounds of reads from the start in each term. After several reads, the old replies have higher
    numbers than the new read, and seem to confirm it."""
    world.lead("s1", "s2", "s3")
    for _ in range(5):
        world.request("s1", "GET")
    world.run(RETRY_MS)
    world.lead("s2", "s1", "s3")
    world.run(RETRY_MS)
    world.lead("s1", "s2", "s3")
    world.run(6 * TICK_MS)
    world.lead("s3", "s2")
    world.request("s1", "GET", RETRY_MS)
    world.delayed(world.between("s2", "s1"))


def read_after_old_requests(world: DirectedNetwork, restarts: bool) -> None:
    """s2 refuses the many heartbeats of term 1 when s1 leads again, so that the replies have its new term.

    The reads and the wait give these heartbeats high numbers, if the node numbers them. s1 is then deposed, and must
    not take the refusals for the confirmation of a read."""
    world.lead("s1", "s2", "s3")
    for _ in range(5):
        world.request("s1", "GET")
    world.run(ATTEMPT_MS // 3)
    old = world.between("s1", "s2")[-2:]
    if restarts:
        world.restart("s1")
    else:
        world.lead("s2", "s1", "s3")
    world.lead("s1", "s2", "s3")
    world.connect(one_way=[("s2", "s1")])
    world.delayed(old)
    world.settle()
    refusals = world.between("s2", "s1")[-2:]
    world.lead("s3", "s2")
    world.request("s1", "GET", RETRY_MS)
    world.delayed(refusals)


def copy_at_a_new_leader(world: DirectedNetwork, verb: str, leader: str) -> None:
    """A new leader has not applied all answered requests yet. It gets new requests, and then copies of the old."""
    world.elect("s1", "s2", "s3")
    calls = [world.request("s1", verb) for _ in range(2)]
    if leader == "s1":
        world.restart("s1")
    world.elect(leader, "s2", "s3")
    for _ in range(2):
        world.ask(leader, verb)
    for call in calls:
        world.ask_again(leader, call)
    world.run(RETRY_MS)
    world.request(leader, "GET")


def repeated_request(world: DirectedNetwork, verb: str, leader: str, restarts: bool = False) -> None:
    """An answer is lost, and other clients go on. Then that request arrives again, and so does an answered one."""
    world.elect("s1", "s2", "s3")
    first = world.request("s1", verb)
    world.loses_answers = True
    second = world.request("s1", verb, RETRY_MS)
    world.loses_answers = False
    world.tell(f"the answer to {second} is lost", at="s1")
    world.request("s1", "GET")
    world.request("s1")
    if restarts:
        world.restart_all()
    world.elect(leader, *world.names)
    for call in (second, second, first):
        world.ask_again(leader, call)
    world.run(RETRY_MS)
    world.ask_again(leader, first)
    world.run(RETRY_MS)


def equal_commands(world: DirectedNetwork) -> None:
    """New requests have the command of an earlier one, from the same client and from another."""
    for verb, text in (("SET", "do"), ("APPEND", "la"), ("APPEND", "la"), ("SET", "do"), ("GET", "")):
        world.serve(verb=verb, key="song", text=text)
    world.ask(world.require_leader(world.names), "APPEND", "song", "la")
    for verb, text in (("APPEND", "la"), ("GET", "")):
        world.serve(verb=verb, key="song", text=text)


def two_digits(world: DirectedNetwork) -> None:
    """Request 11 of c1 is not request 1 of c11, although both are "c111" if client and number are joined.

    A new request comes from the first client that is not waiting. So c1 sends the first 11, the next 10 keep c1 to c10
    waiting, and the last comes from c11."""
    for _ in range(11):
        world.serve()
    for _ in range(10):
        world.ask(world.require_leader(world.names))
    world.serve()


def impatient_client(world: DirectedNetwork, leader: str) -> None:
    """A request arrives again before it is committed."""
    world.lead("s1", "s2", "s3")
    world.connect(one_way=[("s1", "s2"), ("s1", "s3")])
    call = world.request("s1", ms=RETRY_MS)
    world.elect(leader, *world.names)
    world.ask_again(leader, call)
    world.request(leader)


def uncommitted_request(world: DirectedNetwork, verb: str, leader: str) -> None:
    """A new leader has an entry of an earlier term. Its client repeats it in the audit, and no other client helps."""
    world.lead("s1", "s2", "s3")
    world.connect(one_way=[("s1", "s2"), ("s1", "s3")])
    world.request("s1", verb, RETRY_MS // 2)
    world.elect("s2", "s3")
    world.connect(one_way=[("s2", "s1")])
    world.settle()
    world.elect(leader, *world.names)


def replaced_requests(world: DirectedNetwork, leader: str, before: int, after: int) -> None:
    """s1 gets requests again whose entries s2 has replaced. Other writes come before and after `leader` is elected.

    `before` and `after` are the numbers of these writes. They decide which entries take the indexes of the three
    requests."""
    world.lead("s1", "s2", "s3")
    world.connect()
    calls = [world.request("s1", verb, TICK_MS, key) for verb, key in (("APPEND", "x"), ("SET", "y"), ("GET", "x"))]
    world.lead("s2", "s3", writes=before)
    world.connect(world.names)
    world.run(RETRY_MS)
    world.lead(leader, *world.names, writes=after)
    for call in calls:
        world.ask_again("s1", call)
    for _ in calls:
        world.request(leader)


def equal_commands_at_one_index(world: DirectedNetwork) -> None:
    """s1 waits for an entry, which is replaced by another client's entry with the same command.

    s1 has two such entries, so that this happens whether or not the new leader appends a no-op."""
    world.lead("s1", "s2", "s3")
    world.run(6 * TICK_MS)
    world.connect()
    for _ in range(2):
        world.ask("s1", "APPEND", "song", "la")
    world.elect("s2", "s3")
    world.ask("s2", "APPEND", "song", "la")
    world.run(RETRY_MS)
    world.connect(world.names)
    world.run(RETRY_MS)


def writes_without_effect(world: DirectedNetwork) -> None:
    """A SET of the value that the key already has, and a SET of an empty value, which differs from a missing one."""
    for _ in range(2):
        world.serve(verb="SET", key="words", text="Two words")
    world.send_request(world.require_leader(world.names), ("SET", "words", ""))
    for _ in range(2):
        world.serve(verb="GET", key="words")
