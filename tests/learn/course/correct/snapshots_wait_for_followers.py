"""A leader discards only what all followers have, so it needs a snapshot only from its time as a follower."""


def take_snapshot(me):
    me.save_snapshot(me.commit_index, me.term_at(me.commit_index), me.state)
    needed = [index - 1 for index in me.next_index.values()]
    me.discard_through(min([me.commit_index, *needed]))


def needs_snapshot(me, server):
    return not me.next_index[server] > me.snapshot_index


def on_install_snapshot(me, request):
    if request.last_index > me.commit_index:
        me.save_snapshot(request.last_index, request.last_term, request.state)
        if me.last_log_index >= request.last_index and me.term_at(request.last_index) != request.last_term:
            me.delete_from(request.last_index)
        me.discard_through(request.last_index)
        me.commit_index, me.state = request.last_index, request.state
