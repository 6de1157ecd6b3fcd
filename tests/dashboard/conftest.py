"""The static website, built once for all tests that need it, and the end of the browser."""

import os
import shutil
import subprocess
import sys
from fcntl import LOCK_EX, flock
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread

import pytest

from tests.dashboard.chromium import CHROMIUM
from tests.support.project import ROOT

PATH = "under/a/path"
BUILD_S = 600
PACKAGES = {"tab": "live", "course": "learn"}
"""The packages in `website` that build a part of the site, and their folders."""


class QuietHandler(SimpleHTTPRequestHandler):
    def log_message(self, format, *args):
        """Log nothing."""


@pytest.fixture(scope="module", autouse=True)
def end_of_the_browser():
    """End the browser after the last test of a module."""
    yield
    CHROMIUM.close()


@pytest.fixture(scope="session")
def site(tmp_path_factory):
    """The URL of a web server with the cluster (`live/`) and the course (`learn/`)."""
    if shutil.which("npm") is None:
        pytest.skip("there is no npm here, which has Python for web browsers")
    folder = shared_by_workers(tmp_path_factory) / "site"
    with folder.with_suffix(".lock").open("w") as lock:
        flock(lock, LOCK_EX)
        for package, name in PACKAGES.items():
            if not (done := folder / f"{name}.done").exists():
                command = [sys.executable, "-m", f"website.{package}.build", folder / PATH / name]
                subprocess.run(command, cwd=ROOT, check=True, timeout=BUILD_S)
                done.touch()
    with ThreadingHTTPServer(("127.0.0.1", 0), partial(QuietHandler, directory=folder)) as server:
        thread = Thread(target=server.serve_forever)
        thread.start()
        try:
            yield f"http://127.0.0.1:{server.server_port}/{PATH}"
        finally:
            server.shutdown()
            thread.join()


def shared_by_workers(tmp_path_factory):
    """The temporary directory of the session, which all processes of pytest-xdist share."""
    own = tmp_path_factory.getbasetemp()
    return own.parent if "PYTEST_XDIST_WORKER" in os.environ else own
