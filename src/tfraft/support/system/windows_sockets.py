"""Options of sockets that only Windows has. Only `system` imports this."""

# ruff: noqa: E402 -- mypy skips the rest of the file on other systems.
import sys

assert sys.platform == "win32"

import ctypes
import socket
from ctypes.wintypes import DWORD, LPDWORD, LPVOID
from typing import Final

_SIO_TCP_INITIAL_RTO: Final = 0x9800_0011
_UNSPECIFIED_RTT: Final = 0xFFFF
_NO_SYN_RETRANSMISSIONS: Final = 0xFE

_control: Final = ctypes.WinDLL("ws2_32").WSAIoctl
_control.argtypes = (ctypes.c_size_t, DWORD, LPVOID, DWORD, LPVOID, DWORD, LPDWORD, LPVOID, LPVOID)


class _InitialRto(ctypes.Structure):
    """TCP_INITIAL_RTO_PARAMETERS of mstcpip.h."""

    _fields_ = (("Rtt", ctypes.c_ushort), ("MaxSynRetransmissions", ctypes.c_ubyte))


def connect_only_once(sock: socket.socket) -> None:
    """Do not repeat the request for a connection. If the system refuses this option, connecting only takes longer."""
    wanted = _InitialRto(_UNSPECIFIED_RTT, _NO_SYN_RETRANSMISSIONS)
    returned_bytes = DWORD()
    given = (ctypes.byref(wanted), ctypes.sizeof(wanted))
    _control(sock.fileno(), _SIO_TCP_INITIAL_RTO, *given, None, 0, ctypes.byref(returned_bytes), None, None)
