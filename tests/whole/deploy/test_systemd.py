"""The unit in deploy/systemd is valid, restricts the server, and matches its settings file."""

import re
import shlex
import subprocess
from pathlib import Path

import pytest

from tests.project.docs.blocks import PAGES, changed, the_block
from tests.support.programs import needs_program
from tests.whole.deploy.manifests import DEPLOY
from tfraft.server.config.setting_sources import read_settings

UNIT = (DEPLOY / "systemd" / "tf-raft@.service").read_text("utf-8")
EXPOSURE = 15
"""Out of 100, as rated by `systemd-analyze security`; most services have more than 90."""


@pytest.fixture
def unit(tmp_path: Path) -> Path:
    """The unit, with the path of an existing program."""
    path = tmp_path / "tf-raft@.service"
    path.write_text(UNIT.replace("/opt/tf-raft/bin/tf-raft", "/bin/true"))
    return path


@needs_program("systemd-analyze")
@pytest.mark.parametrize("check", [["verify"], ["security", "--offline=yes", f"--threshold={EXPOSURE}"]])
def test_unit_passes_systemd_analyze(check: list[str], unit: Path) -> None:
    done = subprocess.run(["systemd-analyze", *check, str(unit)], capture_output=True, text=True, timeout=60)
    assert (done.stderr, done.returncode) == ("", 0)


def test_unit_and_environment_file_contain_all_required_settings() -> None:
    variables = dict(
        pair.split("=", 1) for line in re.findall(r"^Environment=(.*)$", UNIT, re.M) for pair in line.split()
    )
    settings = read_settings({}, variables, config=str(DEPLOY / "systemd" / "n1.toml"))
    assert settings.address in settings.founders
    # Not copies, as those of LoadCredential: the server must see changes.
    used = (settings.tls_ca, settings.tls_cert, settings.tls_key, settings.users)
    assert used == tuple(f"/etc/tf-raft/{name}" for name in ("ca.crt", "%i.crt", "%i.key", "users.toml"))


def test_unit_allows_the_metrics_of_the_process():
    """Without /proc/stat the Prometheus client omits process_cpu_seconds_total and similar metrics."""
    assert "ProcSubset=pid" not in UNIT


def test_unit_lets_the_server_ask_for_the_account_of_a_client():
    (families,) = re.findall(r"^RestrictAddressFamilies=(.*)$", UNIT, re.M)
    assert "AF_NETLINK" in families.split()


def test_unit_has_no_dynamic_user_which_would_move_the_data_off_a_mounted_disk():
    assert not re.search(r"^DynamicUser=", UNIT, re.M)


def test_unit_has_the_protections_that_a_dynamic_user_implies():
    switches = ("NoNewPrivileges", "PrivateTmp", "ProtectHome", "RemoveIPC", "RestrictSUIDSGID")
    implied = {*(f"{name}=yes" for name in switches), "ProtectSystem=strict"}
    assert implied <= set(UNIT.splitlines())


def test_documented_journal_command_selects_the_lines_of_the_server():
    (identifier,) = re.findall(r"^SyslogIdentifier=(.*)$", UNIT, re.M)
    assert re.findall(r"`(journalctl .*?)`", PAGES["docs/deploy.md"]) == [f"journalctl -u tf-raft@n1 -t {identifier}"]


def check_before_start(var_lib):
    (command,) = re.findall(r"^ExecStartPre=\+(.*)$", UNIT.replace("\\\n", " "), re.M)
    words = shlex.split(changed(command, {"$$": "$", "%S": str(var_lib), "%i": "n1"}))
    return subprocess.run(words, capture_output=True, text=True, timeout=60)


@pytest.fixture
def private(tmp_path):
    """The data of a unit with DynamicUser."""
    path = tmp_path / "private" / "tf-raft" / "n1"
    path.mkdir(parents=True)
    (path / "log").write_text("entries")
    return path


@needs_program("systemd-analyze")
def test_server_does_not_start_empty_while_its_data_are_in_the_private_directory(tmp_path, private):
    (tmp_path / "tf-raft" / "n1").mkdir(parents=True)
    done = check_before_start(tmp_path)
    advice = "see CHANGELOG.md#data-in-varlibprivate"
    assert (done.returncode, done.stdout) == (7, f"error: the data are still in {private}: {advice}\n")


@needs_program("systemd-analyze")
def test_server_starts_if_both_paths_lead_to_the_same_directory(tmp_path, private):
    (tmp_path / "tf-raft").symlink_to(private.parent)
    assert check_before_start(tmp_path).returncode == 0


@needs_program("systemd-analyze")
@pytest.mark.parametrize("has_tried_to_start", [False, True])
def test_server_starts_with_its_data_after_the_documented_move(has_tried_to_start, tmp_path, private):
    public = tmp_path / "tf-raft" / "n1"
    public.parent.mkdir()
    if has_tried_to_start:
        public.mkdir()
    else:
        public.symlink_to(private)
    steps = the_block("CHANGELOG.md", "systemctl stop").text
    script = changed(steps, {"systemctl": "true", "chown": "true", "&& sync": "", "/var/lib": str(tmp_path)})
    subprocess.run(["sh", "-ec", script], check=True, timeout=60)
    assert (check_before_start(tmp_path).returncode, (public / "log").read_text()) == (0, "entries")
