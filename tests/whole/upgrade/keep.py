"""Stores the files that this release writes, for the tests of later ones: `python -m tests.whole.upgrade.keep COMMIT`.

Run it before a release. An archive contains the data directory of a server with a log and a snapshot, a backup from the
time between both, the data of `tf-raft start --state json` with a trace of that run, and messages between servers.
"""

import sys
import tarfile
import tempfile
import warnings
from functools import partial
from pathlib import Path
from typing import Final

from hypothesis.errors import NonInteractiveExampleWarning

from tests.properties.test_wire import MESSAGES
from tests.support.server_processes import Site, eventually
from tests.whole.upgrade.releases import CHANGED_MESSAGES, HERE
from tfraft.adapters.network.wire import messages as wire

BEFORE: Final = (
    "SET string v\nHSET hash field v\nSADD set a b\nEXPIRE set 4000000000\nRPUSH list a b\nZADD zset 1.5 a\n"
)
"""The content of the snapshot and the backup."""
AFTER: Final = "SET string w\nDEL hash\nLPOP list\nEVAL \"return redis.call('ZINCRBY', 'zset', 1, 'a')\" 0\n"
"""Changes that are only in the log."""


def keep(archive: Path) -> None:
    """Create `archive` with the files that this version writes."""
    assert not CHANGED_MESSAGES, "a release must be able to exchange messages with the earlier ones"
    with tempfile.TemporaryDirectory() as directory, Site(Path(directory)) as site:
        server = site.found("n1")
        eventually(lambda: site.leader("n1") == "n1", "n1 to lead")
        ask = partial(site.tf_raft, at="n1")
        done = ask("prompt", script=BEFORE), ask("backup", str(site.path / "backup")), ask("prompt", script=AFTER)
        assert [one.returncode for one in done] == [0, 0, 0], [one.stderr for one in done]
        assert server.end() == 0
        start = ("start", "--state", "json", "--data", str(site.path / "start"), "--trace", str(site.path / "trace"))
        done = site.run(*start, "--dashboard", "off", "--resp-port", "off", script=BEFORE + AFTER)
        assert done.returncode == 0, done.stderr
        (site.path / "messages").write_text("".join(f"{message.hex()}\n" for message in messages()))
        with tarfile.open(archive, "w:gz") as kept:
            for name in ("n1", "backup", "start", "trace", "messages"):
                kept.add(site.path / name, name)


def messages() -> list[bytes]:
    """Some messages of each kind with random values."""
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", NonInteractiveExampleWarning)
        return [wire.encode(of_kind.example()) for of_kind in MESSAGES.values() for _ in range(5)]


if __name__ == "__main__":
    keep(HERE / f"{sys.argv[1]}.tar.gz")
