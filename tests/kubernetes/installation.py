"""An operator's checkout and the Kubernetes cluster that the variables name (docs/design/testing.md, "Kubernetes")."""

import json
import os
import re
import shutil
import signal
from pathlib import Path
from typing import Any

import yaml

from harness import BIN, ROOT, Result, releases, run, wait_until

SETTINGS = ("KUBE_CONTEXT", "KUBE_IMAGE", "KUBE_OLD_IMAGE", "KUBE_POWER", "KUBE_SHARED_CLASS")
STEP_SECONDS = 900


def commands(heading: str, block: int = 0) -> str:
    section = (ROOT / "docs/guides/kubernetes.md").read_text().split(f"# {heading}\n")[1].split("\n#")[0]
    return str(re.findall(r"(?m)(?:^    .*\n)+", section)[block])


class Installation:
    def __init__(self, folder: Path) -> None:
        self.folder = folder
        # The guide's commands name no context, so they get a configuration that has no other.
        config = run("kubectl", "config", "view", "--minify", "--flatten", "--context", os.environ["KUBE_CONTEXT"])
        (folder / "kubeconfig").write_text(config.stdout)
        self.env = {"KUBECONFIG": str(folder / "kubeconfig"), "PATH": f"{BIN}:{os.environ['PATH']}",
                    "NAMESPACE": "sextant", "OLD_IMAGE": os.environ["KUBE_OLD_IMAGE"]}

    def shell(self, script: str, check: bool = True, stdin: str = "", **variables: str) -> Result:
        return run("bash", "-euo", "pipefail", "-c", script, env=self.env | variables, cwd=self.folder, check=check,
                   stdin=stdin, timeout=STEP_SECONDS)

    def guide(self, heading: str, block: int = 0, instead: dict[str, str] | None = None, **variables: str) -> str:
        """Runs a block of commands as the guide prints it, except for the examples that `instead` replaces."""
        print(f"--- {heading} {' '.join(variables.values())}", flush=True)
        script = commands(heading, block)
        for example, own in (instead or {}).items():
            script = script.replace(example, own)
        return self.shell(script, True, "", **variables).stdout

    def interrupt(self, task: str, after: str) -> None:
        """Kills task.sh when the first call of kubectl with these words has returned."""
        print(f"--- {task} is interrupted after {after}", flush=True)
        done = self.shell(f"""kubectl() {{ command kubectl "$@" || return; [[ $* != *"$AFTER"* ]] || kill -9 $$; }}
            export -f kubectl; deploy/kubernetes/task.sh {task} || exit""", False, AFTER=after)
        assert done.returncode == 128 + signal.SIGKILL, done.stderr

    def admin(self, words: str, check: bool = True) -> Result:
        return self.shell("kubectl -n sextant exec admin-0 -- sextant " + words, check)

    def get(self, what: str, namespace: str = "sextant") -> dict[str, Any]:
        found = json.loads(self.shell(f"kubectl -n {namespace} get {what} -o json").stdout)
        return {item["metadata"]["name"]: item for item in found["items"]}

    def ready(self, component: str) -> int:
        return sum((condition["type"], condition["status"]) == ("Ready", "True")
                   for pod in self.get("pods -l component=" + component).values()
                   if "deletionTimestamp" not in pod["metadata"] for condition in pod["status"].get("conditions", []))

    def replicas(self) -> dict[str, int]:
        return {name: found["spec"]["replicas"] for name, found in self.get("statefulsets").items()}

    def await_ready(self) -> None:
        """Waits until each StatefulSet of the zones and of the edges has all its pods ready."""
        replicas = self.replicas()
        wanted = [sum(replicas[f"az{zone}{suffix}"] for zone in (1, 2, 3)) for suffix in ("", "-edge")]
        wait_until(lambda: [self.ready("agent"), self.ready("edge")] == wanted, "ready pods", timeout=300)

    def zones(self) -> dict[str, str]:
        """Returns the zone of each host."""
        return {name: node["metadata"]["labels"]["topology.kubernetes.io/zone"]
                for name, node in self.get("nodes -l topology.kubernetes.io/zone").items()}

    def power(self, verb: str, hosts: list[str]) -> None:
        for host in hosts:
            self.shell(f"{os.environ['KUBE_POWER']} {verb} {host}")

    def check_out(self, disk: str = "100Gi", archive: str = "", is_previous: bool = False) -> None:
        """A fresh checkout has no private folder. Its pods ask for little, so that small hosts suffice."""
        shutil.rmtree(self.folder / "deploy", ignore_errors=True)
        if is_previous:
            self.shell(f'git -C "$CHECKOUT" archive {releases.PREVIOUS} deploy | tar -x', CHECKOUT=str(ROOT))
        else:
            shutil.copytree(ROOT / "deploy", self.folder / "deploy", ignore=shutil.ignore_patterns("tls*"))
        image = os.environ["KUBE_OLD_IMAGE" if is_previous else "KUBE_IMAGE"]
        path = self.folder / "deploy/helm/values.yaml"
        values = yaml.safe_load(path.read_text())
        values["image"], values["agent"]["disk"], values["archive"]["claim"] = image, disk, archive
        values["agent"]["tolerations"] = [{"key": "disk", "value": disk}]  # A new size also changes the pods' template.
        values["agent"]["resources"]["requests"] = {"cpu": "500m", "memory": "1Gi"}
        path.write_text(yaml.safe_dump(values))
        self.shell("deploy/helm/render.sh")
