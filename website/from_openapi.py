"""The reference page of the HTTP API, generated from its OpenAPI description."""

from collections.abc import Iterator
from inspect import cleandoc
from typing import Any

from tfraft.tools.dashboard.openapi import description


def http_api() -> Iterator[str]:
    """A table of all requests, then each document with its fields."""
    described = description()
    yield from ("| request | takes | gives | what it does |", "|---|---|---|---|")
    for path, methods in described["paths"].items():
        for method, operation in methods.items():
            takes = document_of(operation["requestBody"]) if "requestBody" in operation else "–"
            gives = document_of(operation["responses"]["200"])
            yield f"| `{method.upper()} {path}` | {takes} | {gives} | {operation['summary']} |"
    yield ""
    for name, schema in described["components"]["schemas"].items():
        yield from (f"## {name}", "", cleandoc(schema.get("description", "")), "")
        yield from fields_of(schema) if schema.get("properties") else (form_of(schema), "")


def document_of(message: dict[str, Any]) -> str:
    """The content of a request or response."""
    ((media_type, content),) = message["content"].items()
    return form_of(content["schema"]) if "schema" in content else f"`{media_type}`"


def fields_of(schema: dict[str, Any]) -> Iterator[str]:
    """The fields of a document as a table."""
    yield from ("| field | form | |", "|---|---|---|")
    for name, field in schema["properties"].items():
        yield f"| `{name}` | {form_of(field)} | {'' if name in schema.get('required', ()) else 'may be missing'} |"
    yield ""


def form_of(schema: dict[str, Any]) -> str:
    """A short description of a type, with links to documents."""
    match schema:
        case {"enum": words}:
            return f"one of {', '.join(f'`{word}`' for word in words)}"
        case {"$ref": reference}:
            name = reference.rpartition("/")[2]
            return f"[{name}](#{name.lower()})"
        case {"anyOf": forms}:
            return " or ".join(map(form_of, forms))
        case {"type": "array", "prefixItems": forms}:
            return f"list of {', '.join(map(form_of, forms))}"
        case {"type": "array", "items": items}:
            return f"list of {form_of(items)}"
        case {"type": "object", "additionalProperties": dict() as values}:
            return f"object with {form_of(values)} for each name"
        case _:
            return str(schema.get("type", "anything"))
