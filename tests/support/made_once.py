"""Folders that are expensive to make, and that all processes of pytest-xdist share."""

import os
import time

from tfraft.support.system.files import lock

LIMIT_S = 600
PAUSE_S = 0.05


def made_once(tmp_path_factory, name, make):
    """The folder `name` of this session. The first process that needs it calls `make` with it, while others wait."""
    own = tmp_path_factory.getbasetemp()
    folder = (own.parent if "PYTEST_XDIST_WORKER" in os.environ else own) / name
    with folder.with_suffix(".lock").open("a") as file:
        _wait_for_lock(file)
        if not (done := folder / "done").exists():
            make(folder)
            done.touch()
    return folder


def _wait_for_lock(file):
    for _ in range(int(LIMIT_S / PAUSE_S)):
        try:
            return lock(file.fileno())
        except BlockingIOError:
            time.sleep(PAUSE_S)
    raise TimeoutError(f"{file.name} is still locked")
