"""A migration that fails is found before a deploy, and stops one, with three real servers."""

import pytest

from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import CALM, Site, eventually
from tfraft.server.objects import import_classes

pytestmark = pytest.mark.process

OLD = "tests.doctor.test_class_check:Shop"
NEW = "tests.doctor.test_class_check:WithNumbers"


def test_failing_migration_is_reported_before_and_during_a_deploy(tmp_path):
    old, new = import_classes([OLD, NEW])
    with Site(tmp_path) as site:
        site.serve("n1", "--bootstrap", CALM, "--objects", OLD).wait_until_it_leads()
        site.serve("n2", "--join", site.address("n1"), CALM, "--objects", OLD)
        third = site.serve("n3", "--join", site.address("n1"), CALM, "--objects", OLD)
        site.wait_for_voters("n1", "n2", "n3")
        with old.connect(site.address("n1"), timeout_s=DEADLINE_S) as shop:
            shop.fill.blocking(water="")

        assert site.tf_raft("check-class", OLD, at="n1").returncode == 0
        check = site.tf_raft("check-class", NEW, at="n1")
        assert (check.returncode, "invalid literal for int()" in check.stdout) == (7, True)

        third.end()
        site.serve("n3", CALM, "--objects", NEW)
        eventually(lambda: "Shop pending on n3" in site.tf_raft("status", at="n1").stdout, "n3 to catch up")
        with new.connect(site.address("n1"), timeout_s=DEADLINE_S) as shop, pytest.raises(ValueError, match="int"):
            shop.fill.blocking(water="0")

        status = site.tf_raft("status", at="n1")
        assert (status.returncode, "migration of Shop failed on n3" in status.stdout) == (7, True)
