"""The effect of each command when commands are executed one at a time.

Each command accesses one register: a string, a field of a hash, or a member of a set. A register holds a value or None;
a member that is in its set has an empty value. A command is a function from the value of the register and the arguments
to the new value and the reply.
"""

from collections.abc import Callable
from typing import Final

from tfraft.support.record import record
from tfraft.testing.judge.history import NOT_RECORDED, Reply, Words

Value = bytes | None
Outcome = tuple[Value, Reply]
"""The new value of a register, and the reply."""


@record
class CommandModel:
    """The behaviour of a command.

    * `name_words`: the number of words after the command that name the register, for example a key and a field.
    * `run`: the function, called with the value of the register and the remaining arguments, of which there are `args`.
    * `whole`: reads all registers in a hash or set at the same moment.
    * `reads`: never changes anything.
    * `overwrites`: the new value does not depend on the old one, and the reply at most on whether there was one.
    * `stores`: may set the value to the last argument, after comparing it with the others.
    * `counts`: treats the value as a number.
    * `grows`: appends to the value.
    * `measures`: returns the length of the value.
    * `unless`: the reply that means that nothing has changed.
    """

    run: Callable[[Value, Words], Outcome]
    name_words: int = 1
    args: int = 0
    whole: bool = False
    reads: bool = False
    overwrites: bool = False
    stores: bool = False
    counts: bool = False
    grows: bool = False
    measures: bool = False
    unless: Reply = NOT_RECORDED

    def value_after(self, value: Value, args: Words) -> Value:
        """The new value of a register that had `value`."""
        new_value, _ = self.run(value, args)
        return new_value

    def reply_to(self, value: Value, args: Words) -> Reply:
        """The reply if the register has `value`."""
        _, reply = self.run(value, args)
        return reply


def _get(value: Value, _: Words) -> Outcome:
    return value, value


def _exists(value: Value, _: Words) -> Outcome:
    return value, int(value is not None)


def _strlen(value: Value, _: Words) -> Outcome:
    return value, len(value or b"")


def _set(_: Value, args: Words) -> Outcome:
    return args[0], b"OK"


def _put(value: Value, args: Words) -> Outcome:
    """HSET, whose reply is 1 if the field is new."""
    return args[0], int(value is None)


def _put_new(value: Value, args: Words) -> Outcome:
    """SETNX and HSETNX."""
    return (args[0], 1) if value is None else (value, 0)


def _add(value: Value, _: Words) -> Outcome:
    return b"", int(value is None)


def _remove(value: Value, _: Words) -> Outcome:
    return None, int(value is not None)


def _compare_and_set(value: Value, args: Words) -> Outcome:
    return (args[1], 1) if value == args[0] else (value, 0)


def _append(value: Value, args: Words) -> Outcome:
    appended = (value or b"") + args[0]
    return appended, len(appended)


def _increase(sign: int) -> Callable[[Value, Words], Outcome]:
    def run(value: Value, args: Words) -> Outcome:
        try:
            amount = int(args[0]) if args else 1
            number = int(value or 0) + sign * amount
        except ValueError:  # The store returns an error.
            return value, None
        return b"%d" % number, number

    return run


COMMANDS: Final = {
    b"GET": CommandModel(_get, reads=True),
    b"EXISTS": CommandModel(_exists, reads=True),
    b"STRLEN": CommandModel(_strlen, reads=True, measures=True),
    b"SET": CommandModel(_set, args=1, overwrites=True, stores=True),
    b"SETNX": CommandModel(_put_new, args=1, stores=True, unless=0),
    b"CAS": CommandModel(_compare_and_set, args=2, stores=True, unless=0),
    b"DEL": CommandModel(_remove, overwrites=True, unless=0),
    b"APPEND": CommandModel(_append, args=1, grows=True, measures=True),
    b"INCR": CommandModel(_increase(1), counts=True),
    b"DECR": CommandModel(_increase(-1), counts=True),
    b"INCRBY": CommandModel(_increase(1), args=1, counts=True),
    b"DECRBY": CommandModel(_increase(-1), args=1, counts=True),
    b"HGET": CommandModel(_get, name_words=2, reads=True),
    b"HEXISTS": CommandModel(_exists, name_words=2, reads=True),
    b"HSET": CommandModel(_put, name_words=2, args=1, overwrites=True, stores=True),
    b"HSETNX": CommandModel(_put_new, name_words=2, args=1, stores=True, unless=0),
    b"HDEL": CommandModel(_remove, name_words=2, overwrites=True, unless=0),
    b"HINCRBY": CommandModel(_increase(1), name_words=2, args=1, counts=True),
    b"HGETALL": CommandModel(_get, whole=True, reads=True),
    b"SISMEMBER": CommandModel(_exists, name_words=2, reads=True),
    b"SHAS": CommandModel(_exists, name_words=2, reads=True),
    b"SADD": CommandModel(_add, name_words=2, overwrites=True, unless=0),
    b"SSET": CommandModel(_add, name_words=2, overwrites=True, unless=0),
    b"SREM": CommandModel(_remove, name_words=2, overwrites=True, unless=0),
    b"SDEL": CommandModel(_remove, name_words=2, overwrites=True, unless=0),
    b"SMEMBERS": CommandModel(_exists, whole=True, reads=True),
}
"""All supported commands. CAS is not a command of the store: clients implement it with WATCH, GET, MULTI and SET."""
