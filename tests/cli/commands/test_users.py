"""`user` and `cert`: the files that they write, and the secrecy of passwords."""

import io
import json
import os
import re
import sys
from pathlib import Path

import pexpect
import pytest

from tests.cli.test_main import restored_logging
from tests.support.people import cheap
from tests.support.systems import IS_WINDOWS, needs_unix
from tfraft.adapters.security.authority import expiry_of, hosts_in
from tfraft.adapters.security.passwords import matches
from tfraft.adapters.security.tls import Tls
from tfraft.adapters.security.users import read_users
from tfraft.cli.exit_codes import ExitCode
from tfraft.cli.main import main

__all__ = ["restored_logging"]

Captured = pytest.CaptureFixture[str]


@pytest.fixture(autouse=True)
def _here(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """An empty working directory, and no TFRAFT_ variables in the environment."""
    cheap(monkeypatch)
    monkeypatch.chdir(tmp_path)
    for name in list(os.environ):
        if name.startswith("TFRAFT_"):
            monkeypatch.delenv(name)


def type_in(monkeypatch: pytest.MonkeyPatch, text: bytes) -> None:
    """Provide this text as standard input."""
    monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(text)))


def test_users_are_added_changed_listed_and_removed(capsys: Captured, monkeypatch: pytest.MonkeyPatch) -> None:
    for line, role in ((b"one\nmore\n", "read"), (b"two\r\n", "admin")):
        type_in(monkeypatch, line)
        assert main(["user", "add", "ada", "--role", role]) == 0
    assert capsys.readouterr().out.splitlines() == [
        "ada was added to users.toml with the role read",
        "ada now has the role admin and only the new password in users.toml",
    ]
    path = Path("users.toml")
    assert matches(b"two", read_users(path)["ada"].password_hash)
    assert IS_WINDOWS or path.stat().st_mode & 0o777 == 0o600
    assert main(["user", "list", "--json"]) == 0
    assert json.loads(capsys.readouterr().out)["value"] == {"ada": "admin"}
    assert main(["user", "remove", "ada"]) == 0
    assert read_users(path) == {}


def add_two_passwords(monkeypatch):
    for password, args in ((b"old", ["add", "ada", "--role", "read"]), (b"new", ["add-password", "ada"])):
        type_in(monkeypatch, password)
        assert main(["user", *args]) == 0


@pytest.mark.parametrize(("options", "kept"), [([], b"new"), (["--new"], b"old")])
def test_one_of_two_passwords_is_removed(options, kept, monkeypatch):
    add_two_passwords(monkeypatch)
    assert main(["user", "remove-password", "ada", *options]) == 0
    assert [matches(kept, each) for each in read_users(Path("users.toml"))["ada"].hashes] == [True]


def test_the_list_shows_who_has_two_passwords(capsys, monkeypatch):
    add_two_passwords(monkeypatch)
    assert main(["user", "list"]) == 0
    assert capsys.readouterr().out.endswith(" read   (two passwords)\n")


def test_a_user_keeps_one_or_two_different_passwords(capsys, monkeypatch):
    add_two_passwords(monkeypatch)
    type_in(monkeypatch, b"new")
    verbs = ("add-password", "remove-password", "remove-password", "add-password")
    assert [main(["user", verb, "ada"]) for verb in verbs] == [ExitCode.USAGE, 0, ExitCode.USAGE, ExitCode.USAGE]
    problems = re.findall("two passwords|only one password|has this password", capsys.readouterr().err)
    assert problems == ["two passwords", "only one password", "has this password"]


@pytest.mark.parametrize(
    ("args", "stdin", "told"),
    [
        (["user", "add", "a b", "--role", "read"], b"x\n", "'a b' is not a user name: use 1 to 63 characters of"),
        (["user", "add", "ada", "--role", "root"], b"x\n", "'root' is not a role. Choose read, write, admin"),
        (["user", "add", "ada", "--role", "read"], b"", "the password is empty; nothing was changed"),
        (["user", "add", "ada"], b"x\n", "missing option '--role'."),
        (["user", "remove", "ada"], b"", "there is no user 'ada' in users.toml"),
        (["user", "add-password", "ada"], b"x\n", "there is no user 'ada' in users.toml"),
        (["user", "list"], b"", "users.toml cannot be read: No such file or directory"),
        (["cert", "N1"], b"", "'N1' is not a name: use 1 to 63 characters of a-z, 0-9 and -, but not ca"),
        (["cert", "ca"], b"", "'ca' is not a name"),
        (["cert", "../n1"], b"", "'../n1' is not a name"),
        (["cert", "n1", "--host", "a:1"], b"", "'a:1' is not a host: use a name or an address without a port"),
        (["cert", "ada", "--client", "--host", "a"], b"", "--host is only for servers"),
        (["status", "--tls-cert", "c", "--tls-key", "k"], b"", "tls_ca is missing"),
        (["status", "--tls-ca", "none"], b"", "none cannot be read: No such file or directory"),
        (["status", "--user", "ada", "--password-file", "none"], b"", "the password of ada cannot be read: "),
    ],
)
def test_invalid_users_and_certificates_are_refused_in_one_line(
    args: list[str], stdin: bytes, told: str, capsys: Captured, monkeypatch: pytest.MonkeyPatch
) -> None:
    type_in(monkeypatch, stdin)
    assert main(args) == ExitCode.USAGE
    said = capsys.readouterr()
    assert told in said.err
    assert (said.out, said.err.count("\n")) == ("", 1)
    assert not Path("users.toml").exists()


def test_created_certificates_can_be_used(capsys: Captured) -> None:
    assert main(["cert", "n1", "n2", "--host", "10.0.0.1, n1.example"]) == 0
    assert main(["cert", "--client", "ada", "--days", "9"]) == 0
    for name in ("n1", "n2", "ada"):
        assert Tls(Path("certs/ca.crt"), Path(f"certs/{name}.crt"), Path(f"certs/{name}.key")).version == 0


@needs_unix("modes of files")
def test_keys_are_private_and_are_refused_otherwise(capsys):
    assert main(["cert", "n1"]) == ExitCode.OK
    assert all(path.stat().st_mode & 0o777 == 0o600 for path in Path("certs").iterdir())
    Path("certs/ca.key").chmod(0o644)
    assert main(["cert", "n3"]) == ExitCode.USAGE
    assert "other users than its owner can access it" in capsys.readouterr().err


@needs_unix("named pipes and devices")
def test_users_file_must_be_a_regular_file(capsys, tmp_path):
    """Reading a pipe would block, and a device would be replaced by a file."""
    os.mkfifo(tmp_path / "pipe", 0o600)
    for command in ("add ada --role read", "remove ada"):
        assert main(["user", *command.split(), "--users", "pipe"]) == ExitCode.USAGE
    assert (tmp_path / "pipe").is_fifo()
    assert "pipe is not a regular file" in capsys.readouterr().err


def test_the_error_for_a_device_does_not_suggest_a_change_of_its_mode(capsys):
    assert main(["user", "list", "--users", "/dev/null"]) == ExitCode.USAGE
    assert "chmod" not in capsys.readouterr().err


@pytest.mark.ci
@needs_unix("it uses a pseudo-terminal")
def test_a_password_is_typed_twice_and_not_shown(tmp_path: Path) -> None:
    """Uses a real terminal in another process, whose complete output is checked."""
    add = [sys.executable, "-m", "tfraft", "user", "add", "ada", "--role", "read"]
    with pexpect.spawn(add[0], add[1:], cwd=tmp_path, encoding="utf-8", timeout=30) as typing:
        typing.expect("new password of ada: ")
        typing.sendline("hunter2")
        typing.expect("repeat the password: ")
        typing.sendline("hunter3")
        typing.expect("error: the passwords differ; nothing was changed")
        assert "hunter" not in str(typing.before)
    with pexpect.spawn(add[0], add[1:], cwd=tmp_path, encoding="utf-8", timeout=30) as typing:
        for question in ("new password of ada: ", "repeat the password: "):
            typing.expect(question)
            typing.sendline("hunter2")
        typing.expect("ada was added to users.toml")
    assert matches(b"hunter2", read_users(tmp_path / "users.toml")["ada"].password_hash)


@pytest.mark.parametrize(
    ("first", "again", "hosts"),
    [
        ("--host 10.0.0.1,a.example", "", ["a", "localhost", "127.0.0.1", "::1", "10.0.0.1", "a.example"]),
        ("--host 10.0.0.1", "--host 10.0.0.2", ["a", "localhost", "127.0.0.1", "::1", "10.0.0.2"]),
        ("--client", "", None),
    ],
)
def test_a_renewed_certificate_keeps_its_kind_and_hosts_unless_others_are_given(first, again, hosts):
    assert main(["cert", "a", *first.split()]) == 0
    before = Path("certs/a.crt").read_bytes()
    assert main(["cert", "a", *again.split()]) == 0
    after = Path("certs/a.crt").read_bytes()
    assert (after != before, hosts_in(after)) == (True, hosts)


def test_cert_prints_the_hosts_and_the_expiry_of_each_certificate(capsys):
    assert main(["cert", "n1", "--host", "10.0.0.1"]) == 0
    assert main(["cert", "--client", "ada", "--days", "9"]) == 0
    n1, ca, ada = (expiry_of(Path(f"certs/{name}.crt").read_bytes()).date() for name in ("n1", "ca", "ada"))
    assert capsys.readouterr() == (
        f"certs{os.sep}n1.crt  certs{os.sep}n1.key  "
        f"expires on {n1}, for the hosts n1, localhost, 127.0.0.1, ::1, 10.0.0.1\n"
        f"certs{os.sep}ca.crt  certs{os.sep}ca.key  "
        f"expires on {ca}, a new authority\n"
        f"certs{os.sep}ada.crt  certs{os.sep}ada.key  "
        f"expires on {ada}, for a client\n",
        "",
    )


@pytest.mark.parametrize("missing", ["ca.key", "ca.crt"])
def test_cert_asks_for_a_missing_file_of_the_authority_and_changes_nothing(missing, capsys):
    assert main(["cert", "n1"]) == 0
    Path("certs", missing).unlink()
    before = {path: path.read_bytes() for path in Path("certs").iterdir()}
    assert main(["cert", "n1"]) == ExitCode.USAGE
    assert f"{missing} is missing: copy it back" in capsys.readouterr().err
    assert {path: path.read_bytes() for path in Path("certs").iterdir()} == before


@pytest.mark.parametrize(
    ("missing", "options", "warning"),
    [
        (["n1.crt"], [], f"warning: there was no certificate in certs{os.sep}n1.crt to take the hosts from"),
        (["n1.crt"], ["--host", "10.0.0.1"], ""),
        (["ca.crt", "ca.key"], [], "warning: certs had certificates but no authority"),
        ([], [], ""),
    ],
)
def test_cert_warns_if_a_renewal_lacks_an_old_file(missing, options, warning, capsys):
    assert main(["cert", "n1", "--host", "10.0.0.1"]) == 0
    for name in missing:
        Path("certs", name).unlink()
    assert main(["cert", "n1", *options]) == 0
    assert capsys.readouterr().err.partition(",")[0] == warning
