"""What operators learn from a real server with TLS and users: metrics, diagnoses and exit codes."""

import asyncio
from datetime import UTC, datetime, timedelta

import pytest
from redis import Redis
from redis.exceptions import NoPermissionError

import tfraft
from tests.support import bank
from tests.support.certificates import DAYS, HERE, authority, write
from tests.support.people import cheap, password_of, users_file
from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import Site, eventually
from tfraft.adapters.network.access.credentials import Credentials
from tfraft.adapters.network.grpc.admin_client import AdminClient
from tfraft.tools.dashboard.metrics import by_name, exposition

pytestmark = pytest.mark.process


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with Site(path := tmp_path_factory.mktemp("site")) as site, pytest.MonkeyPatch.context() as monkeypatch:
        cheap(monkeypatch)
        issued_at = datetime.now(UTC) - timedelta(days=DAYS - 10)
        write(path, "n1", authority().server("n1", HERE, DAYS, issued_at))
        site.environ["TFRAFT_TLS_CA"] = str(path / "n1-ca.crt")
        access = f"--tls-cert={path}/n1.crt", f"--tls-key={path}/n1.key", f"--users={users_file(path / 'users.toml')}"
        redis = f"--resp-listen={site.address('redis')}", "--no-resp-tls"
        site.found("n1", f"--objects={bank.__file__}:Bank", *access, *redis)
        with tfraft.connect(site.address("n1"), timeout_s=DEADLINE_S, **login(site, "rita")) as client:
            client.dbsize()
        yield site


def login(site, user):
    return {"user": user, "password": password_of(user), "tls_ca": site.environ["TFRAFT_TLS_CA"]}


def run_as(site, user, command, *args):
    file = site.path / "password"
    file.touch(0o600)
    file.write_text(password_of(user))
    return site.tf_raft(command, f"--user={user}", f"--password-file={file}", *args, at="n1")


def test_doctor_warns_of_a_certificate_that_expires_soon(site):
    done = run_as(site, "rita", "doctor")
    assert (done.returncode, "The certificate of n1 expires in 9 days." in done.stdout) == (5, True)


@pytest.mark.parametrize("words", [("lock", "a", "--", "true"), ("export", "-"), ("backup", "/dev/stdout")])
def test_command_without_the_role_fails_with_exit_code_4(site, words):
    done = run_as(site, "rita", *words)
    assert (done.returncode, "requires the role" in done.stderr) == (4, True), done.stderr


@pytest.mark.parametrize("command", ["SLOWLOG", "LATENCY"])
def test_only_an_admin_resets_statistics(site, command):
    url = f"redis://{site.address('redis')}"
    with Redis.from_url(url, username="will", password=password_of("will")) as client, pytest.raises(NoPermissionError):
        client.execute_command(command, "RESET")


def test_locks_watches_and_objects_have_metrics(site):
    async def status():
        admin = AdminClient(site.address("n1"), Credentials.of(**login(site, "rita")))
        try:
            return await admin.status(DEADLINE_S)
        finally:
            await admin.close()

    expected = {
        "tfraft_watches": 1,
        "tfraft_watch_resets_total": 1,
        "tfraft_locks": 1,
        "tfraft_lock_clients": 1,
        'tfraft_object_schema{object="Bank"}': 1,
        'tfraft_object_calls_total{object="Bank",outcome="ok"}': 1,
        'tfraft_object_calls_total{object="Bank",outcome="error"}': 1,
    }
    with (
        tfraft.connect(site.address("n1"), timeout_s=DEADLINE_S, **login(site, "will")) as client,
        client.watch("k", since="other:1") as changes,
        client.lock("a", ttl_s=3600),
    ):
        accounts = bank.Bank.using(client)
        accounts.deposit.blocking("ada", 1)
        with pytest.raises(KeyError):
            accounts.close.blocking("nobody")
        assert (next(changes).kind, changes.get(0)) == ("reset", None)
        eventually(lambda: expected.items() <= by_name(asyncio.run(status())).items(), "the metrics")
        assert b"tfraft_state_uncompared_seconds" in exposition({"n1": asyncio.run(status())}, "")
