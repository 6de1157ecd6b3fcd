"""The structs of msgspec. Only this file reads their undocumented attributes."""

from traceback import walk_tb
from typing import Any

import msgspec

from tfraft.objects.values.kind import RecordKind


def struct_kind(cls: Any) -> RecordKind | None:
    """The kind for a class of structs; None for any other class."""
    return _Struct(cls) if issubclass(cls, msgspec.Struct) else None


class _Struct(RecordKind):
    def __init__(self, cls: Any) -> None:
        super().__init__(cls, cls.__struct_fields__)
        options = cls.__struct_config__
        self.json_names = dict(zip(self.names, cls.__struct_encode_fields__, strict=True))
        self.is_frozen = options.frozen
        self.is_array = options.array_like
        self.tag_field = options.tag_field
        self.tag = options.tag
        self.refuses_others = options.forbid_unknown_fields
        self.has_hooks = self.refuses_others or hasattr(cls, "__post_init__")
        # These are the defaults of the last fields. `msgspec.structs.fields` fails if a type cannot be resolved.
        for name, default in zip(reversed(self.names), reversed(cls.__struct_defaults__), strict=False):
            if type(default).__module__ == "msgspec._core" and hasattr(default, "factory"):
                self.factories[name] = default.factory
            elif default is not msgspec.NODEFAULT:
                self.defaults[name] = default
        if cls.__eq__ is msgspec.Struct.__eq__:
            self.compared_names = self.names

    def meanings_of(self, name: str) -> list[str]:
        if self.is_array:
            return [f"position {self.names.index(name)}"]
        return [f"the key {self.stored_key(name)}"]

    def set_attribute(self, record: Any, name: str, value: Any) -> None:
        msgspec.structs.force_setattr(record, name, value)

    def build(self, fields: dict[str, Any], *, is_input: bool) -> tuple[Any, bool]:
        try:
            return self.cls(**fields), True
        except Exception as error:
            # msgspec cannot create a struct without running its `__post_init__`. The struct is still in that frame.
            frames = [frame for frame, _ in walk_tb(error.__traceback__)][1:]
            found = [local for frame in frames for local in frame.f_locals.values() if type(local) is self.cls]
            if is_input or not found:
                raise
            return found[0], False
