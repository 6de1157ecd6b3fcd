"""What the store itself contributes to replicated objects. `tests/objects` has the rest."""

from tfraft.store import Store, codec
from tfraft.store.types.overlay import Overlay


def test_a_store_without_a_node_cannot_call_methods():
    reply = Store().query(codec.encode([b"EVALMETHOD_RO", b"Bank", b"balances", b"{}"]))
    assert reply == b"-NOMETHOD only a node can call methods\r\n"


def test_the_changes_of_an_overlay_have_a_member_that_moved_to_the_end_in_both_parts():
    overlay = Overlay({b"moved": 1, b"changed": 1, b"gone": 1, b"kept": 1})
    overlay.update({b"changed": 2, b"gone": 2})
    overlay[b"moved"] = overlay.pop(b"moved")
    del overlay[b"gone"]
    assert overlay.changes() == ({b"moved", b"gone"}, {b"changed": 2, b"moved": 1})
