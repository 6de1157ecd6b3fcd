"""Lets an installed redis-server load the files of a Redis, so that their formats do not matter to us."""

import os
import re
import subprocess
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import IO, Final

import redis

from tfraft.errors import DataError, MoveFailed, SettingError, Unavailable
from tfraft.support.system.platforms import require_unix
from tfraft.support.system.shell import which
from tfraft.tools.import_export.local_files import reporting_write_errors
from tfraft.tools.import_export.redis_endpoint import RedisEndpoint
from tfraft.tools.import_export.redis_files import RedisFiles
from tfraft.tools.import_export.transfer import MoveObserver

_SETTINGS: Final = {
    "port": "0",
    "unixsocket": "socket",
    "save": "",
    "databases": "1024",
    "aof-load-truncated": "no",
    "auto-aof-rewrite-percentage": "0",
}
_DISABLED: Final = ("CONFIG", "DEBUG", "MIGRATE", "MODULE", "REPLICAOF", "SLAVEOF")
"""Redis executes whatever an append-only file contains, but never writes these commands to one."""
_POLL_S: Final = 0.02
_MAX_SOCKET_PATH_BYTES: Final = 103
_LOG_BYTES: Final = 1024 * 1024
_FAILED_COMMAND: Final = re.compile(r"error to its AOF-loading-client: '(.*)' after processing the command '(.*)'")
"""Redis only logs a failed command, and continues. So an older Redis skips commands with options that it lacks."""

_NEWER: Final = "if it is from a newer Redis or Valkey, name such a server with --redis-server PROGRAM"
_ADVICE: Final = {
    r"module data|[Uu]nknown command '\w+\.": (
        "Only a Redis with that module can read it. Start one on a copy of the data, for example with `redis-server "
        "--port 6390 --loadmodule MODULE.so {options}`, and run `tf-raft import redis://127.0.0.1:6390`. That carries "
        "all other keys, and lists those of modules"
    ),
    r"Unexpected end of file|Revert incomplete MULTI": (
        "It is cut off: copy it again. If Redis crashed while it wrote the file, `redis-check-aof --fix` removes the "
        "incomplete write at the end"
    ),
    r"more than [0-9]+ databases": "Only databases 0 to 15 are carried. Start a Redis on a copy, and import its URL",
    r"Bad file format": "It is damaged, or consists of several files: import each alone, the later ones with --replace",
    r"Short read|Unexpected EOF|checksum|CRC error": "It is cut off or damaged: copy it again",
}
"""What to do after these messages in the log."""


@contextmanager
def serve_files(
    files: RedisFiles, program: str | None, timeout_s: float, observer: MoveObserver
) -> Iterator[RedisEndpoint]:
    """Run a temporary Redis that has loaded the files. It listens on a Unix socket that only this user can reach.

    Raises DataError if it cannot load all data."""
    require_unix("reading the files of Redis")
    found = _find_program(program, files)
    with TemporaryDirectory(prefix="tf-raft-") as directory, Path(directory, "log").open("a+b") as log:
        options = {"connection_class": redis.UnixDomainSocketConnection, "path": f"{directory}/socket"}
        if len(os.fsencode(f"{directory}/socket")) > _MAX_SOCKET_PATH_BYTES:
            raise SettingError(f"the path of {directory} is too long for a socket: set TMPDIR to a shorter one")
        with reporting_write_errors():
            files.provide(Path(directory))
        with (
            subprocess.Popen(
                _command(found, files), cwd=directory, stdin=subprocess.DEVNULL, stdout=log, stderr=log
            ) as process,
            closing(RedisEndpoint(files.name, options, timeout_s)) as server,
        ):
            try:
                while not _has_loaded(server):
                    if process.poll() is not None:
                        problem, remedy = _explain(_text_in(log), files)
                        raise DataError(f"{found} cannot read {files.name}: {problem}", remedy=remedy)
                    observer.progress("waiting for redis-server to read the file", 0, None)
                    time.sleep(_POLL_S)
                if failed := _FAILED_COMMAND.search(_text_in(log)):
                    reply, command = failed.groups()
                    problem = f"{command.upper()} fails with {reply.lstrip('-').strip()}"
                    raise DataError(f"{found} cannot read all of {files.name}: {problem}", remedy=_NEWER)
                yield server
            finally:
                process.kill()


def _find_program(program: str | None, files: RedisFiles) -> str:
    if program:
        names = [program]
    elif files.is_of_valkey:
        names = ["valkey-server", "redis-server"]
    else:
        names = ["redis-server", "valkey-server"]
    for name in names:
        if found := which(name):
            return os.path.abspath(found)
    kind = "an append-only file" if files.settings else "an RDB file"
    raise SettingError(f"{kind} is read by {names[0]}, which is not installed", remedy="--redis-server PROGRAM")


def _command(program: str, files: RedisFiles) -> list[str]:
    command = []
    if which("setpriv"):  # With setpriv, the server also ends if this process is killed.
        command += ["setpriv", "--pdeathsig", "KILL", "--"]
    command.append(program)
    for setting, value in (_SETTINGS | files.settings).items():
        command += [f"--{setting}", value]
    for name in _DISABLED:
        command += ["--rename-command", name, ""]
    return command


def _has_loaded(server: RedisEndpoint) -> bool:
    try:
        server.connect()
        return server.info(b"persistence").get("loading") == "0"
    except Unavailable, MoveFailed:
        return False


def _text_in(log: IO[bytes]) -> str:
    log.seek(0)
    return log.read(_LOG_BYTES).decode(errors="replace")


def _explain(log: str, files: RedisFiles) -> tuple[str, str]:
    """The problem and its remedy. The problem is the first warning after the start, or else the last line."""
    if files.is_of_valkey and "Valkey version" not in log:  # Some systems install Valkey as redis-server.
        return "it has the format of Valkey 9, which only valkey-server reads: install that", "--redis-server PROGRAM"
    _, _, after_start = log.rpartition("Server initialized")
    lines = after_start.strip().splitlines()
    warnings = [line.partition(" # ")[2] for line in lines if " # " in line and "WARNING" not in line]
    if warnings:
        problem = warnings[0]
    elif lines:
        problem = lines[-1]
    else:
        problem = "it has ended without a message"
    problem = re.sub(r"(\. You can: |: make a backup|, with args).*", "", problem).rstrip(". ")
    for pattern, advice in _ADVICE.items():
        if re.search(pattern, problem):
            options = "--dir DIRECTORY " + ("--appendonly yes" if files.settings else "--dbfilename FILE")
            return f"{problem}. {advice.format(options=options)}", ""
    return problem, _NEWER
