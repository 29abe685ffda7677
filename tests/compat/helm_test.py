#!/usr/bin/env python3
"""Helm renders deploy/kubernetes from the chart, each value reaches the objects, and wrong values are refused."""

import os
import shutil

import yaml

from harness import ROOT, Case, Sandbox, main, outside, releases, run, sextant

# Each has the words that the error must contain.
WRONG = {
    "storageclass: fast": "storageclass",
    "agent: {disks: 500Gi}": "disks",
    "agent: {disk: 500GB}": "/agent/disk",
    "agent: {resources: {limit: {memory: 1Gi}}}": "limit",
    "agent: {resources: {limits: {memory: 8GiB}}}": "/agent/resources/limits/memory",
    "agent: {tolerations: [{name: database}]}": "/agent/tolerations/0",
    "edge: {disk: null}": "disk",
    "edge: {env: [{name: A, value: b}]}": "/edge/env",
    "zones: {az1: a, az2: a, az3: b}": "zones.az1 and zones.az2",
    "zones: {az1: 1, az2: 2, az3: '1'}": "zones.az1 and zones.az3",
    "zones: {az1: null, east: a}": "east",
    "archive: {s3Secret: ''}": "/archive/s3Secret",
    "archive: {claim: 0}": "/archive/claim",
    "image: {repository: example/db}": "/image",
    "imagePullSecrets: [registry]": "/imagePullSecrets/0",
    "podMonitor: {enabled: 'false'}": "/podMonitor/enabled",
    "networkPolicy: {clients: [{matchLabels: {app: shop}}]}": "/networkPolicy/clients/0",
}
RIGHT = [
    "{zones: {az1: 1, az2: 2, az3: 3}, storageClass: 7, clusterDomain: example.test, tlsHosts: [db.example.test]}",
    "{zones: {az1: false, az2: eu-b}, imagePullSecrets: [{name: registry}], edge: {secret: public}}",
    "{storageClass: null, tlsHosts: null, imagePullSecrets: null, edge: {secret: null, env: null, resources: null}}",
    "{storageClass: false, tlsHosts: {}, imagePullSecrets: '', archive: {claim: false}, edge: {env: []}}",
    "agent: {disk: 107374182400, env: {A: 0, B: false, C: [1], SEXTANT_SQL_TEMP_SPACE: null}}",
    "agent: {disk: 1.5Ti, resources: {requests: {cpu: 0.5, memory: 8G, hugepages-2Mi: 1e9}, limits: null}}",
    "{podMonitor: {enabled: 'true', labels: {release: x}}, networkPolicy: {enabled: 1, clients: null}}",
    "networkPolicy: {enabled: true, trusted: [{ipBlock: {cidr: 10.0.0.0/8}}, {podSelector: {}}]}",
    "{global: {team: shop}, enabled: true, x-env: &env {A: b}, agent: {env: *env}}",
]


class HelmTest(Case):
    def setUp(self):
        self.helm = outside.conda_forge("kubernetes-helm", "4.2", "helm")

    def template(self, values, check=True, chart=ROOT / "deploy/helm"):
        return run(self.helm, "template", chart, "--kube-version", "1.34.0", "-f", "-", stdin=values, check=check)

    def pods(self, values):
        return {found["metadata"]["name"]: found["spec"]["template"]["spec"]
                for found in yaml.safe_load_all(self.template(values).stdout) if found["kind"] == "StatefulSet"}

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
        text = self.template(yaml.safe_dump(values)).stdout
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

    def test_each_kind_of_pod_has_its_own_tolerations(self):
        for kind, names in ("agent", "az1 az2 az3"), ("edge", "az1-edge az2-edge az3-edge"), ("admin", "admin"):
            pods = self.pods(kind + ": {tolerations: [{key: database, operator: Exists}]}")
            self.assertEqual({name: pod["tolerations"] for name, pod in pods.items() if "tolerations" in pod},
                             dict.fromkeys(names.split(), [{"key": "database", "operator": "Exists"}]))

    def test_a_zone_may_be_named_0(self):
        pods = self.pods("zones: {az1: 0, az2: 1, az3: 2}")
        self.assertEqual([pods[name]["nodeSelector"]["topology.kubernetes.io/zone"] for name in ("az1", "az2", "az3")],
                         ["0", "1", "2"])

    def test_wrong_values_are_refused_by_name(self):
        for values, name in WRONG.items():
            with self.subTest(values):
                done = self.template(values, check=False)
                self.assertNotEqual(done.returncode, 0)
                self.assertIn(name, done.stderr)

    def test_right_values_of_the_release_give_the_same_objects(self):
        folder = Sandbox(self.addCleanup).folder
        run("git", "-C", ROOT, "archive", "--output", folder / "chart.tar", f"{releases.PREVIOUS}:deploy/helm")
        shutil.unpack_archive(folder / "chart.tar", folder / "old")
        shutil.copytree(ROOT / "deploy/helm", folder / "new")
        for values in RIGHT:
            with self.subTest(values):
                self.assertEqual(*(list(yaml.safe_load_all(self.template(values, chart=folder / chart).stdout))
                                   for chart in ("old", "new")))
        # The guide has operators edit values.yaml itself, so theirs may lack the newer keys.
        values = yaml.safe_load((folder / "old/values.yaml").read_text())
        values |= {"storageClass": None, "tlsHosts": None}
        (folder / "new/values.yaml").write_text(yaml.safe_dump(values))
        self.assertEqual(*(list(yaml.safe_load_all(self.template("", chart=folder / chart).stdout))
                           for chart in ("old", "new")))


if __name__ == "__main__":
    main()
