"""The code that runs in web browsers works without compiled packages, which browsers lack."""

import subprocess
import sys

import hiredis
import pytest
from google_crc32c import extend
from hypothesis import given
from hypothesis import strategies as st

from tfraft.adapters.checksum import extend_by_table
from tfraft.client.conversion import value_of_reply
from tfraft.errors import CommandError

MISSING = ("cryptography", "google_crc32c", "grpc", "hiredis", "resource", "uvicorn", "uvloop")

PLAIN = f"""
import sys
sys.modules.update(dict.fromkeys({MISSING}))
import hashlib
del hashlib.scrypt
import asyncio
"""


def run_plainly(program):
    """The output of `program` in a Python without these packages: None in `sys.modules` makes an import fail."""
    done = subprocess.run([sys.executable, "-c", PLAIN + program], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout.strip()


@pytest.mark.ci
def test_cluster_with_dashboard_works_without_compiled_packages():
    program = """
from tfraft import MemoryCluster
from tfraft.tools.dashboard.app import live_app
from tfraft.tools.dashboard.cluster_view import OwnCluster

async def main():
    cluster = MemoryCluster(3)
    live_app(OwnCluster(cluster, "plain", ()))
    async with cluster:
        await cluster.set("greeting", "hello")
        print((await cluster.get("greeting")).decode())

asyncio.run(main())
"""
    assert run_plainly(program) == "hello"


@pytest.mark.ci
def test_seed_gives_the_same_run_without_compiled_packages():
    program = """
from hashlib import sha256
from io import StringIO
from tfraft.testing.simulator.seeds import run_seed
from tfraft.testing.simulator.trace import Trace

file = StringIO()
run_seed(5, 3, 5.0, Trace(file, "simulator", "5"))
print(sha256(file.getvalue().encode()).hexdigest())
"""
    normally = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)
    assert run_plainly(program) == normally.stdout.strip()


@given(st.binary(), st.binary())
def test_checksum_by_table_equals_the_compiled_one(first, second):
    assert extend_by_table(extend_by_table(0, first), second) == extend(extend(0, first), second)


REPLIES = st.recursive(
    st.one_of(
        st.just(b"_\r\n"),
        st.sampled_from([b"#t\r\n", b"#f\r\n", b"+OK\r\n", b",1.5\r\n", b",-inf\r\n", b"=5\r\ntxt:a\r\n"]),
        st.integers(-(2**63), 2**63 - 1).map(lambda number: b":%d\r\n" % number),
        st.binary().map(lambda value: b"$%d\r\n%b\r\n" % (len(value), value)),
    ),
    lambda inner: st.tuples(st.sampled_from([b"*", b"~"]), st.lists(inner, max_size=4)).map(
        lambda parts: b"%b%d\r\n%b" % (parts[0], len(parts[1]), b"".join(parts[1]))
    ),
    max_leaves=12,
)


@given(REPLIES)
def test_reply_is_parsed_to_the_same_value_without_hiredis(reply):
    reader = hiredis.Reader(replyError=CommandError)
    reader.feed(reply)
    assert value_of_reply(reply) == reader.gets()
