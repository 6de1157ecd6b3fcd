"""The resources in deploy/kubernetes.yaml follow the advice of the manual."""

import yaml

from tests.whole.deploy.manifests import DEPLOY


def test_server_may_use_at_most_half_of_the_memory_of_its_pod():
    documents = yaml.safe_load_all((DEPLOY / "kubernetes.yaml").read_text("utf-8"))
    stateful_set = next(one for one in documents if one and one["kind"] == "StatefulSet")
    (container,) = stateful_set["spec"]["template"]["spec"]["containers"]
    setting = next(int(one["value"]) for one in container["env"] if one["name"] == "TFRAFT_MAX_MEMORY_BYTES")
    assert 2 * setting <= int(container["resources"]["limits"]["memory"].removesuffix("Gi")) << 30
