"""Three servers as they are really deployed, with their clients.

Each server has a machine with an address and a directory, TLS and users. Clients come through HAProxy and through
Sentinel, and every acknowledged write is remembered. The attributes say which files the servers should have."""

import base64
import os
import signal
import socket
import ssl
import subprocess
import sys
import time
from contextlib import closing, suppress
from http.client import HTTPException, HTTPSConnection
from pathlib import Path

import redis

from tests.project.docs.blocks import the_block
from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import eventually
from tests.whole.process.alert_history import AlertHistory
from tests.whole.process.machines import OPERATOR
from tests.whole.programs.proxy import configuration, haproxy_program
from tfraft.adapters.security.authority import Authority
from tfraft.adapters.security.passwords import hash_password
from tfraft.adapters.security.rank import Rank
from tfraft.adapters.security.users import User, write_users

ADMIN_PASSWORD = "secret of ada"
_LOGIN = f'AUTH ada "{ADMIN_PASSWORD}"'
PROXY_HOST = "queue.example"
"""The name under which clients know the proxy."""
MAY_STOP = the_block("docs/operations.md", "tf-raft status --can-lose").text
PAUSE_S = 6.0
"""A person's pause between two steps. It is longer than the interval of any background work of a server."""
LASTING_S = 900


class Deployment:
    def __init__(self, machines, path):
        self.machines = machines
        self.path = path
        self.hosts = {"n1": "10.0.0.1", "n2": "10.0.0.2", "n3": "10.0.0.3"}
        self.founders = list(self.hosts.values())
        self.settings = {"election_timeout_s": "1.0", "disconnect_on_outage": "true"}
        self.sources = {}
        """The code of each server that runs another release."""
        self.authorities = [Authority.new(365)]
        self.pairs = {}
        self.users = {}
        self.known_logins = []
        self.trusted = path / "trusted.crt"
        """The file of authorities for our clients, which trust all that there have been."""
        self.trusted.write_bytes(self.authorities[0].pair.certificate)
        self.running = {}
        self.started_with = {}
        self.used_hosts = set()
        self.logs = []
        self.acknowledged = []
        self.history = AlertHistory(path)
        self._proxy = None
        self.set_passwords("ada", ADMIN_PASSWORD)
        self.set_passwords("bob", "secret of bob")
        for name in self.hosts:
            self.certify(name)
        install(path / "ada.password", ADMIN_PASSWORD.encode())

    # --- The files that the servers should have ---

    def certify(self, name):
        self.pairs[name] = self.new_pair(name, PROXY_HOST)

    def new_pair(self, name, *further_hosts):
        """A certificate for all present machines, as in docs/queues.md."""
        return self.authorities[-1].server(name, ["127.0.0.1", *self.hosts.values(), *further_hosts], 365)

    def set_passwords(self, user, *passwords):
        self.users[user] = User(user, Rank.ADMIN, *(hash_password(password.encode()) for password in passwords))
        self.known_logins += [(user, password) for password in passwords if (user, password) not in self.known_logins]

    def files_of(self, name):
        host = self.hosts[name]
        settings = {
            "id": f'"{name}"',
            "data_dir": '"data"',
            "listen": f'"{host}:7001"',
            "resp_listen": f'"{host}:6379"',
            "http_listen": f'"{host}:7070"',
            "founders": str([f"{founder}:7001" for founder in self.founders]),
            "tls_ca": '"ca.crt"',
            "tls_cert": '"own.crt"',
            "tls_key": '"own.key"',
            "users": '"users.toml"',
            **self.settings,
        }
        return {
            "ca.crt": b"".join(authority.pair.certificate for authority in self.authorities),
            "own.crt": self.pairs[name].certificate,
            "own.key": self.pairs[name].key,
            "users.toml": write_users(self.users.values()),
            "settings.toml": "".join(f"{key} = {value}\n" for key, value in settings.items()).encode(),
        }

    def folder(self, name):
        """The working directory of a server. It moves to another machine together with the server."""
        return self.path / f"machine of {name}"

    def outdated_files(self, name):
        return [file for file, data in self.files_of(name).items() if not _is_installed(self.folder(name) / file, data)]

    def copy_files(self, name, but=None):
        self.folder(name).mkdir(exist_ok=True)
        for file in self.outdated_files(name):
            if file != but:
                install(self.folder(name) / file, self.files_of(name)[file])

    # --- Processes ---

    def is_running(self, name):
        return name in self.running and self.running[name].poll() is None

    def start(self, name):
        """Start a server, and wait until it listens, waits for its cluster, or has ended."""
        log = self.path / f"{len(self.logs)}.{name}.log"
        self.logs.append(log)
        self.used_hosts.add(self.hosts[name])
        self.started_with[name] = (self.folder(name) / "settings.toml").read_text()
        command = [sys.executable, "-m", "tfraft", "serve", "--config", "settings.toml"]
        environ = self._environ() | ({"PYTHONPATH": str(self.sources[name])} if name in self.sources else {})
        with log.open("wb") as output:
            self.running[name] = self.machines.start(
                self.hosts[name], command, cwd=self.folder(name), env=environ, stdin=subprocess.DEVNULL, stderr=output
            )

        def has_started():
            return not self.is_running(name) or any(text in log.read_text() for text in ("listening on", "not joined"))

        eventually(has_started, f"{name} to start")

    def stop(self, name, number=signal.SIGTERM):
        self.running[name].send_signal(number)
        self.running[name].wait(DEADLINE_S)

    def reload_proxy(self):
        """Start HAProxy again, with the present hosts."""
        if self._proxy is not None:
            self._proxy.kill()
            self._proxy.wait()
        nodes = [(f"{host}:6379", f"{host}:7070") for host in self.hosts.values()]
        self._proxy = self.start_proxy("haproxy.cfg", configuration("127.0.0.1:6379", nodes, tls=True))

    def start_proxy(self, file, text):
        (self.path / file).write_text(text)
        return self.machines.start(OPERATOR, [haproxy_program(), "-db", "-q", "-f", file], cwd=self.path)

    # --- What the operator sees ---

    def run(self, line):
        """Run a shell command on the operator's machine."""
        environ = self._environ() | {
            "TFRAFT_CONNECT": ",".join(f"{host}:7001" for host in self.hosts.values()),
            "TFRAFT_TLS_CA": str(self.trusted),
            "TFRAFT_USER": "ada",
            "TFRAFT_PASSWORD_FILE": "ada.password",
        }
        options = {"cwd": self.path, "env": environ, "capture_output": True, "text": True, "timeout": DEADLINE_S}
        return subprocess.run(["sh", "-c", line], **options)

    def type(self, line):
        done = self.run(line)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def _environ(self):
        environ = {name: value for name, value in os.environ.items() if not name.startswith("TFRAFT_")}
        return environ | {"PATH": os.pathsep.join([str(Path(sys.executable).parent), environ["PATH"]])}

    def may_stop_a_server(self):
        return self.run(MAY_STOP).returncode == 0

    def doctor_is_content(self):
        return self.run("tf-raft doctor").returncode == 0

    def wait_until_all_is_well(self):
        try:
            eventually(lambda: self.may_stop_a_server() and self.doctor_is_content(), "a healthy cluster")
        except AssertionError as error:
            error.add_note(self.run("tf-raft status; tf-raft doctor").stdout)
            raise

    def scrape(self):
        return {f"{host}:7070": self._metrics_at(host) for host in self.hosts.values()}

    def _metrics_at(self, host):
        login = base64.b64encode(f"ada:{ADMIN_PASSWORD}".encode()).decode()
        connection = HTTPSConnection(host, 7070, context=self._context(), timeout=DEADLINE_S)
        with suppress(OSError, HTTPException), closing(connection):
            connection.request("GET", "/metrics", headers={"Authorization": f"Basic {login}"})
            answer = connection.getresponse()
            return answer.read().decode() if answer.status == 200 else None

    def note_state(self, duration_s):
        """Let Prometheus see the present state for this long."""
        self.history.add(self.scrape(), duration_s)

    def alerts_if_this_lasts(self):
        history = AlertHistory(self.path)
        history.add(self.scrape(), LASTING_S)
        return history.firing()

    # --- Clients ---

    def pause(self):
        """Do nothing for a while. The clients keep writing."""
        ends_at = time.monotonic() + PAUSE_S
        self.write()
        while time.monotonic() < ends_at:
            self._try_to_write(self._through_proxy)
            time.sleep(0.2)

    def write(self):
        """Wait until a write through the proxy, and one through Sentinel, have succeeded."""
        eventually(lambda: self._try_to_write(self._through_proxy), "a write through the proxy")
        eventually(lambda: self._try_to_write(self._through_sentinel), "a write through Sentinel")

    def _try_to_write(self, send):
        job = f"job-{time.monotonic_ns()}"
        with suppress(OSError, redis.RedisError):
            if send(f"SADD jobs {job}") in (b":1", 1):
                self.acknowledged.append(job)
                return True
        return False

    def _through_proxy(self, command):
        return self._replies(("127.0.0.1", 6379), PROXY_HOST, _LOGIN, command)[-1]

    def _through_sentinel(self, command):
        access = {"username": "ada", "password": ADMIN_PASSWORD, "ssl": True, "ssl_ca_certs": str(self.trusted)}
        access |= {"socket_timeout": 5, "retry": redis.retry.Retry(redis.backoff.NoBackoff(), 0)}
        sentinel = redis.Sentinel([(host, 6379) for host in self.hosts.values()], sentinel_kwargs=access)
        try:
            host, port = sentinel.discover_master("mymaster")
        finally:
            for connection in sentinel.sentinels:
                connection.close()
        return self._replies((host, port), host, _LOGIN, command)[-1]

    def accepts(self, name, user, password):
        host = self.hosts[name]
        return self._replies((host, 6379), host, f'AUTH {user} "{password}"') == [b"+OK"]

    def serves(self, name):
        host = self.hosts[name]
        return self._try_to_write(lambda command: self._replies((host, 6379), host, _LOGIN, command)[-1])

    def _replies(self, address, host, *commands):
        with (
            socket.create_connection(address, DEADLINE_S) as plain,
            self._context().wrap_socket(plain, server_hostname=host) as connection,
            connection.makefile("rb") as replies,
        ):
            connection.sendall("".join(f"{command}\r\n" for command in commands).encode())
            return [replies.readline().strip() for _ in commands]

    def _context(self):
        return ssl.create_default_context(cafile=self.trusted)

    # --- What is true ---

    def check_promise(self):
        """All servers accept the same logins. Each can be killed while the others serve, and no write is lost."""
        accepted = [[login for login in self.known_logins if self.accepts(name, *login)] for name in self.hosts]
        assert all(logins == accepted[0] for logins in accepted), accepted
        for name in self.hosts:
            self.stop(name, signal.SIGKILL)
            self.write()
            self.start(name)
            assert self.is_running(name), self.logs[-1].read_text()
            eventually(lambda name=name: self.serves(name) and self.may_stop_a_server(), f"{name} to be back")
        stored = self.type("echo SMEMBERS jobs | tf-raft prompt")
        assert [job for job in self.acknowledged if job not in stored] == []
        assert [log.name for log in self.logs if "Traceback" in log.read_text()] == []


def install(path, data, mode=0o600, owner=-1):
    new = path.with_name("new")
    new.write_bytes(data)
    new.chmod(mode)
    os.chown(new, owner, -1)
    new.replace(path)


def _is_installed(path, data):
    return path.exists() and path.stat().st_mode & 0o777 == 0o600 and path.read_bytes() == data
