"""Reads a folder of Kubernetes manifests for its test.

With SEXTANT_KUBERNETES_SCHEMA=FILE, an OpenAPI document of Kubernetes (api/openapi-spec/swagger.json in its sources),
each object is validated against that, too; fields that it does not know are errors.
"""

import json
import os
import re
import subprocess
from typing import Any, Iterator

import yaml

ROOT = os.path.abspath(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../.."))
SCHEMA = os.environ.get("SEXTANT_KUBERNETES_SCHEMA", "")

Object = dict[str, Any]


def read(path: str) -> str:
    with open(os.path.join(ROOT, path), encoding="utf-8") as file:
        return file.read()


class Manifests:
    def __init__(self, folder: str) -> None:
        self.kustomization: Object = yaml.safe_load(read(f"{folder}/kustomization.yaml"))
        self.objects: list[Object] = [found for name in self.kustomization["resources"]
                                      for found in yaml.safe_load_all(read(f"{folder}/{name}"))]
        self.files = {name for name in os.listdir(os.path.join(ROOT, folder)) if name.endswith(".yaml")}

    def of_kind(self, kind: str) -> list[Object]:
        return [found for found in self.objects if found["kind"] == kind]

    def environment(self, owner: Object, pod: str) -> dict[str, str]:
        """As the kubelet makes it, with $(NAME) replaced."""
        fields = {"metadata.name": pod, "metadata.namespace": self.kustomization["namespace"],
                  "spec.nodeName": "host-of-" + pod, "status.podIP": "127.0.0.1"}
        made: dict[str, str] = {}
        for entry in container(owner)["env"]:
            if "valueFrom" in entry:
                made[entry["name"]] = fields[entry["valueFrom"]["fieldRef"]["fieldPath"]]
            else:
                made[entry["name"]] = expand(entry["value"], made)
        return made

    def schema_faults(self) -> Iterator[str]:
        import jsonschema  # type: ignore  # pylint: disable=import-outside-toplevel
        with open(SCHEMA, encoding="utf-8") as file:
            definitions = strict(json.load(file)["definitions"])
        kinds = {(kind["group"], kind["version"], kind["kind"]): name for name, schema in definitions.items()
                 for kind in schema.get("x-kubernetes-group-version-kind", [])}
        for found in self.objects:
            group, _, version = found["apiVersion"].rpartition("/")
            schema = {"$ref": "#/definitions/" + kinds[group, version, found["kind"]], "definitions": definitions}
            for error in jsonschema.Draft4Validator(schema).iter_errors(found):
                yield f"{found['kind']} {found['metadata']['name']}: {list(error.path)}: {error.message}"


def pod_spec(owner: Object) -> Object:
    spec: Object = owner["spec"]["template"]["spec"]
    return spec


def container(owner: Object) -> Object:
    node: Object = pod_spec(owner)["containers"][0]
    return node


def labels(owner: Object) -> dict[str, str]:
    found: dict[str, str] = owner["spec"]["template"]["metadata"]["labels"]
    return found


def selects(selector: dict[str, str], owner: Object) -> bool:
    return selector.items() <= labels(owner).items()


def expand(text: str, variables: dict[str, str]) -> str:
    return re.sub(r"\$\((\w+)\)", lambda found: variables[found[1]], text)


def flags(command: list[str]) -> list[tuple[str, str]]:
    """[("--listen", "0.0.0.0:7100"), ...]"""
    return [(word.partition("=")[0], word.partition("=")[2]) for word in command if word.startswith("--")]


def known_flags(*command: str) -> set[str]:
    """Flags and variables that its --help names."""
    shown = subprocess.run([*command, "--help"], text=True, capture_output=True, check=True)
    return set(re.findall(r"--[a-z-]+|SEXTANT_[A-Z_]+", shown.stdout))


def is_restricted(owner: Object) -> bool:
    """The standard that the namespace enforces. The user is a number, for the kubelet cannot look up a name."""
    user = int(re.findall(r"--uid (\d+)", read("deploy/docker/Dockerfile"))[0])
    of_pod, of_node = pod_spec(owner)["securityContext"], container(owner)["securityContext"]
    return (of_pod["runAsUser"], of_pod["runAsNonRoot"]) == (user, True) and bool(of_node == {
        "allowPrivilegeEscalation": False, "readOnlyRootFilesystem": True, "capabilities": {"drop": ["ALL"]}})


def strict(schema: Any) -> Any:
    """OpenAPI's definitions as JSON Schema that refuses what it does not name."""
    if isinstance(schema, list):
        return [strict(each) for each in schema]
    if not isinstance(schema, dict):
        return schema
    made = {key: strict(value) for key, value in schema.items()}
    if isinstance(schema.get("properties"), dict) and "type" in schema:
        made.setdefault("additionalProperties", False)
    if schema.get("format") == "int-or-string":
        made["type"] = ["integer", "string"]
    return made
