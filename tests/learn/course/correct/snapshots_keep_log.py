"""Ignores a snapshot whose last entry it has, as etcd does. Keeps a few entries for slow followers."""

KEPT = 2


def take_snapshot(me):
    me.save_snapshot(me.commit_index, me.term_at(me.commit_index), me.state.copy())
    me.discard_through(me.commit_index - KEPT)


def needs_snapshot(me, server):
    return me.term_at(me.next_index[server] - 1) is None


def on_install_snapshot(me, request):
    if request.last_index <= me.snapshot_index:
        return
    if me.term_at(request.last_index) == request.last_term:
        return
    me.save_snapshot(request.last_index, request.last_term, request.state)
    me.delete_from(1)
    me.discard_through(request.last_index)
    me.state.clear()
    me.state.update(request.state)
    me.commit_index = request.last_index
