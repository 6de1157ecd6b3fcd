"""Certificates from files: errors are reported, and replaced files are used. See also test_tls.py of the network."""

import asyncio
import codecs
import logging
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from cryptography import x509

from tests.support.certificates import DAYS, HERE, authority, of_client, of_server, write
from tests.support.company_authority import issue, issue_authority
from tests.support.recorder import run_virtually
from tests.support.systems import needs_unix
from tfraft.adapters.network.access.guard import Guard
from tfraft.adapters.security.authority import Authority, KeyPair
from tfraft.adapters.security.certificate_checks import trial_handshake
from tfraft.adapters.security.server_names import servers_named_by
from tfraft.adapters.security.tls import Tls
from tfraft.errors import SettingError
from tfraft.server.access import Guards


def files(directory: Path) -> tuple[Path, Path, Path]:
    of_server(directory)
    return directory / "n1-ca.crt", directory / "n1.crt", directory / "n1.key"


@pytest.mark.parametrize("position", range(3), ids=["authority", "certificate", "key"])
def test_key_instead_of_the_name_of_a_file_is_not_shown(position, tmp_path):
    paths = list(files(tmp_path))
    paths[position] = Path(paths[2].read_text())
    with pytest.raises(SettingError, match=r"^expected the name of a file, but got what looks like its contents: \D+$"):
        Tls(*paths)


def test_error_for_an_unusable_certificate_names_the_file(tmp_path: Path) -> None:
    ca, certificate, key = files(tmp_path)
    other = write(tmp_path, "n2", authority().server("n2", HERE, DAYS))
    assert other.version == 0
    with pytest.raises(SettingError, match="must be given together"):
        Tls(ca, certificate)
    with pytest.raises(SettingError, match=r"gone cannot be read: No such file"):
        Tls(tmp_path / "gone", certificate, key)
    with pytest.raises(SettingError, match=r"n2\.key"):
        Tls(ca, certificate, tmp_path / "n2.key")
    with pytest.raises(SettingError, match=r"n1\.key does not contain a certificate"):
        Tls(key, certificate, key)


@needs_unix("Windows has no modes of files")
def test_key_that_others_can_read_is_refused(tmp_path):
    ca, certificate, key = files(tmp_path)
    key.chmod(0o644)
    with pytest.raises(SettingError, match="contains a secret, but other users than its owner can access it"):
        Tls(ca, certificate, key)


def test_error_for_a_utf_16_certificate_names_the_encoding_and_a_byte_order_mark_is_accepted(tmp_path):
    paths = files(tmp_path)
    for path in paths:
        path.write_bytes(codecs.BOM_UTF8 + path.read_bytes())
    pem = Tls(*paths).pem()
    assert all(
        part is not None and part.startswith(b"-----BEGIN") for part in (pem.authority, pem.certificate, pem.key)
    )
    paths[0].write_text(paths[0].read_text(), encoding="utf-16")
    with pytest.raises(SettingError, match=r"n1-ca.crt is in UTF-16"):
        Tls(*paths)


def test_previous_certificates_stay_in_use_while_the_files_do_not_match(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.INFO)
    tls = of_server(tmp_path)
    before = tls.client()
    pair = authority().server("n1", HERE, DAYS)
    (tmp_path / "n1.crt").write_bytes(pair.certificate)
    assert tls.client() is before
    (tmp_path / "n1.key").write_bytes(pair.key)
    assert tls.client() is not before
    assert tls.version == 1
    assert [message.partition(":")[0] for message in caplog.messages] == [
        "the new certificates are invalid, and the old ones remain in use",
        "reloaded the certificates",
    ]


async def test_context_for_http_has_the_replaced_files_and_does_not_offer_http_2(tmp_path: Path) -> None:
    tls, client = of_server(tmp_path), of_client(tmp_path).client()
    write(tmp_path, "n1", authority().server("n7", HERE, DAYS))
    client.set_alpn_protocols(["h2", "http/1.1"])
    server = await asyncio.start_server(lambda _, writer: writer.close(), "127.0.0.1", 0, ssl=tls.http_server())
    _, writer = await asyncio.open_connection(*server.sockets[0].getsockname(), ssl=client, server_hostname="n7")
    assert writer.get_extra_info("ssl_object").selected_alpn_protocol() == "http/1.1"
    writer.close()
    server.close()
    await server.wait_closed()


def test_certificate_that_expires_soon_causes_a_warning(tmp_path: Path) -> None:
    tls, now = of_server(tmp_path), datetime.now(UTC)
    assert tls.warning() == ""
    assert f"{tmp_path / 'n1.crt'} ends in 9 days" in tls.warning(now + timedelta(days=DAYS - 10))
    assert "ends today" in tls.warning(now + timedelta(days=DAYS - 1, hours=1))
    assert "has ended" in tls.warning(now + timedelta(days=DAYS + 1))
    assert Tls(tmp_path / "n1-ca.crt").warning() == ""


def test_running_server_warns_within_a_minute_and_not_every_minute(tmp_path, caplog):
    root = issue_authority("root")
    signer = Authority(KeyPair(root.pem, root.key_pem))
    new, old = (issue("n1", root, days=days) for days in ((0, 100), (-99, 1)))
    tls = write(tmp_path, "n1", KeyPair(new.pem, new.key_pem), signer)

    async def count_warnings_each_minute():
        warning = asyncio.create_task(Guards(Guard(tls)).warn())
        await asyncio.sleep(1)
        write(tmp_path, "n1", KeyPair(old.pem, old.key_pem), signer)
        counts = []
        for _ in range(3):
            counts.append(sum(record.name == "tfraft.server.access" for record in caplog.records))
            await asyncio.sleep(60)
        warning.cancel()
        return counts

    assert run_virtually(count_warnings_each_minute(), limit_s=600) == [0, 1, 1]


def extension(identifier, der):
    return x509.UnrecognizedExtension(x509.ObjectIdentifier(identifier), bytes.fromhex(der))


def for_clients_and(use):
    return x509.ExtendedKeyUsage([x509.ExtendedKeyUsageOID.CLIENT_AUTH, x509.ObjectIdentifier(use)])


NETSCAPE_TYPE = "2.16.840.1.113730.1.1"
UNUSUAL_EXTENSIONS = {
    "nsCertType=client,email": extension(NETSCAPE_TYPE, "030205a0"),
    "nsCertType for both, in two bytes": extension(NETSCAPE_TYPE, "030307c080"),
    "msSGC": for_clients_and("1.3.6.1.4.1.311.10.3.3"),
    "nsSGC": for_clients_and("2.16.840.1.113730.4.1"),
    "empty list of TLS features": extension("1.3.6.1.5.5.7.1.24", "3000"),
}


@pytest.mark.parametrize(
    ("kind", "holder"),
    [
        ("nsCertType=client,email", "root"),
        ("nsCertType=client,email", "intermediate"),
        ("nsCertType for both, in two bytes", "server"),
        ("msSGC", "root"),
        ("nsSGC", "root"),
        ("empty list of TLS features", "intermediate"),
        ("empty list of TLS features", "server"),
    ],
)
def test_unusual_chain_that_openssl_accepts_names_its_server(kind, holder, tmp_path):
    more = {"root": [], "intermediate": [], "server": [], holder: [UNUSUAL_EXTENSIONS[kind]]}
    root = issue_authority("root", more=more["root"])
    intermediate = issue_authority("intermediate", root, more=more["intermediate"])
    own = issue("n1", intermediate, names=["n1"], extensions=more["server"])
    pair = KeyPair(own.pem + intermediate.pem, own.key_pem)
    tls = write(tmp_path, "n1", pair, Authority(KeyPair(root.pem, root.key_pem)))
    connection = trial_handshake(tls.client(), tls.server(require_certificates=True), "n1")
    assert (servers_named_by(connection, ""), tls.warning()) == ({"n1"}, "")


def test_only_the_authority_that_has_signed_a_certificate_counts_for_its_expiry(tmp_path):
    signer, others = Authority.new(20), [Authority.new(1), Authority.new(1000)]
    tls = write(tmp_path, "n1", signer.server("n1", HERE, 100), signer)
    (tmp_path / "n1-ca.crt").write_bytes(b"".join(one.pair.certificate for one in (*others, signer)))
    now_s = datetime.now(UTC).timestamp()
    days = {kind: round((expiry.at.timestamp() - now_s) / 86400) for kind, expiry in tls.expiries().items()}
    assert days == {"server": 100, "authority": 20}
    assert tls.warning(datetime.now(UTC) + timedelta(days=19)).startswith("the authority of the certificate")


@pytest.mark.parametrize(("lifetime_days", "warned_days"), [(365, 30), (100, 20), (1, 0.2)])
def test_warning_begins_30_days_or_a_fifth_of_the_lifetime_before_the_end(lifetime_days, warned_days, tmp_path):
    root = issue_authority("root")
    own = issue("n1", root, days=(0, lifetime_days))
    tls = write(tmp_path, "n1", KeyPair(own.pem, own.key_pem), Authority(KeyPair(root.pem, root.key_pem)))
    begin = own.certificate.not_valid_after_utc - timedelta(days=warned_days)
    assert [bool(tls.warning(begin + timedelta(minutes=minutes))) for minutes in (-1, 1)] == [False, True]
    name, _, begin_s = tls.samples()[1]
    assert (name, begin_s) == ("certificate_warning_timestamp_seconds", pytest.approx(begin.timestamp(), abs=1))


def test_old_copy_before_a_renewed_authority_causes_a_warning_that_says_to_delete_it(tmp_path):
    old = issue_authority("root", days=(-3650, 1))
    renewed = issue_authority("root", key=old.key)
    own = issue("n1", renewed)
    tls = write(tmp_path, "n1", KeyPair(own.pem, own.key_pem))
    (tmp_path / "n1-ca.crt").write_bytes(old.pem + renewed.pem)
    tls.reload()
    assert "delete its old copy from tls_ca" in tls.warning()


@pytest.mark.parametrize("with_ours", [False, True])
def test_server_with_another_authority_needs_a_domain(with_ours, tmp_path):
    ca, certificate, key = files(tmp_path)
    ca.write_bytes((ca.read_bytes() if with_ours else b"") + issue_authority("company").pem)
    with pytest.raises(SettingError, match=r"that tf-raft cert did not make, .* set tls_domain and users"):
        Tls(ca, certificate, key, ["n1"])
    assert Tls(ca, certificate, key, ["n1"], "raft.corp.example").pem().authority == ca.read_bytes()


def test_client_with_another_authority_needs_no_domain(tmp_path):
    ca, certificate, key = files(tmp_path)
    ca.write_bytes(issue_authority("company").pem)
    assert Tls(ca, certificate, key).pem().authority == ca.read_bytes()


@pytest.mark.parametrize(
    ("added", "is_loaded"),
    [(lambda: authority("new").pair.certificate, True), (lambda: issue_authority("company").pem, False)],
    ids=["ours", "a company's"],
)
def test_server_without_a_domain_reloads_only_authorities_of_tf_raft_cert(added, is_loaded, tmp_path):
    ca, certificate, key = files(tmp_path)
    tls = Tls(ca, certificate, key, ["n1"])
    before = ca.read_bytes()
    ca.write_bytes(before + added())
    tls.reload()
    assert (tls.pem().authority != before, "set tls_domain" in tls.refusal) == (is_loaded, not is_loaded)


def test_authority_can_be_loaded_only_from_its_own_files() -> None:
    ours = authority().pair
    assert Authority(ours).server("n1", HERE, DAYS).certificate.startswith(b"-----BEGIN CERTIFICATE")
    with pytest.raises(SettingError, match="the key does not belong to the certificate"):
        Authority(KeyPair(ours.certificate, authority("theirs").pair.key))
    with pytest.raises(SettingError, match="not a certificate with its key"):
        Authority(KeyPair(b"", ours.key))
