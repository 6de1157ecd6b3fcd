"""Takes a snapshot only after some entries, and sends it also when that saves nothing."""


def take_snapshot(me):
    if me.commit_index - me.snapshot_index < 2:
        return
    me.snapshots_taken = getattr(me, "snapshots_taken", 0) + 1
    me.save_snapshot(me.commit_index, me.term_at(me.commit_index), me.state)
    me.discard_through(me.commit_index)


def needs_snapshot(me, server):
    return me.snapshot_index and me.next_index[server] - 1 < me.snapshot_index


def on_install_snapshot(me, request):
    if request.last_index < me.commit_index:
        return
    if me.term_at(request.last_index) != request.last_term:
        me.delete_from(me.commit_index + 1)
    me.commit_index, me.state = request.last_index, request.state
    me.save_snapshot(me.commit_index, request.last_term, me.state)
    me.discard_through(me.commit_index)
