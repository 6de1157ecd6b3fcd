"""The commands of docs/move.md run in their order, and the data returns to the Redis."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.project.docs.blocks import PAGES
from tests.support.programs import needs_program
from tests.support.recorder import DEADLINE_S
from tests.support.redis_servers import real_redis
from tests.support.server_processes import Site


@pytest.mark.process
@needs_program("redis-cli")
def test_the_commands_of_the_page_run_in_their_order(tmp_path):
    with real_redis() as redis, Site(tmp_path) as site:
        redis.call_all([("RPUSH", "jobs", "a"), ("CONFIG", "SET", "requirepass", "a secret")])
        ports = {"6379": str(redis.port)} | {port: site.address(port).rpartition(":")[2] for port in ("7001", "7379")}
        text = re.sub("|".join(ports), lambda found: ports[found[0]], PAGES["docs/move.md"])
        lines = re.findall(r"^\$ (.*)", text, re.MULTILINE)
        lines.insert(3, "trap 'kill $!' EXIT")
        script = ["set -e", *lines[:5], "for _ in $(seq 99); do tf-raft status && break; done", *lines[5:]]
        script.append(f"redis-cli -p {ports['7379']} -a 'a secret' LPOP jobs")
        environ = {**site.environ, "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"}
        done = subprocess.run(
            ["bash", "-c", "\n".join(script)],
            capture_output=True,
            text=True,
            timeout=4 * DEADLINE_S,
            cwd=tmp_path,
            env=environ,
        )
        assert (done.returncode, done.stdout.splitlines()[-1]) == (0, "a"), done.stderr
        [shown] = re.findall(r"`(imported .*?)`", text)
        assert shown in re.sub(r"in [0-9.]+ s", "in 0.1 s", done.stdout)
        assert done.stdout.count(", and verified them") == 3
        assert redis.run("LRANGE jobs 0 -1") == [[b"a"]]
