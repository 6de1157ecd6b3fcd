"""Objects in memory whose methods are given as functions."""

from tfraft import Replicated, command, query
from tfraft.objects.definition import type_of
from tfraft.store import registry


class Holder:
    """An object with these fields and other `members`. `change` and `look` call a function with it, as a command and as
    a query. It has the data of `older`, if that is given."""

    def __init__(self, fields, *, older=None, schema=1, **members):
        def run(instance):
            self._result = self._function(instance)

        members = {"__annotations__": fields, "command": command(run), "query": query(run), **members}
        self.cls = type("Holder", (Replicated,), members, schema=schema)
        self.object = self.cls.in_memory(upgrade_from=older and older.object)
        self.database = self.object._backing.channel._database

    def change(self, function):
        return self._call(self.object.command, function)

    def look(self, function):
        return self._call(self.object.query, function)

    def assign(self, **values):
        self.change(lambda instance: [setattr(instance, name, value) for name, value in values.items()])

    def run(self, *words):
        """Execute a command of the store."""
        return registry.run(self.database, [word.encode() for word in words])

    def keys(self):
        return sorted(key.decode().removeprefix("tf-raft:object:") for key in self.database.keys())  # noqa: SIM118

    def _call(self, method, function):
        self._function = function
        method.blocking()
        return self._result


def holder(annotation, **default):
    """`change` and `look` of an object whose field `x` has this type."""
    one = Holder({"x": annotation}, **default)
    return one.change, one.look


def echoing(annotation, *, result=None):
    """An object whose `echo` returns its argument. `from_json` does the same for the JSON of a Redis client."""
    received = []

    class Echo(Replicated):
        @query
        def echo(self, value: annotation) -> result or annotation:
            received.append(value)
            return value

        def from_json(self, text):
            caller = self._backing
            with caller._errors_decoded(type_of(Echo).methods["echo"]):
                caller.channel.execute([b"EVALMETHOD", b"Echo", b"echo", b'{"value": %b}' % text.encode()])
            return received[-1]

    return Echo.in_memory()
