#!/usr/bin/env python3
"""A running cluster of the previous release adopts agents, under load. `adoption_test.py PROGRAMS`."""

import subprocess
import threading
import unittest
from pathlib import Path

from harness import ENVIRONMENT, releases
from harness.agents import THREE, AgentsTest

STORAGE = {f"az{number}-{letter}": (f"m{number}", port) for number in (1, 2, 3)
           for letter, port in (("a", 7100), ("b", 7110))}
# Its machine, its port, and its database.
COMPUTE = {"writer": ("m1", 7200, "main"), "reader-1": ("m2", 7200, "main"), "shop": ("m3", 7204, "shop")}
SHOP_VOLUME = "5e87a9db00000007"


class AdoptionTest(AgentsTest):
    def setUp(self) -> None:
        super().setUp()
        self.released = releases.unpack(self.root / "old")

    def address(self, node: str) -> str:
        machine, port = (STORAGE | COMPUTE)[node][:2]
        return f"{self.host(machine)}:{port}"

    def write_config(self, node: str, machine: str, *lines: str) -> Path:
        self.sextant("certificate", "make", node, "--host", self.host(machine))
        path = self.root / f"etc-{machine}" / f"{node}.yaml"
        path.parent.mkdir(exist_ok=True)
        path.write_text("\n".join([f"node-name: {node}", f"listen: {self.address(node)}", *lines,
                                   f"tls-cert: {self.root}/tls/{node}.pem", f"tls-ca: {self.root}/tls/ca.pem", ""]))
        return path

    def start_service(self, kind: str, machine: str, config: Path) -> None:
        with open(config.with_suffix(".log"), "ab") as log:
            service = subprocess.Popen([str(self.released / f"sextant-{kind}-node"), "--config", config],
                                       env=ENVIRONMENT, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.services[machine].append(service)
        self.addCleanup(service.wait)
        self.addCleanup(service.kill)

    def start_released_cluster(self) -> None:
        self.services: dict[str, list["subprocess.Popen[bytes]"]] = {name: [] for name in THREE}
        self.sextant("certificate", "make", "operator")
        peers = [f"  - {node}={self.address(node)}" for node in STORAGE]
        for node, (machine, _) in STORAGE.items():
            self.start_service("storage", machine, self.write_config(
                node, machine, f"zone: {THREE[machine]}", f"data-dir: {self.root}/{node}", "peer:", *peers))
        members = [f"  - {node}@{THREE[machine]}={self.address(node)}" for node, (machine, _) in STORAGE.items()]
        for node, (machine, _, database) in COMPUTE.items():
            own = [f"  - {other}={self.address(other)}" for other in COMPUTE if COMPUTE[other][2] == database]
            lines = ["role: reader"] if node == "reader-1" else ["create-volume: true", "segment-size: 64MiB"]
            if database != "main":
                lines += [f"database: {database}", f"volume: {SHOP_VOLUME}"]
            self.start_service("compute", machine, self.write_config(
                node, machine, *lines, "storage-node:", *members, "compute-node:", *own))

    def at(self, *nodes: str) -> list[str]:
        return ["--endpoints", ",".join(map(self.address, nodes)), "--tls-ca", "tls/ca.pem",
                "--tls-cert", "tls/operator.pem"]

    def write_until(self, stop: threading.Event, outcomes: list[int]) -> None:
        while not stop.wait(0.2):
            outcomes.append(self.attempt("sql", *self.at("writer", "reader-1"), "--patience-ms", "60000", "-e",
                                         f"INSERT INTO t VALUES({len(outcomes)})").returncode)

    def replace_services(self, machine: str) -> None:
        for service in reversed(self.services[machine]):
            service.terminate()
            service.wait()
        self.start(machine, THREE[machine], "--adopt", f"etc-{machine}")
        for node, place in (STORAGE | COMPUTE).items():
            if place[0] == machine:
                self.until(lambda: self.attempt("ping", self.address(node), *self.at(node)[2:]).returncode, 0)
        self.until_in("6 of 6 segments",
                      lambda: self.attempt("cluster", "status", *self.at("writer", "reader-1")).stdout)

    def test_names_ports_and_every_database_stay(self) -> None:
        self.start_released_cluster()
        for node in ("writer", "shop"):
            create = ("sql", *self.at(node), "-e", "CREATE TABLE IF NOT EXISTS t(x)")
            self.until(lambda: self.attempt(*create).returncode, 0)
        self.sql("INSERT INTO t VALUES('shop')", *self.at("shop"))
        self.sextant("token", "create")
        stop, outcomes = threading.Event(), list[int]()
        load = threading.Thread(target=self.write_until, args=(stop, outcomes))
        load.start()
        try:
            self.replace_services("m3")
            self.replace_services("m2")
            self.assertIn("without an agent", self.refusal("cluster", "adopt", "--join", self.join))
            self.sextant("promote", "reader-1", *self.at("writer", "reader-1"))
            self.replace_services("m1")
            self.assertIn("cluster adopt", self.refusal("cluster", "init", "--join", self.join))
            self.sextant("cluster", "adopt", "--join", self.join)
        finally:
            stop.set()
            load.join()
        # A commit that a promotion interrupts has an unknown outcome (4). None is refused.
        self.assertLessEqual(set(outcomes), {0, 4})
        acknowledged = {str(number) for number, outcome in enumerate(outcomes) if outcome == 0}
        self.assertGreater(len(acknowledged), 5)
        self.assertLessEqual(acknowledged, set(self.sql("SELECT x FROM t").split()))
        self.assertEqual(self.sql("SELECT x FROM t", "--database", "shop"), "shop")
        nodes = self.nodes()
        for node in STORAGE | COMPUTE:
            self.assertEqual((nodes[node]["listen"], nodes[node]["needs_restart"]), (self.address(node), False))

        self.sextant("database", "scale", "main", "--readers", "2")
        self.sextant("promote", "main-1")
        self.sql("INSERT INTO t VALUES('new')", *self.at("writer"))
        lists = self.sextant("cluster", "adopt", "--undo")
        self.assertIn(f"  - az2-b@b={self.address('az2-b')}\n", lists)
        self.assertIn(f'volume: "{SHOP_VOLUME}"', lists)


if __name__ == "__main__":
    unittest.main()
