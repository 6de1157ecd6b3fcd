"""`tf-raft lock` with a batch file."""

import pytest

from tests.support.server_processes import Site
from tests.support.systems import needs_windows

pytestmark = [pytest.mark.process, needs_windows("cmd")]


def test_batch_file_gets_the_token_and_its_arguments_and_returns_its_exit_code(tmp_path):
    job = tmp_path / "job.cmd"
    job.write_text('@echo %TFRAFT_LOCK_TOKEN% "%~1"\n@exit /b 7\n')
    with Site(tmp_path) as site:
        site.found("n1").wait_until_it_leads()
        done = site.tf_raft("lock", "job", "--", str(job), "a&b", at="n1")
    token, argument = done.stdout.split()
    assert (done.returncode, token.isdigit(), argument) == (7, True, '"a&b"')
