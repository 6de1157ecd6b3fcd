"""The Python client and `tf-raft serve`, each in a process of this system."""

import subprocess
import sys

import pytest

from tests.support import certificates
from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import Site

pytestmark = pytest.mark.process

CLIENT = """
import asyncio, sys, tfraft

options = dict(zip(("tls_ca", "tls_cert", "tls_key"), sys.argv[2:]), timeout_s=60, decode_responses=True)
with tfraft.connect(sys.argv[1], **options) as client, client.watch("a") as changes, client.lock("l") as lease:
    with client.transaction(lease=lease) as transaction:
        transaction.set("a", "watched")
    print(next(iter(changes)).value, client.blpop(["empty"], 0.3))

async def main():
    async with await tfraft.aconnect(sys.argv[1], **options) as client:
        print(await client.incr("n"))

asyncio.run(main())
"""


def test_client_has_tls_locks_watches_and_asyncio(tmp_path):
    certificates.of_server(tmp_path)
    certificates.of_client(tmp_path)
    ca, certificate, key = (tmp_path / name for name in ("n1-ca.crt", "ada.crt", "ada.key"))
    with Site(tmp_path) as site:
        site.serve_alone("n1", f"--tls-ca={ca}", f"--tls-cert={tmp_path}/n1.crt", f"--tls-key={tmp_path}/n1.key")
        command = [sys.executable, "-c", CLIENT, site.address("n1"), ca, certificate, key]
        printed = subprocess.check_output(command, input="", text=True, timeout=2 * DEADLINE_S)
    assert printed.split() == ["watched", "None", "1"]
