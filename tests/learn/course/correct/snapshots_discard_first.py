"""Discards before it saves."""


def take_snapshot(me):
    last, term = me.commit_index, me.term_at(me.commit_index)
    me.discard_through(last)
    me.save_snapshot(last, term, dict(me.state))


def needs_snapshot(me, server):
    return me.term_at(me.next_index[server] - 1) is None or me.next_index[server] == me.snapshot_index > 0


def on_install_snapshot(me, request):
    if request.last_index > me.commit_index:
        keep = me.last_log_index >= request.last_index and me.term_at(request.last_index) == request.last_term
        if not keep and me.last_log_index > me.snapshot_index:
            me.delete_from(me.snapshot_index + 1)
        me.state, me.commit_index = request.state, request.last_index
        me.save_snapshot(me.commit_index, request.last_term, me.state)
        me.discard_through(me.commit_index)
