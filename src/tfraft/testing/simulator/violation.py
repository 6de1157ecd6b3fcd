"""Violation: a rule that the simulator has found to be broken."""

from collections.abc import Iterable

from tfraft.core.invariants import BrokenProperty


class Violation(BrokenProperty):
    """Any broken rule, and not only one of Figure 3.2.

    `caption` describes it for the readers of a trace, if the facts have details that only a programmer needs."""

    def __init__(self, rule: str, facts: str, caption: str = "") -> None:
        super().__init__(rule, facts)
        self.caption = caption or facts

    @property
    def verdict(self) -> str:
        """The sentence that follows the facts in reports. A rule's name alone would read as if the rule had held."""
        return f'This breaks the rule "{self.rule}".'


def join_ids(servers: Iterable[str]) -> str:
    """Servers as text for violations: `s1 s2`, or `none`."""
    return " ".join(servers) or "none"
