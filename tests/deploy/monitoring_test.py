#!/usr/bin/env python3
"""Checks deploy/grafana and deploy/prometheus against the metrics of a real cluster on loopback.

    monitoring_test.py BIN      the folder of `sextant` and the servers

Every metric and label that a panel or an alert names must be there. With promtool (Debian's package prometheus) it
checks the syntax of all expressions too, and runs the alerts' unit tests, alerts_test.yml.
"""

import contextlib
import json
import os
import re
import shutil
import subprocess
import tempfile
import time
import unittest
import urllib.request
from collections import Counter
from typing import Any

import yaml

from harness import DEADLINE_SECONDS, ROOT, SMALL, Cluster, Sandbox, eventually, poll
from harness.agents import Agents

PROMETHEUS = os.path.join(ROOT, "deploy/prometheus")
PROMTOOL = shutil.which("promtool")
# What Prometheus adds to the samples of a node (prometheus.yml).
TARGET_LABELS = {"job", "instance", "zone"}
CERTIFICATE_LIFE_S = 825 * 24 * 3600  # docs/guides/security.md

Samples = dict[str, list[tuple[set[str], float]]]


def load(path: str) -> Any:
    with open(os.path.join(ROOT, path), encoding="utf-8") as file:
        return yaml.safe_load(file)  # JSON is YAML


PANELS = [panel for panel in load("deploy/grafana/sextant.json")["panels"] if panel["type"] != "row"]
RULES = load("deploy/prometheus/alerts.yml")["groups"][0]["rules"]


def uses() -> list[tuple[str, str, str]]:
    """[(where, expression, the text that is shown with its labels)]"""
    found = [(panel["title"], target["expr"], target["legendFormat"])
             for panel in PANELS for target in panel["targets"]]
    return found + [(rule.get("alert", "a record"), rule["expr"], " ".join(rule.get("annotations", {}).values()))
                    for rule in RULES]


def metrics_in(expression: str) -> set[str]:
    return set(re.findall(r"(?<![:\w])sextant_\w+", re.sub(r'"[^"]*"', "", expression)))


def labels_in(expression: str, text: str) -> set[str]:
    lists = re.findall(r"\b(?:by|on|without|ignoring) \(([^)]*)\)", expression)
    return (set(re.findall(r"(\w+)\s*(?:=~|!~|!=|=)\s*\"", expression)) | set(re.findall(r"\w+", " ".join(lists)))
            | set(re.findall(r"{{\s*(?:\$labels\.)?(\w+)\s*}}", text)))


def samples_at(addresses: list[str]) -> Samples:
    """The samples of those servers by name: their labels and values."""
    found: Samples = {}
    for address in addresses:
        with urllib.request.urlopen(f"http://{address}/metrics", timeout=DEADLINE_SECONDS) as answer:
            for name, labels, value in re.findall(r"^(\w+)(?:{(.*)})? (\S+)", answer.read().decode(), re.MULTILINE):
                found.setdefault(name, []).append((set(re.findall(r"(\w+)=\"", labels)), float(value)))
    return found


def samples_of(cluster: Cluster) -> Samples:
    manifest = json.loads((cluster.folder / "cluster.json").read_text())
    return samples_at([node["metrics"] for node in [*manifest["nodes"], manifest.get("edge")] if node])


def mirror_metrics() -> Samples:
    """Those that only the mirror of a following region has."""
    with contextlib.ExitStack() as stack:
        world = Sandbox(stack.callback).cluster("--regions", "eu,us", "--readers", "0", *SMALL)

        def after_a_commit() -> Samples:
            Cluster(world.folder / "eu").sql("DROP TABLE IF EXISTS t; CREATE TABLE t (v TEXT)")
            return samples_of(Cluster(world.folder / "us"))
        found = poll(after_a_commit, lambda found: "sextant_region_lag_seconds" in found)
        return {name: samples for name, samples in found.items() if name.startswith("sextant_region_")}


def agent_metrics() -> Samples:
    with contextlib.ExitStack() as stack:
        agents = Agents(stack.callback, is_secure=False)
        agents.set_up_cluster()

        def with_one_controller() -> Any:
            found = samples_at([f"{agents.host(name)}:7001" for name in agents.zones])
            return len(found.get("sextant_fleet_node_stored_bytes", [])) == 6 and found
        return eventually(with_one_controller)


class MetricsTest(unittest.TestCase):
    def test_every_metric_and_label_that_is_named_exists(self) -> None:
        of_others = mirror_metrics() | agent_metrics()
        # The cluster has TLS, an edge and a continuous archive, so that no metric is missing.
        sandbox = Sandbox(self.addCleanup)
        cluster = sandbox.cluster("--secure", "--edge", *SMALL)
        cluster.sql("CREATE TABLE t (v TEXT)")
        (sandbox.folder / "archive").mkdir()
        cluster.sextant("backup", "start", "--to", sandbox.folder / "archive")
        needed = set().union(*(metrics_in(expression) for _, expression, _ in uses()))
        self.assertGreater(len(needed), 20)

        def after_a_commit() -> Samples:
            cluster.sql("INSERT INTO t VALUES ('x')")  # readers tell their lag behind new commits alone
            return samples_of(cluster) | of_others
        there = poll(after_a_commit, lambda there: needed <= set(there))
        self.assertEqual(needed - set(there), set())
        for where, expression, text in uses():
            known = TARGET_LABELS.union(*(labels for name in metrics_in(expression) for labels, _ in there[name]))
            self.assertLessEqual(labels_in(expression, text), known, where)
        groups = there["sextant_protection_groups"][0][1]
        self.assertEqual(len(there["sextant_member_is_streaming"]), 6 * groups)
        for _, end in there["sextant_certificate_expiry_timestamp_seconds"]:
            self.assertAlmostEqual(end, time.time() + CERTIFICATE_LIFE_S, delta=24 * 3600)
        for (_, free), (_, size) in zip(there["sextant_storage_disk_free_bytes"], there["sextant_storage_disk_bytes"]):
            self.assertTrue(0 < free < size)


class FilesTest(unittest.TestCase):
    def test_panels_have_places_of_their_own(self) -> None:
        taken: dict[tuple[int, int], str] = {}
        for panel in load("deploy/grafana/sextant.json")["panels"]:
            place = panel["gridPos"]
            self.assertLessEqual(place["x"] + place["w"], 24)
            for x in range(place["x"], place["x"] + place["w"]):
                for y in range(place["y"], place["y"] + place["h"]):
                    self.assertEqual(taken.setdefault((x, y), panel["title"]), panel["title"])
        self.assertEqual(len({panel["id"] for panel in PANELS}), len(PANELS))

    def test_each_alert_says_what_to_do(self) -> None:
        for rule in RULES:
            if "alert" in rule:
                self.assertEqual(set(rule["annotations"]), {"summary", "description"}, rule["alert"])
                self.assertIn("for", rule)


@unittest.skipUnless(PROMTOOL, "promtool is missing (Debian's package prometheus)")
class PromtoolTest(unittest.TestCase):
    def promtool(self, *arguments: str) -> None:
        done = subprocess.run([str(PROMTOOL), *arguments], text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              check=False)
        self.assertEqual(done.returncode, 0, done.stdout)

    def check(self, kind: str, content: Any) -> None:
        with tempfile.NamedTemporaryFile("w", suffix=".yml") as file:
            yaml.safe_dump(content, file)
            file.flush()
            self.promtool("check", kind, file.name)

    def test_alerts(self) -> None:
        self.promtool("check", "rules", os.path.join(PROMETHEUS, "alerts.yml"))
        self.promtool("test", "rules", os.path.join(ROOT, "tests/deploy/alerts_test.yml"))

    def test_each_alert_fires_in_a_unit_test(self) -> None:
        with open(os.path.join(ROOT, "tests/deploy/alerts_test.yml"), encoding="utf-8") as file:
            tested = file.read()
        for rule in RULES:
            self.assertIn(rule.get("alert", ""), tested)

    def test_scrape_configurations(self) -> None:
        self.promtool("check", "config", os.path.join(PROMETHEUS, "prometheus.yml"))

    def test_prometheus_finds_every_agent_and_server(self) -> None:
        agents = Agents(self.addCleanup, {"m1": "z1", "m2": "z2", "m3": "z3"})
        agents.set_up_cluster()
        host = agents.host("m1")
        config = load("deploy/prometheus/prometheus.yml") | {"global": {"scrape_interval": "1s"}, "rule_files": []}
        (agents.root / "prometheus.yml").write_text(yaml.safe_dump(config).replace("//edge:", f"//{host}:"))
        agents.launch("prometheus", "prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=samples",
                      f"--web.listen-address={host}:9090")

        def scraped() -> list[dict[str, str]]:
            with urllib.request.urlopen(f"http://{host}:9090/api/v1/targets", timeout=DEADLINE_SECONDS) as answer:
                targets = json.load(answer)["data"]["activeTargets"]
            return [each["labels"] for each in targets] if all(each["health"] == "up" for each in targets) else []
        found = eventually(scraped)
        self.assertEqual(Counter(labels["job"] for labels in found),
                         {"sextant-agent": 3, "sextant-storage": 6, "sextant-edge": 3, "sextant-compute": 3,
                          "sextant._catalog-compute": 3})
        self.assertIn({"job": "sextant-storage", "instance": "m2-b", "machine": "m2", "zone": "z2"}, found)
        self.assertEqual({labels["job"] for labels in found if "zone" in labels}, {"sextant-agent", "sextant-storage"})

    def test_panels(self) -> None:
        rules = [{"record": f"panel:p{i}", "expr": expression.replace("$__rate_interval", "1m")}
                 for i, (_, expression, _) in enumerate(uses())]
        self.check("rules", {"groups": [{"name": "panels", "rules": rules}]})


if __name__ == "__main__":
    unittest.main(verbosity=2)
