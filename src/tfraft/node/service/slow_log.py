"""The latest commands that took this server long to execute, for SLOWLOG, the metrics and the doctor."""

from collections import deque
from collections.abc import Callable, Iterator
from contextlib import suppress
from itertools import filterfalse
from math import inf
from typing import Final

from tfraft.errors import CommandError
from tfraft.node.applying import DurationLog
from tfraft.node.reporting.status import Sample
from tfraft.store import codec, registry
from tfraft.store.command import AS_TWIN
from tfraft.store.envelope import CommandEnvelope, EnvelopeError
from tfraft.store.transactions import EXEC
from tfraft.support.batch_format import EACH
from tfraft.support.record import record

THRESHOLD_US: Final = 10_000
MAX_COMMANDS: Final = 128
MAX_SPIKES: Final = 160
"""The default settings, as in Redis."""
MAX_WORDS: Final = 32
MAX_WORD_BYTES: Final = 128
"""Longer commands are abbreviated, as in Redis."""
_SHA_BYTES: Final = 40
_MAX_DEPTH: Final = 8
"""Servers nest at most four internal commands."""
_FAST: Final = frozenset((b"SET", *(name for name, command in registry.COMMANDS.items() if "fast" in command.flags)))
_FEW_WORDS: Final = bytes(range(0x91, 0xA0))
"""The first bytes of encoded commands with up to 15 words. The third byte is the length of the name."""


@record
class SlowCommand:
    """An entry of the slow log. `time_s` is the time since 1970 at which the command ended."""

    number: int
    time_s: float
    duration_s: float
    name: str
    words: list[bytes]
    client: tuple[str, bytes] = ("", b"")
    """The address and the name of the client, if they are known."""


class SlowLog(DurationLog):
    """The slow log of a node. `commands` has the newest first.

    Callers measure the time, and call `add` if it has reached `threshold_s`.

    `spikes` is the history of the latency monitor: the duration of the longest command of each second, in milliseconds,
    if it has reached the monitor's own threshold. `longest_ms` also covers the spikes that the history has dropped."""

    def __init__(self, wall_clock: Callable[[], float]) -> None:
        self.commands: deque[SlowCommand] = deque(maxlen=MAX_COMMANDS)
        self.spikes: dict[int, int] = {}
        self.longest_ms = 0
        self._slow_s = THRESHOLD_US / 1e6
        self.threshold_s = self._slow_s
        self._spike_s = inf
        self._wall_clock = wall_clock
        self._count = 0

    def configure(self, threshold_us: int, max_length: int, spike_ms: int = 0) -> None:
        """Change the settings. A negative threshold disables the slow log, and a `spike_ms` of 0 disables the latency
        monitor."""
        self._slow_s = threshold_us / 1e6 if threshold_us >= 0 else inf
        self._spike_s = spike_ms / 1000 if spike_ms else inf
        self.threshold_s = min(self._slow_s, self._spike_s)
        self.commands = deque(list(self.commands)[:max_length], maxlen=max_length)

    def add(self, command: bytes, duration_s: float) -> None:
        """Log an encoded command, if it is one that a client has sent to the store."""
        threshold_multiple = duration_s / self.threshold_s if self.threshold_s else inf
        try:
            name, words = _describe(codec.decode(command), threshold_multiple)
        except CommandError:
            return
        if name:
            self.add_words(name, words, duration_s)

    def add_words(
        self, name: str, words: list[bytes], duration_s: float, client: tuple[str, bytes] = ("", b"")
    ) -> None:
        """Log any command as it is."""
        now_s = self._wall_clock()
        if duration_s >= self._spike_s:
            self._add_spike(int(now_s), int(duration_s * 1000))
        if duration_s >= self._slow_s:
            self.commands.appendleft(SlowCommand(self._count, now_s, duration_s, name, _shorten(words), client))
            self._count += 1

    def _add_spike(self, second: int, duration_ms: int) -> None:
        self.longest_ms = max(self.longest_ms if self.spikes else 0, duration_ms)
        self.spikes[second] = max(self.spikes.get(second, 0), duration_ms)
        if len(self.spikes) > MAX_SPIKES:
            del self.spikes[next(iter(self.spikes))]

    def add_entry(self, data: bytes, duration_s: float) -> None:
        """Log the command in the data of a log entry."""
        with suppress(EnvelopeError):
            self.add(CommandEnvelope.decode(data).command, duration_s)

    def samples(self) -> Iterator[Sample]:
        """The longest duration of each command in the log, and the time since it was last logged."""
        by_duration = sorted(self.commands, key=lambda command: command.duration_s)
        longest_s = {command.name: command.duration_s for command in by_duration}  # The last of each name remains.
        for name, duration_s in longest_s.items():
            yield "slow_command_seconds", {"command": name}, duration_s
            logged_at_s = next(command.time_s for command in self.commands if command.name == name)
            yield "slow_command_age_seconds", {"command": name}, self._wall_clock() - logged_at_s


def _describe(words: list[bytes], threshold_multiple: float, depth: int = 0) -> tuple[str, list[bytes]]:
    """The name and the words of what the client has sent. The command took `threshold_multiple` times the threshold.

    Writes that share an entry are timed together, since timing each would slow down SET. The time is attributed to the
    writes whose duration can depend on the size of the data."""
    command = registry.find(words)
    if command is None or not command.takes(len(words) - 1) or depth > _MAX_DEPTH:
        return "", []
    if command.name == "TF.EFFECTS":  # The writes of a script that the leader has run.
        name = b"EVALSHA" if len(words[1]) == _SHA_BYTES else b"FCALL"
        return name.decode(), [name, words[1]]
    if command.wraps is None:
        name = command.name.encode().removeprefix(AS_TWIN)
        if name not in registry.COMMANDS:
            return "", []
        if command.internal:
            words = [name, *words[1:]]
        return name.decode(), words
    if command.name.encode() == EACH and threshold_multiple < len(words) - 1:
        words = [EACH, *filterfalse(_is_fast, words[1:])]
    described = []
    for part in command.wraps(words):
        part_name, part_words = _describe(part, threshold_multiple, depth + 1)
        if part_name:
            described.append((part_name, part_words))
    if not described:
        return "", []
    is_transaction = command.name.encode() == EXEC
    if len(described) == 1 and not is_transaction:
        return described[0]
    name = b"EXEC" if is_transaction else b"BATCH"
    return name.decode(), [name, *(b" ".join(_shorten(part)) for _, part in described)]


def _is_fast(encoded: bytes) -> bool:
    """Whether a command has few arguments, and a duration that does not depend on the data.

    The command is not decoded, as that would add half to the time of a large batch of SETs."""
    if encoded[:1] not in _FEW_WORDS:
        return False
    name_length = int.from_bytes(encoded[2:3])
    return encoded[3 : 3 + name_length].upper() in _FAST


def _shorten(words: list[bytes]) -> list[bytes]:
    if len(words) > MAX_WORDS:
        words = [*words[: MAX_WORDS - 1], b"... (%d more arguments)" % (len(words) - MAX_WORDS + 1)]
    return [_shorten_word(word) for word in words]


def _shorten_word(word: bytes) -> bytes:
    if len(word) <= MAX_WORD_BYTES:
        return word
    return b"%b... (%d more bytes)" % (word[:MAX_WORD_BYTES], len(word) - MAX_WORD_BYTES)
