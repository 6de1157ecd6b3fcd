"""Support for pydantic's models and `ValidationError`. Only this file uses pydantic, and only if the application does.

Models are encoded and decoded by the names of their attributes. `renaming.py` translates JSON that has aliases instead.
"""

import re
import sys
from collections.abc import Callable, Collection, Iterator, Mapping, MappingView
from contextlib import suppress
from datetime import date, datetime
from functools import cached_property, lru_cache, partial
from importlib import import_module
from operator import attrgetter
from types import SimpleNamespace
from typing import Annotated, Any, Final, Literal, NamedTuple, Union, get_args, get_origin

import msgspec

from tfraft.objects.values.kind import EMPTY_FACTORIES, RecordKind, Refusal
from tfraft.objects.values.markers import NotRenamedFrom, StoredAs
from tfraft.objects.values.type_parts import is_union, unwrap_type
from tfraft.support.signatures import signature_of

OLDEST_PYDANTIC: Final = (2, 12)
MAX_ERRORS: Final = 100

_WRAPS_NAMES_SINCE: Final = (2, 14)
"""Older versions of pydantic ignore the option to read by name within a wrap validator."""
_VALIDATION_INFO: Final = SimpleNamespace(context=None, config=None, mode="json", data=None, field_name=None)
"""Stands in for the `ValidationInfo` that pydantic passes to validators."""
_UNCONSTRAINED_TIME_TYPES: Final = {
    "FutureDatetime": datetime,
    "PastDatetime": datetime,
    "FutureDate": date,
    "PastDate": date,
}
_REPRESENTATION_OPTIONS: Final = ("ser_", "val_", "use_enum_values", "coerce_numbers_to_str", "arbitrary_types_allowed")
"""Prefixes of the model options that affect how values are represented, and are not constraints."""
_TIME_OPTIONS: Final = ("ser_json_temporal", "ser_json_timedelta")


class Aliases(NamedTuple):
    """`written` is the key under which pydantic writes an attribute by alias. `read` has the paths that it reads it
    from."""

    written: str
    read: list[list[Any]]


def model_kind(cls: Any) -> Model | None:
    """The kind for a class of pydantic models; None for any other class."""
    return Model(cls) if hasattr(cls, "__pydantic_validator__") and hasattr(cls, "model_validate_json") else None


def is_field_info(default: object) -> bool:
    """Whether the default of a dataclass is a `Field(…)`, which has a `default_factory` or no default at all."""
    return type(default).__name__ == "FieldInfo" and type(default).__module__.startswith("pydantic")


def is_encoding(metadata: object) -> bool:
    """Whether this is the metadata of a type such as `Base64Bytes`, whose JSON is not that of its plain type."""
    return type(metadata).__name__ in ("EncodedBytes", "EncodedStr")


def check_pydantic(cls: type) -> None:
    """Raises TypeError if this is a model of a version that is not supported."""
    modules = {base.__module__ for base in cls.__mro__ if base.__name__ == "BaseModel"}
    if "pydantic.v1.main" in modules:
        found = "pydantic.v1"
    elif "pydantic.main" in modules and _version() < OLDEST_PYDANTIC:
        found = import_module("pydantic").VERSION
    else:
        return
    raise TypeError(f"`{cls.__name__}` needs pydantic {'.'.join(map(str, OLDEST_PYDANTIC))} or newer, not {found}")


def _version() -> tuple[int, ...]:
    """The major and minor version of pydantic."""
    numbers = re.findall(r"\d+", str(import_module("pydantic").VERSION))
    return tuple(int(number) for number in numbers[:2])


class Model(RecordKind):
    """The `RecordKind` of a pydantic model class."""

    has_hooks = True
    has_own_json = True
    assigned_names = staticmethod(attrgetter("__pydantic_fields_set__"))

    def __init__(self, cls: Any) -> None:
        super().__init__(cls, tuple(cls.model_fields))
        self.origin = getattr(cls, "__pydantic_generic_metadata__", {}).get("origin") or cls
        self.is_frozen = bool(cls.model_config.get("frozen"))
        self.is_root = cls.__pydantic_root_model__
        self.takes_others = cls.model_config.get("extra") == "allow"
        self.reads_input = bool(self._validators("before", "wrap"))
        self.unstored_names = [name for name, field in cls.model_fields.items() if field.exclude]
        for name, field in cls.model_fields.items():
            if field.default_factory:
                self.factories[name] = field.default_factory
            elif not field.is_required():
                self.defaults[name] = field.default
        if cls.__eq__.__qualname__.startswith("BaseModel."):
            self.compared_names = self.names

    def types(self, annotation: Any) -> dict[str, Any]:
        return self._types

    @cached_property
    def _types(self) -> dict[str, Any]:
        types = {}
        for name, field in self.cls.model_fields.items():
            markers = [item for item in field.metadata if isinstance(item, StoredAs | NotRenamedFrom)]
            types[name] = Annotated[field.annotation, *markers] if markers else field.annotation
        return types

    @property
    def encodings(self) -> dict[str, object]:
        """The fields that have an encoding as a whole (see `is_encoding`), which `types` leaves out."""
        fields = self.cls.model_fields.items()
        return {name: item for name, field in fields for item in field.metadata if is_encoding(item)}

    @property
    def bytes_kind(self) -> str:
        """Names the way in which the model writes bytes. By default that is text, and not Base64 as with msgspec."""
        encoding = self.cls.model_config.get("val_json_bytes", "utf8")
        return "bytes in a model" if encoding == "utf8" else f"bytes in a model, as {encoding}"

    @property
    def may_derive(self) -> bool:
        cls = self.cls
        return bool(cls.__pydantic_post_init__ or cls.__pydantic_custom_init__ or self._validators("after", "wrap"))

    @property
    def may_compute(self) -> bool:
        factories = self.factories.values()
        return self.may_derive or self.reads_input or any(factory not in EMPTY_FACTORIES for factory in factories)

    def values_of(self, record: Any) -> Collection[Any] | None:
        own: dict[str, Any] = record.__dict__
        if record.__pydantic_extra__ or record.__pydantic_private__ or tuple(own) != self.names:
            return None
        return own.values()

    def fields_of(self, record: Any) -> dict[str, Any]:
        fields = super().fields_of(record)
        extra = getattr(record, "__pydantic_extra__", None)
        return fields | extra if extra else fields

    def other_attributes_of(self, record: Any) -> dict[str, Any]:
        return super().other_attributes_of(record) | (record.__pydantic_private__ or {})

    def other_keys_of(self, record: Any) -> list[str]:
        return [*self.cls.model_computed_fields, *(record.model_extra or ())]

    def set_derived(self, record: Any, label: str, value: Any) -> None:
        if label in self.cls.__private_attributes__:
            record.__pydantic_private__[label] = value
        else:
            super().set_derived(record, label, value)

    def set_attribute(self, record: Any, name: str, value: Any) -> None:
        if name in self.names:
            object.__setattr__(record, name, value)
        else:
            record.__pydantic_extra__[name] = value

    # --- JSON ---

    @cached_property
    def as_json(self) -> Callable[..., bytes]:
        """Returns the JSON of a model, from which `from_json` builds it again. Takes `exclude_unset`."""
        options = {"by_alias": False, "round_trip": True, "warnings": False, "fallback": _real_collection}
        if self.cls.model_dump_json.__module__ == "pydantic.main":  # Without this wrapper, it takes half as long.
            return partial(self.cls.__pydantic_serializer__.to_json, **options)
        return lambda model, **more: model.model_dump_json(**options, **more).encode()

    @cached_property
    def from_json(self) -> Callable[[bytes], Any]:
        """Returns a validated model. Raises ValueError."""
        validate: Callable[..., Any] = self.cls.model_validate_json
        is_inherited = validate.__module__ == "pydantic.main"
        if not is_inherited and "by_name" in signature_of(validate).parameters:
            return partial(validate, by_alias=self._ignores_by_name, by_name=True)
        if self.aliases:
            return partial(self.cls.__pydantic_validator__.validate_json, by_alias=self._ignores_by_name, by_name=True)
        return self.cls.__pydantic_validator__.validate_json if is_inherited else validate

    def _schema(self) -> Any:
        if not self.cls.__pydantic_complete__:
            self.cls.model_rebuild(raise_errors=False)
        return self.cls.__pydantic_core_schema__

    @cached_property
    def aliases(self) -> dict[type, dict[str, Aliases]]:
        """The attributes with aliases, for this model and each class nested in it. Dataclasses and TypedDicts may
        inherit them."""
        found: dict[type, dict[str, Aliases]] = {}
        for node, cls in _nodes_in(self._schema(), self.cls):
            for name, field in _own_fields(node).items():
                aliases = Aliases(field.get("serialization_alias") or name, _paths_of(field))
                if aliases != Aliases(name, []):
                    found.setdefault(cls, {})[name] = aliases
        return found

    @cached_property
    def serializers(self) -> dict[tuple[type, str], set[str]]:
        """The names of the user's serializers in this model, and its settings for times, by class and attribute.

        The attribute is empty for those of the whole model. A serializer may store 5 euros as 500, which the same
        type would read as 500 euros without it."""
        nodes = list(_nodes_in(self._schema(), self.cls))
        definitions = {node["ref"]: node for node, _ in nodes if "ref" in node}
        whole = _serializers_in(self._schema(), definitions)
        config: Mapping[str, object] = self.cls.model_config
        whole |= {f"{name}={config[name]}" for name in _TIME_OPTIONS if config.get(name, "iso8601") != "iso8601"}
        if "pydantic.main" not in (self.cls.model_dump_json.__module__, self.cls.model_validate_json.__module__):
            whole.add("model_dump_json")
        found = {(self.cls, ""): whole}
        for node, cls in nodes:
            found |= {(cls, name): _serializers_in(field, definitions) for name, field in _own_fields(node).items()}
        return found

    def aliases_of(self, cls: type, name: str, label: str) -> Aliases:
        """The aliases of an attribute of a class in this model, as they were when its name was `label`."""
        aliases = self.aliases.get(cls, {}).get(name, Aliases(name, []))
        if label == name:
            return aliases
        generator = getattr(cls, "__pydantic_config__", self.cls.model_config).get("alias_generator")
        if hasattr(generator, "serialization_alias"):
            generator = generator.serialization_alias or generator.alias
        if generator and generator(name) == aliases.written:
            return Aliases(generator(label), [])
        written = label if aliases.written == name else aliases.written
        return Aliases(written, [path for path in aliases.read if path != [name]])

    @cached_property
    def expects_aliases(self) -> bool:
        """Whether input must have aliases, because it passes through code of the user before pydantic reads it."""
        has_constructor = self.cls.__pydantic_custom_init__ and not self.cls.model_config.get("validate_by_name")
        return has_constructor or self._ignores_by_name

    @property
    def _ignores_by_name(self) -> bool:
        """Whether this version of pydantic ignores `by_name` for part of this model, because of a wrap validator."""
        if not self.aliases or _version() >= _WRAPS_NAMES_SINCE:
            return False
        wraps = [node for node, _ in _nodes_in(self._schema(), self.cls) if node["type"] == "function-wrap"]
        wrapped = [node for wrap in wraps for node, _ in _nodes_in(wrap, self.cls)]
        return any(_own_fields(node) or node["type"] == "definition-ref" for node in wrapped)

    # --- Rebuilding ---

    def part_reader(self, annotation: Any) -> Callable[[bytes], Any]:
        """Decodes a part of a model that has no records, without its validators and constraints."""
        return self._decoder(_unconstrained(annotation))

    @lru_cache(1024)  # noqa: B019 -- `kind_of` keeps as many classes
    def converter(self, name: str) -> Callable[[bytes], Any]:
        """Decodes a field with those of its validators that may convert input."""
        pydantic = import_module("pydantic")
        field = self.cls.model_fields[name]
        modes = {"before": pydantic.BeforeValidator, "wrap": pydantic.WrapValidator, "plain": pydantic.PlainValidator}
        steps = [item for item in field.metadata if not isinstance(item, pydantic.AfterValidator)]
        for validator in self.cls.__pydantic_decorators__.field_validators.values():
            applies = name in validator.info.fields or "*" in validator.info.fields
            if applies and validator.info.mode in modes:
                steps.append(modes[validator.info.mode](validator.func))
        annotation = _without_time_limit(field.annotation)
        return self._decoder(Annotated[annotation, *steps] if steps else annotation)

    def _decoder(self, annotation: Any) -> Callable[[bytes], Any]:
        config = self.cls.model_config
        options = {name: value for name, value in config.items() if name.startswith(_REPRESENTATION_OPTIONS)}
        # Within a tuple, since pydantic takes no options for a type that may have its own.
        adapter = import_module("pydantic").TypeAdapter(tuple[annotation], config=options)
        validate = adapter.validator.validate_json
        return lambda data: validate(b"[%b]" % data, by_alias=False, by_name=True)[0]

    def default_of(self, name: str, others: dict[str, Any]) -> Any:
        """The default of a field, whose factory may depend on the `others`. Raises LookupError if it has none."""
        field = self.cls.model_fields[name]
        if field.is_required():
            raise LookupError(name)
        return field.get_default(call_default_factory=True, validated_data=others)

    def construct(self, fields: dict[str, Any], given: dict[str, Any]) -> Any:
        """Like `model_construct`, which would also run `model_post_init`. `given` is what JSON has, by name."""
        extra = {name: value for name, value in given.items() if name not in fields}
        model = object.__new__(self.cls)
        object.__setattr__(model, "__dict__", fields)
        ignored = () if self.takes_others else extra
        object.__setattr__(model, "__pydantic_fields_set__", given.keys() - ignored)
        if not self.is_root:
            object.__setattr__(model, "__pydantic_extra__", extra if self.takes_others else None)
            object.__setattr__(model, "__pydantic_private__", None)
        return model

    # --- Hooks ---

    def _validators(self, *modes: str) -> list[tuple[str, Any]]:
        declared = self.cls.__pydantic_decorators__.model_validators.values()
        return [(validator.info.mode, validator.func) for validator in declared if validator.info.mode in modes]

    def hooks_of(self, record: Any) -> Iterator[tuple[Callable[[], object], str]]:
        if self.cls.__pydantic_post_init__:
            yield partial(record.model_post_init, None), ""
        for mode, function in self._validators("after", "wrap"):
            arguments = (record,) if mode == "after" else (dict(self.fields_of(record)), lambda *_: record)
            yield partial(_call_validator, function, *arguments), ""

    def converted(self, parsed: Any) -> Any:
        """Apply the model's "before" validators to parsed JSON, which may be from an older version of the class."""
        for _, function in reversed(self._validators("before")):
            with suppress(Exception):
                parsed = _call_validator(function, parsed)
        return parsed

    def prepare_validation(self, record: Any) -> None:
        """Mark the unset fields that must be validated as set.

        pydantic does not validate a default, but the default may have been changed in place. A literal may be a
        discriminator."""
        for name in set(self.names) - record.model_fields_set:
            field = self.cls.model_fields[name]
            is_always_checked = field.is_required() or get_origin(field.annotation) is Literal
            if is_always_checked or repr(self.default_of(name, vars(record))) != repr(getattr(record, name)):
                record.model_fields_set.add(name)

    def refusals_of(self, record: Any, *, is_input: bool) -> Iterator[Refusal]:
        try:
            self.from_json(self.as_json(record, exclude_unset=True))
        except Exception as error:
            if hasattr(error, "error_count"):
                for detail in error.errors(include_url=False):  # type: ignore[attr-defined]
                    cause = detail.get("ctx", {}).get("error")
                    yield Refusal(error, name=detail["type"], cause=cause, value=detail["input"])
            # A validator that expects raw input, as in `text.split(",")`, does not apply to its own result.
            elif is_input or not isinstance(error, AttributeError | TypeError):
                yield Refusal(error, name="", cause=error, value=None)


def _real_collection(value: Any) -> Any:
    """A real collection for the view of a stored one, which pydantic cannot encode. Raises TypeError for others."""
    if isinstance(value, MappingView):
        return list(value)  # type: ignore[call-overload]
    if type(value) is value.__class__:  # A view reports the class that it stands for.
        raise TypeError(f"Cannot store a `{type(value).__name__}`")
    return value.copy()


def _call_validator(function: Callable[..., Any], *arguments: Any) -> Any:
    takes_info = _required_count(function) > len(arguments)
    return function(*arguments, _VALIDATION_INFO) if takes_info else function(*arguments)


@lru_cache(1024)
def _required_count(function: Callable[..., Any]) -> int:
    return sum(parameter.default is parameter.empty for parameter in signature_of(function).parameters.values())


def _unconstrained(annotation: Any, outer: tuple[Any, ...] = ()) -> Any:
    if annotation in outer:  # An alias that contains itself.
        return annotation
    inner, _ = unwrap_type(annotation)
    arguments = get_args(inner)
    if get_origin(inner) in (None, Literal) or not arguments:
        return _without_time_limit(inner)
    generic: Any = Union if is_union(inner) else get_origin(inner)
    return generic[tuple(_unconstrained(argument, (*outer, annotation)) for argument in arguments)]


def _without_time_limit(annotation: Any) -> Any:
    is_of_pydantic = getattr(annotation, "__module__", None) == "pydantic.types"
    name = getattr(annotation, "__name__", "")
    return _UNCONSTRAINED_TIME_TYPES.get(name, annotation) if is_of_pydantic else annotation


# --- Core schemas ---


def _parts_of(schema: Any) -> dict[Any, Any]:
    """What a part of a schema contains, without the values of the user."""
    if type(schema) is not dict:
        return dict(enumerate(schema)) if type(schema) in (list, tuple) else {}
    skipped = ("default", "metadata", "expected") if isinstance(schema.get("type"), str) else ()
    return {key: part for key, part in schema.items() if key not in skipped}


def _own_fields(schema: Any) -> dict[str, Any]:
    kind = schema.get("type") if type(schema) is dict else None
    if kind == "dataclass-args":
        return {field["name"]: field for field in schema["fields"]}
    return schema["fields"] if kind in ("model-fields", "typed-dict") else {}


def _nodes_in(schema: Any, cls: Any) -> Iterator[tuple[dict[str, Any], Any]]:
    """A schema and those in it, each with the class that it belongs to."""
    if type(schema) is dict and isinstance(schema.get("type"), str):
        cls = schema.get("cls") or cls
        yield schema, cls
    for part in _parts_of(schema).values():
        yield from _nodes_in(part, cls)


def _serializers_in(schema: Any, definitions: dict[str, Any]) -> set[str]:
    """The names of the user's serializers in a schema, without those of the attributes of records in it."""
    names = set()
    parts = [schema]
    followed = set()
    for part in parts:  # It grows meanwhile.
        node = part if type(part) is dict and isinstance(part.get("type"), str) else {}
        function = node.get("serialization", {}).get("function")
        # Those of pydantic itself, as for a URL, depend on the type alone, and their names differ between versions.
        if function and not str(getattr(function, "__module__", "")).startswith("pydantic"):
            names.add(getattr(function, "__name__", type(function).__name__))
        if node.get("type") == "json":  # pydantic's `Json` stores a value as text.
            names.add("Json")
        reference = node.get("schema_ref")
        if reference in definitions and reference not in followed:
            followed.add(reference)
            parts.append(definitions[reference])
        if not _own_fields(node):
            parts += [inner for key, inner in _parts_of(part).items() if key != "definitions"]
    return names


def _paths_of(field: Any) -> list[list[Any]]:
    alias = field.get("validation_alias")
    if not alias:
        return []
    if isinstance(alias, str):
        return [[alias]]
    return alias if isinstance(alias[0], list) else [alias]


# --- ValidationError, which has no constructor, and is made from its list of errors ---

Value = tuple[tuple[str, str] | None, Any]
"""An input, or a value of a context. Either the result of `pack_simple` and None, or None and a plain JSON value."""


class Detail(msgspec.Struct):
    """One item of `ValidationError.errors()`. `is_known` says whether `type` is one of pydantic's own error types."""

    type: str
    loc: list[str | int]
    msg: str
    input: Value
    ctx: dict[str, Value] | None
    is_known: bool


class Invalid(msgspec.Struct):
    """A `ValidationError`, in a form that can be sent as JSON."""

    title: str
    details: list[Detail]
    hides_input: bool = False


def describe_invalid(error: Any, described: Callable[[Any], Value]) -> Invalid | None:
    """Describe a `ValidationError`; None for any other exception. `described` converts inputs and context values."""
    if type(error) is not getattr(sys.modules.get("pydantic_core"), "ValidationError", None):
        return None
    details = [
        Detail(
            type=detail["type"],
            loc=list(detail["loc"]),
            msg=detail["msg"].encode(errors="backslashreplace").decode(),
            input=described(detail["input"]),
            ctx={name: described(value) for name, value in detail["ctx"].items()} if "ctx" in detail else None,
            is_known="url" in detail,
        )
        for detail in error.errors()[:MAX_ERRORS]
    ]
    return Invalid(error.title, details, hides_input="input_value=" not in str(error))


def recreate_invalid(invalid: Invalid, recreated: Callable[[Value], Any]) -> Exception | None:
    """The `ValidationError`; None if this process has not loaded pydantic, and so cannot expect that exception."""
    core: Any = sys.modules.get("pydantic_core")
    with suppress(Exception):
        # The message of some errors depends on whether the input was JSON.
        lines = {}
        for mode in ("python", "json"):
            lines[mode] = [_line_error(core, detail, mode, recreated) for detail in invalid.details]
        mode = min(lines, key=lambda mode: _count_custom_errors(lines[mode]))
        create: Callable[..., Exception] = core.ValidationError.from_exception_data
        return create(invalid.title, lines[mode], mode, invalid.hides_input)
    return None


def _count_custom_errors(lines: list[dict[str, Any]]) -> int:
    return len([line for line in lines if not isinstance(line["type"], str)])


def _line_error(core: Any, detail: Detail, mode: str, recreated: Callable[[Value], Any]) -> dict[str, Any]:
    """One item for `ValidationError.from_exception_data`.

    It has pydantic's own error type if that gives the same message, and otherwise a custom type."""
    context = None if detail.ctx is None else {name: recreated(value) for name, value in detail.ctx.items()}
    line = {"loc": tuple(detail.loc), "input": recreated(detail.input)}
    known = line | {"type": detail.type}
    if context is not None:
        known["ctx"] = context
    with suppress(Exception):
        message = core.ValidationError.from_exception_data("", [known], mode).errors()[0]["msg"]
        if detail.is_known and message == detail.msg:
            return known
    return line | {"type": core.PydanticCustomError(detail.type, detail.msg, context)}
