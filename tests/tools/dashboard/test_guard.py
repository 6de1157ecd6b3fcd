"""Access control of the dashboard: for its own page and for programs, but not for other pages in the same browser."""

import asyncio
import json
import subprocess
from pathlib import Path
from typing import Any

import pytest
from starlette.responses import PlainTextResponse

from tests.support.people import cheap, password_of, users
from tests.support.project import SOURCE
from tests.support.systems import not_under_wine, takes_long
from tests.tools.dashboard.test_modules import NODE
from tfraft.adapters.network.access.guard import NO_GUARD
from tfraft.adapters.network.access.guard import Guard as NodeGuard
from tfraft.adapters.security.login import Login
from tfraft.adapters.security.rank import ROLES
from tfraft.tools.dashboard.guard import TOKEN_HEADER, HttpGuard, minimum_rank
from tfraft.tools.dashboard.operations import OPERATIONS, PREFIX

TOKEN = "secret"


def status_for(method: str, path: str = "/", guard: NodeGuard = NO_GUARD, /, **headers: str) -> int:
    """The status of the response to a request with these headers."""
    return answer_to(method, path, guard, **headers)[0]


def answer_to(method: str, path: str, guard: NodeGuard, /, **headers: str) -> tuple[int, str]:
    """The status of the response, and the role in it."""
    sent: list[Any] = []

    async def send(message: Any) -> None:
        sent.append(message)

    async def receive() -> Any:
        return {"type": "http.request", "body": b"", "more_body": False}

    raw = [(name.replace("_", "-").lower().encode(), value.encode()) for name, value in headers.items()]
    scope = {"type": "http", "method": method, "path": path, "headers": raw, "query_string": b"", "client": ("::1", 9)}
    asyncio.run(HttpGuard(PlainTextResponse("in"), TOKEN, ["raft.example"], guard)(scope, receive, send))
    names = {name for name, _ in sent[0]["headers"]}
    assert {b"content-security-policy", b"x-frame-options"} <= names
    assert not any(name.startswith(b"access-control") for name in names), "no other origin may read an answer"
    return int(sent[0]["status"]), dict(sent[0]["headers"]).get(b"x-tfraft-role", b"").decode()


@pytest.mark.parametrize(
    "host", ["127.0.0.1:7070", "localhost:7070", "LOCALHOST", "[::1]:7070", "raft.example", "10.0.0.1:7070"]
)
def test_dashboard_is_accessible_under_its_own_host_names(host: str) -> None:
    assert status_for("GET", host=host) == 200


@pytest.mark.parametrize("host", ["", "evil.example", "evil.example:7070", "127.0.0.1.evil.example", "localhost@evil"])
def test_request_with_a_foreign_host_name_is_refused(host: str) -> None:
    """DNS rebinding: the browser considers this server a part of the other website."""
    assert status_for("GET", host=host) == 421


def test_health_checks_are_answered_under_any_host_name():
    assert [status_for("GET", path, host="raft.service") for path in ("/livez", "/readyz", "/metrics")] == [
        200,
        200,
        421,
    ]
    assert status_for("POST", "/readyz", host="raft.service") == 421


def test_change_requires_the_token() -> None:
    """CSRF: another page can send a request, but does not know the token."""
    assert status_for("POST", host="localhost") == 403
    assert status_for("POST", host="localhost", **{TOKEN_HEADER: "wrong"}) == 403
    assert status_for("DELETE", host="localhost", **{TOKEN_HEADER: "ümlaut"}) == 403
    assert status_for("POST", host="localhost", **{TOKEN_HEADER: TOKEN}) == 200


@pytest.mark.parametrize(
    ("origin", "status"),
    [("http://localhost:7070", 200), ("https://raft.example", 200), ("http://evil.example", 403), ("null", 403)],
)
def test_change_from_a_foreign_origin_is_refused_even_with_the_token(origin: str, status: int) -> None:
    assert status_for("POST", host="localhost", origin=origin, **{TOKEN_HEADER: TOKEN}) == status


@pytest.mark.parametrize(
    ("site", "status"), [("none", 200), ("same-origin", 200), ("same-site", 403), ("cross-site", 403)]
)
def test_backup_request_from_a_foreign_origin_is_refused(site: str, status: int) -> None:
    """The other page could not read it, but would keep the servers busy. Links to cheap requests are harmless."""
    assert status_for("GET", "/v1/backup", host="localhost", sec_fetch_site=site) == status
    assert status_for("GET", "/v1/status", host="localhost", sec_fetch_site=site) == 200


def test_change_from_an_ip_address_is_accepted_only_from_the_same_origin() -> None:
    token = {TOKEN_HEADER: TOKEN}
    assert status_for("POST", host="10.0.0.1:7070", origin="http://10.0.0.1:7070", **token) == 200
    assert status_for("POST", host="10.0.0.1:7070", origin="http://10.0.0.2:7070", **token) == 403


@pytest.mark.parametrize(
    ("method", "path", "least"),
    [
        ("GET", "/", "rita"),
        ("GET", "/v1/status", "rita"),
        ("GET", "/v1/nodes/n1/log", "ada"),
        ("GET", "/v1/events", "ada"),
        ("GET", "/v1/backup", "ada"),
        ("GET", "/v1/backup\n", "ada"),
        ("GET", "/v1/nodes/n1/log\n", "ada"),
        ("GET", "/v1/nodes/livez", "rita"),
        ("DELETE", "/v1/nodes/livez", "ada"),
        ("DELETE", "/v1/nodes/commands", "ada"),
        ("POST", "/v1/commands", "will"),
        ("POST", "/v1/leader:transfer", "ada"),
        ("POST", "/v1/nodes/n1:update", "ada"),
    ],
)
def test_each_user_can_make_only_the_requests_of_its_role(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, method: str, path: str, least: str
) -> None:
    cheap(monkeypatch)
    guard = NodeGuard(users=users(tmp_path))
    by_rank = ["rita", "will", "ada"]

    def asked_by(name: str, password: bytes) -> int:
        login = Login(name, password).header()
        return status_for(method, path, guard, host="localhost", authorization=login, **{TOKEN_HEADER: TOKEN})

    allowed = [asked_by(name, password_of(name).encode()) == 200 for name in by_rank]
    assert allowed == [by_rank.index(name) >= by_rank.index(least) for name in by_rank]
    assert asked_by("ada", b"wrong") == 401
    assert status_for(method, path, guard, host="localhost", **{TOKEN_HEADER: TOKEN}) == 401


def test_wrong_passwords_are_counted_for_the_address_without_its_port(tmp_path, monkeypatch, caplog):
    cheap(monkeypatch)
    status_for(
        "GET", "/", NodeGuard(users=users(tmp_path)), host="localhost", authorization=Login("ada", b"x").header()
    )
    assert caplog.messages == ["wrong user or password from ::1"]


@takes_long
def test_health_checks_need_no_password(tmp_path: Path) -> None:
    assert status_for("GET", "/livez", NodeGuard(users=users(tmp_path)), host="localhost") == 200


def test_response_contains_the_role_of_the_user(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    cheap(monkeypatch)
    login = Login("rita", password_of("rita").encode()).header()
    guard = NodeGuard(users=users(tmp_path))
    assert answer_to("GET", "/openapi.json", guard, host="localhost", authorization=login) == (200, "read")
    assert answer_to("GET", "/openapi.json", NO_GUARD, host="localhost") == (200, "")


@not_under_wine("the Node.js of Playwright crashes")
def test_page_offers_each_role_exactly_the_changes_that_the_server_allows() -> None:
    changes = [(one.method, PREFIX + one.path) for one in OPERATIONS if one.method != "GET"]
    program = (
        f"import {{ mayDo }} from {json.dumps((SOURCE / 'tools/dashboard/static/server/permissions.js').as_uri())};"
        "const [roles, changes] = JSON.parse(process.argv[1]);"
        "console.log(JSON.stringify(roles.map((role) => changes.map((one) => mayDo(role, one.join(' '))))));"
    )
    command = [str(NODE), "--input-type=module", "-e", program, json.dumps([[*ROLES], changes])]
    offered = json.loads(subprocess.run(command, capture_output=True, check=True, timeout=60).stdout)
    assert offered == [[rank >= minimum_rank(*change) for change in changes] for rank in ROLES.values()]
