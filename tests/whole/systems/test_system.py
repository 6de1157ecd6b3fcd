"""The rules in `tfraft.support.system` that no user could observe on Linux."""

import os
import socket
from collections import Counter
from pathlib import PurePosixPath

import psutil
import pytest

from tests.support.project import from_root, project_files
from tests.support.systems import needs_unix
from tfraft.adapters.network.tcp.frames import FrameKind, FrameReader, frame
from tfraft.support.system.memory import memory_sizes, peak_memory_bytes
from tfraft.support.system.sockets import set_keepalive, user_of


def test_peak_memory_has_the_unit_of_the_resident_memory():
    resident = memory_sizes().resident
    assert resident / 2 < peak_memory_bytes() < resident * 500


@needs_unix("only macOS refuses to list all sockets")
def test_user_of_a_port_is_found_without_the_right_to_list_all_sockets(monkeypatch):
    def refuse(kind):
        raise psutil.AccessDenied

    monkeypatch.setattr(psutil, "net_connections", refuse)
    monkeypatch.setattr(psutil, "pids", lambda: [os.getpid()])
    with socket.create_server(("127.0.0.1", 0)) as server:
        assert user_of(server.getsockname()[1]).startswith(f"pid {os.getpid()} (")


def test_keepalive_accepts_a_socket_that_refuses_options():
    with socket.socket() as sock:
        pass
    set_keepalive(sock, 2, 1, 2, 4000)


@pytest.mark.ci
def test_repository_can_be_cloned_where_names_ignore_case_and_some_are_reserved():
    paths = [PurePosixPath(from_root(path).lower()) for path in project_files()]
    assert [path for path, count in Counter(paths).items() if count > 1] == []
    reserved = {"aux", "con", "nul", "prn"}
    assert [path for path in paths if path.stem in reserved or set(str(path)) & set('<>:"\\|?*')] == []


def test_frames_are_bytes_if_the_event_loop_passes_a_bytearray():
    [(_, body)] = FrameReader(100).feed(bytearray(frame(FrameKind.HELLO, b"body")))
    assert type(body) is bytes
