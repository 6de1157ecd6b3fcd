"""The HTML of the lessons: the dashboard's page, with the scripts that add the guide and a cluster of its own."""

import re
from html import escape
from pathlib import Path
from typing import Final

from tfraft.tools.dashboard.page_files import STATIC

TAB: Final = Path(__file__).parent / "tab"
_DASHBOARD_SCRIPT: Final = '<script type="module" src="app.js"></script>'
_ELEMENTS: Final = (
    '<meta name="tfraft-meanwhile" content="first_election">',  # This story plays until the cluster has started.
    '<link rel="stylesheet" href="tab/guide/guide.css">',
    '<script type="module" src="tab/tab.js"></script>',
    _DASHBOARD_SCRIPT,
    '<script type="module" src="tab/guide/panel.js"></script>',
)


def lessons_page(*head: str) -> str:
    """The page with these further elements in its head. It needs the files of `STATIC`, and those of `TAB` in tab/."""
    html = (STATIC / "index.html").read_text(encoding="utf-8")
    html = html.replace(meta("tfraft-mode", ""), meta("tfraft-mode", "live"))
    html = html.replace(_DASHBOARD_SCRIPT, "\n  ".join((*head, *_ELEMENTS)))
    return re.sub("<h1>.*</h1>", "<h1>Live cluster</h1>", html)


def meta(name: str, content: str) -> str:
    """An element that passes a value to the scripts of the page."""
    return f'<meta name="{name}" content="{escape(content)}">'
