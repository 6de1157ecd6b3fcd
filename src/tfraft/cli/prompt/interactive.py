"""The interactive prompt: reads lines from the user and passes them to the session, one at a time."""

import asyncio
from collections.abc import Callable
from pathlib import Path

from prompt_toolkit import PromptSession
from prompt_toolkit.application import in_terminal
from prompt_toolkit.formatted_text import StyleAndTextTuples
from prompt_toolkit.history import FileHistory, InMemoryHistory
from prompt_toolkit.input import Input
from prompt_toolkit.output import ColorDepth, Output
from prompt_toolkit.shortcuts import CompleteStyle

from tfraft.cli.prompt import style
from tfraft.cli.prompt.completion import LineCompleter, UsageHint
from tfraft.cli.prompt.session import Result, UserSession
from tfraft.cli.prompt.verbs.election_progress import event_lines, now_s
from tfraft.cli.signals import Signals
from tfraft.node.status import Event
from tfraft.store import COMMANDS


class LineCleared(Exception):
    """Ctrl-C at the prompt."""


class EndOfInput(Exception):
    """Ctrl-D on an empty line, or the terminal has hung up."""


class Prompt:
    """Reads and answers lines until EXIT or Ctrl-D. `write` takes text including line ends.

    `terminal_input` and `terminal_output` are prompt_toolkit's; by default those of this process."""

    def __init__(
        self,
        session: UserSession,
        write: Callable[[str], None],
        *,
        colour: bool,
        history: Path | None = None,
        terminal_input: Input | None = None,
        terminal_output: Output | None = None,
    ) -> None:
        self._session = session
        self._write = write
        context = session.context
        usages = {known.name: known.usage for known in COMMANDS.values()}
        usages.update((verb.name, verb.usage) for verb in context.verbs.values())
        depth = None if colour else ColorDepth.DEPTH_1_BIT
        self._prompt: PromptSession[str] = PromptSession(
            lambda: style.message(context),
            bottom_toolbar=lambda: style.toolbar(context),
            style=style.STYLE,
            color_depth=depth,
            history=FileHistory(str(history)) if history else InMemoryHistory(),
            completer=LineCompleter(context, session.keys),
            complete_while_typing=False,
            complete_style=CompleteStyle.MULTI_COLUMN,
            input_processors=[UsageHint(usages)],
            refresh_interval=1.0,
            interrupt_exception=LineCleared,
            eof_exception=EndOfInput,
            input=terminal_input,
            output=terminal_output,
        )
        self._questions: PromptSession[str] = PromptSession(
            color_depth=depth,
            interrupt_exception=LineCleared,
            eof_exception=EndOfInput,
            input=terminal_input,
            output=terminal_output,
        )

    async def run(self, signals: Signals) -> None:
        """Answer lines until the user ends the session."""
        context = self._session.context
        stop_following = context.watcher.follow(lambda event: self._prompt.app.invalidate())
        with context.watcher.events() as events:
            show_task = asyncio.create_task(self._show_events(events))
            try:
                with signals.interrupt_calls(lambda: None):
                    await self._answer_lines(signals)
            finally:
                stop_following()
                show_task.cancel()
                await asyncio.gather(show_task, self._session.keys.close(), return_exceptions=True)

    async def confirm(self, question: str) -> bool:
        """Whether the user answers yes; any other answer means no."""
        try:
            prompt: StyleAndTextTuples = [("ansiyellow", f"{question} [y/N] ")]
            answer = await self._questions.prompt_async(prompt, handle_sigint=False)
        except (LineCleared, EndOfInput):
            return False
        return answer.strip().lower() in ("y", "yes")

    async def _answer_lines(self, signals: Signals) -> None:
        while True:
            try:
                text = await self._prompt.prompt_async(handle_sigint=False)
            except LineCleared:
                continue
            except EndOfInput:
                return
            # Pasted text may contain several lines.
            for line in text.splitlines():
                if await self._answer(line, signals) is Result.EXIT:
                    return

    async def _answer(self, line: str, signals: Signals) -> Result:
        """Answer a line; Ctrl-C stops waiting for the answer."""
        stopped = False

        def stop_waiting() -> None:
            nonlocal stopped
            stopped = True
            answer_task.cancel()

        answer_task = asyncio.create_task(self._session.answer(line))
        with signals.interrupt_calls(stop_waiting):
            try:
                return await answer_task
            except asyncio.CancelledError:
                if not stopped:
                    raise
        self._session.interrupted()
        return Result.FAILED

    async def _show_events(self, events: "asyncio.Queue[Event]") -> None:
        """With VERBOSE on, print every event above the current input."""
        started_s = now_s()
        while True:
            event = await events.get()
            if self._session.context.verbose:
                async with in_terminal():
                    self._write("".join(f"{line}\n" for line in event_lines(event, started_s)))
