"""Servers with different versions of a class, without Raft: they share one store, and ask each other directly."""

from functools import partial
from itertools import count

from tfraft import CommandError
from tfraft.objects.calls import RemoteBacking
from tfraft.objects.definition import type_of
from tfraft.objects.deploys.needs import DECLINED, Search
from tfraft.objects.runner import MethodRunner
from tfraft.store import codec, replies
from tfraft.store.state.database import Database
from tfraft.store.types.values import HashValue
from tfraft.tools.check_class.class_check import MigrationLimits, check_class
from tfraft.tools.check_class.object_copy import ObjectCopy
from tfraft.tools.check_class.object_values import describe_on_server

LIMITS = MigrationLimits(time_s=60, effect_bytes=1_000_000)


class Hosts:
    """One for each class, of which the first leads. `moves` counts the changes of leadership that calls have caused."""

    timeout_s, once_ttl_s = 0.0, None

    def __init__(self, *classes, effect_bytes=None):
        self.database, self.runners, self.classes = Database(), {}, {}
        self.leader, self.moves, self._effect_bytes, self._starts = 0, 0, effect_bytes, count(1)
        for place, cls in enumerate(classes):
            self.start(place, cls)

    def start(self, place, cls, *others):
        """Start a host, or start it again with other classes."""
        self.classes[place] = cls
        runner = self.runners[place] = MethodRunner(self._effect_bytes, started_s=next(self._starts))
        for one in (cls, *others):
            runner.load(one)
        runner.needs.find = self._find

    def stop(self, place):
        del self.runners[place]
        if self.leader == place:
            self.leader = min(self.runners)

    def pause(self):
        """Do what the leader does while nothing is called."""
        for words in self.runners[self.leader].calls_to_store_shapes(self.database):
            self.execute(words)

    def copy_of_data(self):
        copy = Database()
        for key, value in self.database.items():
            if isinstance(value, HashValue):
                copy.put(key, HashValue(value))
        return copy

    def check_class(self, cls, allowed=(), limits=LIMITS, **options):
        """What `tf-raft check-class` finds on a copy of the data."""
        running = partial(describe_on_server, self.execute, type_of(cls).name)
        return check_class(type_of(cls), ObjectCopy(self.copy_of_data(), **options), limits, running, allowed)

    def caller(self, cls):
        return type_of(cls).instance(RemoteBacking(type_of(cls), self))

    def execute(self, words):
        for _ in range(5):
            leader = self.leader
            reply = replies.parse(self.runners[leader].run(self.database, words).reply)
            if self.leader == leader:
                break
        if isinstance(reply, replies.ErrorReply):
            raise CommandError(f"{reply.code} {reply.message}")
        return reply

    def _find(self, need):
        others = {place: runner for place, runner in self.runners.items() if place != self.leader}
        answers = {place: one.run(self.database, codec.decode(need.probe)).reply for place, one in others.items()}
        for place, answer in answers.items():
            if answer == replies.OK:
                self.leader, self.moves = place, self.moves + 1
                return Search.PENDING, b""
        declined = next((one for one in answers.values() if one.startswith(DECLINED)), b"")
        search = Search.NOT_FOUND if len(self.runners) == len(self.classes) else Search.UNANSWERED
        return search, declined.removeprefix(DECLINED).rstrip()
