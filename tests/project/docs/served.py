"""A cluster as the pages have it: n1 to n3 on the ports that they name, or rather on such as nobody else has."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from tests.support.server_processes import CALM, Site

SERVERS = ("n1", "n2", "n3")


def ports(site: Site) -> dict[str, str]:
    """The port that there is here for each that a page names."""
    told = {"7070": "page of n1"}
    for number, name in enumerate(SERVERS):
        told |= {f"{7001 + number}": name, f"{7379 + number}": f"redis of {name}"}
    return {port: site.address(use).rpartition(":")[2] for port, use in told.items()}


@contextmanager
def served(directory: Path) -> Iterator[Site]:
    """Within the block the three servers are one cluster, and all vote."""
    with Site(directory) as site:
        for name in SERVERS:
            page = site.address("page of n1") if name == "n1" else "off"
            site.found_or_join(name, CALM, "--resp-listen", site.address(f"redis of {name}"), "--http-listen", page)
        site.wait_for_voters(*SERVERS)
        yield site
