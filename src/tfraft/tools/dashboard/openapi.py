"""The OpenAPI 3.1 description of the API, generated from operations, resources and document types."""

import re
from collections.abc import Sequence
from dataclasses import replace
from typing import Any, Final

import msgspec

from tfraft.adapters.security.rank import Rank
from tfraft.clusters.faults import Button, Fault, LastingFault
from tfraft.tools.dashboard.documents import Problem, node_fields
from tfraft.tools.dashboard.guard import TOKEN_HEADER, minimum_rank
from tfraft.tools.dashboard.operations import OPERATIONS, PAGE, PREFIX, RESOURCES, ApiOperation, Resource
from tfraft.tools.dashboard.problems import MEDIA_TYPE
from tfraft.tools.dashboard.responses import FILE_TYPE, Download
from tfraft.version import __version__

_REFERENCES: Final = "#/components/schemas/{name}"
_JSON: Final = "application/json"
_SCHEMES: Final = {
    "token": {
        "type": "apiKey",
        "in": "header",
        "name": TOKEN_HEADER,
        "description": "The token of this run, from the page: <meta name=tfraft-token>",
    },
    "login": {
        "type": "http",
        "scheme": "basic",
        "description": "User and password, if the server has users; the role is the minimum that is required",
    },
    "certificate": {
        "type": "mutualTLS",
        "description": "If the server has certificates and no users, or requires certificates from all clients",
    },
}
_NOT_DONE: Final = {
    "description": "The request failed",
    "content": {MEDIA_TYPE: {"schema": {"$ref": _REFERENCES.format(name=Problem.__name__)}}},
}
_ABOUT: Final = "Each fork offers the same requests below the path that POST /v1/forks returns."


def description(lacks: Sequence[str] = ()) -> dict[str, Any]:
    """The document at /openapi.json, from which the page takes its buttons. It leaves out what the cluster `lacks`."""
    types: set[type] = {Problem}
    for operation in OPERATIONS:
        types.add(operation.response_type)
        if operation.body_type:
            types.add(operation.body_type)
    ordered = sorted(types - {Download}, key=lambda cls: cls.__name__)
    schemas, components = msgspec.json.schema_components(ordered, ref_template=_REFERENCES)
    by_type = dict(zip(ordered, schemas, strict=True))
    paths: dict[str, dict[str, Any]] = {}
    for operation in OPERATIONS:
        if operation.needs in lacks:
            continue
        described = _describe_operation(operation, by_type)
        paths.setdefault(PREFIX + operation.path, {})[operation.method.lower()] = described
    paths |= {resource.path: {"get": _describe_resource(resource)} for resource in (*RESOURCES, PAGE)}
    return {
        "openapi": "3.1.0",
        "info": {"title": "tf-raft", "version": __version__, "description": _ABOUT},
        "paths": paths,
        "components": {"schemas": components, "securitySchemes": _SCHEMES},
    }


def _describe_operation(operation: ApiOperation, schemas: dict[type, dict[str, Any]]) -> dict[str, Any]:
    """Describe one operation."""
    content: dict[str, Any]
    if operation.response_type is Download:
        content = {FILE_TYPE: {}}
    else:
        content = {_JSON: {"schema": schemas[operation.response_type]}}
    described: dict[str, Any] = {
        "operationId": _name(operation.method, operation.path),
        "summary": operation.summary,
        "parameters": _parameters(operation),
        "responses": {"200": {"description": "Done", "content": content}, "default": _NOT_DONE},
        "security": _security(operation.method, PREFIX + operation.path),
    }
    if operation.body_type is not None:
        described["requestBody"] = {"content": {_JSON: {"schema": schemas[operation.body_type]}}}
    if operation.fault and operation.fault.button:
        described["x-button"] = _describe_button(operation.fault, operation.fault.button)
    return described


def _describe_button(fault: Fault, button: Button) -> dict[str, Any]:
    """The button that the page shows for this fault (see `static/server/actions.js`)."""
    if isinstance(fault, LastingFault):
        nodes = ("{node}", "{other}")[: fault.node_count]
        body: dict[str, Any] = dict(zip(node_fields(fault), nodes, strict=True))
        if fault.unit:
            body[fault.unit.field] = button.amount * fault.unit.field_scale
        text = "; ".join(filter(None, [fault.describe(nodes, button.amount), fault.why]))
        button = replace(button, body=body, tooltip=button.tooltip or f"{text[0].upper()}{text[1:]}.")
    properties = {key: value for key, value in msgspec.to_builtins(button).items() if key != "amount"}
    return {"name": fault.name} | properties


def _describe_resource(resource: Resource) -> dict[str, Any]:
    """Describe one resource."""
    content: dict[str, Any] = {resource.media_type: {}}
    responses = {"200": {"description": resource.summary, "content": content}, "default": _NOT_DONE}
    if resource.unavailable:
        responses["503"] = {"description": resource.unavailable, "content": content}
    return {
        "operationId": _name("GET", resource.path.removeprefix(PREFIX)),
        "summary": resource.summary,
        "parameters": [{"name": name, "in": "header", "schema": {"type": "string"}} for name in resource.headers],
        "responses": responses,
        "security": _security("GET", resource.path),
    }


def _name(method: str, path: str) -> str:
    return re.sub(r"[^a-z]+", "-", f"{method} {path}".lower().replace("{id}", "")).strip("-")


def _security(method: str, path: str) -> list[dict[str, list[str]]]:
    """The alternatives for authentication, depending on the configuration of the server."""
    token: dict[str, list[str]] = {} if method == "GET" else {"token": []}
    required = minimum_rank(method, path)
    if required is Rank.UNAUTHENTICATED:
        return [token]
    return [token, {**token, "login": [required.name.lower()]}, {**token, "certificate": []}]


def _parameters(operation: ApiOperation) -> list[dict[str, Any]]:
    number: dict[str, Any] = {"type": "integer", "minimum": 1}
    parameters: list[dict[str, Any]] = [
        {"name": name, "in": "query", "schema": {**number, "default": default}} for name, default in operation.query
    ]
    if "{id}" in operation.path:
        parameters.append({"name": "id", "in": "path", "required": True, "schema": {"type": "string"}})
    return parameters
