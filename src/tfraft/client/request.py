"""Typed commands, defined once and sent in several ways.

    @command
    def get(self, key: Text) -> Request[String | None]:
        return Request(["GET", key], as_value)

The function returns the words of the command (its name and arguments), and a function that converts the reply. The base
class of the client determines how the method is called: `await client.get(key)` for `Awaiting`, `client.get(key)` for
`Blocking`. For `Queueing` it returns a `QueuedResult`, which gets its result when the queued commands are sent.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Coroutine, Mapping, Sequence
from functools import update_wrapper
from inspect import signature
from types import MethodType
from typing import Any, Concatenate, Final, cast, overload

from tfraft.client.conversion import Text, Word
from tfraft.errors import TfRaftError

_ALIASES: Final = {
    "name": "key",
    "key": "field",
    "keys": "fields",
    "value": "member",
    "values": "members",
    "src": "source",
    "dst": "destination",
    "dest": "destination",
}
"""The names of parameters in redis-py, and the corresponding names here."""


def normalize_names(parameters: Sequence[str], given: int, named: Mapping[str, Any]) -> dict[str, Any]:
    """Translate redis-py's names among the keyword arguments `named` to the names in `parameters`.

    `given` is the number of positional arguments in the call."""
    taken = set(parameters[:given])
    if "name" in named:  # redis-py's `name` is our `key`, so its `key` must be the field of a hash.
        taken.add("key")
    return {_normalize(name, parameters, taken): value for name, value in named.items()}


def _normalize(name: str, parameters: Sequence[str], taken: Collection[str]) -> str:
    if name in parameters and name not in taken:
        return name
    our_name = _ALIASES.get(name, name)
    return our_name if our_name in parameters else name


_PENDING: Final = object()
_NOT_SENT: Final = (
    "the result is available after the `with` block in which the command was queued, or after execute(). To decide "
    "what to queue, read with the client instead: client.get(key), not transaction.get(key)"
)


class Request[T]:
    """The words of a command, and a function that converts its answer.

    `once` is an idempotency key: the command is executed only if no earlier write had the same one (see `once.py`)."""

    __slots__ = ("is_received", "once", "read", "words")

    def __init__(self, words: Sequence[Word], read: Callable[[Any], T], once: Text | None = None) -> None:
        self.words = words
        self.read = read
        self.once = once
        self.is_received: bool | None = True
        """Whether the caller has received the result. `waiting.py` gives a popped item back if not.

        None means undecided: a signal may still interrupt the calling thread."""


class QueuedResult[T]:
    """The future result of a queued command. Conditions, comparisons and conversions to numbers use its `result`."""

    __slots__ = ("_outcome", "_reader")

    def __init__(self, reader: Callable[[Any], T]) -> None:
        self._reader = reader
        self._outcome: object = _PENDING

    @property
    def outcome(self) -> T | TfRaftError | None:
        """The result or the error; None until the command has been sent."""
        return None if self._outcome is _PENDING else cast(T | TfRaftError, self._outcome)

    @property
    def result(self) -> T:
        """The result. Raises the error, if the command failed, or RuntimeError if it was not sent yet."""
        if self._outcome is _PENDING:
            raise RuntimeError(_NOT_SENT)
        if isinstance(self._outcome, TfRaftError):
            raise self._outcome
        return cast(T, self._outcome)

    def __bool__(self) -> bool:
        return bool(self.result)

    def __eq__(self, other: object) -> bool:
        if isinstance(other, QueuedResult):
            return self is other
        return bool(self.result == other)

    def __hash__(self) -> int:
        return id(self)

    def __int__(self) -> int:
        return int(cast(Any, self.result))

    def __float__(self) -> float:
        return float(cast(Any, self.result))

    def fail_if_pending(self, error: TfRaftError) -> None:
        """Set the error of the whole transaction, unless the command has a result of its own."""
        if self._outcome is _PENDING:
            self._outcome = error

    def take(self, value: Any) -> None:
        """Set the result for the answer `value`, which may be an error."""
        self._outcome = value if isinstance(value, TfRaftError) else self._reader(value)


class Awaiting(ABC):
    """The base of clients that send each command immediately, and whose results must be awaited."""

    @abstractmethod
    async def send[T](self, request: Request[T]) -> T:
        """The result of `request`. Raises the error, if it failed."""


class Blocking(ABC):
    """The base of clients that send each command immediately, and wait for its result."""

    @abstractmethod
    def send[T](self, request: Request[T]) -> T:
        """The result of `request`. Raises the error, if it failed."""


class Queueing(ABC):
    """The base of pipelines and transactions, which queue commands to send them together."""

    @abstractmethod
    def send[T](self, request: Request[T]) -> QueuedResult[T]:
        """The future result of `request`. Raises CommandError if the command is invalid."""


class command[**P, T]:
    """A decorator that turns a function returning a `Request` into a method that sends it. Accepts redis-py's names."""

    def __init__(self, build: Callable[Concatenate[Any, P], Request[T]]) -> None:
        parameters = list(signature(build).parameters)[1:]

        def method(self: Any, *args: P.args, **kwargs: P.kwargs) -> object:
            named: Any = normalize_names(parameters, len(args), kwargs) if kwargs else kwargs
            return self.send(build(self, *args, **named))

        self._method = update_wrapper(method, build)

    @overload
    def __get__(self, instance: None, owner: type) -> Callable[Concatenate[Any, P], Any]: ...
    @overload
    def __get__(self, instance: Awaiting, owner: type) -> Callable[P, Coroutine[Any, Any, T]]: ...
    @overload
    def __get__(self, instance: Blocking, owner: type) -> Callable[P, T]: ...
    @overload
    def __get__(self, instance: Queueing, owner: type) -> Callable[P, QueuedResult[T]]: ...
    def __get__(self, instance: object | None, owner: type) -> Any:
        return self._method if instance is None else MethodType(self._method, instance)
