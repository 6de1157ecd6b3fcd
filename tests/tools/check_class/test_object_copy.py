"""How the data of an object are copied from a cluster."""

from tfraft.client.conversion import result_in
from tfraft.client.typed.scans import BlockingScans
from tfraft.store import registry
from tfraft.store.state.database import Database
from tfraft.tools.check_class import object_copy
from tfraft.tools.check_class.object_copy import copy_object, stored_objects

KEY = b"tf-raft:object:Shop:prices"


class DirectClient(BlockingScans):
    """Sends the commands of a client to a database. `after` runs after each of them."""

    def __init__(self, *commands):
        self.database = Database()
        self.after = lambda name: None
        for words in commands:
            self.run(*words)

    def run(self, *words):
        encoded = [word if isinstance(word, bytes) else str(word).encode() for word in words]
        return result_in(registry.run(self.database, encoded))

    def send(self, request):
        reply = self.run(*request.words)
        self.after(request.words[0])
        return request.read(reply)


def with_prices(count):
    return DirectClient(*(("HSET", KEY, count - place, place) for place in range(count)))


def test_entries_keep_their_order_across_batches():
    client = with_prices(300)
    assert list(copy_object(client, "Shop").database.get(KEY).items()) == list(client.database.get(KEY).items())


def test_very_large_hash_is_scanned(monkeypatch):
    monkeypatch.setattr(object_copy, "MAX_ORDERED_ENTRIES", 200)
    client = with_prices(300)
    copy = copy_object(client, "Shop")
    assert (copy.database.get(KEY), copy.is_ordered) == (client.database.get(KEY), False)


def test_other_objects_and_keys_of_once_are_left_out():
    client = with_prices(1)
    client.run("SET", "tf-raft:object:Shop:once:k", "result")
    client.run("HSET", "tf-raft:object:Shopping:prices", "a", 1)
    assert list(copy_object(client, "Shop").database.keys()) == [KEY]


def test_name_is_not_taken_for_a_pattern():
    assert len(copy_object(with_prices(1), "Sh*").database) == 0


def test_object_that_changes_once_is_copied_again():
    client = with_prices(3)
    client.after = lambda name: name == "HKEYS" and client.run("HSET", KEY, "new", 1)
    copy = copy_object(client, "Shop")
    assert (copy.database.get(KEY), copy.has_changed) == (client.database.get(KEY), False)


def test_object_that_keeps_changing_is_reported():
    client = with_prices(3)
    client.after = lambda name: client.run("HINCRBY", KEY, "count", 1)
    assert copy_object(client, "Shop").has_changed


def test_objects_with_data_are_listed():
    client = with_prices(1)
    client.run("HSET", "tf-raft:object:Bank", "$schema", 1)
    assert stored_objects(client) == ["Bank", "Shop"]
