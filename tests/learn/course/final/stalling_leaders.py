"""Leaders that stop sending new entries to a follower for the rest of their term, and similar ones that recover."""

from tests.learn.course.final.late_mistakes import extended
from tests.learn.course.final.nodes import (
    ANSWER,
    ONLY_ON_TIMER,
    PRE_VOTE,
    SLOW,
    TEXTBOOK,
    WITH_NO_OP,
    edited,
    with_group_commit,
)
from tests.learn.course.final.retries_and_chunks import WITH_SNAPSHOTS


def with_window(size, after_a_reply="max(me.open[follower] - 1, 0)"):
    """The leader sends only heartbeats while `size` requests to a follower are unanswered."""
    return edited(
        ANSWER,
        *("me.match_index = ", "me.open = dict.fromkeys(me.others, 0); me.match_index = "),
        *("[previous + 1 :]\n", f"[previous + 1 :] if me.open[server] < {size} else []\n    me.open[server] += 1\n"),
        *('    if reply["success"]:', f'    me.open[follower] = {after_a_reply}\n    if reply["success"]:'),
    )


def with_check_quorum(code):
    """A leader steps down if no majority has sent it anything for 600 ms (§6.2)."""
    check = """\
    if me.role == "leader" and not is_majority(me, 1 + sum(me.now - at < 600 for at in me.seen.values())):
        me.role = "follower"
        restart_election_timer(me)
    elif name == "heartbeat":"""
    return extended(edited(code, '    if name == "heartbeat":', check), "me.seen = {}", "me.seen[sender] = me.now")


def obeying_refusals(batch, next_index="index"):
    """The next index falls with each refusal, but rises only together with the match index."""
    return edited(
        TEXTBOOK,
        *("BATCH = 1000", f"BATCH = {batch}"),
        *(" and me.match_index[peer] < index < me.next_index[peer]", ""),
        *("me.next_index[peer] = index\n", f"me.next_index[peer] = {next_index}\n"),
    )


def obeying_all_replies(batch):
    return edited(obeying_refusals(batch), "success and index > me.match_index[peer]", "success")


OBEYS_WITH_SNAPSHOTS = edited(
    WITH_SNAPSHOTS,
    *("BATCH = 10_000", "BATCH = 8"),
    *(" and max(index, me.match_index[follower] + 1) < me.next_index[follower]", ""),
    *("max(index, me.match_index[follower] + 1)", "index"),
)
SENDS_SNAPSHOT = '"snapshot", me.snapshot)\n'
STALLING = {
    "a window of 128": with_window(128),
    "128 unanswered heartbeats in a row": edited(
        with_window(128, "0 if me.open[follower] < 128 else 128"),
        *ONLY_ON_TIMER,
        "HEARTBEAT_MS = 50",
        "HEARTBEAT_MS = 75",
    ),
    "a window of 1,024": with_window(1024),
    "a window of 256, with CheckQuorum and pre-votes": with_check_quorum(with_window(256) + PRE_VOTE),
    "a window of 256, with long timeouts": edited(with_window(256), *SLOW),
    "batches of 8": obeying_refusals(8),
    "batches of 128, with a no-op": edited(obeying_refusals(128), *WITH_NO_OP),
    "batches of 16, back by one entry": obeying_refusals(16, "max(me.next_index[peer] - 1, 1)"),
    "batches of 8, with snapshots": OBEYS_WITH_SNAPSHOTS,
    "batches of 8, and a snapshot ends the stall": edited(
        OBEYS_WITH_SNAPSHOTS, SENDS_SNAPSHOT, f"{SENDS_SNAPSHOT}        me.next_index[server] = last_index(me) + 1\n"
    ),
}
RECOVERING = {
    "any reply empties the window": with_window(8, "0"),
    "CheckQuorum and pre-votes": with_check_quorum(with_window(128, "0") + PRE_VOTE),
    "CheckQuorum and group commit": with_group_commit(with_check_quorum(ANSWER), is_loop=True),
    "a silent follower gets a request every 5 s": edited(
        with_window(128, "0") + PRE_VOTE,
        "me.open[server] += 1\n",
        "me.open[server] += 1\n    if me.open[server] > 200 and me.open[server] % 100:\n        return\n",
    ),
    "obeys all replies, with one entry per message": obeying_all_replies(1),
    "answers each refusal with a message for each entry": edited(
        obeying_refusals(1),
        *("        me.next_index[peer] = index + 1\n", ""),
        *("        if index < len(me.log):\n            replicate(me, peer)\n", ""),
        "me.current_term, *fields))\n",
        "me.current_term, *fields))\n    me.next_index[peer] += len(entries)\n"
        "    if me.next_index[peer] <= len(me.log):\n        replicate(me, peer)\n",
    ),
    "obeys all replies, with batches of 8": obeying_all_replies(8),
}
