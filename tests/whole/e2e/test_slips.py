"""`tf-raft start` with a mistake in a copy of the core."""

import re
import shutil

import pytest

from tests.support.project import SOURCE
from tests.whole.e2e.terminal import Terminal

pytestmark = [pytest.mark.process, pytest.mark.slow]

LOOP = "for _ in range(2_000_000_000): pass"
CTRL_C = "\x03"


@pytest.fixture
def plant(tmp_path, environ):
    """Adds a statement to a method of `Raft`, and returns its place."""

    def plant(method, statement):
        package = shutil.copytree(SOURCE, tmp_path / "src" / "tfraft")
        environ["PYTHONPATH"] = str(package.parent)
        file = package / "core" / "raft.py"
        lines = file.read_text(encoding="utf-8").splitlines()
        [number] = [number for number, line in enumerate(lines, 1) if f"def {method}(" in line]
        lines.insert(number, f"        {statement}")
        file.write_text("\n".join(lines), encoding="utf-8")
        return f"raft.py:{number + 1}"

    return plant


@pytest.mark.parametrize(("network", "slip"), [("memory", LOOP), ("memory", "1 / 0"), ("tcp", "1 / 0")])
def test_mistake_during_the_start_is_shown_at_once(network, slip, plant, environ):
    place = plant("tick", slip)
    with Terminal(network, "3", environ=environ) as terminal:
        terminal.see(place)
        terminal.send(CTRL_C + "EXIT\r")  # The prompt may have appeared meanwhile.
        terminal.gone()


def test_ctrl_c_ends_a_loop_during_a_command(plant, environ):
    place = plant("transfer_leadership", LOOP)
    with Terminal("memory", "3", environ=environ) as terminal:
        terminal.ready()
        terminal.send("TRANSFER\r")
        terminal.see(f"endless loop at {place}")
        terminal.send(CTRL_C)
        assert terminal.end()[0] == 130


def test_ctrl_c_ends_a_loop_at_the_idle_prompt(plant, environ, tmp_path):
    trigger = tmp_path / "trigger"
    plant("tick", f"if __import__('os').path.exists({str(trigger)!r}):\n            {LOOP}")
    with Terminal("memory", "3", environ=environ) as terminal:
        terminal.ready()
        terminal.ask("SET a 1")
        trigger.touch()
        terminal.see("Ctrl-C now ends the program")
        terminal.send(CTRL_C)  # This has no effect in raw mode.
        assert terminal.end()[0] == 130
    bracketed_paste = re.findall(r"\x1b\[\?2004(.)", terminal.received)
    assert bracketed_paste[-1] == "l"


@pytest.mark.parametrize(("network", "slip"), [("memory", "1 / 0"), ("tcp", "1 / 0"), ("tcp", LOOP)])
def test_status_shows_the_place(network, slip, plant, environ):
    place = plant("transfer_leadership", slip)
    with Terminal(network, "3", environ=environ) as terminal:
        terminal.ready()
        terminal.ask("TRANSFER")
        assert any(place in "".join(terminal.ask("STATUS")) for _ in range(8))
        terminal.send("EXIT\r")
        terminal.gone()
