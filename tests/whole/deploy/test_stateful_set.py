"""The settings of the StatefulSet on which the quorum and a restore depend."""

import yaml

from tests.whole.deploy.manifests import DEPLOY, restore_documents

*_, STATEFUL_SET = yaml.safe_load_all((DEPLOY / "kubernetes.yaml").read_text("utf-8"))
SPEC = STATEFUL_SET["spec"]


def test_pods_start_together_and_no_update_stops_them():
    assert SPEC["podManagementPolicy"] == "Parallel"
    assert SPEC["updateStrategy"] == {"type": "OnDelete", "rollingUpdate": None}


def test_restore_creates_the_claim_of_the_first_pod():
    (template,), (claim, _) = SPEC["volumeClaimTemplates"], restore_documents()
    assert claim["metadata"]["name"] == f"{template['metadata']['name']}-{STATEFUL_SET['metadata']['name']}-0"
    assert claim["spec"] == template["spec"]


def test_restore_writes_its_files_as_the_user_of_the_servers():
    _, pod = restore_documents()
    assert pod["spec"]["securityContext"] == SPEC["template"]["spec"]["securityContext"]


def test_kubernetes_chooses_the_pull_policy_by_the_tag_of_the_image():
    """With IfNotPresent, an image without a tag would never be updated."""
    _, pod = restore_documents()
    containers = [*SPEC["template"]["spec"]["containers"], *pod["spec"]["containers"]]
    assert [container.get("imagePullPolicy") for container in containers] == [None, None]
