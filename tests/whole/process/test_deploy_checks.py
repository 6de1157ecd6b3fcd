"""The checks before and during a deploy, with real servers."""

import shlex
import shutil
import subprocess
import sys

import pytest

from tests.project.docs.blocks import the_block
from tests.support.project import ROOT
from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import CALM, Site, eventually
from tfraft.server.objects import import_classes

pytestmark = pytest.mark.process

OLD = "tests.tools.check_class.test_class_check:Shop"
NEW = "tests.tools.check_class.test_class_check:WithNumbers"


def test_failing_migration_is_reported_before_and_during_a_deploy(tmp_path):
    old, new = import_classes([OLD, NEW])
    with Site(tmp_path) as site:
        site.found("n1", CALM, "--objects", OLD).wait_until_it_leads()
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


def test_migration_of_the_guide_is_checked_and_started_as_printed(tmp_path):
    examples = ROOT / "examples" / "ledger"
    old = f"{examples}/ledger_v2.py:Ledger"
    new = f"{shutil.copy(examples / 'ledger_v3.py', tmp_path / 'ledger.py')}:Ledger"
    with Site(tmp_path) as site:
        site.found("n1", CALM, "--objects", old).wait_until_it_leads()
        site.serve("n2", "--join", site.address("n1"), CALM, "--objects", old)
        site.wait_for_voters("n1", "n2")
        with import_classes([old])[0].connect(site.address("n1"), timeout_s=DEADLINE_S) as ledger:
            ledger.deposit.blocking("ada", 3)
        check = site.tf_raft("check-class", new, at="n1")
        assert (
            check.returncode,
            "moved to accounts.cents, such as accounts/ada/balance: 3 -> 300" in check.stdout,
        ) == (0, True)

        site.serve("n3", "--join", site.address("n1"), CALM, "--objects", new)
        site.wait_for_voters("n1", "n2", "n3")
        line = the_block("docs/changing-a-class.md", "python -c").text.replace("127.0.0.1:7001", site.address("n1"))
        subprocess.run([sys.executable, *shlex.split(line)[1:]], cwd=tmp_path, check=True)
        assert "the data have schema 3" in site.tf_raft("check-class", new, at="n1").stdout


def test_allowed_removal_of_an_attribute_passes_with_a_warning_of_the_pause(tmp_path):
    source = "from tests.tools.check_class.test_class_check import *\nShop = accounts_of(WithoutCredits)"
    (tmp_path / "next_shop.py").write_text(source)
    new = f"{tmp_path}/next_shop.py:Shop"
    with Site(tmp_path) as site:
        site.found("n1", CALM, "--objects", OLD).wait_until_it_leads()
        with import_classes([OLD])[0].connect(site.address("n1"), timeout_s=DEADLINE_S) as shop:
            shop.fill.blocking(water="")
        check = site.tf_raft("check-class", new, at="n1")
        assert (check.returncode, "--allow-loss accounts.credits" in check.stdout) == (6, True)
        check = site.tf_raft("check-class", new, "--allow-loss", "accounts.credits", at="n1")
        assert (check.returncode, "stops the object" in check.stdout) == (0, True)


def test_file_with_a_relative_import_gets_its_name_as_a_module(tmp_path):
    (tmp_path / "app").mkdir()
    (tmp_path / "app" / "club.py").write_text("from . import models")
    command = sys.executable, "-m", "tfraft", "check-class", "app/club.py:Club"
    assert "app.club:Club" in subprocess.run(command, cwd=tmp_path, capture_output=True, text=True).stderr


def test_renamed_class_does_not_pass_as_a_new_one(tmp_path):
    old = f"{ROOT}/examples/ledger/ledger_v2.py:Ledger"
    source = "from tfraft import Replicated\nclass Bank(Replicated):\n    accounts: dict[str, int]"
    (tmp_path / "renamed.py").write_text(source)
    with Site(tmp_path) as site:
        site.found("n1", CALM, "--objects", old).wait_until_it_leads()
        with import_classes([old])[0].connect(site.address("n1"), timeout_s=DEADLINE_S) as ledger:
            ledger.deposit.blocking("ada", 3)
        check = site.tf_raft("check-class", f"{tmp_path}/renamed.py:Bank", "--allow-new", at="n1")
        assert (check.returncode, 'name="Ledger"' in check.stdout) == (5, True)
