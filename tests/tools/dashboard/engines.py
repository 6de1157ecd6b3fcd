"""A page in any of the three browser engines.

Playwright needs its own builds of Firefox and WebKit, so Selenium drives those that the system has.
"""

import asyncio
import os
import shutil
import subprocess
from contextlib import contextmanager

from selenium import webdriver
from selenium.webdriver.common.by import By

from tests.support.programs import require
from tests.support.project import ROOT
from tests.tools.dashboard.chromium import DESK, browsing, run, take_picture

ENGINES = ("chromium", "firefox", "webkit")
LIMIT_S = 600
INSTALLED = os.pathsep.join(str(ROOT / "build" / name / "bin") for name in ("firefox", "geckodriver"))
"""Where `.ci/install` puts the programs that the system does not offer."""


def visit(engine, site, path, story, picture, *, may_complain=False):
    """Run `story(page)` on a page of `site`, and store a final screenshot."""

    async def with_playwright():
        async with browsing(f"{site}/{path}", f"{picture}-{engine}", site=site, may_complain=may_complain) as page:
            await story(page)

    async def with_selenium(page):
        try:
            await story(page)
        finally:
            await take_picture(page, f"{picture}-{engine}")

    if engine == "chromium":
        run(with_playwright(), LIMIT_S)
        return
    with firefox() if engine == "firefox" else webkit() as driver:
        driver.command_executor.client_config.timeout = LIMIT_S
        driver.set_script_timeout(LIMIT_S)
        driver.get(f"{site}/{path}")
        asyncio.run(with_selenium(SeleniumPage(driver)))


class SeleniumPage:
    """The methods of Playwright's `Page` that tests for all engines may use."""

    def __init__(self, driver):
        self._driver = driver

    async def evaluate(self, function, argument=None):
        return self._driver.execute_script(f"return ({function})(arguments[0])", argument)

    async def goto(self, url):
        self._driver.get(url)

    async def set_viewport_size(self, size):
        self._driver.set_window_size(size["width"], size["height"])  # Firefox has a minimum width.

    async def click(self, selector):
        self._driver.find_element(By.XPATH if selector.startswith("//") else By.CSS_SELECTOR, selector).click()

    async def type(self, selector, text):
        self._driver.find_element(By.CSS_SELECTOR, selector).send_keys(text.replace("\n", webdriver.Keys.ENTER))

    async def screenshot(self, path):
        if isinstance(self._driver, webdriver.Firefox):  # On a busy machine, WebKit's driver may never answer.
            self._driver.save_screenshot(path)


async def wait_for(page, selector, text="", unless=None):
    """Wait for an element that contains `text`, and whose text is not `unless`. Stops if the page reports a failure."""
    script = """async ([selector, text, unless]) => {
        const fits = ({ textContent }) => textContent.includes(text) && textContent !== unless;
        const failure = ".ended, [data-failed], #guide .error:not(:empty)";
        for (let round = 0; round < 4000 && !document.querySelector(failure); round++) {
            if ([...document.querySelectorAll(selector)].some(fits)) return null;
            await new Promise((done) => setTimeout(done, 30));
        }
        return document.body.innerText;
    }"""
    shown = await page.evaluate(script, [selector, text, unless])
    assert shown is None, f"no {selector} with {text!r} in:\n{shown}"


def find(program):
    return shutil.which(program, path=INSTALLED) or require(program)


def firefox():
    options = webdriver.FirefoxOptions()
    options.binary_location = shutil.which("firefox-esr") or find("firefox")
    for argument in ("--headless", f"--width={DESK[0]}", f"--height={DESK[1]}"):
        options.add_argument(argument)
    # Without names and proxies, Firefox cannot ask for updates.
    options.set_preference("network.dns.disabled", True)
    options.set_preference("network.proxy.type", 0)
    # As root, Firefox refuses a HOME that belongs to another user.
    environment = {name: value for name, value in os.environ.items() if name != "HOME"}
    return webdriver.Firefox(options, quietly_stopped(webdriver.FirefoxService(find("geckodriver"), env=environment)))


def quietly_stopped(service):
    """Only Chrome's driver knows the request /shutdown, and Selenium leaves the refusal of the others unclosed."""
    service.send_remote_shutdown_command = lambda: None
    return service


@contextmanager
def webkit():
    program = require("WebKitWebDriver")
    with virtual_display() as display:
        environment = {**os.environ, "DISPLAY": display, "GDK_BACKEND": "x11", "WEBKIT_DISABLE_COMPOSITING_MODE": "1"}
        with webdriver.WebKitGTK(
            service=quietly_stopped(webdriver.WebKitGTKService(program, env=environment))
        ) as driver:
            yield driver


@contextmanager
def virtual_display():
    """The name of a new X display. WebKitGTK has no headless mode."""
    command = [require("Xvfb"), "-displayfd", "1", "-nolisten", "tcp", "-screen", "0", "1440x1000x24"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as server:
        try:
            yield f":{int(server.stdout.readline())}"
        finally:
            server.terminate()
