"""Draws the diagram of roles and messages in docs/architecture.md: `python -m website.roles`.

It is based on a few minutes of simulation: the transitions between roles, and the messages sent in each role.
"""

import json
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from io import StringIO
from pathlib import Path
from typing import Any, Final

from tfraft.core.state import Role
from tfraft.testing.simulator.seeds import run_seed
from tfraft.testing.simulator.trace import Trace

PICTURE: Final = Path(__file__).parent.parent / "docs" / "roles.svg"

SEEDS: Final = (1, 2, 3, 12)
"""Their runs contain everything that the diagram shows."""
WIDTH, HEIGHT, BOX_WIDTH, TOP, BOX_HEIGHT, LINE = 960, 460, 180, 110, 42, 16
SENT_AT: Final = TOP + BOX_HEIGHT + 158
ROLES: Final = [role.value for role in Role]
Changes = dict[tuple[str, str], set[str]]
"""The transitions from one role to another."""
Sent = dict[str, Counter[str]]
"""The number of messages sent in each role, by kind."""
OF_ROLE: Final = 0.05
"""Minimum share of a kind of message for a role. A few are sent after a role change, because they waited for the
disk."""


def steps_of(seed: int) -> Iterator[dict[str, Any]]:
    """The events of a simulation with this seed."""
    file = StringIO()
    run_seed(seed, trace=Trace(file))
    yield from map(json.loads, file.getvalue().splitlines()[1:])


def watch(seeds: Iterable[int]) -> tuple[Changes, Sent]:
    """The combined results of all simulations."""
    changes: Changes = defaultdict(set)
    sent: Sent = defaultdict(Counter)
    for seed in seeds:
        roles: dict[str, str] = {}
        for step in steps_of(seed):
            node, before = step.get("node", ""), roles.get(step.get("node", ""), "")
            message = step.get("message") or {}
            if message.get("from") == node:
                sent[message["kind"]][before] += 1
            after = roles[node] = (step.get("state") or {}).get("role", before)
            if before != after and {before, after} <= set(ROLES):
                changes[before, after].add(step["action"])
    return dict(sorted(changes.items())), sent


def picture(changes: Changes, sent: Sent) -> str:
    """The diagram as SVG: forward transitions above the roles, backward ones below."""
    parts = [part for role in ROLES for part in box(role, sorted(kinds_of(role, sent)))]
    parts += [arrow(*pair) for pair in changes]
    parts += [label(*pair, sorted(actions)) for pair, actions in changes.items()]
    head = (
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {HEIGHT}" '
        'font-family="sans-serif" font-size="12">'
        '<defs><marker id="tip" viewBox="0 0 8 8" refX="7" refY="4" markerWidth="8" markerHeight="8" orient="auto">'
        '<path d="M0 0 8 4 0 8z" fill="#345"/></marker></defs>'
        f'<rect width="{WIDTH}" height="{HEIGHT}" fill="#fff"/>'
    )
    return "\n".join([head, *parts, "</svg>\n"])


def kinds_of(role: str, sent: Sent) -> list[str]:
    """The kinds of messages sent in this role."""
    return [kind for kind, counts in sent.items() if counts[role] >= OF_ROLE * counts.total()]


def middle(role: str) -> float:
    """The x coordinate of the centre of a role's box."""
    return (ROLES.index(role) + 0.5) * WIDTH / len(ROLES)


def box(role: str, kinds: list[str]) -> Iterator[str]:
    """A role, with the messages sent in it below."""
    x = middle(role)
    yield (
        f'<rect x="{x - BOX_WIDTH / 2}" y="{TOP}" width="{BOX_WIDTH}" height="{BOX_HEIGHT}" rx="8" fill="#e8eef6" '
        'stroke="#345"/>'
    )
    yield text(x, TOP + 26, role, 'font-size="15" font-weight="bold"')
    yield text(x, SENT_AT, "sends", 'fill="#667"')
    yield from (text(x, SENT_AT + LINE * number, kind) for number, kind in enumerate(kinds, 1))


def apex(one: str, other: str) -> float:
    """The y coordinate of the highest or lowest point of an arc between two roles."""
    steps = ROLES.index(other) - ROLES.index(one)
    return TOP - 4 - 36 * steps if steps > 0 else TOP + BOX_HEIGHT + 4 - 36 * steps


def arrow(one: str, other: str) -> str:
    """An arc from one role to another."""
    steps = ROLES.index(other) - ROLES.index(one)
    x, to, y = middle(one) + 14 * steps, middle(other) - 14 * steps, TOP + (BOX_HEIGHT if steps < 0 else 0)
    bend = round(y + 1.33 * (apex(one, other) - y))
    return f'<path d="M{x} {y}C{x} {bend} {to} {bend} {to} {y}" fill="none" stroke="#345" marker-end="url(#tip)"/>'


def label(one: str, other: str, actions: list[str]) -> str:
    """The transitions that an arc stands for."""
    halo = 'stroke="#fff" stroke-width="5" paint-order="stroke"'
    return text((middle(one) + middle(other)) / 2, apex(one, other) + 4, ", ".join(actions), halo)


def text(x: float, y: float, words: str, more: str = "") -> str:
    """Text centred at `x`."""
    return f'<text x="{x:g}" y="{y:g}" text-anchor="middle" {more}>{words}</text>'


def draw() -> str:
    """The current diagram."""
    return picture(*watch(SEEDS))


if __name__ == "__main__":
    PICTURE.write_text(draw(), encoding="utf-8", newline="\n")
