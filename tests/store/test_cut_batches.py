"""A TF.EACH that the leader has cut short."""

from tfraft.store import Store, codec
from tfraft.store.transactions import count_before_cut, cut_short, is_marked_command, replies_after_cut, replies_in

INCR = codec.encode([b"INCR", b"n"])
MARK = codec.encode([b"TF.CLIENT", b"name"])


def test_replies_after_a_cut_are_those_that_the_store_gives():
    replies = replies_in(Store().apply(cut_short([INCR] * 5, 2, reply_bytes=100)))
    assert (count_before_cut(replies, 5), replies[2:]) == (2, replies_after_cut(3, reply_bytes=100))


def test_only_a_mark_with_one_command_is_a_marked_command():
    batches = [[MARK, INCR], [INCR, INCR], [MARK, INCR, INCR]]
    assert list(map(is_marked_command, batches)) == [True, False, False]
