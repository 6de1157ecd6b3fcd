"""Diagnosis: a problem, and what to do about it."""

from enum import StrEnum

from tfraft.core.configuration import ServerId
from tfraft.support.record import record


class Severity(StrEnum):
    """The severity of a problem, starting with the highest."""

    CRITICAL = "critical"
    """The cluster, or one of its servers, does not work."""
    WARNING = "warning"
    """The cluster works, but slowly, or without the expected fault tolerance."""
    NOTE = "note"
    """Not a problem, but possibly surprising."""


@record
class Diagnosis:
    """A problem, the evidence for it, and the remedy, each as text for users; `servers` are those affected.

    `name` identifies the rule for programs."""

    name: str
    severity: Severity
    what: str
    why: str
    remedy: str
    servers: tuple[ServerId, ...] = ()
