"""Mistakes that show only when something is delayed for long, each in several variants."""

from tests.learn.course.final.nodes import ANSWER, TEXTBOOK, UP_TO_DATE, edited, remembered_under
from tests.learn.course.final.retries_and_chunks import (
    CHUNK_BY_CHUNK,
    IS_IN_LOG,
    WITH_SNAPSHOTS,
    ignoring_copies,
    omitting_sessions,
    with_shortcut,
)


def extended(code, start, message="pass"):
    """The node with a statement that runs before its `on_start`, and one before its `on_message`."""
    return f"""{code}
usual_start, usual_message = on_start, on_message
def on_start(me, saved):
    {start}
    usual_start(me, saved)
def on_message(me, sender, message):
    {message}
    usual_message(me, sender, message)
"""


def counting_heard_servers(code, ms):
    """`heard` is the number of servers with a recent message. A follower takes its leader's word for all others."""
    code += f"def heard(me): return 1 + sum(me.now - me.heard_at[name] < {ms} for name in me.others)\n"
    senders = 'me.servers if message["type"] in ("AppendEntries", "Vote") else [sender]'
    return extended(
        code, "me.heard_at = dict.fromkeys(me.servers, me.now)", f"me.heard_at |= dict.fromkeys({senders}, me.now)"
    )


def committing_with_heard_servers(ms):
    return counting_heard_servers(edited(ANSWER, "is_majority(me, copies)", "2 * copies > heard(me)"), ms)


OWN_VOTE = 'on_vote(me, me.server_id, {"term": me.current_term, "granted": True})'
SHRINKING_MAJORITIES = {
    "heard within 3 s": committing_with_heard_servers(3_000),
    "heard within 4 minutes": committing_with_heard_servers(240_000),
    "400 missed heartbeats": edited(
        ANSWER,
        *("is_majority(me, copies)", "2 * copies > 1 + sum(missed < 400 for missed in me.missed.values())"),
        *("        send_entries(me, server)\n", "        me.missed[server] += 1\n        send_entries(me, server)\n"),
        *("me.match_index = ", "me.missed = dict.fromkeys(me.others, 0); me.match_index = "),
        *('    if reply["success"]:', '    me.missed[follower] = 0\n    if reply["success"]:'),
    ),
    "votes of servers heard within a minute": counting_heard_servers(
        edited(
            ANSWER,
            *("is_majority(me, len(me.votes))", "2 * len(me.votes) > heard(me)"),
            *("log_end=log_end(me))\n", f"log_end=log_end(me))\n    {OWN_VOTE}\n"),
        ),
        60_000,
    ),
}


RELAXED_VOTES = {
    "a vote expires": edited(
        ANSWER,
        *("me.voted_for in (None, candidate)", "(me.voted_for in (None, candidate) or me.now > me.voted_at + 10_000)"),
        *("me.voted_for = candidate", "me.voted_for, me.voted_at = candidate, me.now"),
        *("me.voted_for = me.server_id", "me.voted_for, me.voted_at = me.server_id, me.now"),
        *("    me.values = {}", "    me.values, me.voted_at = {}, float('inf')"),
    ),
    "any log will do after 20 elections": edited(
        ANSWER,
        *(UP_TO_DATE, f"({UP_TO_DATE} or me.failed > 20)"),
        *('me.role = "candidate"', 'me.role, me.failed = "candidate", me.failed + 1'),
        *('    me.role = "follower"\n    restart', '    me.role, me.failed = "follower", 0\n    restart'),
        *('me.role = "leader"', 'me.role, me.failed = "leader", 0'),
        *("    me.values = {}", "    me.values, me.failed = {}, 0"),
    ),
}


def remembering_the_last(count):
    recall = '        if me.role == "leader":\n            result'
    forget = f"        if len(me.sessions) > {count}:\n            del me.sessions[next(iter(me.sessions))]\n"
    return edited(ANSWER, *remembered_under("(client, number)"), recall, forget + recall)


IS_NEW = "    if number > me.sessions.get"


def with_last_use(code, clock):
    """`me.used` has the value of `clock` at the last request of each client."""
    return extended(edited(code, IS_NEW, f"    me.used[client] = {clock}\n{IS_NEW}"), "me.used = {}")


def is_idle(clock, limit):
    return f"{clock} - me.used.get(client, {clock}) > {limit}"


def expiring_sessions(clock, limit):
    expiry = f"    if {is_idle(clock, limit)}:\n        me.sessions.pop(client, None)\n"
    return with_last_use(edited(WITH_SNAPSHOTS, IS_NEW, expiry + IS_NEW), clock)


def snapshots_without_idle_sessions(clock, limit):
    return with_last_use(omitting_sessions(WITH_SNAPSHOTS, "me.sessions", is_idle(clock, limit)), clock)


FORGOTTEN_REQUESTS = {
    "the last 100 requests": remembering_the_last(100),
    "the last 1,000 requests": remembering_the_last(1_000),
    "the last 64 requests of each client": edited(
        ANSWER,
        *remembered_under("(client, number)"),
        *("        if (key := ", "        me.sessions.pop((client, number - 64), None)\n        if (key := "),
    ),
    "sessions expire after 2 minutes": expiring_sessions("me.now", 120_000),
    "sessions expire after 256 entries": expiring_sessions("me.applied", 256),
    "snapshots omit sessions after a minute": snapshots_without_idle_sessions("me.now", 60_000),
    "snapshots omit sessions after 100 entries": snapshots_without_idle_sessions("me.applied", 100),
}


def backing_off(timeout):
    """The election timeout depends on `me.failed`, the number of elections since the server has last had a leader."""
    code = edited(
        TEXTBOOK,
        *("random.randint(200, 400)", timeout),
        *('    me.role = "candidate"\n', '    me.role = "candidate"\n    me.failed += 1\n'),
        *('    me.role = "follower"\n    reset', '    me.role = "follower"\n    me.failed = 0\n    reset'),
        *('        me.role = "leader"\n', '        me.role = "leader"\n        me.failed = 0\n'),
    )
    return extended(code, "me.failed = 0")


GROWING_TIMEOUTS = {
    "doubles": backing_off("random.randint(200, 400) * 2 ** max(me.failed - 1, 0)"),
    "grows by half": backing_off("random.randint(200, 400) * 1.5 ** me.failed"),
    "doubles up to a minute": backing_off("min(200 * 2 ** me.failed, 60_000) * random.uniform(1, 1.3)"),
    "its random part doubles": backing_off("200 + random.uniform(0, 200 * 2 ** me.failed)"),
}
LIMITED_BACKOFF = backing_off("random.randint(200, 400) * min(2 ** max(me.failed - 3, 0), 2)")


def without_index_in_the_reply(code, index):
    """The reply to a snapshot has no index, so the leader takes `index` to be confirmed."""
    code = edited(code, 'send(me, leader, "confirmed", end)', 'send(me, leader, "installed")')
    return f'{code}HANDLERS["installed"] = lambda me, follower: on_confirmed(me, follower, {index})\n'


SEND_SNAPSHOT = '        send(me, server, "snapshot"'
IS_OLD_REPLY = '    if me.role != "leader" or index <= me.match_index[follower]:'
MISTAKEN_REPLIES = {
    "the current snapshot": without_index_in_the_reply(WITH_SNAPSHOTS, "me.snapshot[0]"),
    "the last snapshot that was sent": without_index_in_the_reply(
        extended(
            edited(WITH_SNAPSHOTS, SEND_SNAPSHOT, f"        me.sent[server] = me.snapshot[0]\n{SEND_SNAPSHOT}"),
            "me.sent = {}",
        ),
        "me.sent.get(follower, 0)",
    ),
    "any reply confirms a snapshot": edited(
        WITH_SNAPSHOTS,
        IS_OLD_REPLY,
        f'    if me.role == "leader" and me.next_index[follower] <= me.base:\n        index = me.base\n{IS_OLD_REPLY}',
    ),
    "a chunk of the current snapshot": edited(
        CHUNK_BY_CHUNK,
        *("    is_progress = ", "    end = me.snapshot[0]\n    is_progress = "),
        *("me.offsets[follower, end] = offset", "if is_progress: me.offsets[follower, end] = offset"),
        "me.offsets.get((server, me.snapshot[0]), 0) % len(chunks)",
        "min(me.offsets.get((server, me.snapshot[0]), 0), len(chunks) - 1)",
    ),
}


def trusting_the_index_if(code, next_index, condition):
    """The leader says OK to a repeated SET if the `index` of its first copy meets the condition."""
    shortcut = f"""index = FIRST_INDEX.get((client, number))
    if me.role == "leader" and command[0] == "SET" and index and {condition}:
        return me.send(client, {{"number": number, "result": "OK"}})
    if me.role == "leader":
        FIRST_INDEX.setdefault((client, number), {next_index})"""
    return with_shortcut(code, shortcut)


ALL_HAVE_THE_LOG = 'me.role == "leader" and min(me.match_index.values()) == len(me.log) - 1'
TRUSTED_INDEXES = {
    "in the snapshot": trusting_the_index_if(WITH_SNAPSHOTS, "last_index(me) + 1", "index <= me.base"),
    "at rest": trusting_the_index_if(ANSWER, "len(me.log)", f"{ALL_HAVE_THE_LOG} and index <= me.commit_index"),
    "long committed": trusting_the_index_if(ANSWER, "len(me.log)", "index + 10 <= me.commit_index"),
}
IGNORED_AT_REST = {
    "all have it": ignoring_copies(ANSWER, f"{ALL_HAVE_THE_LOG} and {IS_IN_LOG}"),
    "a majority has it": ignoring_copies(ANSWER, f"{ALL_HAVE_THE_LOG.replace('min', 'max')} and {IS_IN_LOG}"),
}
