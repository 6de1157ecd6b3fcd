"""Reads settings from defaults, a TOML file, TFRAFT_* variables and options; later sources override earlier ones."""

import json
import re
import tomllib
import unicodedata
from collections.abc import Callable, Iterable, Mapping
from difflib import get_close_matches
from enum import StrEnum
from pathlib import Path, PurePath
from typing import Final

import msgspec

from tfraft.adapters.security.secret_files import unreadable_file_error
from tfraft.errors import SettingError
from tfraft.server.config.addresses import OFF
from tfraft.server.config.settings import SETTINGS, ServeSettings, Setting
from tfraft.server.config.user_paths import with_home
from tfraft.support.user_text import items_in, quote, text_of, without_secrets

CONFIG_VARIABLE: Final = "TFRAFT_CONFIG"
MAX_FILE_BYTES: Final = 1024 * 1024
_PREFIX = "TFRAFT_"
_LOCK_TOKEN_VARIABLE = "TFRAFT_LOCK_TOKEN"
_SERVICE_VARIABLE: Final = re.compile(
    r"TFRAFT_(?:\w+_)?(?:SERVICE_HOST|SERVICE_PORT(?:_\w+)?|PORT_\d+_(?:TCP|UDP|SCTP)(?:_(?:PROTO|PORT|ADDR))?)"
)
_SERVICE_URL: Final = re.compile(r"(?:tcp|udp|sctp)://\S+")
_SWITCHES: Final = {"yes": True, "on": True, "no": False, "off": False}
"""Further words for true and false, in addition to 1 and 0. The variables of the other commands accept them, too."""

Values = dict[str, object]


def read_settings(
    options: Mapping[str, object],
    environ: Mapping[str, str],
    *,
    config: str | None = None,
    is_of_other_command: Callable[[str], bool] = lambda name: False,
    warn: Callable[[str], None] = lambda message: None,
) -> ServeSettings:
    """The settings from all sources. `options` maps keys to values from the command line; None if not given.

    `config` is the settings file, by default the one in TFRAFT_CONFIG, if any. Variables for which
    `is_of_other_command` is true are ignored. `warn` gets a message for each variable that overrides a different value
    in the file. Raises SettingError, which names the source, for an unknown setting, an invalid value, or a missing
    required setting."""
    path = config_path(config, environ)
    in_file = from_file(path) if path else {}
    in_environment = from_environment(environ, is_of_other_command)
    in_options = from_options(options)
    values = in_file | in_environment | in_options
    for key, value in in_file.items():
        if key not in in_options and values[key] != value:
            used = without_secrets(json.dumps(values[key], ensure_ascii=False))
            ignored = without_secrets(json.dumps(value, ensure_ascii=False))
            warn(f"{SETTINGS[key].variable} overrides {key} in {path}: using {used}, not {ignored}")
    for setting in SETTINGS.values():
        if setting.is_required and setting.key not in values:
            raise SettingError(
                f"{setting.key} is missing: {setting.option} {setting.about.form}, or {setting.variable}, or "
                f"{setting.key} in the file of --config"
            )
    return ServeSettings(**values)  # type: ignore[arg-type]  # Each has been converted to the type of its field.


def config_path(config: str | None, environ: Mapping[str, str]) -> Path | None:
    """The settings file: `config`, or else the one in TFRAFT_CONFIG, if any."""
    name = config or environ.get(CONFIG_VARIABLE)
    return Path(with_home(name)) if name else None


def from_file(path: Path) -> Values:
    """The settings in a TOML file. Raises SettingError, which names the line or the key."""
    try:
        with path.open("rb") as file:
            text = file.read(MAX_FILE_BYTES + 1)
    except OSError as error:
        raise unreadable_file_error(path, error) from None
    if len(text) > MAX_FILE_BYTES:
        raise SettingError(f"{path} is not a settings file: it has more than {MAX_FILE_BYTES:,} bytes")
    try:
        fields = tomllib.loads(text_of(text))
    except (ValueError, RecursionError) as error:  # UTF-8 and TOML errors, and tables that are nested too deeply.
        raise SettingError(
            f"{path} is not valid TOML: {quote(str(error))}{_unusual_character_at(text, str(error))}"
        ) from None
    values: Values = {}
    for key, value in fields.items():
        if key not in SETTINGS:
            raise SettingError(f"{path}: {_unknown_setting_message(key, SETTINGS)}")
        if _is_unset(SETTINGS[key], value):
            continue
        values[key] = _convert(SETTINGS[key], value, f"{path}: {key}", is_text=False)
    return values


def from_environment(
    environ: Mapping[str, str], is_of_other_command: Callable[[str], bool] = lambda name: False
) -> Values:
    """The settings in variables that begin with TFRAFT_. Empty variables count as not set."""
    known = {setting.variable: setting for setting in SETTINGS.values()}
    values: Values = {}
    for name, text in sorted(environ.items()):
        if not name.startswith(_PREFIX) or name in (CONFIG_VARIABLE, _LOCK_TOKEN_VARIABLE):
            continue
        if name in known:
            if text:
                values[known[name].key] = _convert(known[name], text, name, is_text=True)
        elif not _is_set_by_kubernetes(name, text) and not is_of_other_command(name):
            raise SettingError(f"the environment: {_unknown_setting_message(name, [*known, CONFIG_VARIABLE])}")
    return values


def from_options(options: Mapping[str, object]) -> Values:
    """The settings from the options of a command line."""
    return {
        key: _convert(SETTINGS[key], value, SETTINGS[key].option, is_text=True)
        for key, value in options.items()
        if value is not None and not _is_unset(SETTINGS[key], value)
    }


def from_arguments(arguments: Mapping[str, object]) -> ServeSettings:
    """The settings from the keyword arguments of a function, and no other source. Raises SettingError."""
    values: Values = {}
    for key, value in arguments.items():
        if key not in SETTINGS:
            raise SettingError(_unknown_setting_message(key, SETTINGS))
        given = str(value) if isinstance(value, PurePath) else value
        values[key] = _convert(SETTINGS[key], given, "an argument", is_text=False)
    return ServeSettings(**values)  # type: ignore[arg-type]  # As in `read_settings`.


def _is_unset(setting: Setting, value: object) -> bool:
    """Whether an optional setting is an empty string, which a template may produce: then it counts as not given."""
    return value == "" and not setting.is_required


def _is_set_by_kubernetes(name: str, text: str) -> bool:
    """Whether Kubernetes sets this variable in every pod for a Service named tfraft or tfraft-<something>."""
    is_url = name.endswith("_PORT") and _SERVICE_URL.fullmatch(text) is not None
    return is_url or _SERVICE_VARIABLE.fullmatch(name) is not None


def _convert(setting: Setting, value: object, source: str, *, is_text: bool) -> object:
    """`value` as the type of the setting. Only with `is_text` are strings converted to numbers and booleans."""
    try:
        normalized = _normalize(setting, value, is_text=is_text) if isinstance(value, str) else value
        return msgspec.convert(normalized, setting.type, strict=not is_text)
    except msgspec.ValidationError:
        reason = f"{setting.key} must be {setting.about.expected}, not {quote(value)}"
        raise SettingError(reason, remedy=source) from None


def _normalize(setting: Setting, text: str, *, is_text: bool) -> object:
    """`text` prepared for its setting: a list split, `~` expanded, or a keyword in lower case."""
    if isinstance(setting.default, tuple):  # A file may contain a list, or one string with commas.
        return items_in(text)
    if setting.about.form in ("DIR", "FILE"):
        return with_home(text)
    is_off = setting.about.form.endswith(f"|{OFF}") and text.lower() == OFF
    if isinstance(setting.default, StrEnum) or is_off:
        return text.lower()
    if setting.is_switch and is_text:
        return _SWITCHES.get(text.lower(), text)
    return text


def _unusual_character_at(text: bytes, error: str) -> str:
    """A hint that names the non-ASCII character at the position of a tomllib error; empty if there is none.

    Such a character may look like an ASCII character."""
    position = re.search(r"at line ([0-9]+), column ([0-9]+)", error)
    if position is None:
        return ""
    line_number = int(position[1])
    column = int(position[2])
    line = text_of(text).split("\n")[line_number - 1]
    character = line[column - 1 : column]  # Empty at the end of the line.
    return "" if character.isascii() else f": it contains {unicodedata.name(character, repr(character))}"


def _unknown_setting_message(name: str, names: Iterable[str]) -> str:
    if name in ("bootstrap", "TFRAFT_BOOTSTRAP"):
        return f"{name} no longer exists: delete it. Only a server without data needs the setting founders instead"
    close = get_close_matches(name, list(names), n=1)
    advice = f" Did you mean {close[0]}?" if close else ""
    return f"unknown setting {quote(name)[1:-1]}.{advice}"
