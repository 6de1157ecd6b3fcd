"""Finds what an argument has lost when it was decoded as the type of another version of the class."""

from collections import deque
from collections.abc import Iterator
from typing import Any

from tfraft.objects.values.records import declared_names, is_model, json_names


def dropped_from(parsed: Any, value: Any, path: str, *, trusts_hooks: bool) -> Iterator[str]:
    """The paths of the attributes in parsed JSON that were dropped when it was decoded as `value`.

    With `trusts_hooks`, models that have a validator for their whole input are taken to use all of it."""
    cls, parts = value.__class__, []
    if getattr(cls, "__pydantic_root_model__", False):
        parts = [(parsed, value.root, f"{path}.root")]
    elif declared_names(cls) is not None and isinstance(parsed, dict) and not (trusts_hooks and _reads_input(cls)):
        names = _names_by_key(value)
        yield from (f"{path}.{key}" for key in parsed if key not in names)
        used = {key: name for key, name in names.items() if key in parsed and name}
        parts = [(parsed[key], getattr(value, name, None), f"{path}.{name}") for key, name in used.items()]
    elif isinstance(parsed, dict) and isinstance(value, dict):
        has_same_keys = all(key in parsed for key in value)  # Those of a dict may have been converted.
        if has_same_keys:
            yield from (f"{path}.{key}" for key in parsed if key not in value)
            parts = [(parsed[key], one, path) for key, one in value.items()]
        elif len(parsed) == len(value):
            parts = [(part, one, path) for part, one in zip(parsed.values(), value.values(), strict=True)]
    elif isinstance(parsed, list) and isinstance(value, list | tuple | deque | set | frozenset):
        parts = [(part, one, path) for part, one in zip(parsed, value, strict=False)]
    for part, one, inner in parts:
        if isinstance(part, dict | list):
            yield from dropped_from(part, one, inner, trusts_hooks=trusts_hooks)


def is_within(given: Any, again: Any) -> bool:
    """Whether parsed JSON is the same after it was decoded and encoded `again`, except for further attributes."""
    if isinstance(given, dict) and isinstance(again, dict):
        return all(key in again and is_within(part, again[key]) for key, part in given.items())
    if isinstance(given, list) and isinstance(again, list) and len(given) <= len(again):
        return all(map(is_within, given, again)) or sorted(map(repr, given)) == sorted(map(repr, again))  # A set.
    return bool(given == again)


def _reads_input(cls: Any) -> bool:
    validators = cls.__pydantic_decorators__.model_validators.values() if is_model(cls) else ()
    return any(one.info.mode != "after" for one in validators)


def _names_by_key(record: Any) -> dict[str, str]:
    """The attribute for each key that the JSON of a record may have; empty for a key without one, such as a tag."""
    cls = record.__class__
    names = declared_names(cls) or ()
    found = {key: name for name, key in json_names(cls).items()}
    if is_model(cls):
        found |= dict.fromkeys([*cls.model_computed_fields, *(record.model_extra or ())], "")
        aliases = {name: cls.model_fields[name].alias for name in record.model_fields_set.intersection(names)}
        found |= {alias: name for name, alias in aliases.items() if alias}
    elif tag_field := getattr(getattr(cls, "__struct_config__", None), "tag_field", None):
        found[tag_field] = ""
    return found
