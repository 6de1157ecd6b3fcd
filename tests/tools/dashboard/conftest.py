"""The static website, built once for all tests that need it, the end of the browser, and errors of the server."""

import logging
import os
import subprocess
import sys
from functools import partial
from http.server import ThreadingHTTPServer
from pathlib import Path
from threading import Thread

import pytest

from tests.support.made_once import made_once
from tests.support.programs import require
from tests.support.project import ROOT
from tests.tools.dashboard.chromium import CHROMIUM
from tests.tools.dashboard.lesson_server import started_tf_raft
from website.build import SiteFiles

pytest.register_assert_rewrite("tests.tools.dashboard.lesson_claims")

PATH = "a-path"
BUILD_S = 600


@pytest.fixture(scope="module", autouse=True)
def end_of_the_browser():
    """End the browser after the last test of a module."""
    yield
    CHROMIUM.close()


class Tracebacks(logging.Handler):
    """Collects the log records that have an exception, as text."""

    def __init__(self):
        super().__init__()
        self.texts = []

    def emit(self, record):
        if record.exc_info:
            self.texts.append(self.format(record))


@pytest.fixture(autouse=True)
def tracebacks():
    """Fail with the traceback if the server had an internal error: a browser reports only the status 500."""
    handler, logger = Tracebacks(), logging.getLogger("tfraft.tools.dashboard")
    logger.addHandler(handler)
    yield handler.texts
    logger.removeHandler(handler)
    if handler.texts:
        pytest.fail("\n".join(handler.texts), pytrace=False)


@pytest.fixture(scope="module")
def lessons_url(tmp_path_factory):
    """The URL of the lessons of `tf-raft start`. The data of its own cluster must stay as they were."""
    with started_tf_raft(tmp_path_factory.mktemp("lessons")) as started:
        assert started.enter("SET a mine") == "OK"
        yield started.lessons_url
        assert (started.enter("GET a"), started.enter("DBSIZE")) == ("mine", "1")


@pytest.fixture(scope="session")
def site_folder(tmp_path_factory):
    """The folder of the built site. SITE_FOLDER names one that is built already, which saves a minute."""
    if built := os.environ.get("SITE_FOLDER"):
        return Path(built).resolve()
    require("npm")  # It has Python for web browsers.

    def build(folder):
        subprocess.run([sys.executable, "-m", "website.build", folder / PATH], cwd=ROOT, check=True, timeout=BUILD_S)

    return made_once(tmp_path_factory, "site", build) / PATH


@pytest.fixture(scope="session")
def site(site_folder):
    """The URL of the site, which is below a path, as on GitHub Pages."""
    with ThreadingHTTPServer(("127.0.0.1", 0), partial(SiteFiles, directory=site_folder.parent)) as server:
        thread = Thread(target=server.serve_forever)
        thread.start()
        try:
            yield f"http://127.0.0.1:{server.server_port}/{site_folder.name}"
        finally:
            server.shutdown()
            thread.join()
