"""Property: the linearizability checker agrees with the definition, which tries every order, and accepts real
histories."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tests.testing.judge.reference_model import State, execute, is_linearizable, without_reply
from tfraft.store import Store, codec, replies
from tfraft.testing.judge.history import NOT_RECORDED, Operation, Reply, Words
from tfraft.testing.judge.linearizability import judge

VALUES = ("1", "2", "12")
KINDS = {
    "register": ["GET k", "GET k", "SET k {v}", "SET k {v}", "DEL k", "EXISTS k", "SETNX k {v}"],
    "compared register": ["GET k", "SET k {v}", "CAS k {v} {w}", "CAS k {v} {w}"],
    "counter": ["GET k", "INCR k", "DECR k", "INCRBY k {v}", "SET k {v}"],
    "list of appends": ["GET k", "APPEND k {v}", "APPEND k {v}", "STRLEN k", "SET k {v}"],
    "field": ["HGET h f", "HSET h f {v}", "HSET h f {v}", "HDEL h f", "HSETNX h f {v}", "HINCRBY h f {v}"],
    "hash": ["HGET h {v}", "HSET h {v} {w}", "HDEL h {v}", "HGETALL h"],
    "member": ["SADD s m", "SREM s m", "SISMEMBER s m", "SSET s m", "SDEL s m", "SHAS s m"],
    "set": ["SADD s {v}", "SADD s {v}", "SREM s {v}", "SMEMBERS s"],
    "several keys": ["GET {v}", "SET {v} {w}", "APPEND {v} {w}", "DEL {v}"],
}
"""The commands. There are few keys and values, so that operations affect each other."""


def commands_of(kind: str) -> st.SearchStrategy[Words]:
    values = st.tuples(st.sampled_from(VALUES), st.sampled_from(VALUES))
    return st.builds(
        lambda form, drawn: tuple(word.encode() for word in form.format(v=drawn[0], w=drawn[1]).split()),
        st.sampled_from(KINDS[kind]),
        values,
    )


@st.composite
def histories(draw: st.DrawFn, kind: str, most: int, *, wrong: bool, together: int = 1) -> list[Operation]:
    """Possible observations of clients of a correct server: the n-th operation takes effect at time n.

    Some clients received no reply, or not all of them. If `wrong`, one received replies of a different server."""
    commands = st.lists(commands_of(kind), min_size=1, max_size=together).map(tuple)
    state: State = {}
    operations = []
    for moment, asked in enumerate(draw(st.lists(commands, max_size=most))):
        start, end = moment - draw(st.integers(0, 3)), moment + draw(st.integers(0, 3))
        told = tuple(reply_or_unknown(draw, execute(state, words)) for words in asked)
        operation = Operation("c", asked, start, end, told)
        operations.append(without_reply(operation) if draw(st.integers(0, 4)) == 4 else operation)
    if wrong and operations:
        elsewhere: State = {}
        for words in draw(st.lists(commands_of(kind), max_size=3)):
            execute(elsewhere, words)
        one = draw(st.sampled_from(operations))
        if one.has_returned:
            one.replies = tuple(execute(elsewhere, words) for words in one.commands)
    return draw(st.permutations(operations))


def reply_or_unknown(draw: st.DrawFn, reply: Reply) -> Reply:
    return NOT_RECORDED if draw(st.integers(0, 6)) == 6 else reply


@pytest.mark.ci
@pytest.mark.parametrize("together", [1, 2], ids=["alone", "transactions"])
@pytest.mark.parametrize("kind", KINDS)
@given(data=st.data())
def test_the_checker_agrees_with_the_definition_of_linearizability(
    kind: str, together: int, data: st.DataObject
) -> None:
    operations = data.draw(histories(kind, 6, wrong=True, together=together))
    assert judge(operations).is_linearizable == is_linearizable(operations)


@pytest.mark.ci
@pytest.mark.parametrize("kind", KINDS)
@settings(max_examples=20)
@given(data=st.data())
def test_the_checker_accepts_every_history_of_a_single_server(kind: str, data: st.DataObject) -> None:
    assert judge(data.draw(histories(kind, 40, wrong=False, together=2))).impossible is None


@given(histories("register", 8, wrong=True))
def test_the_reported_reply_is_the_first_that_makes_a_history_impossible(operations: list[Operation]) -> None:
    """Without this reply, the history up to there is linearizable."""
    impossible = judge(operations).impossible
    if impossible is not None:
        before = [without_reply(one) if one is impossible.operation else one for one in impossible.history]
        assert judge(before).is_linearizable
        assert not judge(impossible.history).is_linearizable


@given(
    st.sampled_from([kind for kind in KINDS if kind != "compared register"]).flatmap(
        lambda kind: st.lists(commands_of(kind), max_size=20)
    )
)
def test_the_models_return_the_same_replies_as_the_store(commands: list[Words]) -> None:
    store = Store()
    state: State = {}
    for words in commands:
        assert execute(state, words) == reply_of(store, words)


def reply_of(store: Store, words: Words) -> Reply:
    match replies.parse(store.apply(codec.encode(list(words)))):
        case replies.Simple(text):
            return text.encode()
        case list() as members:
            told = [member for member in members if isinstance(member, bytes)]
            parts = zip(told) if words[0] == b"SMEMBERS" else zip(told[::2], told[1::2], strict=True)
            return tuple(word for part in sorted(parts) for word in part)  # The members of a set or hash have no order.
        case replies.ErrorReply():
            return None
        case reply:
            return reply
