"""The files in deploy/ as specifications of containers."""

import re
import shlex
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

import yaml

from tests.support.project import ROOT
from tests.whole.deploy.containers import Spec

DEPLOY = ROOT / "deploy"


class Image:
    """The settings that the Dockerfile gives each container: variables, command and health check."""

    def __init__(self) -> None:
        text = re.sub(r"\\\n\s*", "", (DEPLOY / "Dockerfile").read_text("utf-8"))
        last = text.rpartition("\nFROM ")[2]
        lines = re.findall(r"^([A-Z]+) (.*)$", last, re.MULTILINE)
        said = dict(lines)
        self.environ = dict(pair.split("=", 1) for pair in shlex.split(said["ENV"]))
        self.entrypoint: list[str] = yaml.safe_load(said["ENTRYPOINT"])
        self.command: list[str] = yaml.safe_load(said["CMD"])
        self.healthcheck: list[str] = yaml.safe_load(said["HEALTHCHECK"].partition(" CMD ")[2])
        self.working_dir = said["WORKDIR"]


class Compose:
    """The services of compose.yaml; their volumes are directories in `directory`."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self._image = Image()
        text = (DEPLOY / "compose.yaml").read_text("utf-8")
        with_defaults = re.sub(r"\$\{\w+:-(.*?)\}", r'"\1"', text)  # As if the user had set no variable.
        self._services = yaml.safe_load(with_defaults)["services"]

    def service(self, name: str) -> Spec:
        """The container of one service."""
        service = self._services[name]
        entrypoint = service.get("entrypoint", self._image.entrypoint)
        command = service.get("command", [] if "entrypoint" in service else self._image.command)
        volumes = {place: self.volume(volume) for volume, place in map(_volume_of, service["volumes"])}
        volumes |= {place: self.volume(f"{name}{place}") for place in service["tmpfs"]}
        environ = {**self._image.environ, **service.get("environment", {})}
        working_dir = service.get("working_dir", self._image.working_dir)
        return Spec(name, [*entrypoint, *command], environ, volumes, working_dir)

    def volume(self, name: str) -> Path:
        """The directory of a volume, which is created if it is missing."""
        return made(self._directory / "volumes" / name.replace("/", "-"))


class Kubernetes:
    """The pods of kubernetes.yaml. The secret is the directory `secrets`, and volume claims are in `directory`."""

    def __init__(self, directory: Path, secrets: Path) -> None:
        self._directory = directory
        self._secrets = secrets
        self._image = Image()
        self.documents: list[dict[str, Any]] = list(yaml.safe_load_all((DEPLOY / "kubernetes.yaml").read_text("utf-8")))
        self.servers: dict[str, str] = self.the("ConfigMap")["data"]
        self._set = self.the("StatefulSet")["spec"]
        (self.container,) = self._set["template"]["spec"]["containers"]

    def the(self, kind: str) -> dict[str, Any]:
        """The only document of this kind."""
        (document,) = (document for document in self.documents if document["kind"] == kind)
        return document

    def pods(self) -> list[str]:
        """The names of the pods."""
        return [f"{self.the('StatefulSet')['metadata']['name']}-{ordinal}" for ordinal in range(self._set["replicas"])]

    def pod(self, name: str) -> Spec:
        """The container of a pod, by its host name in the cluster."""
        environ = {**self._image.environ, **_variables(self.container["env"], {"metadata.name": name})}
        kinds = {volume["name"]: volume for volume in self._set["template"]["spec"]["volumes"]}
        volumes = {
            mount["mountPath"]: self._volume(name, kinds.get(mount["name"], {"name": mount["name"]}))
            for mount in self.container["volumeMounts"]
        }
        command = [*self._image.entrypoint, *self.container["args"]]
        return Spec(f"{name}.{self._set['serviceName']}", command, environ, volumes, self._image.working_dir)

    def claim(self, name: str) -> Path:
        """The directory of a volume claim. The name consists of those of the template and of the pod."""
        template, _, pod = name.partition("-")
        return made(self._directory / pod / template)

    def restore_pod(self) -> Spec:
        """The container of kubernetes-restore.yaml."""
        _, pod = restore_documents()
        name, (container,) = pod["metadata"]["name"], pod["spec"]["containers"]
        kinds = {volume["name"]: volume for volume in pod["spec"]["volumes"]}
        volumes = {one["mountPath"]: self._volume(name, kinds[one["name"]]) for one in container["volumeMounts"]}
        environ = {**self._image.environ, **_variables(container["env"], {})}
        return Spec(name, container["command"], environ, volumes, self._image.working_dir)

    def _volume(self, pod: str, volume: Mapping[str, Any]) -> Path:
        if "secret" in volume:
            return self._secrets
        if "persistentVolumeClaim" in volume:
            return self.claim(volume["persistentVolumeClaim"]["claimName"])
        path = made(self._directory / pod / volume["name"])
        if "configMap" in volume:
            for name, text in self.servers.items():
                (path / name).write_text(text)
        return path


def restore_documents() -> list[dict[str, Any]]:
    """The claim and the pod of kubernetes-restore.yaml."""
    return list(yaml.safe_load_all((DEPLOY / "kubernetes-restore.yaml").read_text("utf-8")))


def made(path: Path) -> Path:
    """Create this directory, in which a container may write."""
    path.mkdir(parents=True, exist_ok=True)
    path.chmod(0o777)
    return path


def _volume_of(text: str) -> tuple[str, str]:
    name, place, *_ = text.split(":")
    return name, place


def _variables(env: Iterable[Mapping[str, Any]], fields: Mapping[str, str]) -> dict[str, str]:
    """The variables of a container, each of which may refer to earlier ones."""
    values: dict[str, str] = {}
    for one in env:
        text = one.get("value") or fields[one["valueFrom"]["fieldRef"]["fieldPath"]]
        values[one["name"]] = re.sub(r"\$\((\w+)\)", lambda found: values[found[1]], text)
    return values
