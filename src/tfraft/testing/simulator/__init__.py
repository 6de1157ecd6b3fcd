"""A deterministic simulator that runs real nodes in virtual time. All random decisions depend on one seed.

    world, recovery, seeds, campaign
                        one simulated world, the final phase of its run, one seed, many seeds
    bare_world          the part of a world that its clients and faults share
    dask_workers        runs a campaign on several machines
    plan, mix           the parameters of a run, derived from the seed: the basic ones, and further features
    random_streams      the random numbers
    small_limits        limits of batches, sessions and drafts that a few requests reach
    loops/              virtual time, the clock of a node, and coroutines in virtual time
    simulated_host      a machine on which nodes run and crash
    machine/            its network, disk and snapshots: simulated, or the real log on virtual files
    faults/             faults, shortages, upgrades, backups, and the actions of operators
    membership_changes  the random membership changes that an operator requests
    drills              one fault at a time, with bounds on time and work
    narrow_link         the drill in which a follower returns behind a narrow link
    clients/            the clients, their operations, and how their requests reach a node
    ledger, shop        the replicated objects that clients call
    checks/, violation  checks of logs, messages, servers, answers and reads, and the exception that they raise
    wording             requests, messages and snapshots in words, for the facts of a violation
    state_machine_checker
                        the state machine that each host runs, which compares its outcomes with those of the others
    write_ledger, message_ledger
                        compare the log with the replies to clients, and with the messages that scripts publish
    turn_observer, coverage, trace, active_faults
                        which rare states were reached, and a record of all events
    shrink, replays     reduces a failing run, and stores it
    crash_points        a separate test, which crashes the real log at each of its disk operations
    disk_story          tells what such a crash does to the files

Terms that the whole package uses:

    plan                all parameters of a run; its *mix* is the set of optional features
    host                a simulated machine; its *life* lasts from one start of its node to the next crash or stop
    event, turn         a callback of a node; the event in which it acts on its input and sends its messages
    history             the operations of all clients with their replies, for the linearizability check
    draw                a function that returns the next number of a random stream
    unique value        an argument that only one write has, by which the checks find that write in the log

Use `seeds.run_plan(apply_mix(draw_plan(seed)), Trace())`, or the command `tf-raft simulate`.
"""
