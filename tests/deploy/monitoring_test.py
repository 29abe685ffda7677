#!/usr/bin/env python3
"""Checks deploy/grafana and deploy/prometheus against the metrics of a real cluster on loopback.

    monitoring_test.py BIN      the folder of `sextant` and the servers

Every metric and label that a panel or an alert names must be there. With promtool (Debian's package prometheus) it
checks the syntax of all expressions too, and runs the alerts' unit tests, alerts_test.yml.
"""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.request
from collections import Counter
from typing import Any

import yaml

from agents import Agents, eventually

ROOT = os.path.abspath(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../.."))
PROMETHEUS = os.path.join(ROOT, "deploy/prometheus")
PROMTOOL = shutil.which("promtool")
# What Prometheus adds to the samples of a node (prometheus.yml).
TARGET_LABELS = {"job", "instance", "zone"}
PATIENCE_S = 120
CERTIFICATE_LIFE_S = 825 * 24 * 3600  # docs/guides/security.md
bin_folder = os.path.join(ROOT, "build/bin")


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


def samples_at(addresses: list[str]) -> dict[str, list[tuple[set[str], float]]]:
    """The samples of those servers by name: their labels and values."""
    found: dict[str, list[tuple[set[str], float]]] = {}
    for address in addresses:
        with urllib.request.urlopen(f"http://{address}/metrics", timeout=PATIENCE_S) as answer:
            for name, labels, value in re.findall(r"^(\w+)(?:{(.*)})? (\S+)", answer.read().decode(), re.MULTILINE):
                found.setdefault(name, []).append((set(re.findall(r"(\w+)=\"", labels)), float(value)))
    return found


class Cluster:
    """A secure one with an edge and a continuous archive, so that no metric is missing."""

    def __init__(self) -> None:
        self.folder = tempfile.mkdtemp(prefix="sextant-monitoring-")
        self.nodes: list[dict[str, Any]] = []

    def start(self) -> None:
        self.run("cluster", "up", "--secure", "--edge", "--segment-size", "64MiB")
        with open(os.path.join(self.folder, "data/cluster.json"), encoding="utf-8") as file:
            manifest = json.load(file)
        self.nodes = [*manifest["nodes"], manifest["edge"]]
        self.run("sql", "-e", "CREATE TABLE t (v TEXT)")
        os.mkdir(os.path.join(self.folder, "archive"))
        self.run("backup", "start", "--to", os.path.join(self.folder, "archive"))

    def run(self, *arguments: str, folder: str = "data") -> None:
        command = [os.path.join(bin_folder, "sextant"), *arguments, "--dir", os.path.join(self.folder, folder)]
        done = subprocess.run(command, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False,
                              timeout=PATIENCE_S)
        if done.returncode != 0:
            raise RuntimeError(f"sextant {' '.join(arguments)}: {done.stdout}")

    def metrics(self) -> dict[str, list[tuple[set[str], float]]]:
        return samples_at([node["metrics"] for node in self.nodes])

    def end(self) -> None:
        if os.path.exists(os.path.join(self.folder, "data/cluster.json")):
            self.run("cluster", "down")
        shutil.rmtree(self.folder)


def mirror_metrics() -> dict[str, list[tuple[set[str], float]]]:
    """Those that only the mirror of a following region has."""
    world = Cluster()
    try:
        world.run("cluster", "up", "--regions", "eu,us", "--readers", "0", "--segment-size", "64MiB")
        with open(os.path.join(world.folder, "data/us/cluster.json"), encoding="utf-8") as file:
            world.nodes = json.load(file)["nodes"]
        deadline = time.monotonic() + PATIENCE_S
        while "sextant_region_lag_seconds" not in (found := world.metrics()) and time.monotonic() < deadline:
            world.run("sql", "-e", "DROP TABLE IF EXISTS t; CREATE TABLE t (v TEXT)", folder="data/eu")
        return {name: samples for name, samples in found.items() if name.startswith("sextant_region_")}
    finally:
        world.run("cluster", "down")
        world.end()


def agent_metrics() -> dict[str, list[tuple[set[str], float]]]:
    agents = Agents(bin_folder)
    try:
        agents.start(is_secure=False)

        def with_one_controller() -> Any:
            found = samples_at([f"{host}:7001" for host in agents.hosts])
            return len(found.get("sextant_fleet_node_stored_bytes", [])) == 6 and found
        return eventually(with_one_controller)
    finally:
        agents.end()


class MetricsTest(unittest.TestCase):
    def test_every_metric_and_label_that_is_named_exists(self) -> None:
        of_others = mirror_metrics() | agent_metrics()
        cluster = Cluster()
        self.addCleanup(cluster.end)
        cluster.start()
        needed = set().union(*(metrics_in(expression) for _, expression, _ in uses()))
        self.assertGreater(len(needed), 20)
        deadline = time.monotonic() + PATIENCE_S
        there = cluster.metrics() | of_others
        while needed - set(there) and time.monotonic() < deadline:
            cluster.run("sql", "-e", "INSERT INTO t VALUES ('x')")  # readers tell their lag behind new commits alone
            there = cluster.metrics() | of_others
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
        config = load("deploy/prometheus/kubernetes-static.yml")
        del config["rule_files"]
        for job in config["scrape_configs"]:
            del job["kubernetes_sd_configs"]  # Debian builds without them
        self.check("config", config)

    def test_prometheus_finds_every_agent_and_server(self) -> None:
        agents = Agents(bin_folder)
        self.addCleanup(agents.end)
        agents.start()
        host = agents.hosts[0]
        config = load("deploy/prometheus/prometheus.yml") | {"global": {"scrape_interval": "1s"}, "rule_files": []}
        with open(os.path.join(agents.folder, "prometheus.yml"), "w", encoding="utf-8") as file:
            file.write(yaml.safe_dump(config).replace("//edge:", f"//{host}:"))
        agents.launch(["prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=samples",
                       f"--web.listen-address={host}:9090"])

        def scraped() -> list[dict[str, str]]:
            with urllib.request.urlopen(f"http://{host}:9090/api/v1/targets", timeout=PATIENCE_S) as answer:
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
    if len(sys.argv) > 1:
        bin_folder = sys.argv.pop(1)
    unittest.main(verbosity=2)
