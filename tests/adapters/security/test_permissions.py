"""Writes that need more than the role `write`, and reads that need more than `read`."""

import pytest

from tfraft.adapters.security.permissions import minimum_rank
from tfraft.adapters.security.rank import Rank
from tfraft.core.requests import ClientBatch, ClientQuery, ClientRequest
from tfraft.store import codec, registry
from tfraft.store.transactions import transaction

CONFIG, SET = [b"tf.Config", b"notify-keyspace-events", b"KEA"], [b"SET", b"TF.CONFIG", b"TF.CONFIG"]
WRAPPERS = {
    "TF.EXEC": lambda words: transaction([(b"k", 1)], [codec.encode(SET), codec.encode(words)]),
    "TF.EACH": lambda words: [b"TF.EACH", codec.encode(words)],
    "TF.IN": lambda words: [b"TF.IN", b"1", *words],
    "TF.NULLARRAY": lambda words: [b"TF.NULLARRAY", *words],
    "TF.BLOCK": lambda words: [b"TF.BLOCK", *words, b"ticket", b"1", b"<=1"],
    "TF.WAIT": lambda words: [b"TF.WAIT", *words, b"ticket"],
}


def rank_of(words):
    return minimum_rank(ClientBatch((ClientRequest(codec.encode(words)),)))


def test_settings_of_the_cluster_need_an_admin():
    assert [rank_of(CONFIG), rank_of(SET)] == [Rank.ADMIN, Rank.WRITE]


@pytest.mark.parametrize("name", [command.name for command in registry.ALL_COMMANDS.values() if command.wraps])
def test_wrapper_needs_the_role_of_what_it_wraps(name):
    wrap = WRAPPERS[name]
    assert [rank_of(wrap(CONFIG)), rank_of(wrap(SET))] == [Rank.ADMIN, Rank.WRITE]


def test_nesting_that_is_too_deep_to_search_needs_an_admin():
    assert rank_of([b"TF.NULLARRAY"] * 100 + CONFIG) is Rank.ADMIN


def test_command_of_another_state_machine_may_contain_anything():
    assert minimum_rank(ClientRequest(b"TF.CONFIG")) is Rank.WRITE


def rank_of_query(words):
    return minimum_rank(ClientBatch((ClientQuery(codec.encode(words)),)))


@pytest.mark.parametrize("wrap", [list, *WRAPPERS.values()], ids=["alone", *WRAPPERS])
def test_query_needs_a_writer_only_if_it_brings_its_own_code(wrap):
    reads = [[b"eval_Ro", b"return 1", b"0"], [b"EVALSHA_RO", b"1" * 40, b"0"], [b"FCALL_RO", b"eval_ro", b"0"]]
    assert [rank_of_query(wrap(words)) for words in reads] == [Rank.WRITE, Rank.READ, Rank.READ]


def test_code_in_a_query_is_found_in_the_longest_encoding():
    words = [b"EVAL_RO", b"return 1", b"0"]
    query = b"\xdd\0\0\0\3" + b"".join(b"\xc6" + len(word).to_bytes(4) + word for word in words)
    assert (codec.decode(query), minimum_rank(ClientQuery(query))) == (words, Rank.WRITE)
