"""A fault that is added as the recipe says, to a copy of the package, works wherever users inject faults."""

import os
import re

import pytest
from playwright.async_api import expect

from tests.support.contributing import changed_package
from tests.tools.dashboard.browser import Browser
from tests.tools.dashboard.chromium import browsing, run
from tests.whole.e2e.terminal import Terminal

pytestmark = [pytest.mark.process, pytest.mark.slow]

LIMIT_S = 120


@pytest.fixture(scope="module")
def changed_source(tmp_path_factory):
    return changed_package(tmp_path_factory.mktemp("source"), "Adding a fault", files=2)


@pytest.fixture
def start(changed_source, tmp_path):
    """Runs `tf-raft start` of the changed package in a terminal."""
    environ = {name: value for name, value in os.environ.items() if not name.startswith("TFRAFT_")}
    environ |= {"PYTHONPATH": str(changed_source), "XDG_STATE_HOME": str(tmp_path), "TERM": "xterm-256color"}
    return lambda kind: Terminal(kind, "--resp-port", "off", environ=environ)


def url_in(terminal):
    return re.search(r"http://\S+", "\n".join(terminal.ready()))[0]


@pytest.mark.parametrize("kind", ["memory", "TCP"])
def test_new_fault_has_a_verb_with_its_effect(start, kind):
    with start(kind) as terminal:
        terminal.ready()
        for node in ("n1", "n2", "n3"):
            told = terminal.ask(f"MUTE {node} 100")
            assert told == [f"100 % of the messages from {node} are now lost. HEAL ends it."]
        terminal.see("^no leader>")
        terminal.ask("HEAL")
        assert terminal.ask("SET a 1")[-1] == "OK"


def test_new_fault_has_help_and_completion(start):
    with start("memory") as terminal:
        terminal.ready()
        assert terminal.ask("HELP MUTE")[:3] == [
            "MUTE node percent",
            "Lose a share of the messages from a node; 0 ends it.",
            "Example: MUTE n2 100",
        ]
        terminal.send("MUT\t")
        terminal.see("> MUTE")


def test_new_fault_has_a_route_for_admins_and_a_button(start):
    async def story(url):
        browser = Browser(url)
        described = (await browser.get("/openapi.json")).document["paths"]["/v1/network:mute"]["post"]
        assert {"token": [], "login": ["admin"]} in described["security"]
        assert (await browser.post("/v1/network:mute", {"node": "n3", "share": 2})).status == 400
        answer = await browser.post("/v1/network:mute", {"node": "n3", "share": 0.01})
        assert answer.document == {"text": "1 % of the messages from n3 are lost"}
        async with browsing(url, "new_fault") as page:
            await page.locator(".node[data-node=n2]").click()
            await expect(page.locator("#inspector h2")).to_contain_text("n2")
            await page.get_by_role("button", name="Mute").click()
            await expect(page.locator(".outcome")).to_have_text("100 % of the messages from n2 are lost")
        assert (await browser.get("/v1/status")).document["cluster"]["network"]["injected"] == [
            {"name": "mute", "nodes": ["n2"], "amount": 1},
            {"name": "mute", "nodes": ["n3"], "amount": 0.01},
        ]

    with start("memory") as terminal:
        run(story(url_in(terminal)), limit_s=LIMIT_S)
