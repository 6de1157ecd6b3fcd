"""The directory of a small certificate authority: its own files, and the certificates that it has signed."""

import re
from collections.abc import Sequence
from datetime import datetime
from pathlib import Path
from typing import Final

from tfraft.adapters.security.authority import Authority, KeyPair, expiry_of, hosts_in
from tfraft.adapters.security.secret_files import read_secret
from tfraft.adapters.state.files import Files, make_directory, reason_of, replace_file, resolve_links
from tfraft.core.configuration import ServerId
from tfraft.errors import SettingError
from tfraft.server.config.addresses import is_ip_address
from tfraft.server.config.settings import ID_PATTERN
from tfraft.support.record import record
from tfraft.support.system.files import check_file_name

AUTHORITY: Final = "ca"
"""The name of the authority's own files: ca.crt and ca.key."""
AUTHORITY_DAYS: Final = 3650
LOCAL_NAMES: Final = ("localhost", "127.0.0.1", "::1")
"""Names of the server for clients on the same machine."""
_NAME: Final = r"(\*\.)?[A-Za-z0-9][A-Za-z0-9._-]{0,252}"


@record
class WrittenCertificate:
    """The files of a new certificate. `hosts` is None unless it is for a server."""

    certificate: Path
    key: Path
    hosts: list[str] | None
    expires_at: datetime


class CertificateFiles:
    """The authority in `directory`, created if there is none. New certificates are valid for `days`.

    Raises `SettingError` if the files cannot be used or written."""

    def __init__(self, directory: Path, days: int) -> None:
        self._directory = directory
        self._days = days
        self.new_authority: WrittenCertificate | None = None
        """The authority, if it has just been created."""
        self.warnings: list[str] = []
        """Why the new certificates may not work in place of older ones."""
        try:
            pair = self._read_authority()
            make_directory(directory)
        except OSError as error:
            raise SettingError(f"{directory} cannot be used: {reason_of(error)}") from None
        self._authority = self._create_authority() if pair is None else Authority(pair)

    def server(self, server_id: ServerId, hosts: Sequence[str]) -> WrittenCertificate:
        """Create a certificate for this server, valid for `hosts` and this machine."""
        _check_name(server_id)
        for host in hosts:
            if not (re.fullmatch(_NAME, host) or is_ip_address(host)):
                raise SettingError(f"{host[:200]!r} is not a host: use a name or an address without a port")
        previous_hosts = self._previous_hosts(server_id)
        written = self._write(server_id, self._authority.server(server_id, (*LOCAL_NAMES, *hosts), self._days))
        current_hosts = written.hosts or []
        dropped = [host for host in previous_hosts if host not in current_hosts]
        if dropped:
            self.warnings.append(f"{written.certificate} is no longer valid for {', '.join(dropped)}")
        return written

    def client(self, name: str) -> WrittenCertificate:
        """Create a certificate for this client."""
        _check_name(name)
        return self._write(name, self._authority.client(name, self._days))

    def renew(self, name: str) -> WrittenCertificate:
        """Create a certificate of the same kind and for the same hosts as the present one.

        If there is no present certificate, the new one is for a server."""
        _check_name(name)
        certificate, _ = self._files_of(name)
        try:
            hosts = hosts_in(certificate.read_bytes())
        except FileNotFoundError, ValueError:
            hosts = []
            if self.new_authority is None:
                self.warnings.append(
                    f"there was no certificate in {certificate} to take the hosts from, so clients on other machines "
                    f"will refuse the new one. If they need it, repeat the command with --host HOST,…, or copy the old "
                    f"{certificate.name} back first"
                )
        except OSError as error:
            raise SettingError(f"{error.filename} cannot be read: {reason_of(error)}") from None
        return self.client(name) if hosts is None else self.server(name, hosts)

    def _previous_hosts(self, name: str) -> list[str]:
        certificate, _ = self._files_of(name)
        try:
            return hosts_in(certificate.read_bytes()) or []
        except OSError, ValueError:
            return []

    def _read_authority(self) -> KeyPair | None:
        """The files of the authority; None if neither exists. Raises SettingError if only one of them does."""
        certificate, key = self._files_of(AUTHORITY)
        if not certificate.exists() and not key.exists():
            return None
        for path in (certificate, key):
            if not path.exists():
                raise SettingError(
                    f"{path} is missing: copy it back, because the authority needs both {certificate.name} and "
                    f"{key.name} to sign a certificate. If it is lost, create a new authority in another directory "
                    f"with --dir, and give its {certificate.name} to all servers and clients"
                )
        return KeyPair(certificate.read_bytes(), read_secret(key))

    def _create_authority(self) -> Authority:
        if any(self._directory.glob("*.crt")):
            self.warnings.append(
                f"{self._directory} had certificates but no authority, so a new one was created. Servers and clients "
                "that have the old ca.crt will refuse the new certificates. For a renewal, copy the old ca.crt and "
                "ca.key back, and repeat the command"
            )
        authority = Authority.new(AUTHORITY_DAYS)
        self.new_authority = self._write(AUTHORITY, authority.pair)
        return authority

    def _write(self, name: str, pair: KeyPair) -> WrittenCertificate:
        certificate, key = self._files_of(name)
        try:
            # A running server that reads the files between these two writes finds a mismatch, and keeps its old
            # certificate.
            replace_file(Files(), resolve_links(key), pair.key)
            replace_file(Files(), resolve_links(certificate), pair.certificate)
        except OSError as error:
            raise SettingError(f"{certificate} cannot be written: {reason_of(error)}") from None
        return WrittenCertificate(certificate, key, hosts_in(pair.certificate), expiry_of(pair.certificate))

    def _files_of(self, name: str) -> tuple[Path, Path]:
        return self._directory / f"{name}.crt", self._directory / f"{name}.key"


def _check_name(name: str) -> None:
    """Raise SettingError if the name cannot be used for a file."""
    if name == AUTHORITY or not re.fullmatch(ID_PATTERN, name):
        raise SettingError(
            f"{name[:200]!r} is not a name: use 1 to 63 characters of a-z, 0-9 and -, but not {AUTHORITY}"
        )
    check_file_name(name)
