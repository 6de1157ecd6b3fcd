"""Access control for gRPC calls: identifies the caller, and ends calls that are not permitted.

The rules are in `access/guard.py`. A node states its identity in a `Claim` with each call (`wire/identity.py`).
"""

from collections.abc import AsyncIterator, Callable
from contextlib import AbstractContextManager, asynccontextmanager, nullcontext
from typing import NoReturn

from grpc import StatusCode

from tfraft.adapters.network.access.access_watch import AccessEnded, while_admitted
from tfraft.adapters.network.access.credentials import LOGIN_KEY
from tfraft.adapters.network.access.guard import NO_GUARD, AccessGrant, Denied, Guard, Remote
from tfraft.adapters.network.grpc.budgeted_relay import BudgetedRelayEnd
from tfraft.adapters.network.grpc.channel import Context
from tfraft.adapters.network.wire.identity import Claim, Identity
from tfraft.adapters.security.login import Login
from tfraft.adapters.security.permissions import MINIMUM_RANKS, why_forbidden
from tfraft.errors import Refused


class CallerLookup:
    """Identifies connections by the peer names that gRPC reports. This base class is for a gRPC server with a port of
    its own, which knows only their addresses."""

    def remote(self, peer: str) -> Remote | None:
        """The client at the other end; None if it did not connect through our port."""
        return Remote(peer)

    def on_authenticated(self, peer: str, claim: Claim | None) -> None:
        """Called when the client has been authenticated."""

    def relay_of(self, peer: str) -> BudgetedRelayEnd | None:
        """The relay of this client. Without one, there is no request budget, and gRPC shows only complete messages."""
        return None


class GrpcGate:
    """Checks calls to the server with this identity."""

    def __init__(self, identity: Identity, guard: Guard = NO_GUARD, callers: CallerLookup | None = None) -> None:
        self.identity = identity
        self.guard = guard
        self._callers = callers or CallerLookup()

    @asynccontextmanager
    async def admitted(self, context: Context, call: str) -> AsyncIterator[AccessGrant]:
        """A context for the call named `call` (see permissions.py). It ends the call if the caller may not make it to
        this server, or loses its access meanwhile.

        A streaming call that users can make must send with `context.write`. If it were interrupted at a `yield`, the
        error would not be reported."""
        admission = await self._admit(context, call)
        try:
            async with while_admitted(self.guard, admission):
                yield admission
        except AccessEnded as error:
            # Clients take UNAUTHENTICATED to mean that nothing was executed.
            await _abort(context, StatusCode.UNAVAILABLE, str(error))

    async def _admit(self, context: Context, call: str) -> AccessGrant:
        metadata = tuple(context.invocation_metadata() or ())
        claim = Claim.in_metadata(metadata)
        if call != "identify":  # An `identify` call may come from any cluster.
            await self.check_claim(claim, context)
        remote = self._callers.remote(context.peer())
        if remote is None:
            await _abort(context, StatusCode.UNAUTHENTICATED, "there is no node at this address")
        try:
            admission = self.guard.admit(remote, claim) or await self.guard.log_in(remote, _login_in(metadata))
        except Denied as error:
            await _abort(context, StatusCode.UNAUTHENTICATED, str(error))
        except Refused as error:
            await _abort(context, StatusCode.RESOURCE_EXHAUSTED, str(error))
        self._callers.on_authenticated(context.peer(), claim)
        if refusal := why_forbidden(admission.rank, MINIMUM_RANKS[call]):
            await _abort(context, StatusCode.PERMISSION_DENIED, refusal)
        return admission

    def executing(self, context: Context) -> AbstractContextManager[None]:
        """A context in which this call counts in the request budget."""
        relay = self._callers.relay_of(context.peer())
        return nullcontext() if relay is None else relay.executing()

    def watching(self, context: Context, on_read: Callable[[int], None]) -> AbstractContextManager[None]:
        """A context in which `on_read` gets the size of every read from the connection of this call."""
        relay = self._callers.relay_of(context.peer())
        return nullcontext() if relay is None else relay.watching(on_read)

    def waited_s(self, context: Context, sent_at: float) -> float:
        """How long a call that its client has sent at this time of its own has waited for the request budget."""
        relay = self._callers.relay_of(context.peer())
        return 0.0 if relay is None else relay.waited_s(sent_at)

    async def check_claim(self, claim: Claim | None, context: Context) -> None:
        """Return if a call with this claim is for this server; otherwise end the call."""
        if objection := self.identity.objection(claim):
            await _abort(context, StatusCode.FAILED_PRECONDITION, objection)


def _login_in(metadata: tuple[tuple[str, str | bytes], ...]) -> Login | None:
    values = [value for key, value in metadata if key == LOGIN_KEY]
    return Login.in_header(values[0]) if values and isinstance(values[0], str) else None


async def _abort(context: Context, code: StatusCode, reason: str) -> NoReturn:
    await context.abort(code, reason)
    raise AssertionError("abort raises")
