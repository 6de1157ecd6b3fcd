"""Builds a report as a single HTML file without external resources, for light and dark screens.

It is also well-formed XML, so that other programs can parse it."""

from collections.abc import Iterable, Sequence
from html import escape
from typing import Final

# The colours are suitable for colour-blind readers, and the dashes for those who see no colours.
_STYLE: Final = """
:root { color-scheme: light dark; --text: #1a1a1a; --faint: #666; --grid: #ddd; --back: #fff;
  --a: #0072b2; --b: #b35900; --c: #00755a; --bad: #c00000; }
@media (prefers-color-scheme: dark) { :root { --text: #e6e6e6; --faint: #a0a0a0; --grid: #3a3a3a; --back: #161616;
  --a: #56b4e9; --b: #e69f00; --c: #2fc79a; --bad: #ff6b6b; } }
body { background: var(--back); color: var(--text); font: 15px/1.5 system-ui, sans-serif; max-width: 860px;
  margin: 2em auto; padding: 0 1em; }
figure { margin: 2em 0; } figcaption { font-weight: 600; } svg { width: 100%; height: auto; }
table { border-collapse: collapse; } th, td { padding: .2em .9em .2em 0; text-align: right; }
th:first-child, td:first-child { text-align: left; } .faint { color: var(--faint); } .bad { color: var(--bad); }
svg text { fill: var(--faint); font-size: 12px; } svg text.small { font-size: 8px; }
line.grid { stroke: var(--grid); } polyline { fill: none; stroke-width: 1.8; } line.key { stroke-width: 3; }
polyline.a, line.a { stroke: var(--a); } polyline.b, line.b { stroke: var(--b); stroke-dasharray: 7 3; }
polyline.c, line.c { stroke: var(--c); stroke-dasharray: 2 2; } polyline.bad, line.bad { stroke: var(--bad); }
.a:is(circle, rect) { fill: var(--a); } .b:is(circle, rect) { fill: var(--b); } .c:is(circle, rect) { fill: var(--c); }
.bad:is(circle, rect) { fill: var(--bad); }
"""


def html(title: str, parts: Iterable[str]) -> str:
    """The complete file. `parts` are HTML; empty ones are left out."""
    head = (
        '<meta charset="utf-8"/>\n<meta name="viewport" content="width=device-width, initial-scale=1"/>\n'
        "<meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; style-src 'unsafe-inline'\"/>\n"
        f"<title>{escape(title)}</title>\n<style>{_STYLE}</style>"
    )
    body = "\n".join(part for part in parts if part)
    return f'<!DOCTYPE html>\n<html lang="en">\n<head>\n{head}\n</head>\n<body>\n{body}\n</body>\n</html>\n'


def table(heads: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """A table of plain text, which is escaped."""
    return f"<table>{_row('th', heads)}{''.join(_row('td', row) for row in rows)}</table>"


def _row(kind: str, cells: Sequence[str]) -> str:
    return "<tr>" + "".join(f"<{kind}>{escape(cell)}</{kind}>" for cell in cells) + "</tr>"
