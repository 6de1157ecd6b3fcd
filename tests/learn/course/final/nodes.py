"""Whole nodes as students could have written them: correct ones of different designs, and typical mistakes."""

from pathlib import Path

from tests.support.programs import needs_program
from tfraft.learn.course.final import languages
from tfraft.learn.course.final.failures import NodeRun, failures_of
from tfraft.learn.course.syllabus import NODE

INSPECT = "def on_inspect(me):\n    return me.log[1:], me.commit_index\n"
ANSWER = NODE.answer.replace(INSPECT, "")
"""The solution without its shown log, so that only its answers can give a mistake away."""
TEXTBOOK = Path(__file__).with_name("node_textbook.py").read_text()
JAVASCRIPT_STARTER = languages.JAVASCRIPT.starter_for(Path("node.js"))
JAVASCRIPT = JAVASCRIPT_STARTER.partition("class Raft extends")[0] + Path(__file__).with_name("raft.js").read_text()
needs_node = needs_program("node")
WITH_CLASSES = Path(__file__).with_name("node_with_classes.py").read_text()


def failures_in(scene, program, seed=0):
    """The failures of all runs of a scene, as they are found. `seed` is for the student's random numbers."""
    for play in scene.plays:
        yield from failures_of(scene, NodeRun(scene, play, seed).played(program))


def edited(code, *changes):
    for before, after in zip(changes[::2], changes[1::2], strict=True):
        assert code.count(before) == 1, f"{before!r} is in the code {code.count(before)} times"
        code = code.replace(before, after)
    return code


NO_OP = (
    "            me.next_index = ",
    "            me.log.append((me.current_term, None))\n            save(me)\n            me.next_index = ",
    "        client, number, command = ",
    "        if not me.log[me.last_applied][1]:\n            continue\n        client, number, command = ",
)
ONE_ENTRY = ("me.log[previous + 1 :]", "me.log[previous + 1 : previous + 2]")
ONLY_ON_TIMER = (
    *("        save(me)\n        send_heartbeats(me)", "        save(me)"),
    *('reply["index"]\n        send_entries(me, follower)', 'reply["index"]'),
)
EMPTY_HEARTBEATS = (
    *("def send_entries(me, server):", "def send_entries(me, server, count=0):"),
    *("me.log[previous + 1 :]", "me.log[previous + 1 :][:count]"),
    "            commit(me, index)\n",
    "            commit(me, index)\n        if index + 1 < len(me.log):\n            send_entries(me, follower, 5)\n",
)
ASKS_BEFORE_IT_SAVES = (
    *("{me.server_id}\n    save(me)", "{me.server_id}"),
    *("log_end=log_end(me))\n", "log_end=log_end(me))\n    save(me)\n"),
)
SLOW = ("HEARTBEAT_MS = 50\nELECTION_MS = 150", "HEARTBEAT_MS = 120\nELECTION_MS = 490")

WITH_NO_OP = ("NO_OP = False", "NO_OP = True")
ONE_BY_ONE = ("BATCH = 1000", "BATCH = 1")
READ_INDEX = (*WITH_NO_OP, "READ_INDEX = False", "READ_INDEX = True")

_HELD = """
unheld_start, unheld_timer = on_start, on_timer
def on_start(me, saved):
    me.to_save, me.held = None, []
    me.set_timer("flush", 20)
    unheld_start(me, saved)
def hold(me, state):
    if not me.to_save and not IS_LOOP:
        me.set_timer("flush", 5)
    me.to_save = *state[:2], state[2][:]
def post(me, target, message):
    me.held.append((target, message)) if me.to_save else me.send(target, message)
def on_timer(me, name):
    if name != "flush":
        return unheld_timer(me, name)
    if me.to_save:
        me.save(me.to_save)
    for target, message in me.held:
        me.send(target, message)
    me.to_save, me.held = None, []
    if IS_LOOP:
        me.set_timer("flush", 20)
"""


def with_group_commit(code, is_loop=False):
    """A variant of the solution in which a save, and the sends after it, wait for a timer."""
    return code.replace("me.send(", "post(me, ").replace("me.save(", "hold(me, ") + f"{_HELD}IS_LOOP = {is_loop}\n"


LOYAL = """
plain_start, plain_timer, plain_message = on_start, on_timer, on_message
def on_start(me, saved):
    me.heard_at, me.trial = -1000, None
    plain_start(me, saved)
def on_message(me, sender, message):
    if message["type"] in ("RequestVote", "Trial") and (me.role == "leader" or me.now - me.heard_at < ELECTION_MS):
        return
    if message["type"] == "AppendEntries" and message["term"] >= me.current_term:
        me.heard_at, me.trial = me.now, None
    plain_message(me, sender, message)
"""
"""An addition to the solution: a server ignores candidates while it has a leader (§4.2.3)."""
PRE_VOTE = f"""{LOYAL}
def on_timer(me, name):
    if name != "election" or me.role == "leader":
        return plain_timer(me, name)
    me.trial = {{me.server_id}}
    restart_election_timer(me)
    for server in me.others:
        send(me, server, "Trial", log_end=log_end(me))
def on_trial(me, sender, request):
    send(me, sender, "Tried", granted=request["term"] == me.current_term and log_end(me) <= request["log_end"])
def on_tried(me, sender, reply):
    if me.trial and me.role != "leader" and reply["granted"] and reply["term"] == me.current_term:
        me.trial.add(sender)
        if is_majority(me, len(me.trial)):
            me.trial = None
            start_election(me)
HANDLERS.update(Trial=on_trial, Tried=on_tried)
"""

COUNTED_READS = """
plain_request = on_request
def on_request(me, client, number, command):
    if command[0] != "GET" or me.role != "leader" or me.log[me.commit_index][0] != me.current_term:
        return plain_request(me, client, number, command)
    me.read, me.confirmed = (client, number, command[1]), 1
    ask_followers(me)
def ask_followers(me):
    me.set_timer("read", HEARTBEAT_MS)
    for server in me.others:
        send(me, server, "Ping", read=me.read)
plain_timer = on_timer
def on_timer(me, name):
    if name != "read":
        plain_timer(me, name)
    elif me.read and me.role == "leader":
        ask_followers(me)
def on_pong(me, sender, reply):
    if me.role == "leader" and reply["term"] == me.current_term and reply["read"] == getattr(me, "read", None):
        me.confirmed += 1
        if is_majority(me, me.confirmed):
            (client, number, key), me.read = me.read, None
            me.send(client, {"number": number, "result": me.values.get(key)})
HANDLERS.update(Ping=lambda me, sender, ping: send(me, sender, "Pong", read=ping["read"]), Pong=on_pong)
"""
HASTY_FOLLOWER = """
plain_request, plain_commit = on_request, commit
def on_request(me, client, number, command):
    if command[0] == "GET" and me.role == "follower" and me.voted_for not in (None, me.server_id):
        send(me, me.voted_for, "Read", read=(client, number, command))
    plain_request(me, client, number, command)
def on_read(me, follower, request):
    if me.role == "leader":
        plain_request(me, "c20", 0, ("GET", "x"))
        me.reads = [*getattr(me, "reads", []), (len(me.log) - 1, follower, request["read"])]
def commit(me, index):
    me.sessions.setdefault("c20", (0, None))
    plain_commit(me, index)
    while getattr(me, "reads", None) and me.reads[0][0] <= me.commit_index:
        _, follower, read = me.reads.pop(0)
        send(me, follower, "GoAhead", read=read)
def on_go_ahead(me, leader, reply):
    client, number, command = reply["read"]
    me.send(client, {"number": number, "result": me.values.get(command[1])})
HANDLERS.update(Read=on_read, GoAhead=on_go_ahead)
"""

CORRECT = {
    "loyal followers": ANSWER + LOYAL,
    "loyal followers and pre-votes": ANSWER + PRE_VOTE,
    "group commit": with_group_commit(ANSWER),
    "group commit with a timer that always runs": with_group_commit(ANSWER, is_loop=True),
    "the solution": NODE.answer,
    "textbook": TEXTBOOK,
    "textbook with one entry per message": edited(TEXTBOOK, *ONE_BY_ONE),
    "textbook with a no-op and one entry per message": edited(TEXTBOOK, *WITH_NO_OP, *ONE_BY_ONE),
    "textbook with read index": edited(TEXTBOOK, *READ_INDEX),
    "requests are ignored until the no-op is committed": edited(
        TEXTBOOK, *WITH_NO_OP, 'if me.role != "leader":', 'if me.role != "leader" or not has_committed(me):'
    )
    + "def has_committed(me): return term_at(me, me.commit_index) == me.current_term\n",
    "a no-op in each term": edited(ANSWER, *NO_OP),
    "heartbeats without entries": edited(ANSWER, *EMPTY_HEARTBEATS),
    "long timeouts": edited(ANSWER, *SLOW),
    "short timeouts": edited(ANSWER, SLOW[0], "HEARTBEAT_MS = 20\nELECTION_MS = 60"),
    "one entry with each heartbeat": edited(ANSWER, *ONE_ENTRY, *ONLY_ON_TIMER, *NO_OP),
    "slow in every way": edited(ANSWER, *SLOW, *ONLY_ON_TIMER, "index=min(index, len(me.log))", "index=index"),
    "each higher term restarts the timer": edited(
        ANSWER, '        if me.role == "leader":\n            restart_election', "        restart_election"
    ),
    "indexes as in Figure 2, which may go back": edited(
        ANSWER,
        *('max(me.match_index[follower], reply["index"])', 'reply["index"]'),
        *("max(me.commit_index, index)", "index"),
        *('me.match_index[follower] < reply["index"] < me.next_index[follower]', "me.next_index[follower] > 1"),
        *('me.next_index[follower] = reply["index"]', "me.next_index[follower] -= 1"),
    ),
    "the leader and the candidate send before they save": edited(
        ANSWER,
        *("        save(me)\n        send_heartbeats(me)", "        send_heartbeats(me)\n        save(me)"),
        *ASKS_BEFORE_IT_SAVES,
    ),
    "followers forward requests": edited(
        ANSWER,
        "        send_heartbeats(me)\n\n\ndef save",
        "        send_heartbeats(me)\n    elif me.voted_for not in (None, me.server_id):\n"
        '        send(me, me.voted_for, "Forward", request=(client, number, command))\n\n\ndef save',
        "HANDLERS = {",
        'HANDLERS = {\n    "Forward": lambda me, _, sent: me.role == "leader" and on_request(me, *sent["request"]),',
    ),
    "the state in global variables": ANSWER.replace("me.values", "VALUES").replace("    VALUES = {}\n", "")
    + "VALUES = {}\n",
    "classes, ticks, pre-vote and read index": WITH_CLASSES,
}

FIGURE_8 = (" and me.log[index][0] == me.current_term", "")
APPEND = """\
        if index == len(me.log) or me.log[index][0] != entry[0]:
            me.log[index:] = [entry]
"""
VOTE = """\
        me.voted_for = candidate
        save(me)
        restart_election_timer(me)
"""
CONFIRM = '    send(me, leader, "Appended", success=True, index=index)\n'
SAVE_ENTRIES = "    save(me)\n    commit(me, min"
READ = '    if me.role == "leader":\n        me.log.append'
LOCAL_READ = """\
    if command[0] == "GET" and {}:
        me.send(client, {{"number": number, "result": me.values.get(command[1])}})
    elif me.role == "leader":
        me.log.append"""
UP_TO_DATE = 'request["log_end"] >= log_end(me)'

PROGRESS_MISTAKES = {
    "election timeouts are not random": ("random.uniform(ELECTION_MS, 2 * ELECTION_MS)", "ELECTION_MS"),
    "heartbeats do not restart the timer": ('"follower"\n    restart_election_timer(me)\n', '"follower"\n'),
    "heartbeats cancel the timer": (
        '"follower"\n    restart_election_timer(me)\n',
        '"follower"\n    me.cancel_timer("election")\n',
    ),
    "only one heartbeat": ('    me.set_timer("heartbeat", HEARTBEAT_MS)\n', ""),
    "heartbeats are too rare": ('"heartbeat", HEARTBEAT_MS', '"heartbeat", 2 * ELECTION_MS'),
    "a leader times out": ('    elif me.role != "leader":\n        start', "    else:\n        start"),
    "a candidate has no timer": ("    restart_election_timer(me)\n    for server", "    for server"),
    "a deposed leader has no timer": ('        if me.role == "leader":\n            restart_election_timer(me)\n', ""),
    "a refused candidate restarts the timer": (
        "    if granted:\n",
        "    restart_election_timer(me)\n    if granted:\n",
    ),
    "an old leader restarts the timer": (
        '    index = request["previous"]\n',
        '    index = request["previous"]\n    restart_election_timer(me)\n',
    ),
    "no timer after a restart": ("{}\n    restart_election_timer(me)", "{}\n    saved or restart_election_timer(me)"),
    "every message restarts the timer": ("    HANDLERS[", "    restart_election_timer(me)\n    HANDLERS["),
    "a vote lasts for ever": ("me.voted_for = None\n        save(me)", "save(me)"),
    "next_index never goes back": (
        'me.next_index[follower] = reply["index"]\n        send_entries(me, follower)',
        "pass",
    ),
    "the previous term is the current one": ("previous_term=term", "previous_term=me.current_term if previous else 0"),
    "the previous term is that of the last entry": ("previous_term=term", "previous_term=me.log[-1][0]"),
    "a vote needs a later term and a longer log": (
        UP_TO_DATE,
        'all(theirs >= ours for theirs, ours in zip(request["log_end"], log_end(me)))',
    ),
    "a commit needs all servers": ("is_majority(me, copies)", "copies == len(me.servers)"),
    "a repeated request gets no answer": (
        '        if me.role == "leader":\n            number, result',
        '        else:\n            continue\n        if me.role == "leader":\n            number, result',
    ),
    "every reply causes a request": (
        "            commit(me, index)\n",
        "            commit(me, index)\n        send_heartbeats(me)\n",
    ),
}
SAFETY_MISTAKES = {
    "entries begin one too early": ("me.log[previous + 1 :]", "me.log[max(previous, 1) :]"),
    "the previous term is not checked": (' or me.log[index][0] != request["previous_term"]', ""),
    "heartbeats are not checked": (
        'me.log[index][0] != request["previous_term"]',
        '(request["entries"] and me.log[index][0] != request["previous_term"])',
    ),
    "conflicts are not deleted": (" or me.log[index][0] != entry[0]", ""),
    "entries are always deleted": (APPEND, "        me.log[index:] = [entry]\n"),
    "the log is cut after the request": (SAVE_ENTRIES, f"    del me.log[index + 1 :]\n{SAVE_ENTRIES}"),
    "a follower confirms its whole log": ("success=True, index=index", "success=True, index=len(me.log) - 1"),
    "a reply confirms the leader's whole log": ('max(me.match_index[follower], reply["index"])', "len(me.log) - 1"),
    "replies of old terms count": (' or reply["term"] != me.current_term:\n        return', ":\n        return"),
    "match_index is kept from an earlier term": (
        "dict.fromkeys(me.others, 0)",
        'getattr(me, "match_index", dict.fromkeys(me.others, 0))',
    ),
    "votes of old terms count": (' and reply["term"] == me.current_term and', " and"),
    "a vote counts twice": ("me.votes.add(voter)", "me.votes.add(len(me.votes))"),
    "votes are kept from an earlier term": (
        "me.votes = {me.server_id}",
        'me.votes = getattr(me, "votes", {me.server_id})',
    ),
    "half of the servers are a majority": ("2 * count > len", "2 * count >= len"),
    "two votes in a term": (" and me.voted_for in (None, candidate)", ""),
    "a heartbeat resets the vote": (
        '    me.role = "follower"\n    restart',
        '    me.role, me.voted_for = "follower", None\n    restart',
    ),
    "logs are not compared": (f" and {UP_TO_DATE}", ""),
    "only lengths are compared": (UP_TO_DATE, 'request["log_end"][1] >= log_end(me)[1]'),
    "only terms are compared": (UP_TO_DATE, 'request["log_end"][0] >= log_end(me)[0]'),
    "an old leader is followed": (
        'if request["term"] < me.current_term:',
        "if False:",
        'reply["term"] != me.current_term:',
        'reply["term"] < me.current_term:',
    ),
    "a vote is not saved": (VOTE, VOTE.replace("        save(me)\n", "")),
    "a vote is saved after it is sent": (
        VOTE,
        VOTE.replace("        save(me)\n", ""),
        "granted=granted)\n",
        "granted=granted)\n    save(me)\n",
    ),
    "a vote is saved only with a new term": (
        *(VOTE, VOTE.replace("        save(me)\n", "")),
        *('    if message["term"] > me.current_term:', '    if is_new := message["term"] > me.current_term:'),
        *("me.voted_for = None\n        save(me)", "me.voted_for = None"),
        "    HANDLERS[",
        '    if is_new and message["type"] == "RequestVote" and message["log_end"] >= log_end(me):\n'
        "        me.voted_for = sender\n    if is_new:\n        save(me)\n    HANDLERS[",
    ),
    "the vote is not restored": ("    me.others = [", "    me.voted_for = None\n    me.others = ["),
    "the term is not restored": ("    me.others = [", "    me.current_term = me.log[-1][0]\n    me.others = ["),
    "a follower does not save entries": (SAVE_ENTRIES, "    commit(me, min"),
    "a follower saves after its reply": (SAVE_ENTRIES, "    commit(me, min", CONFIRM, f"{CONFIRM}    save(me)\n"),
    "the leader does not save entries": (
        "        save(me)\n        send_heartbeats(me)",
        "        send_heartbeats(me)",
    ),
    "entries of old terms are committed by counting": FIGURE_8,
    "the same with a no-op and small messages": (*FIGURE_8, *NO_OP, *ONE_ENTRY),
    "the leader commits at once": (
        "        save(me)\n        send_heartbeats(me)",
        "        save(me)\n        commit(me, len(me.log) - 1)\n        send_heartbeats(me)",
    ),
    "a follower commits all it has": ('min(request["commit"], index)', "index"),
    "a follower commits entries that the leader has not checked": (
        *EMPTY_HEARTBEATS,
        *('min(request["commit"], index)', 'min(request["commit"], len(me.log) - 1)'),
    ),
    "a follower counts votes": ('me.role == "candidate" and reply', "reply"),
    "the leader reads without the log": (READ, LOCAL_READ.format('me.role == "leader"')),
    "followers read without the log": (READ, LOCAL_READ.format('me.role == "follower"')),
    "a repeated request is executed again": ("if number > me.sessions.get(client, (0, None))[0]:", "if True:"),
    "an older request is executed again": ("if number > me.sessions", "if number != me.sessions"),
}

IS_NEW = "if number > me.sessions.get(client, (0, None))[0]:"
REMEMBER = "me.sessions[client] = number, execute(me, *command)"
RECALL = "number, result = me.sessions[client]"


def remembered_under(key):
    """The changes with which the solution recognises a request by this expression."""
    return (
        *(IS_NEW, f"if (key := {key}) not in me.sessions:"),
        *(REMEMBER, "me.sessions[key] = execute(me, *command)"),
        *(RECALL, "result = me.sessions[key]"),
    )


SAFETY_MISTAKES["a vote is saved only with a new term, before a no-op"] = (
    *SAFETY_MISTAKES["a vote is saved only with a new term"],
    *NO_OP,
)

GROWN = ("    is_changed = False\n", "    before = len(me.log)\n", "    if is_changed:", "    if len(me.log) > before:")
WHOLE_LOG = ("True, last_index, beat", "True, len(me.log), beat")
OTHER_LENGTH = (*GROWN[:3], "    if len(me.log) != before:")
NOT_SHRUNK = ("    is_changed = False\n", "    is_changed, before = False, len(me.log)\n")
NOT_SHRUNK += ("    if is_changed:", "    if is_changed and len(me.log) >= before:")
WHOLE_COMMIT = ("min(leader_commit, last_index)", "min(leader_commit, len(me.log))")
KNOWN_AT_ONCE = (
    "    if READ_INDEX and",
    "    known, result = me.sessions.get(client, (0, None))\n    if number <= known:\n"
    '        return me.send(client, {"number": known, "result": result})\n    if READ_INDEX and',
)
BY_INDEX = (
    *("me.pending[client] = number", "me.pending[len(me.log)] = client, number"),
    "        if me.pending.get(client) == number:\n            del me.pending[client]\n",
    "        if me.commit_index in me.pending:\n            result = me.sessions[client][1]\n"
    "            client, number = me.pending.pop(me.commit_index)\n",
    *('"result": me.sessions[client][1]}', '"result": result}'),
)
TEXTBOOK_MISTAKES = {
    "a follower saves only when the length of its log has changed": OTHER_LENGTH,
    "the same length with a no-op": (*OTHER_LENGTH, *WITH_NO_OP),
    "a follower does not save a log that has shrunk": NOT_SHRUNK,
    "the same shrinking with a no-op": (*NOT_SHRUNK, *WITH_NO_OP),
    "a client gets the result of whatever has its index": BY_INDEX,
    "a follower saves only when its log has grown": GROWN,
    "the same with one entry per message": (*GROWN, *ONE_BY_ONE),
    "the same with a no-op": (*GROWN, *WITH_NO_OP),
    "a follower acknowledges its whole log": WHOLE_LOG,
    "the same with a no-op and one entry per message": (*WHOLE_LOG, *WITH_NO_OP, *ONE_BY_ONE),
    "a follower commits its whole log, and gets 8 entries at a time": (*WHOLE_COMMIT, "BATCH = 1000", "BATCH = 8"),
    "the same with 100 entries at a time": (*WHOLE_COMMIT, "BATCH = 1000", "BATCH = 100", *WITH_NO_OP),
    "entries of old terms are counted, with 100 at a time": (
        *(" and term_at(me, index) == me.current_term", "", "BATCH = 1000", "BATCH = 100"),
        *WITH_NO_OP,
    ),
    "a candidate forgets its own vote when it gets another": (
        *WITH_NO_OP,
        *("    me.votes.add(voter)", "    me.voted_for = None\n    me.votes.add(voter)"),
    ),
    "a follower forgets its vote when it accepts entries": (
        *(*WITH_NO_OP, *ONE_BY_ONE),
        *("    last_index = prev_index + len", "    me.voted_for = None\n    last_index = prev_index + len"),
    ),
    "the no-op is not saved": (*WITH_NO_OP, *ONE_BY_ONE, "0, None))\n            persist(me)", "0, None))"),
    "an entry of a later term is no conflict": (*WITH_NO_OP, *ONE_BY_ONE, "index) != entry[0]", "index) < entry[0]"),
    "the next entry is compared": (*WITH_NO_OP, *ONE_BY_ONE, "index) != entry[0]", "index + 1) != entry[0]"),
    "the leader checks the term of its last entry": (
        "term_at(me, index) == me.current_term",
        "me.log[-1][0] == me.current_term",
    ),
    "a candidate does not save its own vote": ("{me.server_id}\n    persist(me)", "{me.server_id}"),
    "a request resets the vote": ("command):\n    if me.role", "command):\n    me.voted_for = None\n    if me.role"),
    "a leader forgets its own vote": ("def broadcast(me):\n", "def broadcast(me):\n    me.voted_for = None\n"),
    "a read counts an earlier heartbeat": (*READ_INDEX, "heard > since", "heard >= since"),
    "a new leader reads before it has committed": (
        *READ_INDEX,
        " and term_at(me, me.commit_index) == me.current_term",
        "",
    ),
    "a read counts the refusal of a heartbeat of an old term": (
        *(*READ_INDEX, '("NewerTerm", me.current_term)', '("Appended", me.current_term, False, 0, fields[-1])'),
        *('kind in ("RequestVote", "AppendEntries")', 'kind == "AppendEntries"'),
        *("me.round, me.rounds, me.reads = 0, ", "me.rounds, me.reads = "),
        *("    me.pending = {}\n", "    me.pending, me.round = {}, 0\n"),
    ),
    "a SET is executed again unless the leader knows it": (
        *KNOWN_AT_ONCE,
        *("if client not in me.sessions or", 'if command[0] == "SET" or client not in me.sessions or'),
    ),
    "the number of the last executed request can go back": (
        *KNOWN_AT_ONCE,
        "        if me.pending.get",
        "        me.sessions[client] = number, me.sessions[client][1]\n        if me.pending.get",
    ),
    "only APPEND is executed once": (
        "if client not in me.sessions or",
        'if command[0] != "APPEND" or client not in me.sessions or',
    ),
}
MISTAKES = {name: edited(ANSWER, *changes) for name, changes in (PROGRESS_MISTAKES | SAFETY_MISTAKES).items()}
MISTAKES |= {name: edited(TEXTBOOK, *changes) for name, changes in TEXTBOOK_MISTAKES.items()}
CLIENT_MISTAKES = {
    "a write is recognised by its command": (
        edited(ANSWER, *remembered_under('(client, command, command[0] == "GET" and number)')),
        "Is a request recognised by its client and its number alone?",
    ),
    "a request is recognised by its client and number in one string": (
        edited(ANSWER, *remembered_under('f"{client}{number}"')),
        "Can a new request be taken for one that was executed before?",
    ),
    "APPEND takes each text for one letter": (
        edited(ANSWER, "return len(me.values[key])", "return len(me.values[key]) - len(text) + 1"),
        "APPEND the new length",
    ),
    "a read counts replies instead of servers": (ANSWER + COUNTED_READS, "a majority of different servers"),
    "a follower reads without waiting for the leader's index": (
        ANSWER + HASTY_FOLLOWER,
        "until it has applied the leader's commit index",
    ),
}
"""Mistakes that only one run shows, with a part of their advice."""

_SYMPTOMS = {
    "the leader does not stay": ("heartbeats do not", "only one heartbeat", "too rare", "a leader times out"),
    "no leader": ("timer", "not random", "lasts for ever", "a vote needs"),
    "no answer": ("never goes back", "the previous term is t", "needs all servers", "gets no answer"),
    "messages multiply": ("every reply causes",),
    "two leaders in one term": ("vote", "half of the servers", "term is not restored"),
    "stale read": ("read",),
    "executed twice": ("executed", "one too early"),
}


def symptom_of(mistake):
    """The harm that a mistake does. Unless its name says otherwise, it loses a write."""
    found = (symptom for symptom, words in _SYMPTOMS.items() if any(word in mistake for word in words))
    return next(found, "confirmed write lost")
