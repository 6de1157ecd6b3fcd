"""CHANGES, with a real cluster."""

import asyncio
import re

from prompt_toolkit.application import create_app_session
from prompt_toolkit.input import create_pipe_input
from prompt_toolkit.output import DummyOutput

from tests.cli.transcript import Shell
from tests.support.cluster_lab import make, run
from tfraft.cli.prompt.interactive import Prompt
from tfraft.cli.signals import Signals


def rows(shown):
    return [re.sub(" +", " ", line.strip()) for line in shown.splitlines()]


def test_changes_shows_the_history_of_the_keys_with_a_prefix():
    async def main():
        async with make("memory", 1) as cluster:
            shell = Shell(cluster)
            for line in ("SET f:a '\x1b[2J'", "SET other 1", "SADD f:s m", "DEL f:a"):
                await shell.answer(line)
            return [rows(await shell.answer(line)) for line in ("CHANGES f:", "CHANGES none", "CHANGES")]

    history, none, (error,) = run(main())
    assert history[1:] == [
        '1 changed f:a "\\x1b[2J"',
        "3 changed f:s (set)",
        "4 deleted f:a –",
        "the latest changes of keys that start with f:.",
    ]
    assert none == ["no recent changes of keys that start with none."]
    assert "CHANGES needs the start of the keys" in error


def test_prompt_shows_new_changes_as_they_happen():
    async def main():
        async with make("memory", 1) as cluster:
            shell = Shell(cluster)
            with create_pipe_input() as keys, create_app_session(keys, DummyOutput()), Signals() as signals:
                prompt = Prompt(
                    shell.session, shell.write, colour=False, terminal_input=keys, terminal_output=DummyOutput()
                )
                running = asyncio.create_task(prompt.run(signals))
                keys.send_text("CHANGES f:*\r")
                await shell.wrote.wait()
                shell.shown()
                await cluster.mset({"f:a": "on", "other": 1, "f:b": "off"})
                await shell.wrote.wait()
                keys.send_text("CHANGES\rSET f:a off\rEXIT\r")
                await running
            return rows(shell.shown())

    assert run(main()) == [
        "1 changed f:a on",
        "3 changed f:b off",
        "no longer showing changes. To start again: CHANGES prefix",
        "OK",
    ]
