"""This version reads the files of earlier ones."""

import json
import tarfile
from pathlib import Path

import pytest

from tests.support.server_processes import Site, eventually
from tests.upgrade.keep import HERE
from tfraft.adapters.network.wire import messages as wire
from tfraft.trace.step import read_header

pytestmark = pytest.mark.process

VERSIONS = sorted(HERE.glob("*.tar.gz"))
ASKED = "GET string\nHLEN hash\nSISMEMBER set b\nEXISTS set\n"


@pytest.fixture(params=VERSIONS, ids=lambda archive: archive.name.removesuffix(".tar.gz"))
def kept(request: pytest.FixtureRequest, tmp_path: Path) -> Path:
    """The directory with the files of an earlier version."""
    with tarfile.open(request.param) as archive:
        # Debian 12 has Python 3.11.2, without this parameter.
        archive.extraction_filter = getattr(tarfile, "data_filter", None)
        archive.extractall(tmp_path)
    return tmp_path


def held_by(site: Site, server_id: str) -> list[str]:
    """The replies of the server to `ASKED`."""
    eventually(lambda: site.leader(server_id) == server_id, f"{server_id} to lead")
    return site.tf_raft("prompt", at=server_id, script=ASKED).stdout.split()


@pytest.mark.smoke
def test_server_continues_with_the_data_of_an_earlier_version(kept: Path) -> None:
    with Site(kept) as site:
        site.serve("n1")
        assert held_by(site, "n1") == ["w", "0", "1", "1"]


def test_backup_of_an_earlier_version_can_be_restored(kept: Path) -> None:
    with Site(kept) as site:
        place = ("--id", "m1", "--data-dir", str(site.data("m1")), "--advertise", site.address("m1"))
        done = site.run("restore", str(kept / "backup"), *place)
        assert done.returncode == 0, done.stderr
        site.serve("m1")
        assert held_by(site, "m1") == ["v", "1", "1", "1"]


def test_cluster_continues_with_json_states_of_an_earlier_version(kept):
    with Site(kept) as site:
        done = site.run(
            "start", "--data", str(kept / "start"), "--dashboard", "off", "--resp-port", "off", script=ASKED
        )
        assert done.stdout.split() == ["w", "0", "1", "1"], done.stderr


def test_trace_of_an_earlier_version_can_be_read(kept):
    header, *lines = (kept / "trace").read_text().splitlines()
    assert read_header(kept / "trace").title == json.loads(header)["title"]
    assert any("leader of term" in line for line in lines)


def test_messages_of_an_earlier_version_can_be_decoded(kept: Path) -> None:
    for line in (kept / "messages").read_text().split():
        wire.decode(bytes.fromhex(line))
