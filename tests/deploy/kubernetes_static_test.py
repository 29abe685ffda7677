#!/usr/bin/env python3
"""Checks deploy/kubernetes-static without a cluster: what its objects say of each other and of the programs.

    kubernetes_static_test.py BIN      the folder of the servers
"""

import copy
import json
import os
import re
import unittest

from harness import BIN, ROOT, Result, Sandbox, run
from manifests import (Manifests, Object, container, expand, flags, is_restricted, known_flags, labels, pod_spec,
                       selects)

PROGRAMS = ("sextant-storage-node", "sextant-compute-node", "sextant-edge-node")
MANIFESTS = Manifests("deploy/kubernetes-static")
KUSTOMIZATION, of_kind, environment = MANIFESTS.kustomization, MANIFESTS.of_kind, MANIFESTS.environment
SETS = of_kind("StatefulSet")
EDGE, = of_kind("Deployment")
OWNERS = [*SETS, EDGE]


def pods(owner: Object) -> list[str]:
    return [f"{owner['metadata']['name']}-{i}" for i in range(owner["spec"]["replicas"])]


class KubernetesTest(unittest.TestCase):
    def test_every_file_is_listed_but_what_must_outlast_a_deletion(self) -> None:
        self.assertEqual(MANIFESTS.files - set(KUSTOMIZATION["resources"]), {"kustomization.yaml", "namespace.yaml"})
        self.assertNotIn("secretGenerator", KUSTOMIZATION)

    def test_selectors_match_the_pods_that_are_meant(self) -> None:
        for owner in OWNERS:
            selector = owner["spec"]["selector"]["matchLabels"]
            self.assertEqual([found["metadata"]["name"] for found in OWNERS if selects(selector, found)],
                             [owner["metadata"]["name"]])
        for found in of_kind("Service") + of_kind("PodDisruptionBudget"):
            selector = found["spec"]["selector"]
            selector = selector.get("matchLabels", selector)
            chosen = {labels(owner)["component"] for owner in OWNERS if selects(selector, owner)}
            self.assertEqual(chosen, {found["metadata"]["labels"]["component"]}, found["metadata"]["name"])

    def test_a_write_quorum_is_kept(self) -> None:
        storage = [owner for owner in SETS if labels(owner)["component"] == "storage"]
        self.assertEqual([owner["spec"]["replicas"] for owner in storage], [2, 2, 2])
        budgets = [found["spec"] for found in of_kind("PodDisruptionBudget")
                   if any(selects(found["spec"]["selector"]["matchLabels"], owner) for owner in storage)]
        # One budget for all zones: each for itself would let one go at once, and three of six cannot commit.
        self.assertEqual([spec["maxUnavailable"] for spec in budgets], [1])
        for owner in SETS:
            self.assertEqual(owner["spec"]["updateStrategy"], {"type": "OnDelete"})

    def test_zones_differ_in_their_names_alone(self) -> None:
        def without_name(owner: Object) -> str:
            spec = copy.deepcopy(owner)
            container(spec)["command"] = []
            return json.dumps(spec).replace(owner["metadata"]["name"], "ZONE")
        zones = [owner for owner in SETS if "zone" in labels(owner)]
        self.assertEqual(len(zones), 3)
        self.assertEqual(len({without_name(owner) for owner in zones}), 1)
        self.assertEqual(len({str(container(owner)["command"]) for owner in zones}), 1)

    def test_ports_and_volumes_that_are_named_exist(self) -> None:
        services = {found["metadata"]["name"]: found["spec"] for found in of_kind("Service")}
        for owner in SETS:
            node = container(owner)
            ports = {port["name"]: port["containerPort"] for port in node["ports"]}
            given = dict(flags(node["command"]))
            self.assertEqual({given["--listen"], given["--metrics-listen"]},
                             {f"0.0.0.0:{port}" for port in ports.values()})
            for probe in ("startupProbe", "readinessProbe", "livenessProbe"):
                if "httpGet" in node.get(probe, {}):
                    self.assertEqual(node[probe]["httpGet"], {"path": "/metrics", "port": "metrics"})
            ping = ["sextant", "ping", f"127.0.0.1:{ports['grpc']}"]
            self.assertEqual(node["readinessProbe"]["exec"]["command"], ping)
            self.assertIn("metrics", ports)
            self.assertEqual(services[owner["spec"]["serviceName"]]["clusterIP"], "None")
            for spec in services.values():
                if selects(spec["selector"], owner):
                    for port in spec["ports"]:
                        self.assertEqual(port["port"], ports[port["name"]])
            volumes = {found["name"] for found in pod_spec(owner)["volumes"]}
            volumes |= {found["metadata"]["name"] for found in owner["spec"].get("volumeClaimTemplates", [])}
            self.assertEqual({mount["name"] for mount in node["volumeMounts"]}, volumes)

    def test_nodes_know_each_other_by_names_that_the_pods_have(self) -> None:
        known: dict[str, str] = {}
        for owner in SETS:
            port = container(owner)["ports"][0]["containerPort"]
            for pod in pods(owner):
                known[pod] = f"{pod}.{owner['spec']['serviceName']}:{port}"
        for owner in SETS:
            variables = environment(owner, pods(owner)[0])
            for flag, value in flags(container(owner)["command"]):
                if flag not in ("--peer", "--storage-node", "--compute-node"):
                    continue
                name, address = expand(value, variables).split("=")
                pod, _, zone = name.partition("@")
                self.assertEqual(address.replace("." + KUSTOMIZATION["namespace"], ""), known[pod])
                self.assertIn(zone, ("", pod.rpartition("-")[0]))
            storage = {pod for found in SETS if "zone" in labels(found) for pod in pods(found)}
            named = {re.split("[@=]", value)[0] for flag, value in flags(container(owner)["command"])
                     if flag in ("--peer", "--storage-node")}
            self.assertEqual(named, storage)

    def test_the_edges_know_every_compute_node(self) -> None:
        def values(owner: Object, wanted: str) -> list[str]:
            variables = environment(owner, "pod")
            return [expand(value, variables).partition("=")[2]
                    for flag, value in flags(container(owner)["command"]) if flag == wanted]
        writer = next(owner for owner in SETS if owner["metadata"]["name"] == "writer")
        self.assertEqual(values(EDGE, "--region"), [",".join(values(writer, "--compute-node"))])

    def test_the_address_of_the_edges_outlives_a_zone(self) -> None:
        node = container(EDGE)
        ports = {port["name"]: port["containerPort"] for port in node["ports"]}
        given = dict(flags(node["command"]))
        for name, port in ports.items():
            self.assertEqual(given[f"--{name}-listen"], f"0.0.0.0:{port}")
        service, = (found["spec"] for found in of_kind("Service") if selects(found["spec"]["selector"], EDGE))
        self.assertEqual({port["name"]: port["port"] for port in service["ports"]},
                         {name: ports[name] for name in ("mysql", "http")})
        self.assertEqual(service["sessionAffinity"], "ClientIP")
        self.assertGreaterEqual(EDGE["spec"]["replicas"], 3)
        self.assertIn("topology.kubernetes.io/zone",
                      [spread["topologyKey"] for spread in pod_spec(EDGE)["topologySpreadConstraints"]])
        self.assertEqual(node["readinessProbe"]["httpGet"],
                         {"path": "/health/reader", "port": "http", "scheme": "HTTPS"})

    def make_certificates(self, installed: str) -> Result:
        """The stand-in for kubectl has that authority in its secret, and prints what it is to store."""
        folder = Sandbox(self.addCleanup).folder
        (folder / "kubectl").write_text(
            f'#!/bin/sh\ncase $3 in get) printf "{installed}" | base64;; create) echo "$@";; *) cat;; esac\n')
        (folder / "kubectl").chmod(0o700)
        return run(ROOT / "deploy/kubernetes-static/certificates.sh", "tls", cwd=folder, check=False,
                   env={"PATH": f"{folder}:{BIN}:{os.environ['PATH']}"})

    def test_an_installed_authority_is_not_replaced(self) -> None:
        refused = self.make_certificates("another authority")
        self.assertEqual((refused.returncode, refused.stdout), (1, ""))

    def test_each_pod_has_its_certificate(self) -> None:
        stored = self.make_certificates("").stdout
        files = {"/" + path for path in re.findall(r"--from-file=(\S+)", stored)}
        self.assertFalse([path for path in files if "ca-key" in path])
        needed = set()
        for owner in OWNERS:
            tls = next(found for found in pod_spec(owner)["volumes"] if found["name"] == "tls")
            self.assertIn(f"generic {tls['secret']['secretName']} ", stored)
            for pod in pods(owner):
                variables = environment(owner, pod)
                needed |= {variables["SEXTANT_TLS_CA"], variables["SEXTANT_TLS_CERT"]}
        self.assertEqual(files, needed)

    def test_the_programs_know_every_flag(self) -> None:
        known = {program: known_flags(str(BIN / program)) for program in PROGRAMS}
        for owner in OWNERS:
            node = container(owner)
            used = {flag for flag, _ in flags(node["command"])}
            used |= {entry["name"] for entry in node["env"] if entry["name"].startswith("SEXTANT_")}
            used -= {"SEXTANT_ENDPOINTS"}  # of the command line tool
            self.assertLessEqual(used, known[node["command"][0]], owner["metadata"]["name"])

    def test_pods_keep_to_the_restricted_standard(self) -> None:
        for owner in OWNERS:
            self.assertTrue(is_restricted(owner), owner["metadata"]["name"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
