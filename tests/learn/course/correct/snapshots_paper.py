"""Figure 13 of the paper: each snapshot that is newer than its own is saved. Only a newer state is loaded."""


def take_snapshot(me):
    if me.commit_index > me.snapshot_index:
        last_term = me.term_at(me.commit_index)
        me.save_snapshot(last_index=me.commit_index, last_term=last_term, state=me.state)
        me.discard_through(me.commit_index)


def needs_snapshot(me, server):
    first_in_log = me.snapshot_index + 1
    if me.next_index[server] < first_in_log:
        return True
    return False


def on_install_snapshot(me, request):
    if request.last_index <= me.snapshot_index:
        return
    me.save_snapshot(request.last_index, request.last_term, request.state)
    has_entry = me.term_at(request.last_index) == request.last_term
    me.discard_through(request.last_index)
    if not has_entry:
        me.delete_from(request.last_index + 1)
    if request.last_index > me.commit_index:
        me.state = dict(request.state)
        me.commit_index = request.last_index
