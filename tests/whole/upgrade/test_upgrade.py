"""This version reads the files of earlier ones."""

import json
from pathlib import Path

import pytest

from tests.support.server_processes import Site, eventually
from tests.whole.upgrade.releases import HERE, RELEASES, extract, has_changed_format
from tfraft.adapters.network.wire import messages as wire
from tfraft.trace.step import read_header

pytestmark = pytest.mark.process

ASKED = "GET string\nHLEN hash\nSISMEMBER set b\nEXISTS set\nLLEN list\nZCOUNT zset 2 3\n"


def with_tier(release):
    """`.ci/run` opens the files of the first and last release of each cluster version, and `make check` all of them."""
    similar = [other for other in RELEASES if other.cluster_version == release.cluster_version]
    return pytest.param(release, marks=pytest.mark.ci if release in (similar[0], similar[-1]) else ())


@pytest.fixture(params=[with_tier(release) for release in RELEASES], ids=str)
def release(request):
    return request.param


@pytest.fixture
def kept(release, tmp_path):
    """The directory with the files of an earlier version."""
    with (HERE / f"{release}.tar.gz").open("rb") as archive:
        extract(archive, tmp_path)
    return tmp_path


@pytest.fixture
def at_the_end(release):
    """The replies to `ASKED` after all commands. The first release had no lists and no sorted sets."""
    return ["w", "0", "1", "1", *(["1", "1"] if release.cluster_version > 1 else ["0", "0"])]


def held_by(site: Site, server_id: str) -> list[str]:
    """The replies of the server to `ASKED`."""
    eventually(lambda: site.leader(server_id) == server_id, f"{server_id} to lead")
    return site.tf_raft("prompt", at=server_id, script=ASKED).stdout.split()


def test_server_continues_with_the_data_of_an_earlier_version(kept, at_the_end):
    with Site(kept) as site:
        site.serve("n1")
        assert held_by(site, "n1") == at_the_end


def test_backup_of_an_earlier_version_can_be_restored(kept, release):
    with Site(kept) as site:
        place = ("--id", "m1", "--data-dir", str(site.data("m1")), "--advertise", site.address("m1"))
        done = site.run("restore", str(kept / "backup"), *place)
        assert done.returncode == 0, done.stderr
        site.serve("m1")
        assert held_by(site, "m1") == ["v", "1", "1", "1", "2" if release.cluster_version > 1 else "0", "0"]


def test_cluster_continues_with_json_states_of_an_earlier_version(kept, at_the_end):
    with Site(kept) as site:
        done = site.run(
            "start", "--data", str(kept / "start"), "--dashboard", "off", "--resp-port", "off", script=ASKED
        )
        assert done.stdout.split() == at_the_end, done.stderr


@pytest.mark.ci
def test_log_of_an_earlier_version_can_be_recovered_without_its_metadata(tmp_path):
    with (HERE / "c6ba593b-recovered.tar.gz").open("rb") as archive:
        extract(archive, tmp_path)
    for name in ("metadata.json", "end.json", "repair.json"):
        (tmp_path / "n1" / "n1" / name).unlink()
    with Site(tmp_path) as site:
        options = ("--force-new-cluster", "--id", "n1", "--data-dir", str(tmp_path / "n1"), "--yes", "--json")
        done = site.run("recover", *options)
        assert json.loads(done.stdout)["value"]["index"] > 55, done.stderr


def test_trace_of_an_earlier_version_can_be_read(kept):
    header, *lines = (kept / "trace").read_text().splitlines()
    assert read_header(kept / "trace").title == json.loads(header)["title"]
    assert any("leader of term" in line for line in lines)


def test_messages_of_an_earlier_version_can_be_decoded(kept: Path) -> None:
    for line in (kept / "messages").read_text().split():
        data = bytes.fromhex(line)
        if not has_changed_format(data):
            wire.decode(data)
