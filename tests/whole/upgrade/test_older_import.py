"""`tf-raft import` of earlier releases, with a server of this one."""

import pytest

from tests.support.server_processes import CALM, Site
from tests.support.systems import skip_module_on_windows
from tests.whole.upgrade.releases import WITH_WRITES, last_release_before
from tfraft import connect
from tfraft.store import replies

skip_module_on_windows("earlier releases do not run there")

pytestmark = pytest.mark.process

MEMBERS = [b"%d" % number for number in range(30_000)]
# Each of the later commands is expected to fill a time slice, whatever the speed of the machine.
COMMANDS = [
    [b"SADD", b"set", *MEMBERS],
    [b"RPUSH", b"list", *MEMBERS],
    *([b"SUNIONSTORE", b"union %d" % number, b"set"] for number in range(6)),
    *([b"LREM", b"list", b"0", member] for member in MEMBERS[:6]),
]
WITH_IMPORT = [
    pytest.param(release, marks=pytest.mark.ci if release == WITH_WRITES[0] else ()) for release in WITH_WRITES
]


@pytest.fixture
def site(tmp_path):
    with Site(tmp_path) as site:
        site.found("n1", CALM)
        site.wait_for_leader("n1")
        yield site


def run_import(site, source):
    file = site.path / "commands.resp"
    file.write_bytes(b"".join(b"*%d\r\n" % len(words) + b"".join(map(replies.bulk, words)) for words in COMMANDS))
    return site.run("import", str(file), "--connect", site.address("n1"), source=source)


@pytest.mark.parametrize("release", WITH_IMPORT, ids=str)
def test_short_batch_of_slow_commands_is_imported_completely(site, release, tmp_path_factory):
    done = run_import(site, release.source(tmp_path_factory))
    assert done.returncode == 0, done.stderr
    with connect(site.address("n1")) as client:
        assert (client.dbsize(), client.llen("list")) == (8, len(MEMBERS) - 6)


def test_import_that_cannot_repeat_the_end_of_a_batch_reports_an_incomplete_target(site, tmp_path_factory):
    done = run_import(site, last_release_before(7).source(tmp_path_factory))
    assert (done.returncode, "The target may be incomplete" in done.stderr) == (4, True)
