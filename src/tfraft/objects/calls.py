"""The caller's side of a replicated object: it checks the arguments, sends the call, and decodes the reply."""

import asyncio
import time
from collections.abc import Callable, Coroutine, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from functools import partial
from typing import Any, Final, NoReturn, Protocol

import msgspec

from tfraft.backoff import Backoff
from tfraft.errors import CommandError, OutcomeUnknown, Overloaded, Refused, ResultUnknown, TypeMismatch
from tfraft.objects.definition import DeclaredField, MethodSignature, ObjectType
from tfraft.objects.raised import decode_error
from tfraft.objects.values import encode_unchecked
from tfraft.record import record

PROBE: Final = b"?"
"""In place of the arguments, asks only whether a server could run the method."""

running: Final = ContextVar("running", default="")
"""The name of the method that this thread is running, if any."""


class _TryAgain(Refused):
    """The call may soon be possible."""


_REFUSALS: Final = {"TRYAGAIN": _TryAgain, "NOMETHOD": Refused, "OOM": Overloaded, "BUSY": Overloaded}


class _Patience:
    def __init__(self, timeout_s: float) -> None:
        self._backoff, self._ends_at = Backoff(0.02, 0.25), time.monotonic() + timeout_s

    def pause_s(self, refusal: _TryAgain) -> float:
        """The pause before the next attempt. Raises Refused if there is none."""
        if time.monotonic() >= self._ends_at:
            raise Refused(str(refusal)) from None
        return self._backoff.next_s()


class CommandChannel(Protocol):
    """Executes commands of the store, like a client."""

    timeout_s: float
    """How long a call is repeated while leadership moves to a server that has the method."""

    def execute(self, words: list[bytes]) -> Any:
        """The reply. Raises CommandError if it is an error."""

    def start(self, words: list[bytes]) -> Coroutine[Any, Any, Any]:
        """Like `execute`, as a coroutine."""


@record
class Caller:
    """The `Backing` of an instance whose methods run on the leader. Its commands have the `idempotency_key`."""

    declared: ObjectType
    channel: CommandChannel
    idempotency_key: bytes | None = None
    expects_blocking: bool = False
    """Whether a coroutine that is created without an event loop is a mistake: it would silently do nothing."""

    def read(self, field: DeclaredField) -> NoReturn:
        raise AttributeError(f"{field.title} exists only inside commands and queries: add a @query that returns it")

    def write(self, field: DeclaredField, value: Any) -> NoReturn:
        raise AttributeError(f"{field.title} exists only inside commands and queries: add a @command that changes it")

    def call(self, method: MethodSignature, args: tuple[Any, ...], kwargs: dict[str, Any]) -> Any:
        words, patience = self._words(method, args, kwargs), _Patience(self.channel.timeout_s)
        while True:
            try:
                with self._errors_decoded(method):
                    return _result(method, self.channel.execute(words))
            except _TryAgain as refusal:
                time.sleep(patience.pause_s(refusal))

    def start(self, method: MethodSignature, args: tuple[Any, ...], kwargs: dict[str, Any]) -> Any:
        if self.expects_blocking and asyncio._get_running_loop() is None:
            raise TypeError(f"{method.title}(…) must be awaited; without asyncio, call {method.name}.blocking(…)")
        coroutine: Any = self._send(method, self._words(method, args, kwargs))
        coroutine.__qualname__ = method.title  # For the warning if it is never awaited.
        return coroutine

    async def _send(self, method: MethodSignature, words: list[bytes]) -> Any:
        patience = _Patience(self.channel.timeout_s)
        while True:
            try:
                with self._errors_decoded(method):
                    return _result(method, await self.channel.start(words))
            except _TryAgain as refusal:
                await asyncio.sleep(patience.pause_s(refusal))

    def _words(self, method: MethodSignature, args: tuple[Any, ...], kwargs: dict[str, Any]) -> list[bytes]:
        if outer := running.get():
            raise CommandError(f"{outer} runs on the leader, and cannot wait for {method.title}: call methods on self")
        given = method.signature.bind(*args, **kwargs).arguments
        arguments = {name: msgspec.Raw(method.parameters[name].encode(value)) for name, value in given.items()}
        words = [self.declared.name.encode(), method.name.encode(), encode_unchecked(arguments)]
        keys = [] if self.idempotency_key is None or not method.writes else [self.idempotency_key]
        return [b"EVALMETHOD" if method.writes else b"EVALMETHOD_RO", *words, b"%d" % self.declared.schema, *keys]

    @contextmanager
    def _errors_decoded(self, method: MethodSignature) -> Iterator[None]:
        """Turn the errors of the client within the block into those of the method."""
        try:
            yield
        except OutcomeUnknown as error:
            if error.again is not None:
                error.again = partial(self._retry, method, error.again)
            raise
        except CommandError as error:
            code, _, text = str(error).partition(" ")
            if code == "RAISED":
                raised = decode_error(text, self.declared.cls.__module__)
                raise raised from raised.__cause__
            if code in _REFUSALS:
                raise _REFUSALS[code](text) from None
            if text.startswith("unknown command 'EVALMETHOD"):
                raise Refused("replicated objects need cluster version 4: upgrade all servers") from None
            raise

    def _retry(self, method: MethodSignature, again: Callable[[float | None], Any], timeout_s: float | None) -> Any:
        """Implements `OutcomeUnknown.retry`, with or without asyncio."""

        async def awaited(reply: Coroutine[Any, Any, Any]) -> Any:
            with self._errors_decoded(method):
                return _result(method, await reply)

        with self._errors_decoded(method):
            reply = again(timeout_s)
            return awaited(reply) if asyncio.iscoroutine(reply) else _result(method, reply)


def _result(method: MethodSignature, reply: bytes) -> Any:
    try:
        return method.result.decode(reply)
    except TypeMismatch as error:
        raise ResultUnknown(f"the method was executed, but the leader has another version of it: {error}") from None
