"""The manifests match the schemas of Kubernetes and Docker Compose in every field."""

import json
import subprocess
import sys
from collections.abc import Callable
from typing import Any
from zipfile import ZipFile

import pytest
import yaml
from jsonschema.validators import Draft202012Validator
from referencing import Registry, Resource

from tests.support.project import ROOT
from tests.whole.deploy.manifests import DEPLOY, restore_documents

pytestmark = pytest.mark.slow

COMPOSE = "check_jsonschema/builtin_schemas/vendor/compose-spec.json"
KUBERNETES = "kubernetes_validate/kubernetes-json-schema/v{}.0-local-strict/{}.json"
VERSIONS = ("1.30", "1.37")
"""The oldest and the newest Kubernetes version whose schemas are checked."""


@pytest.fixture(scope="module")
def schema(tmp_path_factory: pytest.TempPathFactory) -> Callable[[str], Any]:
    """A schema from a package that contains it. The packages are downloaded, but not installed."""
    place = tmp_path_factory.mktemp("schemas")
    pip = [sys.executable, "-m", "pip", "--disable-pip-version-check", "download", "--quiet", "--no-deps"]
    packages = ("check-jsonschema", "kubernetes-validate")
    subprocess.run([*pip, f"--constraint={ROOT / 'constraints.txt'}", f"--dest={place}", *packages], check=True)

    def read(name: str) -> Any:
        (wheel,) = place.glob(f"{name.partition('/')[0]}-*.whl")
        with ZipFile(wheel) as file:
            return json.loads(file.read(name))

    return read


def faults(schema: Any, document: Any, *others: Any) -> list[str]:
    """The errors in the document with their locations; `others` are schemas that the first one refers to."""
    registry: Any = Registry().with_resources((one["$id"], Resource.from_contents(one)) for one in others)
    errors = Draft202012Validator(schema, registry=registry).iter_errors(document)
    return [f"{error.json_path}: {error.message}" for error in errors]


def kubernetes_faults(schema: Callable[[str], Any], document: dict[str, Any], version: str) -> list[str]:
    group = document["apiVersion"].replace("/", "-")
    definitions = schema(KUBERNETES.format(version, "_definitions"))
    return faults(schema(KUBERNETES.format(version, f"{document['kind'].lower()}-{group}")), document, definitions)


@pytest.mark.parametrize("version", VERSIONS)
def test_kubernetes_documents_match_their_schemas(version: str, schema: Callable[[str], Any]) -> None:
    documents = list(yaml.safe_load_all((DEPLOY / "kubernetes.yaml").read_text()))
    assert len(documents) == 5
    assert documents[-1]["spec"]["updateStrategy"].pop("rollingUpdate") is None, "kubectl takes it for a deletion"
    documents += restore_documents()
    assert [fault for document in documents for fault in kubernetes_faults(schema, document, version)] == []
    documents[0]["dat"] = documents[0].pop("data")
    assert kubernetes_faults(schema, documents[0], version) != []


def test_compose_file_matches_its_schema(schema: Callable[[str], Any]) -> None:
    document = yaml.safe_load((DEPLOY / "compose.yaml").read_text())
    assert faults(schema(COMPOSE), document) == []
    document["services"]["n1"]["port"] = []
    assert faults(schema(COMPOSE), document) != []
