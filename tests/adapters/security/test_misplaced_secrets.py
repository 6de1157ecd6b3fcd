"""A password in an address, or a key instead of the name of its file, is not shown. Ordinary mistakes are."""

import base64
import errno
import os
import re
import shlex
import traceback

import pytest

import tfraft
from tests.cli.fake_cluster import FakeCluster
from tests.cli.transcript import Shell
from tests.support.certificates import authority
from tfraft.adapters.network.wire.names import address_fault
from tfraft.adapters.security.secret_files import read_secret
from tfraft.adapters.state.backup_places import place_of
from tfraft.cli.main import main
from tfraft.errors import SettingError, TfRaftError
from tfraft.server.config.addresses import addresses_in
from tfraft.server.config.setting_sources import read_settings
from tfraft.support.user_text import without_secrets

PASSWORD = "s3cr,s3cr=s3cr/s3cr@s3cr:s3cr#s3cr s3cr's3cr"
URL = f"rediss://ada:{PASSWORD}@host:6379"
URL_WITH_AT_SIGN = "memory://ada:s3cr@s3cr@host/monday"
USERS = 'format = 1\n\n[users."ada"]\nrole = "admin"\npassword = "scrypt$14$8$1$s3crs3crs3cr$s3crs3crs3cr"\n'


@pytest.fixture(autouse=True)
def _in_empty_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def key():
    return authority().pair.key.decode()


def shows(message, contents):
    """Whether `message` has a part of the encoded data in `contents`."""
    return any(part in message for part in re.findall(r"[A-Za-z0-9]{12}", contents))


def traceback_of(call):
    with pytest.raises(TfRaftError) as caught:
        call()
    return "".join(traceback.format_exception(caught.value))


@pytest.mark.parametrize(
    ("given", "shown"),
    [
        (URL, "rediss://…"),
        (f"ada:{PASSWORD}@host:6379", "…"),
        (f"redis:/ada:{PASSWORD}@host", "…"),
        ("https:/host/monday?key=s3cr", "…"),
        ("redis://s3cr@host", "redis://…"),
        ("redis://ada:s3cr", "redis://…"),
        (f"n1=a:1,n2={URL}", "…"),
        (f"redis://host?db=0&password={PASSWORD}", "redis://…"),
        ("host:6380,password=s3cr,ssl=True", "…"),
        ("ada:s3cr://s3cr@host", "…"),
        ("smb://CORP/ada:s3cr@nas/monday", "smb://…"),
        ("simplecache::ftp://ada:s3cr@host/monday", "simplecache::ftp://…"),
        ("zip://folder/monday::ftp://ada:s3cr@host/all.zip", "zip://…"),
    ],
)
def test_password_in_an_address_is_hidden(given, shown):
    assert without_secrets(given) == shown


@pytest.mark.parametrize(
    "given",
    [
        "host:70001",
        "http://host:7001/",
        "ada@host:7001",
        "n1=a:1,n2=b:2",
        "ftp://files.example:21/backups/12:00",
        "webdav://[::1]:8080/monday",
        "s3://bucket/monday.backup",
        "file:///backups/db@monday",
        "ada@corp.key",
        "/keys/12:00/ada@corp.key",
        r"C:\Users\ada@corp\n1.key",
        "/Users/Ada/Library/ApplicationSupport/MyCompany/Certificates/Production/n1.key",
        "/Users/JohnDoe/Library/CloudStorage/OneDrive/IT/PKI/TFRaft/PROD/EU/CA/root.crt",
        f"/run/secrets/{'0123456789abcdef' * 4}",
    ],
)
def test_ordinary_address_or_file_name_is_shown(given):
    assert without_secrets(given) == given


def test_invalid_address_is_picked_from_a_list_without_secrets():
    with pytest.raises(SettingError, match=r"^'b' is not an address"):
        addresses_in("a:1,b,c:3")


@pytest.mark.parametrize(
    "call",
    [
        lambda: tfraft.connect(URL),
        lambda: tfraft.connect(["a:1", URL]),
        lambda: tfraft.connect(URL.encode()),
        lambda: tfraft.connect(f"rediss://ada:{PASSWORD * 10}@host"),
        lambda: tfraft.EmbeddedNode("n1", f"n1={URL}", data="n1"),
        lambda: tfraft.EmbeddedNode("n1", {"n1": URL}, data="n1"),
        lambda: tfraft.EmbeddedNode("n1", "n1=127.0.0.1:1", data="n1", listen=URL),
        lambda: read_settings({}, {"TFRAFT_JOIN": URL}),
        lambda: place_of(f"ftp://ada:{PASSWORD}@127.0.0.1/monday").create(),
        lambda: next(place_of(f"memory://ada:{PASSWORD}@host/monday").read()),
        lambda: next(place_of(URL_WITH_AT_SIGN).read()),
    ],
)
def test_traceback_does_not_show_the_password_of_a_url(call):
    assert "s3cr" not in traceback_of(call)


def test_refusal_of_a_new_address_does_not_show_its_password():
    assert address_fault(URL).endswith("not 'rediss://…'")


def test_prompt_does_not_repeat_the_password_of_a_pasted_url():
    assert "unknown command rediss://…." in Shell(FakeCluster()).type("rediss://ada:s3cr@host")


@pytest.fixture
def refusing_ftp(monkeypatch):
    """Every FTP server refuses the connection, and no name is looked up."""

    def refuse(*_, **__):
        raise ConnectionRefusedError(errno.ECONNREFUSED, "refused")

    monkeypatch.setattr("ftplib.FTP.connect", refuse)


@pytest.mark.usefixtures("refusing_ftp")
def test_failed_backup_and_restore_name_the_scheme_and_the_kind_of_failure(capsys):
    url = "ftp://ada:s3cr@127.0.0.1:2121/monday"
    message = f"ftp://… cannot be used: {os.strerror(errno.ECONNREFUSED)}"
    assert message in traceback_of(place_of(url).create)
    assert main(["restore", url, "--check"]) == 2
    assert capsys.readouterr().err == f"error: {message}\n"


@pytest.mark.parametrize(
    "url",
    [
        "https://host/monday?key=s3cr",
        "https://host/monday?s3cr",
        "https://host/monday#s3cr",
        "https://host/s3cr/monday",
        "ftp://host/monday;auth=s3cr",
        "ftp://s3cr/s3cr@host/monday",
        "ftp://ada:s3cr/monday",
        "az://box/monday?sv=1&code=s3cr&sig=s3cr",
        "simplecache::s3://s3cr:s3cr@bucket/monday",
    ],
)
def test_token_in_the_url_of_a_backup_is_not_shown_even_if_a_library_quotes_it(url, monkeypatch, capsys):
    def refuse(url):
        raise ValueError(f"no access to {url.upper()}, {url.replace('@', '%40')}")

    monkeypatch.setattr("fsspec.core.url_to_fs", refuse)
    assert "s3cr" not in traceback_of(place_of(url).create).lower()
    assert main(["restore", url, "--check"]) == 2
    assert capsys.readouterr().err == f"error: {url.partition('://')[0]}://… cannot be used: ValueError\n"


@pytest.mark.usefixtures("refusing_ftp")
@pytest.mark.parametrize("start", ["", "7391", "s3cr", "s3cr@s3cr", "s3cr:7391", "!$*"])
@pytest.mark.parametrize("character", [*"/@:#?[]", "::"])
@pytest.mark.parametrize("scheme", ["ftp", "memory"])
def test_no_part_of_a_password_with_a_delimiter_is_shown(scheme, character, start):
    place = place_of(f"{scheme}://ada:{start}{character}s3cr@127.0.0.1/monday")
    with pytest.raises(TfRaftError, match=f"^{scheme}://… cannot be") as caught:
        next(place.read())
    assert re.findall(r"s3cr|7391|[!$*]", str(caught.value)) == []


@pytest.mark.parametrize(
    ("line", "variable"),
    [
        ("status --user ada --password-file s3cr", "TFRAFT_UNUSED"),
        ("status --user ada", "TFRAFT_PASSWORD_FILE"),
        ("import dump.rdb --redis-password-file=s3cr", "TFRAFT_UNUSED"),
    ],
)
def test_password_instead_of_its_file_is_not_shown(line, variable, monkeypatch, capsys):
    monkeypatch.setenv(variable, "s3cr")
    assert main(line.split()) == 2
    assert re.findall("s3cr|not the password", capsys.readouterr().err) == ["not the password"]


@pytest.mark.parametrize(
    ("line", "variable"),
    [
        ("status --connect {}", "TFRAFT_UNUSED"),
        ("status", "TFRAFT_CONNECT"),
        ("status --timeout={}", "TFRAFT_UNUSED"),
        ("status", "TFRAFT_TIMEOUT"),
        ("doctor {}", "TFRAFT_UNUSED"),
        ("cert n1 --host {}", "TFRAFT_UNUSED"),
        ("serve --config {}", "TFRAFT_UNUSED"),
    ],
)
def test_command_line_does_not_show_the_password_of_a_url(line, variable, monkeypatch, capsys):
    monkeypatch.setenv(variable, URL)
    assert main(shlex.split(line.format(shlex.quote(URL)))) == 2
    assert re.findall("s3cr|…", capsys.readouterr().err) == ["…"]


@pytest.mark.parametrize(
    "form",
    [
        lambda text: text,
        lambda text: text.replace("\n", "\\n"),
        lambda text: "".join(text.splitlines()[1:-1]),
        lambda text: base64.b64encode(text.encode()).decode(),
        lambda text: base64.encodebytes(text.encode()).decode(),
    ],
    ids=["PEM", "escaped", "without BEGIN", "base64", "base64 in lines"],
)
def test_key_instead_of_a_file_name_is_refused_without_showing_it(form, key, tmp_path):
    with pytest.raises(SettingError, match=r"^expected the name of a file, but got what looks like its contents: \D+$"):
        read_secret(tmp_path / form(key))


def test_warning_that_a_variable_overrides_the_file_does_not_show_a_key(key, tmp_path):
    (tmp_path / "n1.toml").write_text('id = "n1"\ndata_dir = "n1"\ntls_ca = "a"\ntls_cert = "b"\ntls_key = "n1.key"')
    warnings = []
    read_settings({}, {"TFRAFT_TLS_KEY": key}, config="n1.toml", warn=warnings.append)
    assert warnings == ['TFRAFT_TLS_KEY overrides tls_key in n1.toml: using …, not "n1.key"']


@pytest.mark.parametrize(
    "line",
    ["status --user ada --password-file", "import dump.rdb --redis-tls-key", "serve --config", "user list --users"],
)
def test_command_line_does_not_show_a_key(line, key, capsys):
    assert main([*line.split()[:-1], f"{line.split()[-1]}={key}"]) == 2
    assert not shows(capsys.readouterr().err, key)


def test_contents_of_a_file_of_users_do_not_become_the_name_of_a_file(monkeypatch, capsys, tmp_path):
    monkeypatch.setenv("TFRAFT_USERS", USERS)
    assert main(["user", "remove", "ada"]) == 2
    assert ("looks like its contents" in capsys.readouterr().err, list(tmp_path.glob("*format*"))) == (True, [])


@pytest.mark.parametrize("words", [["learn"], ["museum"], ["user", "add", "ada", "--role"]])
def test_address_in_place_of_a_keyword_is_hidden_in_any_case(words, capsys):
    assert main([*words, "redis://ada:S3cr@host"]) == 2
    assert "s3cr" not in capsys.readouterr().err.lower()
