"""Redis clients that send random pipelines: writes, reads, transactions, scripts, sessions, SELECT, HELLO and QUIT.

Their packets end at any byte, and they may be slow to read. After an unknown outcome in a session, they send the write
again, as the manual says. `redis_outcomes.py` checks the replies.
"""

from functools import cached_property
from itertools import groupby, pairwise
from typing import Final

from tfraft.store.scripting.runtime import has_lua
from tfraft.testing.judge.history import Words
from tfraft.testing.simulator.clients.redis_clients import DISCONNECT_PROBABILITY, RedisClient, SentRequests
from tfraft.testing.simulator.clients.redis_outcomes import OWN_ERROR, OWN_TEXT, Outcomes, RedisAction
from tfraft.testing.simulator.clients.redis_server import SimulatedTransport
from tfraft.testing.simulator.random_streams import exponential, pick

MAX_PARTS: Final = 6
WEIGHTS: Final = {"write": 9, "mix": 2, "read": 3, "transaction": 2, "watch": 1, "session": 2, "select": 2, "hello": 1}
"""How often each kind of part occurs in a pipeline."""
FEATURE_PROBABILITIES: Final = {"script": 0.15, "quit": 0.06, "split": 0.3, "slow": 0.15, "impatient": 0.06}
"""The probability that a write ("script") or a pipeline (all others) has each feature."""
SESSION_PROBABILITIES: Final = (0.0, 0.3, 0.5, 0.9)
"""For each pipeline, one of these is the probability that a write is sent with SESSION RUN."""
DATABASES: Final = (0, 0, 1, 9)
VALUE_BYTES: Final = (0, 0, 100, 260)
"""Possible minimum lengths of a unique value. With small limits, a reply with the longest one fills a session."""
READ_PAUSES_S: Final = (0.02, 0.2, 2.5)
"""How long a slow client stops reading. The longest pause makes the server continue with its requests anyway."""
EARLY_CLOSE_S: Final = 0.01
"""The average time after which a client with the feature "impatient" closes its connection."""

_KINDS: Final = tuple(kind for kind, weight in WEIGHTS.items() for _ in range(weight))
_SCRIPTS: Final = (
    b"return redis.call('SET', KEYS[1], ARGV[1], 'GET')",
    b"redis.call('SET', KEYS[1], ARGV[1]) return redis.error_reply('%b')" % OWN_TEXT,
)


class RedisProgram(RedisClient):
    """A Redis client that sends random pipelines. Only runs with a mix have it (see `mix.py`)."""

    _session_probability = 0.0
    _database = 0
    _has_session = False
    """The state of the connection after the actions so far, if they succeed."""
    _last_number = 0
    """The sequence number of the last write."""
    _lowest = 0
    """The lowest sequence number that may still be sent."""
    _open: tuple[RedisAction, ...] = ()
    """The actions whose replies are awaited."""

    @cached_property
    def _outcomes(self) -> Outcomes:
        return Outcomes(self._world.writes, has_small_sessions=self._plan.has_small_limits)

    @property
    def _key(self) -> bytes:
        return f"key of {self._name}".encode()

    def _draw_feature(self, feature: str) -> bool:
        return self._draw() < FEATURE_PROBABILITIES[feature]

    def _act(self) -> None:
        outcomes = self._outcomes
        if self._protocol is None or self._draw() < DISCONNECT_PROBABILITY:
            self._database = 0
            outcomes.reset_connection()
            self._connect()
            return
        self._has_session = outcomes.session in outcomes.sessions
        self._lowest = min((action.number for action in outcomes.to_repeat), default=self._last_number + 1)
        self._session_probability = pick(self._draw, SESSION_PROBABILITIES)
        actions = self._repetitions()
        for _ in range(1 + int(self._draw() * MAX_PARTS)):
            actions += self._part()
        self._run(actions)

    # --- The parts of a pipeline ---

    def _repetitions(self) -> list[RedisAction]:
        actions = []
        for action in self._outcomes.to_repeat:
            actions += [self._use(action.session), self._select(action.database), action]
        self._outcomes.to_repeat.clear()
        return actions

    def _part(self) -> list[RedisAction]:
        match pick(self._draw, _KINDS):
            case "write":
                return self._write()
            case "mix":  # If the cluster keeps only two sessions, these displace that of the node.
                opened = [self._open_session(), self._open_session()]
                return [*opened, *self._write(session_probability=0.0), *self._write(session_probability=1.0)]
            case "read":
                return [RedisAction([(b"GET", self._key)], self._database)]
            case "transaction":
                return self._write(in_transaction=True)
            case "watch":
                conflict = self._write() if self._draw() < 0.5 else []
                return [RedisAction([(b"WATCH", self._key)]), *conflict, *self._write(in_transaction=True)]
            case "session" if self._has_session and self._draw() < 0.3:
                self._has_session = False
                return [RedisAction([(b"SESSION", b"CLOSE")])]
            case "session":
                return [self._change_session()]
            case "select":
                return [self._select(pick(self._draw, DATABASES))]
            case _:
                return [RedisAction([(b"HELLO", pick(self._draw, (b"2", b"2", b"3")))])]

    def _select(self, database: int) -> RedisAction:
        self._database = database
        return RedisAction([(b"SELECT", b"%d" % database)])

    def _use(self, session: int) -> RedisAction:
        self._has_session = True
        return RedisAction([(b"SESSION", b"USE", b"%d" % session)])

    def _change_session(self) -> RedisAction:
        if self._outcomes.sessions and self._draw() < 0.6:
            return self._use(pick(self._draw, self._outcomes.sessions[-2:]))
        return self._open_session()

    def _open_session(self) -> RedisAction:
        self._has_session = True
        return RedisAction([(b"SESSION", b"OPEN")])

    def _write(self, *, in_transaction: bool = False, session_probability: float | None = None) -> list[RedisAction]:
        """The actions for a write: the write itself, preceded by the choice of a session if it needs one."""
        self._last_number += 1
        value = self._value(self._last_number).ljust(pick(self._draw, VALUE_BYTES), b"_")
        words: Words = (b"SET", self._key, value, *pick(self._draw, ((), (b"GET",), (b"GET",))))
        if self._draw_feature("script") and self._plan.script_clients and has_lua():
            words = (b"EVAL", pick(self._draw, _SCRIPTS), b"1", self._key, value)
        requests = [(b"MULTI",), words, (b"EXEC",)] if in_transaction else [words]
        write = RedisAction(requests, self._database, value)
        if session_probability is None:
            session_probability = self._session_probability
        if self._draw() >= session_probability:
            return [write]
        write.number = self._last_number
        lowest = (b"%d" % self._lowest,) if self._draw() < 0.8 else ()
        write.requests[-1] = (b"SESSION", b"RUN", b"%d" % write.number, *lowest, *write.requests[-1])
        return [write] if self._has_session else [self._change_session(), write]

    # --- Sending ---

    def _run(self, actions: list[RedisAction]) -> None:
        behind_quit = []
        if self._draw_feature("quit"):
            actions.append(RedisAction([(b"QUIT",)]))
            behind_quit = self._write()
            self._world.writes.record_refused(behind_quit[-1].value)
        # A write with an unknown outcome keeps its order only among writes in the node's own session. These have the
        # number 0, so each run of them forms one group, and each SESSION RUN is a group of its own.
        writes = (action for action in actions + behind_quit if action.value)
        for _, group in groupby(writes, lambda action: action.number):
            self._world.writes.record_sent([action.value for action in group])

        def on_replies(received: list[bytes]) -> None:
            self._check(received)
            if behind_quit:
                self._disconnect()
            self._think()

        self._open = tuple(actions)
        requests = [words for action in actions + behind_quit for words in action.requests]
        self._send(requests, on_replies, wait_s=self._read_late() if self._draw_feature("slow") else 0.0)
        assert self._step is not None, "no reply comes at once"
        self._step.count = sum(len(action.requests) for action in actions)
        if self._draw_feature("impatient"):
            self._loop.call_later(exponential(self._draw, EARLY_CLOSE_S), self._give_up, self._step)

    def _read_late(self) -> float:
        """Stop reading for a while, and return for how long."""
        pause_s = pick(self._draw, READ_PAUSES_S)
        self._at_server(self._connection, SimulatedTransport.hold_output)
        self._loop.call_later(pause_s, self._at_server, self._connection, SimulatedTransport.release_output)
        return pause_s

    def _packets(self, requests: list[bytes]) -> list[bytes]:
        data = b"".join(requests)
        cut_count = 3 if self._draw_feature("split") else 0
        cuts = [int(self._draw() * len(data)) for _ in range(cut_count)]
        return [data[start:end] for start, end in pairwise(sorted({0, *cuts, len(data)}))]

    def _give_up(self, step: SentRequests) -> None:
        if step is self._step:
            self._check(step.replies)
        super()._give_up(step)

    def _check(self, received: list[bytes]) -> None:
        actions = list(self._open)
        self._open = ()
        self.successes += self._outcomes.check(actions, received)

    def _is_failure(self, reply: bytes) -> bool:
        """`Outcomes` decides whether the state of a session explains an ERR."""
        return super()._is_failure(reply) and reply != OWN_ERROR and not reply.startswith(b"-ERR ")
