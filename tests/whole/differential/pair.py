"""Sends the same commands to a real Redis and to two replicas of our store, and compares all replies."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from itertools import chain, groupby

from tests.support.script_lab import Leader
from tests.whole.differential.comparison import compare, compare_choice, compare_found, reply_match_of
from tests.whole.differential.grammar import ReplyMatch
from tests.whole.differential.real_redis import Command, Connection, milliseconds
from tests.whole.differential.resp3 import Answer, read_whole
from tests.whole.differential.start import FURNISHED
from tests.whole.differential.words import KEYS, render
from tfraft.store import Store, codec, registry

MAX_CALLS_OF_A_SCAN = 1000
READ_WHOLE = {
    b"string": b"GET {}",
    b"hash": b"HGETALL {}",
    b"set": b"SMEMBERS {}",
    b"list": b"LRANGE {} 0 -1",
    b"zset": b"ZRANGE {} 0 -1 WITHSCORES",
    b"stream": b"XINFO STREAM {} FULL COUNT 0",
}
"""The command that returns a whole value, with `{}` for its key."""


class Replicas:
    """Two replicas of our store with the same log. Only the first one answers queries."""

    def __init__(self, now_ms: int) -> None:
        self.first, self.second = Store(), Store()
        self.leader = Leader(self.first)
        self.advance(now_ms)

    def advance(self, time_ms: int) -> None:
        """Advance log time."""
        for store in (self.first, self.second):
            store.advance(time_ms)

    def run(self, command: Command) -> Answer:
        """The reply to the command.

        A read is executed as a query, and also through the log like a read after a pending write; both replies must be
        equal."""
        query = self.first.query(codec.encode(command)) if registry.is_read(command) else None
        reply = self.apply(command)
        by_chance = reply_match_of(command) is ReplyMatch.RANDOM_CHOICE
        assert query is None or query == reply or by_chance, f"{command}: query {query!r}, apply {reply!r}"
        return read_whole(reply)

    def apply(self, command: Command) -> bytes:
        encoded = self.leader.prepare(codec.encode(command))
        reply, other_reply = self.first.apply(encoded), self.second.apply(encoded)
        assert reply == other_reply, f"{command}: one replica answers {reply!r}, the other {other_reply!r}"
        return reply

    def assert_alike(self) -> None:
        """Check that both replicas, and a store restored from a snapshot, have equal states."""
        restored = Store()
        restored.restore(list(self.first.snapshot()))
        assert self.first.digest() == self.second.digest() == restored.digest()


class Pair:
    """Redis and our replicas, both empty at first.

    Our log time does not advance after the pair was created, but the clock of Redis does. Thus times may differ by the
    elapsed time."""

    def __init__(self, redis: Connection) -> None:
        self.redis = redis
        redis.call([b"FLUSHALL"])
        self.start_ms = redis.now_ms()
        self.ours = Replicas(self.start_ms)
        self._first_digest = self.ours.first.digest()

    @classmethod
    def furnished(cls, redis: Connection) -> Pair:
        """Create a pair with keys of each type."""
        pair = cls(redis)
        pair.run_each(FURNISHED)
        pair._first_digest = pair.ours.first.digest()
        return pair

    def has_changed(self) -> bool:
        """Whether our store differs from the one of a new pair."""
        return self.ours.first.digest() != self._first_digest

    def run_all(self, commands: Iterable[Command]) -> None:
        """Run all commands on both, and compare each reply, and the state at the end."""
        self.run_each(render(command, position) for position, command in enumerate(commands))
        self.compare_states()

    def run_each(self, commands: Iterable[Command]) -> list[Answer]:
        """Run commands on both and compare the replies. Returns those of Redis.

        Redis receives them together if possible, because a round trip takes longer than most commands."""
        replies: list[Answer] = []
        for needs_more, group in groupby(commands, _needs_more_than_its_reply):
            run = self._run_singly if needs_more else self._run_together
            replies += run(list(group))
        return replies

    def _run_singly(self, commands: list[Command]) -> list[Answer]:
        return [self.run(command)[0] for command in commands]

    def _run_together(self, commands: list[Command]) -> list[Answer]:
        # A deadline that has passed leaves the key where it is, in Redis, until a command accesses it.
        sent = chain.from_iterable((command, [b"EXISTS", *KEYS], [b"TIME"]) for command in commands)
        answers = self.redis.call_all(sent)
        for command, theirs, time in zip(commands, answers[::3], answers[2::3], strict=True):
            compare(command, theirs, self.ours.run(command), milliseconds(time) - self.start_ms)
        return answers[::3]

    def run(self, command: Command) -> tuple[Answer, Answer]:
        """Run a command on both and compare the replies. Returns that of Redis and ours."""
        reply_match = reply_match_of(command)
        pool = self._pool(command) if reply_match is ReplyMatch.RANDOM_CHOICE else None
        # A deadline that has passed leaves the key where it is, in Redis, until a command accesses it.
        theirs, _, time = self.redis.call_all([command, [b"EXISTS", *KEYS], [b"TIME"]])
        ours = self.ours.run(command)
        compare(command, theirs, ours, milliseconds(time) - self.start_ms)
        if theirs.is_error:
            return theirs, ours
        if pool is not None:
            compare_choice(command, pool, ours)
            if command[0].upper() == b"SPOP":
                self._remove_the_same_members(command[1], theirs, ours)
        elif reply_match is ReplyMatch.COMPLETE_SCAN:
            self._scan(command)
        return theirs, ours

    def compare_states(self) -> None:
        """Raise Different unless both have the same data and deadlines."""
        keys = sorted(key.text for key in self.run([b"KEYS", b"*"])[0].members)
        types = self.run_each([b"TYPE", key] for key in keys)
        for_all = [READ_WHOLE[type_name.text].split() for type_name in types]
        self.run_each(
            [key if word == b"{}" else word for word in read] for key, read in zip(keys, for_all, strict=True)
        )
        self.run_each([b"PEXPIRETIME", key] for key in keys)
        self.ours.assert_alike()

    def _pool(self, command: Command) -> Answer:
        """All values that a command may choose from at random."""
        if command[0].upper() == b"RANDOMKEY":
            return self.redis.call([b"KEYS", b"*"])
        if command[0].upper() == b"ZRANDMEMBER":
            return self.redis.call([b"ZRANGE", *command[1:2], b"0", b"-1", *command[3:4]])
        whole = b"HGETALL" if command[0].upper() == b"HRANDFIELD" else b"SMEMBERS"
        return self.redis.call([whole, *command[1:2]])

    def _remove_the_same_members(self, key: bytes, theirs: Answer, ours: Answer) -> None:
        """Make Redis remove the same random members as our store. First those that Redis removed are restored, so that
        the key and its deadline are not deleted in between."""
        lost, kept = ([member.text for member in answer.members or (answer,)] for answer in (ours, theirs))
        if sorted(lost) != sorted(kept):
            self.redis.call_all([[b"SADD", key, *kept], [b"SREM", key, *lost]])

    def _scan(self, command: Command) -> None:
        """Compare the members found by all calls of a scan, until the cursor is 0 again."""
        place = 1 if command[0].upper() == b"SCAN" else 2
        if command[place] != b"0":
            return

        def at(cursor: bytes) -> Command:
            return [*command[:place], cursor, *command[place + 1 :]]

        theirs = _whole_scan(lambda cursor: self.redis.call(at(cursor)))
        ours = _whole_scan(lambda cursor: self.ours.run(at(cursor)))
        compare_found(command, theirs, ours)


def _needs_more_than_its_reply(command: Command) -> bool:
    return reply_match_of(command) in (ReplyMatch.RANDOM_CHOICE, ReplyMatch.COMPLETE_SCAN)


def _whole_scan(call: Callable[[bytes], Answer]) -> list[Answer]:
    """The results of all calls of a scan; each uses the cursor returned by the previous one."""
    cursor = b"0"
    found: list[Answer] = []
    while len(found) < MAX_CALLS_OF_A_SCAN:
        next_cursor, part = call(cursor).members
        found.append(part)
        if next_cursor.text == b"0":
            return found
        cursor = next_cursor.text
    raise AssertionError(f"no end of the scan after {MAX_CALLS_OF_A_SCAN} calls")
