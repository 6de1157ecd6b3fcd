"""The OpenAPI description is complete and consistent."""

import json
import re

import pytest

from tfraft.tools.dashboard.openapi import description
from tfraft.tools.dashboard.operations import OPERATIONS, PAGE, PREFIX, RESOURCES
from website.from_openapi import http_api


def test_each_served_operation_is_described_once() -> None:
    document = description()
    described = {(method.upper(), path) for path, methods in document["paths"].items() for method in methods}
    operations = {(operation.method, PREFIX + operation.path) for operation in OPERATIONS}
    assert described == operations | {("GET", look.path) for look in (*RESOURCES, PAGE)}
    names = [one["operationId"] for methods in document["paths"].values() for one in methods.values()]
    assert len(set(names)) == len(names)


def test_all_referenced_schemas_exist() -> None:
    document = description()
    references = set(re.findall(r'"#/components/schemas/([^"]+)"', json.dumps(document)))
    assert references == document["components"]["schemas"].keys()


@pytest.mark.parametrize(
    ("method", "path", "needed"),
    [
        ("get", "/livez", [{}]),
        ("get", "/metrics", [{}, {"login": ["read"]}, {"certificate": []}]),
        ("get", "/v1/backup", [{}, {"login": ["admin"]}, {"certificate": []}]),
        (
            *("post", "/v1/commands"),
            [{"token": []}, {"token": [], "login": ["write"]}, {"token": [], "certificate": []}],
        ),
    ],
)
def test_each_operation_lists_the_required_credentials(
    method: str, path: str, needed: list[dict[str, list[str]]]
) -> None:
    document = description()
    assert document["paths"][path][method]["security"] == needed
    assert {name for one in needed for name in one} <= document["components"]["securitySchemes"].keys()


def test_reference_in_the_documentation_contains_each_request() -> None:
    rows = re.findall(r"^\| `([A-Z]+) (\S+)` \|", "\n".join(http_api()), re.MULTILINE)
    paths = description()["paths"]
    assert rows == [(method.upper(), path) for path, methods in paths.items() for method in methods]
