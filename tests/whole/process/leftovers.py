"""When a client, a member or a fault has gone, the state, the connections and the warnings are as they were before."""

import subprocess
from collections import Counter

from prometheus_client.parser import text_string_to_metric_families

import tfraft
from tests.support.server_processes import eventually
from tests.whole.process.deployment import ADMIN_PASSWORD

MAX_REPLY_BYTES = 10_000
"""The last replies in the sessions of the Redis ports and of short-lived clients."""
MAX_CONNECTIONS = 3
"""From one server to another: for messages, for busy notices, and for the commands of Redis clients."""


def check_nothing_is_left(deployment):
    _let_a_client_come_and_go(deployment)
    try:
        eventually(lambda: not _leftovers(deployment), "the state, the connections and the warnings to be as before")
    except AssertionError as error:
        error.add_note("\n".join(_leftovers(deployment)))
        raise

    def has_quiet_pause():
        before = _refusals_at_former_hosts(deployment)
        if before:
            deployment.pause()
        return _refusals_at_former_hosts(deployment) == before

    eventually(has_quiet_pause, "the servers to stop dialling former hosts")


def _let_a_client_come_and_go(deployment):
    addresses = ",".join(f"{host}:7001" for host in deployment.hosts.values())
    with tfraft.connect(addresses, user="ada", password=ADMIN_PASSWORD, tls_ca=str(deployment.trusted)) as client:
        client.rpush("large jobs", bytes(100 * MAX_REPLY_BYTES))
        client.lpop("large jobs")


def _leftovers(deployment):
    found = []
    for target, text in deployment.scrape().items():
        samples = [sample for family in text_string_to_metric_families(text or "") for sample in family.samples]
        found += [f"{target} has {sample}" for sample in samples if _is_left_over(sample, deployment.hosts)]
    for name, host in deployment.hosts.items():
        connections = _output_at(deployment, host, "ss", "-Htn", "state", "established", "dport = :7001")
        targets = Counter(line.split()[-1].removeprefix("[::ffff:").replace("]", "") for line in connections)
        for address, count in targets.items():
            is_member = address.removesuffix(":7001") in deployment.hosts.values()
            if count > MAX_CONNECTIONS or not is_member:
                found.append(f"{name} has {count} connections to {address}")
    return found


def _is_left_over(sample, members):
    if sample.name == "tfraft_session_reply_bytes":
        return sample.value > MAX_REPLY_BYTES
    if sample.name == "tfraft_store_keys":
        return sample.value > 1
    if "peer" in sample.labels:
        return sample.labels["peer"] not in members
    # On a busy machine, any command may be slow.
    return sample.name == "tfraft_problem" and sample.value and sample.labels["problem"] != "slow-commands"


def _refusals_at_former_hosts(deployment):
    """How many connections each machine that no longer has a server has refused."""
    refusals = {}
    for host in deployment.used_hosts.difference(deployment.hosts.values()):
        names, values = _output_at(deployment, host, "grep", "^Tcp:", "/proc/net/snmp")
        refusals[host] = values.split()[names.split().index("OutRsts")]
    return refusals


def _output_at(deployment, host, *command):
    output, _ = deployment.machines.start(host, command, stdout=subprocess.PIPE, text=True).communicate()
    return output.splitlines()
