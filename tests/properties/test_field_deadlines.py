"""The deadlines of hash fields, compared with a model that checks each field whenever time advances."""

from hypothesis import given
from hypothesis import strategies as st

from tfraft.store import Store, codec

KEYS = st.sampled_from([b"h", b"i"])
FIELDS = st.sampled_from([b"a", b"b", b"c"])
STEPS = st.one_of(
    st.tuples(st.sampled_from(["set", "delete", "persist", "increment"]), KEYS, FIELDS),
    st.tuples(st.just("expire"), KEYS, FIELDS, st.integers(1, 9)),
    st.tuples(st.sampled_from(["rename", "copy", "remove", "restore"]), KEYS),
    st.tuples(st.just("advance"), st.integers(0, 9)),
)


class Model:
    """The deadline of each field, None without one, by key."""

    def __init__(self):
        self.hashes = {b"h": {}, b"i": {}}
        self.time_ms = 0

    def set(self, key, field):
        self.hashes[key][field] = None

    def delete(self, key, field):
        self.hashes[key].pop(field, None)

    def increment(self, key, field):
        self.hashes[key].setdefault(field, None)

    def persist(self, key, field):
        if field in self.hashes[key]:
            self.hashes[key][field] = None

    def expire(self, key, field, after_ms):
        if field in self.hashes[key]:
            self.hashes[key][field] = self.time_ms + after_ms

    def rename(self, key):
        if self.hashes[key]:
            self.hashes[other(key)], self.hashes[key] = self.hashes[key], {}

    def copy(self, key):
        if self.hashes[key]:
            self.hashes[other(key)] = dict(self.hashes[key])

    def remove(self, key):
        self.hashes[key] = {}

    def restore(self, key):
        pass

    def advance(self, by_ms):
        self.time_ms += by_ms
        for key, fields in self.hashes.items():
            self.hashes[key] = {name: at for name, at in fields.items() if at is None or at > self.time_ms}

    def next_deadline_ms(self):
        return min((at for fields in self.hashes.values() for at in fields.values() if at is not None), default=None)


def other(key):
    return b"i" if key == b"h" else b"h"


def command_for(step):
    """The command for a step, unless the step is none."""
    match step:
        case ("set", key, field):
            return [b"HSET", key, field, b"1"]
        case ("delete", key, field):
            return [b"HDEL", key, field]
        case ("persist", key, field):
            return [b"HPERSIST", key, b"FIELDS", b"1", field]
        case ("increment", key, field):
            return [b"HINCRBY", key, field, b"1"]
        case ("expire", key, field, after_ms):
            return [b"HPEXPIRE", key, b"%d" % after_ms, b"FIELDS", b"1", field]
        case ("rename", key):
            return [b"RENAME", key, other(key)]
        case ("copy", key):
            return [b"COPY", key, other(key), b"REPLACE"]
        case ("remove", key):
            return [b"DEL", key]


@given(st.lists(STEPS, max_size=30))
def test_fields_expire_as_in_a_simple_model(steps):
    store, model = Store(), Model()
    for name, *arguments in steps:
        getattr(model, name)(*arguments)
        if name == "advance":
            store.advance(model.time_ms)
        elif name == "restore":
            copy = Store()
            copy.restore(store.snapshot())
            assert copy.digest() == store.digest()
            store = copy
        else:
            store.apply(codec.encode(command_for((name, *arguments))))
        assert store.next_deadline_ms() == model.next_deadline_ms()
        for key, fields in model.hashes.items():
            assert dict(store._shared.database_0.get(key) or {}).keys() == fields.keys()
