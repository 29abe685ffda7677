#!/usr/bin/env python3
"""Helm renders deploy/kubernetes from the chart, and each value reaches the objects."""

import os
import shutil

import yaml

from harness import ROOT, Case, Sandbox, main, outside, run, sextant


class HelmTest(Case):
    def setUp(self):
        self.helm = outside.conda_forge("kubernetes-helm", "4.2", "helm")

    def test_the_manifests_are_those_of_the_chart(self):
        folder = Sandbox(self.addCleanup).folder
        shutil.copytree(ROOT / "deploy/helm", folder / "helm")
        (folder / "kubernetes").mkdir()
        run(folder / "helm/render.sh", env={"PATH": f"{self.helm.parent}:{os.environ['PATH']}"})
        listed = yaml.safe_load((ROOT / "deploy/kubernetes/kustomization.yaml").read_text())["resources"]
        self.assertEqual({path.name: path.read_text() for path in (folder / "kubernetes").iterdir()},
                         {name: (ROOT / "deploy/kubernetes" / name).read_text() for name in listed},
                         "run deploy/helm/render.sh")
        self.assertIn(yaml.safe_load((folder / "helm/Chart.yaml").read_text())["version"], sextant("--version").stdout)

    def test_the_values_reach_the_objects(self):
        values = {"image": "example/db:7", "storageClass": "fast", "zones": {"az2": "eu-b"},
                  "agent": {"disk": "1Ti", "env": {"SEXTANT_RETAIN_S": 10000000}}, "archive": {"claim": "nfs"},
                  "podMonitor": {"enabled": True}, "networkPolicy": {"enabled": True}}
        text = run(self.helm, "template", ROOT / "deploy/helm", "--kube-version", "1.34.0", "-f", "-",
                   stdin=yaml.safe_dump(values)).stdout
        specs = {(found["kind"], found["metadata"]["name"]): found["spec"] for found in yaml.safe_load_all(text)}
        pods = {name: spec["template"]["spec"] for (kind, name), spec in specs.items() if kind == "StatefulSet"}
        self.assertEqual({pod["containers"][0]["image"] for pod in pods.values()}, {"example/db:7"})
        self.assertEqual(pods["az2"]["nodeSelector"], {"topology.kubernetes.io/zone": "eu-b"})
        self.assertIn({"name": "SEXTANT_RETAIN_S", "value": "10000000"}, pods["az2"]["containers"][0]["env"])
        claim = specs["StatefulSet", "az2"]["volumeClaimTemplates"][0]["spec"]
        self.assertEqual((claim["storageClassName"], claim["resources"]["requests"]["storage"]), ("fast", "1Ti"))
        self.assertEqual({name for name, pod in pods.items() if "nfs" in str(pod["volumes"])},
                         {"admin", "az1", "az2", "az3"})
        ports = {port["name"] for pod in pods.values() for port in pod["containers"][0].get("ports", [])}
        self.assertEqual({each["port"] for each in specs["PodMonitor", "sextant"]["podMetricsEndpoints"]},
                         {name for name in ports if name.startswith("metrics")})
        # A rule without peers would admit everybody.
        self.assertEqual([len(rule["from"]) for rule in specs["NetworkPolicy", "sextant"]["ingress"]], [1, 1])


if __name__ == "__main__":
    main()
