"""The Python starter as a student fills it in, following only the rules that the check prints for each milestone."""

import re
from textwrap import dedent, indent

from tfraft.learn.course.syllabus import NODE

ELECTIONS = {
    "see_term": """
        if term > me.current_term:
            # step down
            me.current_term = term
            me.role = "follower"
            me.voted_for = None
            # changed""",
    "on_election_timeout": """
        me.current_term += 1
        me.role = "candidate"
        me.voted_for = me.server_id
        me.votes_granted = {me.server_id}
        # changed
        restart_election_timer(me)
        for server in me.others:
            send(me, server, "RequestVote", last_log_index=len(me.log), last_log_term=term_at(me, len(me.log)))""",
    "on_request_vote": """
        granted = request.term == me.current_term and me.voted_for in (None, sender)
        # compare logs
        if granted:
            me.voted_for = sender
            # changed
            restart_election_timer(me)
        send(me, sender, "RequestVoteReply", vote_granted=granted)""",
    "on_request_vote_reply": """
        if me.role == "candidate" and reply.term == me.current_term and reply.vote_granted:
            me.votes_granted.add(sender)
            if 2 * len(me.votes_granted) > len(me.servers):
                me.role = "leader"
                # reset indexes
                send_heartbeats(me)""",
    "send_heartbeats": """
        for server in me.others:
            send(me, server, "AppendEntries")
        me.set_timer("heartbeat", 50)""",
    "on_append_entries": """
        if request.term < me.current_term:
            send(me, sender, "AppendEntriesReply", success=False)
            return
        me.role = "follower"
        restart_election_timer(me)""",
}
REPLICATION = {
    "on_request": """
        if me.role == "leader":
            me.log.append(Entry(me.current_term, client, number, command))
            # changed
            send_heartbeats(me)""",
    "on_request_vote_reply": ELECTIONS["on_request_vote_reply"].replace(
        "# reset indexes",
        "me.next_index, me.match_index = dict.fromkeys(me.others, len(me.log) + 1), dict.fromkeys(me.others, 0)",
    ),
    "send_heartbeats": """
        for server in me.others:
            previous = me.next_index[server] - 1
            fields = {"prev_log_index": previous, "prev_log_term": term_at(me, previous)}
            send(me, server, "AppendEntries", entries=me.log[previous:], leader_commit=me.commit_index, **fields)
        me.set_timer("heartbeat", 50)""",
    "on_append_entries": ELECTIONS["on_append_entries"]
    + """
        if term_at(me, request.prev_log_index) != request.prev_log_term:
            send(me, sender, "AppendEntriesReply", success=False)
            return
        index = request.prev_log_index
        for entry in request.entries:
            index += 1
            if term_at(me, index) != entry.term:
                del me.log[index - 1 :]
                me.log.append(entry)
        # changed
        # commit
        send(me, sender, "AppendEntriesReply", success=True, match_index=index)""",
    "on_append_entries_reply": """
        if me.role != "leader" or reply.term != me.current_term:
            return
        if reply.success:
            me.match_index[sender] = max(me.match_index[sender], reply.match_index)
            me.next_index[sender] = me.match_index[sender] + 1
            # commit
        else:
            me.next_index[sender] = max(1, me.next_index[sender] - 1)""",
}
LOG = {
    "see_term": ELECTIONS["see_term"].replace("# step down", 'if me.role == "leader": restart_election_timer(me)'),
    "on_request_vote": ELECTIONS["on_request_vote"].replace(
        "# compare logs",
        "granted &= (request.last_log_term, request.last_log_index) >= (term_at(me, len(me.log)), len(me.log))",
    ),
    "on_append_entries": REPLICATION["on_append_entries"].replace(
        "# commit", "me.commit_index = max(me.commit_index, min(request.leader_commit, index)); apply_committed(me)"
    ),
    "on_append_entries_reply": REPLICATION["on_append_entries_reply"].replace("# commit", "advance_commit_index(me)"),
    "advance_commit_index": """
        for index in range(len(me.log), me.commit_index, -1):
            stored = 1 + sum(match >= index for match in me.match_index.values())
            if 2 * stored > len(me.servers) and term_at(me, index) == me.current_term:
                me.commit_index = index
                apply_committed(me)
                return""",
    "apply_committed": """
        while me.last_applied < me.commit_index:
            entry = me.log[me.last_applied]
            me.last_applied += 1
            result = execute(me, entry.command)
            if me.role == "leader":
                me.send(entry.client, {"number": entry.number, "result": result})""",
    "execute": """
        verb, key = command[:2]
        if verb == "GET":
            return me.values.get(key)
        me.values[key] = command[2] if verb == "SET" else me.values.get(key, "") + command[2]
        return "OK" if verb == "SET" else len(me.values[key])""",
}
CRASHES = {
    **{name: body.replace("# changed", "persist(me)") for name, body in (ELECTIONS | REPLICATION | LOG).items()},
    "persist": "me.save((me.current_term, me.voted_for, me.log))",
    "on_restart": "me.current_term, me.voted_for, me.log = saved",
}
CLIENTS = {
    "apply_committed": LOG["apply_committed"].replace("execute(me, entry.command)", "execute_once(me, entry)"),
    "execute_once": """
        number, result = me.sessions.get(entry.client, (0, None))
        if entry.number > number:
            result = execute(me, entry.command)
            me.sessions[entry.client] = entry.number, result
        return result""",
}


def after_milestone(number):
    """The file when this many milestones are written."""
    bodies = {}
    for stage in (ELECTIONS, REPLICATION, LOG, CRASHES, CLIENTS)[:number]:
        bodies |= stage
    code = NODE.start
    for name, body in bodies.items():
        end = re.search(rf'def {name}\(.*?""".*?"""\n', code, re.DOTALL).end()
        code = code[:end] + indent(dedent(body).strip(), "    ") + "\n" + code[end:]
    return code
