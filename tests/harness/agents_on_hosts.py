"""For tests that run agents with TLS on hosts of their own (hosts.py)."""

import json
import subprocess
import time
import unittest
from typing import Any, Callable

from harness import hosts
from harness.cluster import Sandbox
from harness.programs import BIN, ENVIRONMENT, run
from harness.waiting import poll

TIMEOUT_SECONDS = 180


@unittest.skipUnless(hosts.is_inside(), "no network namespace can be made")
class AgentsOnHosts(unittest.TestCase):
    """The machine mN has the address 10.0.1.N, and the zones a, b and c take turns."""

    def setUp(self) -> None:
        self.root = Sandbox(self.addCleanup).folder
        self.network = hosts.Network(self.root)
        self.addCleanup(self.network.close)
        for name in ("compute.yaml", "storage.yaml"):
            (self.root / name).write_text("log-level: info\n")
        self.join = "m1,m2,m3"
        self.began = time.monotonic()

    def say(self, text: str) -> None:
        print(f"{time.monotonic() - self.began:5.1f} s: {text}", flush=True)

    def spawn(self, *arguments: str) -> "subprocess.Popen[str]":
        return subprocess.Popen([str(BIN / "sextant"), *arguments], cwd=self.root, env=ENVIRONMENT,
                                text=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE)

    def finish(self, command: "subprocess.Popen[str]") -> str:
        output, errors = command.communicate(timeout=3 * TIMEOUT_SECONDS)
        self.assertEqual(command.returncode, 0, f"{command.args!r}: {output}{errors}")
        return output

    def sextant(self, *arguments: str) -> str:
        return self.finish(self.spawn(*arguments))

    def observe(self, *arguments: str) -> str:
        return self.spawn(*arguments).communicate(timeout=TIMEOUT_SECONDS)[0]

    def sql(self, text: str, database: str = "main") -> str:
        return self.sextant("sql", "--mode", "list", "--connect-timeout-ms", "60000",
                            "--database", database, "-e", text)

    def until(self, observe: Callable[[], Any], wanted: Any, seconds: float = TIMEOUT_SECONDS) -> None:
        seen = poll(observe, lambda seen: bool(seen == wanted), seconds, pause=0.5)
        self.assertEqual(seen, wanted,
                         "" if seen == wanted else self.observe("node", "list") + self.observe("fleet", "status"))

    def start(self, name: str, *flags: str, subnet: int = 1, has_token: bool = True) -> None:
        if name not in self.network.holders:
            self.network.boot(name, f"10.0.{subnet}.{name[1:]}")
        run(*self.network.on(name, str(BIN / "sextant"), "start", "--background", "--join", self.join,
                             "--zone", "abc"[(int(name[1:]) - 1) % 3], "--dir", str(self.root / name),
                             "--compute-config", str(self.root / "compute.yaml"),
                             "--storage-config", str(self.root / "storage.yaml"),
                             *(["--token-file", "-"] if has_token else []), *flags),
            stdin=(self.root / "tls" / "token").read_text(), timeout=TIMEOUT_SECONDS)

    def listed_nodes(self) -> list[Any]:
        machines = json.loads(self.observe("node", "list", "--output", "json") or "{}").get("machines", [])
        return [node | {"machine": machine["name"], "zone": machine["zone"]} for machine in machines
                for node in machine["nodes"]]

    def nodes(self, database: str = "") -> list[Any]:
        """Those that serve. A node that has answered its agent late is missing until the next report."""
        return [node for node in self.listed_nodes()
                if database in ("", node.get("database")) and node["state"] == "serving"]

    def all_nodes(self, dropped: str = "") -> list[Any]:
        """Waits for a list in which every node serves, and none belongs to the database `dropped`."""
        def is_settled(nodes: list[Any]) -> bool:
            return bool(nodes) and all(node["state"] == "serving" and node.get("database") != dropped for node in nodes)

        nodes = poll(self.listed_nodes, is_settled, TIMEOUT_SECONDS, pause=0.5)
        self.assertTrue(is_settled(nodes), nodes)
        return list(nodes)

    def only_node(self, database: str, role: str) -> Any:
        nodes = poll(lambda: [node for node in self.nodes(database) if node["role"] == role],
                     lambda seen: len(seen) == 1, TIMEOUT_SECONDS, pause=0.5)
        self.assertEqual(len(nodes), 1, f"{database} should have one {role}: {nodes}")
        return nodes[0]

    def machine_of_writer(self, database: str) -> str:
        return str(self.only_node(database, "writer")["machine"])
