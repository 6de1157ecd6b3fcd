"""A prompt session for tests: type lines, and read the output of the terminal as text."""

import asyncio
import re

from tests.cli.fake_cluster import FakeCluster
from tfraft.cli.output.terminal import TerminalOutput
from tfraft.cli.prompt.event_watcher import EventWatcher
from tfraft.cli.prompt.session import Result, UserSession
from tfraft.cli.prompt.verb import Context
from tfraft.cli.prompt.verbs.table import VERBS
from tfraft.support.terminal.style import Style

_TIMES = re.compile(r" +[0-9.]+ ms$", re.MULTILINE)


def lines(shown: str) -> list[str]:
    """The lines with single spaces, since column widths may change."""
    return [" ".join(line.split()) for line in shown.splitlines()]


class Shell:
    """A user at the prompt for `cluster`; `type` returns the output without the durations of commands."""

    def __init__(self, cluster: FakeCluster, *, interactive: bool = True, timeout_s: float = 10.0) -> None:
        self.cluster = cluster
        self.results: list[Result] = []
        self.wrote = asyncio.Event()
        self._shown: list[str] = []
        watcher = EventWatcher()
        cluster.observe(watcher.on_event)
        output = TerminalOutput(self.write, Style(False))
        self.context = Context(cluster, output, watcher, VERBS, timeout_s)
        self.session = UserSession(self.context, interactive=interactive)

    async def answer(self, line: str) -> str:
        """The output after this line."""
        self.results.append(await self.session.answer(line))
        return self.shown()

    def type(self, *lines: str) -> str:
        """The output after the last of these lines."""
        return asyncio.run(self._type(lines))

    def shown(self) -> str:
        """The output since the last call."""
        text = "".join(self._shown)
        self._shown.clear()
        self.wrote.clear()
        return _TIMES.sub("", text).removesuffix("\n")

    def write(self, text: str) -> None:
        """Receives the output for the terminal."""
        self._shown.append(text)
        self.wrote.set()

    async def _type(self, lines: tuple[str, ...]) -> str:
        shown = ""
        for line in lines:
            shown = await self.answer(line)
        return shown
