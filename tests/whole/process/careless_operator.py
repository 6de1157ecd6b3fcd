"""An operator who follows the procedures of the manual on a `Deployment`, and can make one slip in each step."""

import shutil
import signal
from enum import StrEnum

from tests.support.server_processes import eventually
from tests.whole.process.deployment import Deployment, install
from tfraft.adapters.security.authority import Authority

NOBODY = 65534
SETTINGS = {"lease_reads": "true", "at_most_once_keys": '["jobs:*"]', "max_memory_bytes": "900_000_000"}
RESTART_S = 45
STEP_S = 60
"""For how long Prometheus sees a server that is being restarted, and the state between two steps."""


class Slip(StrEnum):
    MISSED_COPY = "a missed copy"
    OTHER_SERVER = "a file of another server"
    NO_PROXY_HOST = "a certificate without the host of the proxy"
    WRONG_MODE = "a wrong mode"
    WRONG_OWNER = "a wrong owner"
    FORGOTTEN_RESTART = "a forgotten restart"
    NO_RESP_LISTEN = "a deleted resp_listen"


class Operator(Deployment):
    def __init__(self, machines, path, rng):
        super().__init__(machines, path)
        self.rng = rng
        self.first_files = self.files_of("n1")

    def set_up(self):
        self.deliver()
        self.reload_proxy()
        self.wait_until_all_is_well()
        self.write()

    # --- Tasks that change files. Each yields whenever there are files to deliver. ---

    def renew(self):
        for name in self.hosts:
            self.certify(name)
        yield

    def change_authority(self):
        self.authorities.append(Authority.new(365))
        self.trusted.write_bytes(b"".join(authority.pair.certificate for authority in self.authorities))
        yield
        yield from self.renew()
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

    def replace_lost_server(self):
        old = self.rng.choice(list(self.hosts))
        self.stop(old, signal.SIGKILL)
        del self.hosts[old]
        eventually(lambda: self.run(f"tf-raft remove {old}").returncode == 0, f"the removal of {old}")
        self.hosts["n4"] = "10.0.0.4"
        self.founders = list(self.hosts.values())
        self.certify("n4")
        self.reload_proxy()
        yield

    TASKS = (renew, change_authority, add_user, change_password_and_remove_user, change_setting, replace_lost_server)

    # --- Further procedures ---

    def hand_over(self):
        for name in [*self.hosts, *self.hosts]:
            self.type(f"tf-raft transfer {name}")
            self.note_state(STEP_S)

    def move_follower(self):
        self.type("tf-raft transfer n1")
        self._move("n3")

    def move_leader(self):
        self.type("tf-raft transfer n3")  # The manual advises against that, but it must work.
        self._move("n3")

    def _move(self, name):
        self.type(f"tf-raft update {name} 10.0.0.7:7001")
        self.pause()
        self.note_state(STEP_S)
        self.stop(name)
        self.hosts[name] = "10.0.0.7"
        self.founders = list(self.hosts.values())
        self.certify(name)
        self.copy_files(name)
        self.note_state(RESTART_S)
        self.start(name)
        self.reload_proxy()

    def move_all_servers(self):
        for name in self.hosts:
            self.stop(name)
        self.hosts = {"n1": "10.0.0.5", "n2": "10.0.0.6", "n3": "10.0.0.7"}
        self.founders = list(self.hosts.values())
        for name in self.hosts:
            self.certify(name)
        self.deliver()
        self.reload_proxy()
        for name, host in self.hosts.items():
            self.pause()
            self.type(f"tf-raft update {name} {host}:7001")

    def replace_running_leader(self):
        self.type("tf-raft transfer n3")
        self.hosts["n4"] = "10.0.0.4"
        self.founders = ["10.0.0.1", "10.0.0.2", "10.0.0.4"]
        self.certify("n4")
        self.copy_files("n4")
        self.start("n4")
        eventually(lambda: "quorum 3 of 4" in self.run("tf-raft status").stdout, "n4 to vote")
        self.pause()
        self.note_state(STEP_S)
        del self.hosts["n3"]
        self.reload_proxy()
        self.pause()
        self._remove("n3")
        self.deliver()

    def replace_at_the_same_address(self):
        self._remove("n3")
        self.pause()
        self.hosts["n4"] = self.hosts.pop("n3")
        self.certify("n4")
        self.deliver()

    def _remove(self, name):
        self.type(f"tf-raft remove {name}")
        eventually(lambda: not self.is_running(name), f"{name} to exit")

    def restore(self, names=("n1",)):
        """Restore a backup on the machines of these servers. The manual says: on one machine only."""
        self.type("tf-raft backup monday.backup")
        for name in self.hosts:
            self.stop(name)
            shutil.rmtree(self.folder(name) / "data")
        for name in names:
            place = f"--data-dir '{self.folder(name)}/data' --advertise {self.hosts[name]}:7001"
            self.type(f"tf-raft restore monday.backup --id {name} {place}")
        for name in self.hosts:
            self.start(name)

    def recover_lost_quorum(self):
        self.type("tf-raft transfer n1")  # So that it has the latest log.
        for name in self.hosts:
            self.stop(name, signal.SIGKILL)
        self.type(f"tf-raft recover --force-new-cluster --id n1 --data-dir '{self.folder('n1')}/data' --yes")
        self.hosts = {"n1": "10.0.0.1", "n4": "10.0.0.2", "n5": "10.0.0.3"}
        self.certify("n4")
        self.certify("n5")
        self.deliver()

    PROCEDURES = (
        hand_over,
        move_follower,
        move_leader,
        move_all_servers,
        replace_running_leader,
        replace_at_the_same_address,
        restore,
        recover_lost_quorum,
    )

    def roll_out(self, source):
        """Restart the servers in turn with this release; None for the present one."""
        for name in self.hosts:
            self.sources.pop(name, None)
            if source is not None:
                self.sources[name] = source
            self.restart(name)

    # --- Delivering the files ---

    def deliver(self):
        """Give each server the right files, and start or restart those that need it."""
        for name in sorted(self.hosts, key=self.is_running):
            self.copy_files(name)
        for name in sorted(self.hosts, key=self.is_running):
            if not self.is_running(name):
                self.start(name)
            elif self._needs_restart(name):
                self.restart(name)

    def restart(self, name):
        """One step of a rolling procedure."""
        eventually(self.may_stop_a_server, f"the manual's test to allow a stop of {name}")
        self.note_state(STEP_S)
        self.stop(name)
        self.note_state(RESTART_S)
        self.write()
        assert not self.may_stop_a_server()
        self.copy_files(name)
        self.start(name)

    def _needs_restart(self, name):
        def without_founders(text):
            return [line for line in text.splitlines() if not line.startswith("founders")]

        settings = (self.folder(name) / "settings.toml").read_text()
        return without_founders(settings) != without_founders(self.started_with[name])

    def deliver_with_a_slip(self):
        """Like `deliver`, with one slip on one server, and without any check. Returns a description of the slip."""
        changes = [(name, file) for name in self.hosts for file in self.outdated_files(name)]
        victim, file = self.rng.choice(changes)
        slip = self.rng.choice(self._possible_slips(file))
        for name in self.hosts:
            self.copy_files(name, but=file if name == victim else None)
            if name == victim:
                self.make(slip, name, file)
            is_forgotten = name == victim and slip is Slip.FORGOTTEN_RESTART
            if is_forgotten or not (self.folder(name) / "settings.toml").exists():
                continue
            if self.is_running(name) and self._needs_restart(name):
                self.stop(name)
            if not self.is_running(name):
                self.start(name)
        return f"{slip}: {file} on {victim}"

    def _possible_slips(self, file):
        slips = [Slip.MISSED_COPY]
        if file in ("own.crt", "own.key"):
            slips += [Slip.OTHER_SERVER, Slip.NO_PROXY_HOST]
        if file in ("own.key", "users.toml"):
            slips += [Slip.WRONG_MODE, Slip.WRONG_OWNER]
        if file == "settings.toml":
            slips += [Slip.FORGOTTEN_RESTART, Slip.NO_RESP_LISTEN]
        return slips

    def make(self, slip, name, file):
        path = self.folder(name) / file
        right = self.files_of(name)[file]
        match slip:
            case Slip.MISSED_COPY if not path.exists() and file in ("users.toml", "ca.crt"):
                install(path, self.first_files[file])  # A new machine has the files of the first installation.
            case Slip.OTHER_SERVER:
                self._install_pair(name, self.pairs[self.rng.choice([one for one in self.hosts if one != name])])
            case Slip.NO_PROXY_HOST:
                self._install_pair(name, self.new_pair(name))
            case Slip.WRONG_MODE:
                install(path, right, mode=0o644)
            case Slip.WRONG_OWNER:
                # Root can read everything, but a server refuses a secret that the group of another user can read.
                install(path, right, mode=0o640, owner=NOBODY)
            case Slip.FORGOTTEN_RESTART:
                install(path, right)
            case Slip.NO_RESP_LISTEN:
                install(path, right.replace(b"resp_listen", b"# resp_listen"))

    def _install_pair(self, name, pair):
        install(self.folder(name) / "own.key", pair.key)
        install(self.folder(name) / "own.crt", pair.certificate)
