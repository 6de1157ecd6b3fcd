"""The lines of docs/reference/grpc.md, typed into the real grpcurl."""

import asyncio
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.project.docs.blocks import BLOCKS, the_block
from tests.support.cluster_lab import CALM
from tests.support.programs import do_without
from tests.support.project import ROOT
from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import Site, eventually
from tfraft import GrpcCluster, TcpCluster

pytestmark = pytest.mark.slow

PAGE = "docs/reference/grpc.md"


@pytest.fixture
def shell(tmp_path):
    """A function that runs a script, and returns the lines that it prints."""
    path = os.pathsep.join([str(Path(sys.executable).parent), str(ROOT / "build/grpcurl/bin"), os.environ["PATH"]])
    if shutil.which("grpcurl", path=path) is None:
        do_without("needs the program grpcurl: run .ci/install")

    def run(script):
        environ = {**os.environ, "PATH": path}
        command = ["bash", "-c", script]
        done = subprocess.run(command, cwd=tmp_path, env=environ, capture_output=True, text=True, timeout=DEADLINE_S)
        return (done.stdout + done.stderr).splitlines()

    return run


@pytest.mark.parametrize("kind", [GrpcCluster, TcpCluster])
async def test_each_call_prints_what_the_page_shows(kind, shell):
    blocks = [block for block in BLOCKS if block.page == PAGE and block.text.startswith("$ grpcurl")]
    async with kind(3, config=CALM) as cluster:
        addresses = {f"127.0.0.1:{50051 + number}": member.address for number, member in enumerate(cluster.members)}
        for block in blocks:
            typed = block.typed(addresses)
            assert await asyncio.to_thread(shell, typed.line) == typed.seen


def test_login_in_the_page_works_with_the_cluster_of_the_guide_to_security(shell, tmp_path):
    with Site(tmp_path) as site:
        addresses = {"127.0.0.1:7001": site.address("n1"), "127.0.0.1:7002": site.address("n2")}
        founding = the_block("docs/security.md", "$ tf-raft cert").typed(addresses).line
        shell(re.sub(r"(?m)^tf-raft serve .*", "", founding))
        for options in re.findall(r"(?m)^tf-raft serve (.*) &$", founding):
            command = [sys.executable, "-m", "tfraft", "serve", *options.split()]
            site.processes.append(subprocess.Popen(command, cwd=tmp_path, env=site.environ, stderr=subprocess.DEVNULL))
        typed = the_block(PAGE, "$ export").typed(addresses)
        eventually(lambda: shell(typed.line) == typed.seen, "the services to be listed")
