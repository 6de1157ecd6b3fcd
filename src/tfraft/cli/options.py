"""The options for credentials, added to all commands that connect to a cluster."""

from collections.abc import Callable
from inspect import Parameter, Signature, signature
from typing import TYPE_CHECKING, Annotated, Final

import typer

if TYPE_CHECKING:
    from tfraft.adapters.network.access.credentials import Credentials

_OPTIONS: Final = {
    "user": ("--user", "NAME", "Log in as this user, with the password typed or in --password-file."),
    "password_file": (
        "--password-file",
        "FILE",
        "A file with the password in its first line, readable only by its owner.",
    ),
    "tls_ca": ("--tls-ca", "FILE", "Use TLS, and accept server certificates signed by this authority."),
    "tls_cert": ("--tls-cert", "FILE", "The client certificate, if servers require one."),
    "tls_key": ("--tls-key", "FILE", "The private key of the client certificate."),
}


def with_credential_options(command: Callable[..., int]) -> Callable[..., int]:
    """`command` with options for credentials, which it receives as the argument `credentials`."""

    def wrapped(**arguments: object) -> int:
        credentials = {name: arguments.pop(name) for name in _OPTIONS}
        return command(**arguments, credentials=_credentials(**credentials))  # type: ignore[arg-type]  # Each is a text or None.

    own_parameters = [parameter for name, parameter in signature(command).parameters.items() if name != "credentials"]
    options = [
        Parameter(
            name,
            Parameter.KEYWORD_ONLY,
            default=None,
            annotation=Annotated[
                str | None, typer.Option(option, metavar=metavar, envvar=f"TFRAFT_{name.upper()}", help=help_)
            ],
        )
        for name, (option, metavar, help_) in _OPTIONS.items()
    ]
    wrapped.__signature__ = Signature([*own_parameters, *options])  # type: ignore[attr-defined]
    wrapped.__doc__ = command.__doc__
    return wrapped


def _credentials(user: str | None, password_file: str | None, **files: str | None) -> "Credentials":
    from tfraft.adapters.network.access.credentials import Credentials
    from tfraft.cli.passwords import password_of

    return Credentials.of(user, b"" if user is None else password_of(user, password_file), **files)
