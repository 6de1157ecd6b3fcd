"""Translates the keys in JSON, for types with renamed attributes or with aliases. Other types do not use this file.

An attribute has up to four keys:

    python      what msgspec and pydantic write and read, and all other files here expect
    stored      what is stored and sent. It differs if the attribute is `StoredAs` another name.
    alias       what release 0.3.0 has stored within a model, if pydantic was older than 2.11
    expected    the alias for input to a model that cannot read it by name

JSON is parsed only where its type has such attributes, and all other bytes stay as they are. In a union, the form says
which member's keys apply. Without a form, it is the member that fits best, as in `rebuilding.py`.

A form finds a record by its path, such as `$.orders[2]`. Paths are stored, so they must be built exactly as in
`records.parts_in`. An attribute of a record goes by `kind.label`, which is its name or its `StoredAs` name. Any other
part goes by its position, also in a TypedDict.
"""

import re
from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import suppress
from functools import cached_property, lru_cache
from typing import Any, Final, NamedTuple, get_args

import msgspec

from tfraft.objects.values.markers import renamed_among
from tfraft.objects.values.models import Aliases, Model
from tfraft.objects.values.rebuilding import ambiguity_error, distance
from tfraft.objects.values.records import annotations_in, attribute_types, has_name, kind_in, kind_of, kinds_in
from tfraft.objects.values.type_parts import class_of, is_named_tuple, is_typed_dict, members_of, unwrap_type

Classes = dict[str, list[str]]
Recoders = Callable[[Any], Callable[[bytes], bytes]]
"""Returns a function that decodes stored JSON as a type, and encodes it again."""

_split: Final = msgspec.json.Decoder(dict[str, msgspec.Raw] | list[msgspec.Raw]).decode


class _Keys(NamedTuple):
    """The keys of one attribute; see the top of this file."""

    python: str
    stored: str
    alias: str
    expected: str
    paths: list[list[Any]]
    """Where else pydantic looks for the attribute, as with `AliasChoices`."""


@lru_cache(1024)
def _keys_of(cls: type, model: Model | None) -> dict[str, _Keys]:
    """The keys of each attribute of a record or a TypedDict. `model` is the innermost model that is or contains
    `cls`."""
    kind = kind_of(cls)
    types = attribute_types(cls)
    renamed = renamed_among(types)
    found = {}
    for name in kind.names if kind else types:
        stored = kind.stored_key(name) if kind else renamed.get(name, name)
        aliases = model.aliases_of(cls, name, stored) if model else Aliases(stored, [])
        current = model.aliases_of(cls, name, name).read if model else []
        expected = next((path[0] for path in current if len(path) == 1), name)
        found[name] = _Keys(
            python=kind.json_names[name] if kind else name,
            stored=stored,
            alias=aliases.written,
            expected=expected,
            paths=aliases.read,
        )
    return found


def names_by_key(cls: type, model: Model | None, given: Collection[str]) -> dict[str, str]:
    """The attributes that the `given` keys of stored or sent JSON stand for."""
    attributes = _keys_of(cls, model)
    stored = {keys.stored: name for name, keys in attributes.items() if keys.stored in given}
    if model is None:
        return stored
    aliased = {keys.alias: name for name, keys in attributes.items() if keys.alias in given}
    # The alias of one attribute may be the name of another. So the table that explains more keys comes first, or else
    # the one that has them in the given order: pydantic writes attributes in the order of their declaration.
    tables = sorted((stored, aliased), key=lambda table: (-len(table), list(table) != list(given)))
    pairs = [pair for table in tables for pair in table.items()]
    for name, keys in attributes.items():
        pairs += [(path[0], name) for path in keys.paths if len(path) == 1]
    found: dict[str, str] = {}
    for key, name in pairs:
        if key in given and key not in found and name not in found.values():
            found[key] = name
    return found


def _has_renamed(annotation: Any) -> bool:
    return any(renamed_among(attribute_types(part)) for part in annotations_in(annotation))


def _models_with_aliases(annotation: Any) -> list[Model]:
    return [kind for kind in kinds_in(annotation) if isinstance(kind, Model) and kind.aliases]


class _TypeNode:
    """A position in the tree of a type, and the `types` that JSON may have there.

    `known` has all nodes so far, so that a recursive type reuses them."""

    def __init__(self, types: list[Any], model: Model | None, known: list[_TypeNode]) -> None:
        self.types = types
        self.model = model
        self._known = known
        self._items: dict[int, _TypeNode] = {}
        self.has_renamed = any(map(_has_renamed, types))
        self.has_other_keys = self.has_renamed or bool(model and model.aliases) or any(map(_models_with_aliases, types))

    def inner(self, annotations: list[Any], model: Model | None) -> _TypeNode:
        types = [unwrap_type(member)[0] for annotation in annotations for member in members_of(annotation)]
        for node in self._known:
            if node.types == types and node.model is model:
                return node
        self._known.append(_TypeNode(types, model, self._known))
        return self._known[-1]

    @cached_property
    def members(self) -> list[_Member]:
        return [
            _Member(annotation, self)
            for annotation in self.types
            if kind_in(annotation) or is_typed_dict(class_of(annotation))
        ]

    @cached_property
    def values(self) -> _TypeNode:
        """The values of mappings."""
        value_types = [get_args(annotation)[-1] for annotation in self.types if _is_generic(annotation, Mapping)]
        return self.inner(value_types, self.model)

    def item(self, index: int) -> _TypeNode:
        """An item of an array."""
        index = min(index, self._longest_tuple)
        if index not in self._items:
            item_types = [part for annotation in self.types for part in _items_at(annotation, index)]
            self._items[index] = self.inner(item_types, self.model)
        return self._items[index]

    @cached_property
    def _longest_tuple(self) -> int:
        lengths = (len(attribute_types(annotation)) + len(get_args(annotation)) for annotation in self.types)
        return max(lengths, default=0)


def _is_generic(annotation: Any, base: type) -> bool:
    cls = class_of(annotation)
    return bool(get_args(annotation)) and isinstance(cls, type) and issubclass(cls, base) and not is_typed_dict(cls)


def _items_at(annotation: Any, index: int) -> Collection[Any]:
    arguments = get_args(annotation)
    if is_named_tuple(class_of(annotation)):
        return list(attribute_types(annotation).values())[index : index + 1]
    if class_of(annotation) is tuple and ... not in arguments:
        return arguments[index : index + 1]
    return () if attribute_types(annotation) or _is_generic(annotation, Mapping) else arguments[:1]


class _Member:
    """A record or a TypedDict among the types of a `_TypeNode`."""

    def __init__(self, annotation: Any, node: _TypeNode) -> None:
        self.annotation = annotation
        self.cls = class_of(annotation)
        self.kind = kind_in(annotation)
        self.model = self.kind if isinstance(self.kind, Model) else node.model
        self.keys = _keys_of(self.cls, self.model)
        self.by_python_key = {keys.python: name for name, keys in self.keys.items()}
        types = attribute_types(annotation)
        self.nodes = {name: node.inner([types.get(name, Any)], self.model) for name in self.keys}
        self.recode: Callable[[bytes], bytes] | None = None

    def has_outline_of(self, parsed: Any) -> bool:
        """Whether parsed JSON has the right container (array or object) and tag for this member."""
        kind = self.kind
        if kind and kind.is_root:
            return True
        if isinstance(parsed, list) != bool(kind and kind.is_array):
            return False
        if kind is None or kind.tag is None:
            return True
        tag = next(iter(parsed), None) if kind.is_array else parsed.get(kind.tag_field)
        return tag is None or msgspec.json.decode(tag) == kind.tag


class Renaming:
    """Translates the JSON of one type. A form always names the class of a record if that is in `labelled`."""

    def __init__(self, annotation: Any, labelled: Collection[type], recoders: Recoders, *, is_input: bool) -> None:
        self.labelled = labelled
        self.recoders = recoders
        self.is_input = is_input
        self._root = _TypeNode([], None, []).inner([annotation], None)
        models = _models_with_aliases(annotation)
        self.changes_output = self._root.has_renamed
        """Whether `written` is needed."""
        expects_aliases = is_input and bool(models) and any(map(_expects_aliases, kinds_in(annotation)))
        applies_to_all = self._root.has_renamed or expects_aliases
        aliases = {re.escape(msgspec.json.encode(alias)) for model in models for alias in _aliases_in(model)}
        pattern = b"" if applies_to_all else b"|".join([rb"\\[u/]", *aliases])  # A key may have escapes.
        self.applies_to = re.compile(pattern).search
        """Whether some JSON needs `read`."""

    @classmethod
    def is_needed(cls, annotation: Any) -> bool:
        return _has_renamed(annotation) or bool(_models_with_aliases(annotation))

    def written(self, data: bytes, classes: Classes) -> bytes:
        """Convert JSON from the keys that the libraries write to the keys that are stored or sent."""
        translation = _Translation(self, classes, is_reading=False, as_input=False)
        return msgspec.json.encode(translation.translated(msgspec.Raw(data), self._root, "$", "stored"))

    def read(self, data: Any, classes: Classes, *, as_input: bool) -> tuple[Any, Classes]:
        """Convert stored or sent JSON to the keys that the libraries read.

        Also returns the classes of its records, because the new keys may no longer distinguish them. `as_input` means
        that the result goes to validators unchanged. Raises ValueError."""
        translation = _Translation(self, dict(classes), is_reading=True, as_input=as_input)
        translated = translation.translated(msgspec.Raw(data), self._root, "$", "python")
        return msgspec.json.encode(translated), translation.classes


def old_aliases_in(annotation: Any) -> dict[str, str]:
    """The aliases with which release 0.3.0 may have stored attributes of this type, each with its stored name."""
    aliases: dict[str, str] = {}
    for model in _models_with_aliases(annotation):
        for cls in model.aliases:
            aliases |= {keys.alias: keys.stored for keys in _keys_of(cls, model).values() if keys.alias != keys.stored}
    return aliases


def _expects_aliases(kind: object) -> bool:
    return isinstance(kind, Model) and kind.expects_aliases


def _aliases_in(model: Model) -> Iterator[str]:
    for attributes in model.aliases.values():
        for name, aliases in attributes.items():
            yield from {aliases.written, *(path[0] for path in aliases.read)} - {name}


class _Translation:
    """One translation of some JSON. In its methods, `style` names the field of `_Keys` whose keys are written."""

    def __init__(self, renaming: Renaming, classes: Classes, *, is_reading: bool, as_input: bool) -> None:
        self._renaming = renaming
        self.classes = classes
        self._is_reading = is_reading
        self._as_input = as_input

    def translated(self, data: msgspec.Raw, node: _TypeNode, path: str, style: str) -> Any:
        if not node.has_other_keys or not bytes(data).lstrip().startswith((b"{", b"[")):
            return data
        parsed = _split(data)
        if member := self._member_for(parsed, node, path):
            return self._translate_member(parsed, member, path, style)
        if isinstance(parsed, list):
            return [
                self.translated(part, node.item(position), f"{path}[{position}]", style)
                for position, part in enumerate(parsed)
            ]
        items = enumerate(parsed.items())
        return {
            key: self.translated(part, node.values, f"{path}[{position}]", style) for position, (key, part) in items
        }

    def _translate_member(self, parsed: Any, member: _Member, path: str, style: str) -> Any:
        kind = member.kind
        if self._as_input and _expects_aliases(kind):
            style = "expected"  # Also for all records inside, since pydantic reads them in the same call.

        def attribute(name: str, part: msgspec.Raw, position: int = 0) -> Any:
            inner = f"{path}.{kind.label(name)}" if kind else f"{path}[{position}]"
            return self.translated(part, member.nodes[name], inner, style)

        if kind and kind.is_root:  # The JSON of a RootModel is that of its only attribute.
            return attribute("root", msgspec.Raw(msgspec.json.encode(parsed)))
        if kind and kind.is_array:  # A struct with `array_like` has no keys. Its tag, if any, comes first.
            by_position = dict(enumerate(kind.names, start=0 if kind.tag is None else 1))
            return [
                attribute(by_position[position], part) if position in by_position else part
                for position, part in enumerate(parsed)
            ]
        names = self._names_in(parsed, member)
        result = {}
        for position, (key, part) in enumerate(parsed.items()):
            if key in names:
                new_key = getattr(member.keys[names[key]], style)
                result[new_key] = attribute(names[key], part, position)
            elif key in member.by_python_key:
                continue  # It is left from an earlier attribute, and must not be read as the one that now has its name.
            else:  # Any other key, such as a tag or a removed attribute. An attribute with the same new key wins.
                result.setdefault(key, part)
        if self._is_reading:
            # An attribute without a key of its own may be nested in another value, as with pydantic's `AliasPath`.
            for name in member.keys.keys() - names.values():
                new_key = getattr(member.keys[name], style)
                for part in _found_at(member.keys[name].paths, parsed):
                    result.setdefault(new_key, attribute(name, part))
        return result

    def _names_in(self, parsed: dict[str, Any], member: _Member) -> dict[str, str]:
        if self._is_reading:
            return names_by_key(member.cls, member.model, parsed)
        return {key: name for key, name in member.by_python_key.items() if key in parsed}

    def _member_for(self, parsed: Any, node: _TypeNode, path: str) -> _Member | None:
        """The member whose keys apply to this JSON. With None, its own keys stay as they are, like those of a dict."""
        members = [member for member in node.members if member.has_outline_of(parsed)]
        if path in self.classes:
            # The form names the class. If the type no longer has that class, the decoder reports it.
            return next((member for member in members if has_name(member.cls, self.classes[path][0])), None)
        if not self._is_reading:
            # If this were a record of a class in `labelled`, the form of the new value would have named it above.
            members = [member for member in members if member.cls not in self._renaming.labelled]
        if not members:
            return None
        inner_node = node.values if isinstance(parsed, dict) else node.item(0)
        may_be_plain = bool(inner_node.types)  # The union also has a plain mapping or array.
        if len(members) == 1 and not may_be_plain:
            return members[0]
        closest, close, distant = self._by_distance(parsed, members)
        # A distant member would drop keys, so it is tried only if nothing else can be meant.
        has_better = closest or close or may_be_plain
        for rank in [closest, close] if has_better else [distant]:
            found = self._accepting(parsed, rank, path)
            if len(found) > 1 and node.model is None:  # Within a model, the first one wins, as in pydantic.
                raise ambiguity_error([member.cls for member in found], path, is_input=self._renaming.is_input)
            if found:
                best = found[0]
                if best.kind and node.has_renamed and self._is_reading:
                    # Only the stored keys may tell the members apart, and the decoder will not see those.
                    self.classes[path] = [best.cls.__name__]
                return best
        # No member accepts the JSON. With the keys of the nearest one, the decoder's error names the real fault.
        return None if may_be_plain else (closest + close + distant)[0]

    def _by_distance(self, parsed: Any, members: list[_Member]) -> list[list[_Member]]:
        """Three lists: the members that have exactly the keys of the JSON, those that would fill in defaults or keep
        extras, and those that would drop keys."""
        if not isinstance(parsed, dict):  # An array has no keys to compare.
            return [[], members, []]
        ranks: list[list[_Member]] = [[], [], []]
        for member in members:
            names = self._names_in(parsed, member)
            others = parsed.keys() - names.keys()
            ranks[distance(member.kind, others, is_complete=len(names) == len(member.keys))].append(member)
        return ranks

    def _accepting(self, parsed: Any, members: list[_Member], path: str) -> list[_Member]:
        """The members that accept the JSON. As in pydantic, those that need not convert it come first."""
        exact: list[_Member] = []
        others: list[_Member] = []
        for member in members:
            with suppress(Exception):
                member.recode = member.recode or self._renaming.recoders(member.annotation)
                stored = parsed if self._is_reading else self._translate_member(parsed, member, path, "stored")
                data = msgspec.json.encode(stored)
                is_exact = msgspec.json.decode(member.recode(data)) == msgspec.json.decode(data)
                if is_exact:
                    exact.append(member)
                else:
                    others.append(member)
        return exact + others


def _found_at(paths: list[list[Any]], parsed: dict[str, msgspec.Raw]) -> Iterator[msgspec.Raw]:
    """The values in `parsed` at those alias paths that have more than one step."""
    for first, *steps in paths:
        with suppress(LookupError, TypeError, ValueError):
            part = parsed[first]
            for step in steps:
                part = _split(part)[step]
            if steps:
                yield part
