"""An operator who does the routine tasks of the manual on three real servers, and can make one slip in each step.

Each server has a directory of its own, like a machine. A step changes the files that the servers should have, and
`deliver` copies them there."""

import os
import signal
import socket
import ssl
from contextlib import suppress
from enum import StrEnum

from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import eventually
from tfraft.security.authority import Authority
from tfraft.security.passwords import hash_password
from tfraft.security.rank import Rank
from tfraft.security.users import User, write_users

ADMIN_PASSWORD = "secret of ada"
NOBODY = 65534
SETTINGS = {"lease_reads": "true", "at_most_once_keys": '["jobs:*"]', "disconnect_on_outage": "true"}


class Slip(StrEnum):
    MISSED_COPY = "a missed copy"
    OTHER_SERVER = "a file of another server"
    WRONG_MODE = "a wrong mode"
    WRONG_OWNER = "a wrong owner"
    FORGOTTEN_RESTART = "a forgotten restart"


class Operator:
    def __init__(self, site, rng):
        self.site = site
        self.rng = rng
        self.names = ["n1", "n2", "n3"]
        self.seed = "n1"
        self.running = {}
        self.started_with = {}
        self.authorities = [Authority.new(365)]
        self.pairs = {}
        self.renew_certificates()
        self.users = {}
        self.known_logins = []
        self.set_passwords("ada", ADMIN_PASSWORD)
        self.set_passwords("bob", "secret of bob")
        self.settings = {}
        self.first_files = self.files_of("n1")
        self.trusted = site.path / "trusted.crt"
        """The file of authorities for our clients, which trust all that there have been."""
        self.trusted.write_bytes(self.authorities[0].pair.certificate)
        password = site.path / "ada.password"
        _install(password, ADMIN_PASSWORD.encode())
        self.login = ["--user", "ada", "--password-file", str(password), "--tls-ca", str(self.trusted)]

    # --- The files that the servers should have ---

    def renew_certificates(self):
        for name in self.names:
            self.pairs[name] = self.authorities[-1].server(name, ["127.0.0.1"], 365)

    def set_passwords(self, user, *passwords):
        self.users[user] = User(user, Rank.ADMIN, *(hash_password(password.encode()) for password in passwords))
        self.known_logins += [(user, password) for password in passwords if (user, password) not in self.known_logins]

    def files_of(self, name):
        machine = self.machine(name)
        settings = {
            "tls_ca": f'"{machine}/ca.crt"',
            "tls_cert": f'"{machine}/own.crt"',
            "tls_key": f'"{machine}/own.key"',
            "users": f'"{machine}/users.toml"',
            "resp_listen": f'"{self.site.address(f"redis of {name}")}"',
            **self.settings,
        }
        return {
            "ca.crt": b"".join(authority.pair.certificate for authority in self.authorities),
            "own.crt": self.pairs[name].certificate,
            "own.key": self.pairs[name].key,
            "users.toml": write_users(self.users.values()),
            "settings.toml": "".join(f"{key} = {value}\n" for key, value in settings.items()).encode(),
        }

    def machine(self, name):
        return self.site.path / f"machine of {name}"

    # --- The tasks of the manual. Each yields whenever there are files to deliver. ---

    def renew(self):
        self.renew_certificates()
        yield

    def change_authority(self):
        self.authorities.append(Authority.new(365))
        self.trusted.write_bytes(self.files_of(self.seed)["ca.crt"])
        yield
        self.renew_certificates()
        yield
        del self.authorities[0]
        yield

    def add_user(self):
        self.set_passwords("cleo", "secret of cleo")
        yield

    def change_password_and_remove_user(self):
        self.set_passwords("bob", "secret of bob", "new secret of bob")
        yield
        self.set_passwords("bob", "new secret of bob")
        yield
        del self.users["bob"]
        yield

    def change_setting(self):
        key = self.rng.choice(sorted(SETTINGS))
        self.settings[key] = SETTINGS[key]
        yield

    def replace_server(self):
        old = self.rng.choice(self.names)
        self.names.remove(old)
        self.seed = self.names[0]
        self.running.pop(old).end(signal.SIGKILL)
        eventually(lambda: self.run("remove", old).returncode == 0, f"the removal of {old}")
        self.names.append("n4")
        self.pairs["n4"] = self.authorities[-1].server("n4", ["127.0.0.1"], 365)
        yield

    TASKS = (renew, change_authority, add_user, change_password_and_remove_user, change_setting, replace_server)

    # --- Delivering the files ---

    def deliver(self):
        """Give each server the right files, and start or restart those that need it."""
        for name in self.names:
            self._install_all(name)
            self._restart_if_needed(name)

    def deliver_with_a_slip(self):
        """Like `deliver`, with one slip on one server. Returns its description."""
        changes = [(name, file) for name in self.names for file in self._outdated_files(name)]
        victim, file = self.rng.choice(changes)
        slip = self.rng.choice(self._possible_slips(victim, file))
        for name in self.names:
            self._install_all(name, but=file if name == victim else None)
            if name == victim:
                self._make(slip, name, file)
            if name != victim or slip is not Slip.FORGOTTEN_RESTART:
                self._restart_if_needed(name)
        return f"{slip}: {file} on {victim}"

    def _possible_slips(self, name, file):
        slips = [Slip.MISSED_COPY]
        if file in ("own.crt", "own.key"):
            slips.append(Slip.OTHER_SERVER)
        if file in ("own.key", "users.toml"):
            slips.append(Slip.WRONG_MODE)
            slips.append(Slip.WRONG_OWNER)
        if file == "settings.toml":
            slips.append(Slip.FORGOTTEN_RESTART)
        return slips

    def _make(self, slip, name, file):
        path = self.machine(name) / file
        match slip:
            case Slip.MISSED_COPY if not path.exists() and file in ("users.toml", "ca.crt"):
                _install(path, self.first_files[file])  # A new machine has the files of the first installation.
            case Slip.OTHER_SERVER:
                other = self.rng.choice([one for one in self.names if one != name])
                for part in ("own.crt", "own.key"):
                    _install(path.with_name(part), self.files_of(other)[part])
            case Slip.WRONG_MODE:
                _install(path, self.files_of(name)[file], mode=0o644)
            case Slip.WRONG_OWNER if os.geteuid() == 0:
                # Root can read everything, but a server refuses a secret that the group of another user can read.
                _install(path, self.files_of(name)[file], mode=0o640, owner=NOBODY)
            case Slip.WRONG_OWNER:
                _install(path, self.files_of(name)[file], mode=0)  # Only root can give a file away.
            case Slip.FORGOTTEN_RESTART:
                _install(path, self.files_of(name)[file])

    def _outdated_files(self, name):
        return [
            file for file, data in self.files_of(name).items() if not _is_installed(self.machine(name) / file, data)
        ]

    def _install_all(self, name, but=None):
        self.machine(name).mkdir(exist_ok=True)
        for file in self._outdated_files(name):
            if file != but:
                _install(self.machine(name) / file, self.files_of(name)[file])

    def _restart_if_needed(self, name):
        settings = self.machine(name) / "settings.toml"
        if not settings.exists():
            return
        server = self.running.get(name)
        if server is not None and server.process.poll() is None:
            if self.started_with[name] == settings.read_bytes():
                return
            server.end()
        self.start(name)

    def start(self, name):
        """Start a server, and wait until it listens or has ended."""
        settings = self.machine(name) / "settings.toml"
        how = ["--join", self.site.address(self.seed)] if name != self.seed else ["--bootstrap"]
        is_new = name not in self.running
        server = self.site.serve(name, "--config", str(settings), *how)
        self.running[name] = server
        self.started_with[name] = settings.read_bytes()

        def has_started():
            # A new server with wrong files may wait for its cluster for ever.
            log = server.log.read_text()
            return server.process.poll() is not None or "is listening on" in log or (is_new and log)

        eventually(has_started, f"{name} to start")

    # --- What the operator sees, and what is true ---

    def sees_no_problem(self):
        """Whether `status` promises that a server may fail, and `doctor` finds nothing."""
        return "can lose 1 node" in self.run("status").stdout and self.run("doctor").returncode == 0

    def run(self, *command):
        return self.site.run(*command, "--connect", ",".join(map(self.site.address, self.names)), *self.login)

    def check_promise(self):
        """Each server can be killed and restarted while the others serve, and all accept the same logins."""
        self._check_logins()
        for name in self.rng.sample(self.names, len(self.names)):
            self.running[name].end(signal.SIGKILL)
            for other in self.names:
                if other != name:
                    self._wait_until_it_serves(other)
            self.start(name)
            assert self.running[name].process.poll() is None, self.running[name].log.read_text()
            self._wait_until_it_serves(name)

    def _check_logins(self):
        accepted = {name: [login for login in self.known_logins if self._accepts(name, *login)] for name in self.names}
        assert all(logins == accepted[self.seed] for logins in accepted.values()), accepted

    def _accepts(self, name, user, password):
        return self._replies(name, f'AUTH {user} "{password}"') == [b"+OK"]

    def _wait_until_it_serves(self, name):
        def serves():
            with suppress(OSError):
                return self._replies(name, f'AUTH ada "{ADMIN_PASSWORD}"', "SET a 1") == [b"+OK", b"+OK"]

        eventually(serves, f"{name} to serve")

    def _replies(self, name, *commands):
        host, _, port = self.site.address(f"redis of {name}").partition(":")
        context = ssl.create_default_context(cafile=self.trusted)
        with (
            socket.create_connection((host, int(port)), DEADLINE_S) as plain,
            context.wrap_socket(plain, server_hostname=host) as connection,
            connection.makefile("rb") as replies,
        ):
            connection.sendall("".join(f"{command}\r\n" for command in commands).encode())
            return [replies.readline().strip() for _ in commands]


def _install(path, data, mode=0o600, owner=-1):
    new = path.with_name("new")
    new.write_bytes(data)
    new.chmod(mode)
    os.chown(new, owner, -1)
    new.replace(path)


def _is_installed(path, data):
    return path.exists() and path.stat().st_mode & 0o777 == 0o600 and path.read_bytes() == data
