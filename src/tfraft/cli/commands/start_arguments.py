"""Checks the arguments of `start`. Each error is one sentence that says what to type instead."""

from pathlib import Path

from tfraft.clusters.addresses import addresses_in, host_of, is_loopback
from tfraft.clusters.local.redis_ports import ANY_REDIS_PORT
from tfraft.errors import SettingError
from tfraft.record import record
from tfraft.terminal.escapes import safe

NETWORKS = ("memory", "tcp", "rpc")
STATES = ("memory", "json", "wal")
LEAST_NODES = 3
MAX_NODES = 15
MAX_TIMEOUT_S = 3600.0
LAST_FIRST_PORT = 65535 - 100
"""Leaves enough higher ports for the other nodes, including nodes that are added later."""


@record
class StartSettings:
    """The settings of `start`. None means: as recorded in the data directory, or else the default."""

    network: str | None
    nodes: int | None
    data: Path | None = None
    state: str | None = None
    fresh: bool = False
    as_json: bool = False
    yes: bool = False
    timeout_s: float = 10.0
    redis_port: int | None = ANY_REDIS_PORT
    trace: Path | None = None
    dashboard: str | None = ""
    """The address of the dashboard; empty for the first free port, None for no dashboard."""


def checked_network(text: str, nodes: str | None) -> str:
    """The network named by `text`, in any case; `nodes` is used only for advice."""
    if text.lower() in NETWORKS:
        return text.lower()
    count = next((number for number in (text, nodes) if number and number.isdigit()), LEAST_NODES)
    raise SettingError(f'"{safe(text)}" is not a network. Choose memory, tcp or rpc.   (tf-raft start memory {count})')


def checked_nodes(text: str, *, allow_small: bool) -> int:
    """The number of nodes in `text`, from 3 to 15; with `allow_small` from 1."""
    least = 1 if allow_small else LEAST_NODES
    if not (text.isascii() and text.isdigit()):
        raise SettingError(
            f'"{safe(text)}" is not a number of nodes. Use {least} to {MAX_NODES}.   (tf-raft start memory 3)'
        )
    nodes = int(text)
    if nodes > MAX_NODES:
        raise SettingError(f"{nodes} nodes are too many. Use {least} to {MAX_NODES}.")
    if nodes < 1:
        raise SettingError(f"a cluster needs at least one node, not {nodes}. Use {LEAST_NODES} or more.")
    if nodes < least:
        many = "1 node tolerates no failure" if nodes == 1 else f"{nodes} nodes tolerate no failure"
        raise SettingError(f"{many}. Use {LEAST_NODES} or more, or --allow-small to start it anyway.")
    return nodes


def checked_state(text: str) -> str:
    """The storage adapter named by `text`, in any case."""
    if text.lower() not in STATES:
        raise SettingError(f'"{safe(text)}" is not a state adapter. Choose memory, json or wal.   (--state json)')
    return text.lower()


def checked_redis_port(text: str) -> int | None:
    """The first port for Redis clients in `text`; None if that is `off`."""
    if text.lower() == "off":
        return None
    if not (text.isascii() and text.isdigit() and 1 <= int(text[:6]) <= LAST_FIRST_PORT):
        raise SettingError(
            f'"{safe(text)}" is not a port for Redis clients. Use 1 to {LAST_FIRST_PORT}, or off.   (--resp-port 7379)'
        )
    return int(text)


def checked_dashboard(text: str) -> str | None:
    """The single address in `text`; None if that is `off`."""
    if text.lower() == "off":
        return None
    addresses = addresses_in(text)
    if len(addresses) != 1:
        raise SettingError(f"the dashboard needs one address, not {len(addresses)}   (--dashboard 127.0.0.1:7070)")
    if not is_loopback(host_of(addresses[0])):
        raise SettingError(
            f"{addresses[0]} accepts other machines, and anyone who can connect to the dashboard controls the "
            "cluster: use 127.0.0.1   (--dashboard 127.0.0.1:7070)"
        )
    return addresses[0]


def checked_timeout(timeout_s: float) -> float:
    """`timeout_s`, if it is within the limits."""
    if not 0 < timeout_s <= MAX_TIMEOUT_S:
        raise SettingError(
            f"--timeout must be a number of seconds above 0 and at most {MAX_TIMEOUT_S:g}, not {timeout_s:g}"
        )
    return timeout_s


def checked_page(name: str) -> Path:
    """The file for --html. Checks that it is writable now, not after the work is done."""
    try:
        with open(name, "a"):
            return Path(name)
    except OSError as error:
        raise SettingError(f"--html {name} cannot be written: {error.strerror or error}") from None
