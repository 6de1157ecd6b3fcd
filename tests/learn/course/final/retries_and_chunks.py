"""Mistakes with repeated requests and with snapshots in chunks, each in several designs."""

from pathlib import Path

from tests.learn.course.final.crossed import code_of
from tests.learn.course.final.nodes import ANSWER, NO_OP, PRE_VOTE, READ_INDEX, TEXTBOOK, edited

WITH_SNAPSHOTS = Path(__file__).with_name("node_with_snapshots.py").read_text()
SEPARATE_SAVES = Path(__file__).with_name("node_with_separate_saves.py").read_text()


def with_shortcut(code, shortcut):
    """The node with statements that run before its `on_request`."""
    return f"""{code}
FIRST_INDEX = {{}}
usual_request = on_request
def on_request(me, client, number, command):
    {shortcut}
    usual_request(me, client, number, command)
"""


def trusting_the_index(code, next_index, role="leader"):
    """The node says OK to a repeated SET once the index of its first copy is committed."""
    shortcut = f"""index = FIRST_INDEX.get((client, number))
    if me.role == "{role}" and command[0] == "SET" and index and index <= me.commit_index:
        return me.send(client, {{"number": number, "result": "OK"}})
    if me.role == "leader":
        FIRST_INDEX.setdefault((client, number), {next_index})"""
    return with_shortcut(code, shortcut)


def ignoring_copies(code, condition):
    """The node ignores a request that is in its log and not committed."""
    return with_shortcut(code, f"if {condition}: return")


IS_IN_LOG = "any(entry[1] == (client, number, command) for entry in me.log[me.commit_index + 1 :])"
REPLACED_REQUESTS = {
    "solution": trusting_the_index(ANSWER, "len(me.log)"),
    "pre-votes": trusting_the_index(ANSWER + PRE_VOTE, "len(me.log)"),
    "read index": trusting_the_index(edited(TEXTBOOK, *READ_INDEX), "len(me.log) + 1"),
    "separate saves": trusting_the_index(SEPARATE_SAVES, "last_log_index(me) + 1"),
    "as a follower": trusting_the_index(ANSWER, "len(me.log)", role="follower"),
}
IGNORED_REQUESTS = {
    "solution": ignoring_copies(ANSWER, IS_IN_LOG),
    "known results at once": edited(code_of({"APPENDS_COPIES": False}), "log_end(me)[0] == me.current_term and ", ""),
    "only writes": ignoring_copies(ANSWER, f'command[0] != "GET" and {IS_IN_LOG}'),
    "only SET": ignoring_copies(ANSWER, f'command[0] == "SET" and {IS_IN_LOG}'),
    "only GET": ignoring_copies(ANSWER, f'command[0] == "GET" and {IS_IN_LOG}'),
    "only at the first server": ignoring_copies(
        TEXTBOOK, "me.pending.get(client) == number and any(entry[1:3] == (client, number) for entry in me.log)"
    ),
}
IGNORES_COPIES_AFTER_A_NO_OP = ignoring_copies(edited(ANSWER, *NO_OP), IS_IN_LOG)


def omitting_sessions(code, sessions, condition):
    """The node copies `sessions` without those whose last `result` meets the condition."""
    kept = f"{{client: (number, result) for client, (number, result) in {sessions}.items() if not ({condition})}}"
    return edited(code, f"dict({sessions})", kept)


IS_READ = 'result != "OK" and not isinstance(result, int)'
OMITTED_SESSIONS = {
    "a read": omitting_sessions(WITH_SNAPSHOTS, "me.sessions", IS_READ),
    "a read, with separate saves": omitting_sessions(SEPARATE_SAVES, "me.sessions", IS_READ),
    "a read, at an install": omitting_sessions(WITH_SNAPSHOTS, "sessions", IS_READ),
    "a read, at a restart": omitting_sessions(WITH_SNAPSHOTS, "me.snapshot[3]", IS_READ),
    "a read of a missing key": omitting_sessions(WITH_SNAPSHOTS, "me.sessions", "result is None"),
}

_CHUNKED = edited(
    WITH_SNAPSHOTS,
    *('send(me, server, "snapshot", me.snapshot)', "send_chunks(me, server)"),
    *("    me.others = [", "    me.offsets, me.chunks, me.receiving = {}, {}, None\n    me.others = ["),
)
_CHUNKED += """
KEYS_PER_CHUNK = 3
def chunks_of(me):
    items = sorted(me.snapshot[2].items())
    return [items[start : start + KEYS_PER_CHUNK] for start in range(0, len(items) or 1, KEYS_PER_CHUNK)]
def send_chunk(me, server, chunks, offset):
    end, term, _, sessions = me.snapshot
    send(me, server, "snapshot", end, term, sessions, offset, len(chunks), chunks[offset])
def install(me, leader, end, term, sessions):
    values = dict(item for chunk in me.chunks.values() for item in chunk)
    me.chunks = {}
    on_snapshot(me, leader, (end, term, values, sessions))
def on_chunk(me, leader, end, term, sessions, offset, count, chunk):
    if end <= me.applied:
        return send(me, leader, "confirmed", end)
    if me.receiving != end:
        me.receiving, me.chunks = end, {}
    store_chunk(me, leader, end, offset, chunk)
    if len(me.chunks) >= count:
        install(me, leader, end, term, sessions)
HANDLERS.update(snapshot=on_chunk)
"""
CHUNK_BY_CHUNK = f"""{_CHUNKED}
def send_chunks(me, server):
    chunks = chunks_of(me)
    send_chunk(me, server, chunks, me.offsets.get((server, me.snapshot[0]), 0) % len(chunks))
def store_chunk(me, leader, end, offset, chunk):
    if offset == len(me.chunks):
        me.chunks[offset] = chunk
    send(me, leader, "stored", end, len(me.chunks))
def on_stored(me, follower, end, offset):
    is_progress = offset > me.offsets.get((follower, end), 0)
    me.offsets[follower, end] = offset
    if me.role == "leader" and is_progress:
        replicate(me, follower)
HANDLERS.update(stored=on_stored)
"""
ALL_CHUNKS_AT_ONCE = f"""{_CHUNKED}
def send_chunks(me, server):
    chunks = chunks_of(me)
    for offset in range(len(chunks)):
        send_chunk(me, server, chunks, offset)
def store_chunk(me, leader, end, offset, chunk):
    me.chunks[offset] = chunk
"""
IS_OTHER = "me.receiving != end"
JOINED_CHUNKS = {
    "only the offset is checked": edited(CHUNK_BY_CHUNK, IS_OTHER, "False"),
    "the leader keeps its offset": edited(
        CHUNK_BY_CHUNK,
        *(IS_OTHER, f"offset == 0 and {IS_OTHER}"),
        *("(server, me.snapshot[0])", "server", "(follower, end)", "follower", "[follower, end]", "[follower]"),
    ),
    "only the first chunk is checked": edited(CHUNK_BY_CHUNK, IS_OTHER, f"offset == 0 and {IS_OTHER}"),
    "chunks are collected by their offset": edited(ALL_CHUNKS_AT_ONCE, IS_OTHER, "False"),
    "the first chunk empties the buffer": edited(ALL_CHUNKS_AT_ONCE, IS_OTHER, "offset == 0"),
    "chunks are accepted in order": edited(
        ALL_CHUNKS_AT_ONCE,
        *(IS_OTHER, "offset == 0"),
        *("    me.chunks[offset] =", "    if offset == len(me.chunks):\n        me.chunks[offset] ="),
    ),
    "late chunks are accepted one by one": edited(CHUNK_BY_CHUNK, IS_OTHER, "(me.receiving or 0) < end"),
    "chunks of an older snapshot are accepted": edited(ALL_CHUNKS_AT_ONCE, IS_OTHER, "(me.receiving or 0) < end"),
}
