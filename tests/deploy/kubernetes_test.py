#!/usr/bin/env python3
"""Checks deploy/kubernetes without Kubernetes: what its objects say of each other, and the pods' commands as processes.

    kubernetes_test.py BIN      the folder of the programs
"""

import json
import re
import ssl
import unittest
import urllib.request

import yaml

from harness import BIN, eventually
from harness.agents import Agents
from manifests import (SCHEMA, Manifests, Object, container, expand, flags, is_restricted, known_flags, labels,
                       pod_spec, read, selects)

MANIFESTS = Manifests("deploy/kubernetes")
SETS = MANIFESTS.of_kind("StatefulSet")
ZONES = [owner for owner in SETS if "zone" in labels(owner)]
SERVICES = {found["metadata"]["name"]: found["spec"] for found in MANIFESTS.of_kind("Service")}


def command_of(zone: Object) -> list[str]:
    variables = MANIFESTS.environment(zone, zone["metadata"]["name"] + "-0")
    return [expand(word, variables) for word in container(zone)["command"]]


class ObjectsTest(unittest.TestCase):
    def test_every_file_is_listed(self) -> None:
        self.assertEqual(MANIFESTS.files, {"kustomization.yaml", *MANIFESTS.kustomization["resources"]})

    def test_selectors_match_the_pods_that_are_meant(self) -> None:
        for owner in SETS:
            self.assertEqual([found for found in SETS if selects(owner["spec"]["selector"]["matchLabels"], found)],
                             [owner])
        for service in SERVICES.values():
            self.assertEqual([owner for owner in SETS if selects(service["selector"], owner)], ZONES)

    def test_a_write_quorum_is_kept(self) -> None:
        budget, = (found["spec"] for found in MANIFESTS.of_kind("PodDisruptionBudget"))
        self.assertEqual([owner for owner in SETS if selects(budget["selector"]["matchLabels"], owner)], ZONES)
        self.assertEqual(budget["maxUnavailable"], 1)
        # A pod whose edge is not ready may still hold segments that commits need.
        self.assertNotIn("unhealthyPodEvictionPolicy", budget)
        for zone in ZONES:
            self.assertEqual(zone["spec"]["updateStrategy"], {"type": "OnDelete"})
            self.assertNotIn("replicas", zone["spec"], "`kubectl apply` would remove the pods that were added")

    def test_zones_differ_in_their_names_alone(self) -> None:
        self.assertEqual(len(ZONES), 3)
        self.assertEqual(len({json.dumps(zone).replace(zone["metadata"]["name"], "ZONE") for zone in ZONES}), 1)

    def test_agents_find_each_other_before_they_are_ready(self) -> None:
        given = dict(flags(command_of(ZONES[0])))
        service = SERVICES[given["--join"]]
        self.assertEqual((service["clusterIP"], service["publishNotReadyAddresses"]), ("None", True))
        self.assertEqual(ZONES[0]["spec"]["podManagementPolicy"], "Parallel")
        self.assertEqual((given["--name"], given["--zone"], given["--host-id"]), ("az1-0", "az1", "host-of-az1-0"))

    def test_clients_keep_their_edge_and_can_verify_it(self) -> None:
        self.assertEqual(SERVICES["edge"]["sessionAffinity"], "ClientIP")
        certified = dict(flags(command_of(ZONES[0])))["--tls-host"].split(",")
        ports = {port["name"]: port["containerPort"] for port in container(ZONES[0])["ports"]}
        for name, service in SERVICES.items():
            self.assertIn(name + ".sextant", certified)
            self.assertLessEqual({(port["name"], port["port"]) for port in service["ports"]}, ports.items())

    def test_only_the_admin_has_the_authority_and_no_pod_creates_a_cluster(self) -> None:
        files = {secret["name"]: secret["files"] for secret in MANIFESTS.kustomization["secretGenerator"]}
        for owner in SETS:
            volumes = pod_spec(owner)["volumes"]
            self.assertEqual([path for volume in volumes if "secret" in volume
                              for path in files[volume["secret"]["secretName"]]],
                             ["tls/token"] if owner in ZONES else ["tls/ca.pem", "tls/ca-key.pem", "tls/operator.pem"])
            claims = [claim["metadata"] for claim in owner["spec"]["volumeClaimTemplates"]]
            self.assertEqual({mount["name"] for mount in container(owner)["volumeMounts"]},
                             {volume["name"] for volume in volumes + claims})
            self.assertNotRegex(json.dumps(pod_spec(owner)), r"\binit\b|initContainers")

    def test_the_programs_know_every_variable(self) -> None:
        known = known_flags(str(BIN / "sextant"), "start")
        known |= known_flags(str(BIN / "sextant-compute-node"))
        for owner in SETS:
            self.assertLessEqual(set(re.findall(r"SEXTANT_\w+", json.dumps(owner))), known)

    def test_pods_are_restricted_and_have_the_image_of_the_compose_file(self) -> None:
        image = yaml.safe_load(read("deploy/docker-compose.yml"))["services"]["az1"]["image"]
        for owner in SETS:
            self.assertTrue(is_restricted(owner), owner["metadata"]["name"])
            self.assertEqual(image, "${SEXTANT_IMAGE:-" + container(owner)["image"] + "}")

    @unittest.skipUnless(SCHEMA, "SEXTANT_KUBERNETES_SCHEMA names no OpenAPI document")
    def test_the_api_knows_every_field(self) -> None:
        self.assertEqual([*MANIFESTS.schema_faults(), *Manifests("deploy/kubernetes-static").schema_faults()], [])


class PodsTest(unittest.TestCase):
    def test_the_commands_make_a_cluster_that_passes_the_probes(self) -> None:
        agents = Agents(self.addCleanup)
        hosts = agents.join.split(",")
        agents.sextant("token", "create")
        join = "--join=" + agents.join

        def local(word: str, host: str) -> str:
            """Each pod has an address and mounts of its own."""
            word = word.replace("127.0.0.1", host).replace("/data/", f"{agents.root}/{host}/")
            return join if word.startswith("--join=") else word.replace("/token/", "tls/")
        for zone, host in zip(ZONES, hosts):
            arguments = [local(word, host) for word in command_of(zone)[1:]]
            agents.launch(host, BIN / "sextant", *arguments, "--listen=" + host,
                          env={name: local(value, host) for name, value in MANIFESTS.environment(zone, "pod").items()})
        node = container(ZONES[0])
        ports = {port["name"]: port["containerPort"] for port in node["ports"]}

        def is_alive(host: str) -> bool:
            done = agents.attempt(*(local(word, host) for word in node["livenessProbe"]["exec"]["command"][1:]))
            return done.returncode == 0 and bool(done.stdout)
        eventually(lambda: all(map(is_alive, hosts)))  # also before `init`, which may come much later
        agents.sextant("cluster", "init", join, "--folder", "tls")
        probe = node["readinessProbe"]["httpGet"]
        self.assertEqual(probe["path"], "/health/reader")
        tls = ssl.create_default_context(cafile=agents.root / "tls/ca.pem")
        for machine in json.loads(agents.sextant("node", "list", "--output", "json"))["machines"]:
            host = machine["address"].partition(":")[0]
            self.assertTrue(is_alive(host))
            url = f"{probe['scheme']}://{host}:{ports[probe['port']]}{probe['path']}"
            eventually(lambda: urllib.request.urlopen(url, context=tls).read())
            edge, = (each for each in machine["nodes"] if each["kind"] == "edge")
            main, = (each for each in machine["nodes"] if each.get("database") == "main")
            self.assertEqual([machine["address"], edge["mysql"], edge["http"], main["listen"]],
                             [f"{host}:{ports[name]}" for name in ("agent", "mysql", "http", "grpc")])


if __name__ == "__main__":
    unittest.main(verbosity=2)
