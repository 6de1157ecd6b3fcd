"""The doctor's advice for servers whose states differ without a majority keeps each state."""

import shutil

import pytest
from redis import Redis

from tests.support.server_processes import Site, eventually
from tfraft import connect

pytestmark = [pytest.mark.process, pytest.mark.slow]

MEMORY_ERROR = """
from tfraft.store import Store
apply = Store.apply
Store.apply = lambda store, command: apply(store, command.replace(b"right", b"wrong"))
"""


def test_advice_for_diverged_servers_keeps_the_state_of_each(tmp_path):
    (tmp_path / "sitecustomize.py").write_text(MEMORY_ERROR)
    with Site(tmp_path) as site:
        options = "--founders", f"{site.address('n1')},{site.address('n2')}", "--resp-listen"
        n1 = site.serve("n1", *options, site.address("redis n1"))
        n2 = site.serve("n2", *options, site.address("redis n2"), source=tmp_path)
        site.wait_for_voters("n1", "n2")
        with connect(site.address("n1")) as client:

            def is_advised():
                for _ in range(2000):
                    client.set("key", "right")
                return "send SAVE to the Redis port of each server" in site.tf_raft("doctor", at="n1").stdout

            eventually(is_advised, "the advice")
        for name in "n1", "n2":
            with Redis.from_url(f"redis://{site.address(f'redis {name}')}") as redis:
                redis.save()
        assert (n1.end(), n2.end()) == (0, 0)
        for name, value in ("n1", b"right"), ("n2", b"wrong"):
            copy = f"--data-dir={shutil.copytree(site.data(name), tmp_path / f'copy of {name}')}"
            assert site.run("recover", "--force-new-cluster", "--yes", f"--id={name}", copy).returncode == 0
            site.serve(name, copy).wait_until_it_leads()
            with connect(site.address(name)) as client:
                assert client.get("key") == value
