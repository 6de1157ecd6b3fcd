"""Converts errors to HTTP error responses: a status code, and problem+json with a hint (RFC 9457)."""

from typing import Final

import msgspec

from tfraft.errors import (
    CommandError,
    ExecutionFailed,
    OutcomeUnknown,
    Overloaded,
    Refused,
    SettingError,
    TfRaftError,
    Unavailable,
)
from tfraft.tools.dashboard.documents import Problem

MEDIA_TYPE: Final = "application/problem+json"

_KINDS: Final[list[tuple[type[Exception], int, str, str]]] = [
    (CommandError, 422, "the store refuses the command", ""),
    (SettingError, 409, "this cannot be done now", "GET /v1/status shows the state of each node"),
    (msgspec.MsgspecError, 400, "the body is invalid", "/openapi.json describes the expected one"),
    (ExecutionFailed, 500, "it may have been partly executed", "check the state before you repeat it"),
    (OutcomeUnknown, 504, "the outcome is unknown", "if you repeat it, it may run twice, whatever a read shows"),
    (Overloaded, 503, "there are too many requests", "try again later"),
    (Refused, 409, "it was not done", "GET /v1/status shows the state of each node"),
    (Unavailable, 503, "there was no answer", "GET /v1/status shows whether there is a leader"),
    (TfRaftError, 500, "it failed", ""),
    (TimeoutError, 504, "there was no answer in time", "if you repeat it, it may run twice, whatever a read shows"),
]
"""The status, the title and the hint for each class of exception. The first class that matches is used."""


class RequestRefused(TfRaftError):
    """The request is not permitted, or asks for something that does not exist; `problem` is the response."""

    def __init__(self, status: int, title: str, detail: str, hint: str = "") -> None:
        super().__init__(detail)
        self.problem = problem(status, title, detail, hint)


def problem(status: int, title: str, detail: str, hint: str = "") -> Problem:
    """A problem whose type is derived from its title. Programs compare the type, so a title must not change."""
    return Problem(f"urn:tf-raft:{title.replace(' ', '-')}", title, status, detail, hint)


def problem_of(error: Exception) -> Problem:
    """The problem for an exception. Unexpected exceptions are not described."""
    if isinstance(error, RequestRefused):
        return error.problem
    for kind, status, title, hint in _KINDS:
        if isinstance(error, kind):
            return problem(status, title, str(error) or title, hint)
    return problem(500, "it failed", "unexpected error; see the log of this process")


def is_unexpected(error: Exception) -> bool:
    """Whether the exception is a bug, and not an outcome that a request can have."""
    return not any(isinstance(error, kind) for kind, *_ in _KINDS)
