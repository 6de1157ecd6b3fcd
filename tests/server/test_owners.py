"""Files that an administrator creates as root belong to the user of the server, which has to read them."""

import os

import pytest

from tests.clusters.stored import FOUNDING, LOG, stored
from tests.support.systems import needs_unix
from tfraft.cli.commands.user import edit_users
from tfraft.core.base import Base
from tfraft.core.effects import Save
from tfraft.server.certificate_files import CertificateFiles
from tfraft.server.server_directory import ServerDirectory
from tfraft.tools.backup.recover import Recovery

as_root = pytest.mark.skipif(not hasattr(os, "geteuid") or os.geteuid() != 0, reason="only root gives files away")
SERVER = 61_234
"""The user id of the server; the user needs no name."""


@pytest.fixture
def server_directory(tmp_path):
    """An empty directory that belongs to the user of the server."""
    directory = tmp_path / "of-server"
    directory.mkdir()
    os.chown(directory, SERVER, SERVER)
    return directory


def owners(directory):
    """The owner of each file and directory below this directory."""
    return {path.relative_to(directory).as_posix(): path.lstat().st_uid for path in directory.rglob("*")}


@as_root
def test_new_data_directory_belongs_to_the_owner_of_its_parent(server_directory):
    home = ServerDirectory.open(server_directory / "n1", "n1")
    home.begin("c" * 32, ())
    home.close()
    assert owners(server_directory) == {"n1": SERVER, "n1/LOCK": SERVER, "n1/server.toml": SERVER}


@as_root
def test_logs_and_snapshots_belong_to_the_owner_of_the_data_directory(server_directory):
    stored(server_directory, Save(3, "n2", 1, LOG, FOUNDING), snapshot=Base(2, 1, FOUNDING.configuration))
    found = owners(server_directory)
    assert any(name.endswith(".snapshot") for name in found)
    assert set(found.values()) == {SERVER}


@as_root
def test_recovered_server_can_read_its_data(server_directory):
    stored(server_directory, Save(3, "n2", 1, LOG, FOUNDING))
    for path in server_directory.rglob("*"):
        os.chown(path, SERVER, SERVER)
    with Recovery.open(server_directory, "n1") as recovery:
        recovery.force_new_cluster("h:1")
    assert set(owners(server_directory).values()) == {SERVER}


@as_root
def test_users_file_keeps_its_owner_group_and_mode(tmp_path):
    path = tmp_path / "users.toml"
    with edit_users(path):
        pass
    os.chown(path, 0, SERVER)
    path.chmod(0o640)
    with edit_users(path):
        pass
    status = path.stat()
    assert (status.st_uid, status.st_gid, status.st_mode & 0o777) == (0, SERVER, 0o640)


@as_root
def test_certificates_belong_to_the_owner_of_their_directory(server_directory):
    CertificateFiles(server_directory, 1).server("n1", ())
    assert owners(server_directory) == dict.fromkeys(("ca.crt", "ca.key", "n1.crt", "n1.key"), SERVER)


@as_root
def test_file_with_a_hard_link_elsewhere_keeps_its_owner(tmp_path, server_directory):
    """The owner of the directory could have linked any file there."""
    secret = tmp_path / "secret"
    secret.write_text("x")
    os.link(secret, server_directory / "LOCK")
    ServerDirectory.open(server_directory, "n1").close()
    assert secret.stat().st_uid == 0


@needs_unix("on Windows, symbolic links need a privilege")
def test_users_file_is_written_through_a_symbolic_link(tmp_path):
    real, link = tmp_path / "real.toml", tmp_path / "users.toml"
    link.symlink_to(real)
    with edit_users(link):
        pass
    assert link.is_symlink()
    assert real.exists()


@needs_unix("on Windows, symbolic links need a privilege")
def test_certificates_are_written_through_symbolic_links(tmp_path):
    (tmp_path / "elsewhere").mkdir()
    directory = tmp_path / "certs"
    directory.mkdir()
    (directory / "n1.key").symlink_to(tmp_path / "elsewhere" / "n1.key")
    CertificateFiles(directory, 1).server("n1", ())
    assert (directory / "n1.key").is_symlink()
    assert (tmp_path / "elsewhere" / "n1.key").exists()
