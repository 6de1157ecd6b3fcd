"""Which batches of slow commands are shortened."""

from tfraft.client.sending.combining import MAX_BATCH_CALLS
from tfraft.core.requests import ClientRequest
from tfraft.node.service.slicing import NOT_EXECUTED, first_parts_of
from tfraft.store import codec
from tfraft.store.transactions import apart, together
from tfraft.version import CLUSTER_VERSION

UNION = codec.encode([b"SUNIONSTORE", b"a", b"b"])


def shortened(length):
    request = ClientRequest(together([UNION] * length), client_id=5, sequence_num=1)
    return first_parts_of(request, 1, CLUSTER_VERSION, is_followed=False)


def test_the_rest_of_the_longest_combined_batch_is_refused():
    assert apart(shortened(MAX_BATCH_CALLS)) == [UNION] + [NOT_EXECUTED] * (MAX_BATCH_CALLS - 1)


def test_a_longer_batch_stays_whole_for_the_import_of_older_releases():
    assert shortened(MAX_BATCH_CALLS + 1) is None
