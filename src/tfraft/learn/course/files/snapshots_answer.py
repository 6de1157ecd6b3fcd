"""Step 4, snapshots: a solution."""


def take_snapshot(me):
    index = me.commit_index
    me.save_snapshot(index, me.term_at(index), me.state)
    me.discard_through(index)


def needs_snapshot(me, server):
    return me.next_index[server] <= me.snapshot_index


def on_install_snapshot(me, request):
    if request.last_index <= me.commit_index:
        return
    if me.term_at(request.last_index) != request.last_term:
        me.delete_from(me.snapshot_index + 1)
    me.discard_through(request.last_index)
    me.save_snapshot(request.last_index, request.last_term, request.state)
    me.state = request.state
    me.commit_index = request.last_index
