"""The progress bar of long commands."""

import io
import re
import sys

from tfraft.support.terminal.progress import ProgressDisplay


class Terminal(io.StringIO):
    def isatty(self):
        return True


def test_cursor_is_visible_beside_the_bar_so_that_a_signal_cannot_leave_it_hidden(monkeypatch):
    monkeypatch.setenv("TERM", "xterm")
    monkeypatch.setattr(sys, "stderr", Terminal())
    with ProgressDisplay() as progress:
        progress.show("seeds", 1, 2)
        assert re.findall(r"\x1b\[\?25(.)", sys.stderr.getvalue())[-1] == "h"
