"""For tests that run agents with TLS on hosts of their own (hosts.py)."""

import json
import os
import shutil
import subprocess
import tempfile
import time
import unittest
from pathlib import Path
from typing import Any, Callable

import hosts
import support

PATIENCE_S = 180
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("SEXTANT_")}


@unittest.skipUnless(hosts.is_inside(), "no network namespace can be made")
class AgentsOnHosts(unittest.TestCase):
    """The machine mN has the address 10.0.1.N, and the zones a, b and c take turns."""

    def setUp(self) -> None:
        self.root = Path(tempfile.mkdtemp(prefix="sextant-hosts-"))
        self.addCleanup(shutil.rmtree, self.root)
        self.network = hosts.Network(self.root)
        self.addCleanup(self.network.close)
        for name in ("compute.yaml", "storage.yaml"):
            (self.root / name).write_text("log-level: info\n")
        self.join = "m1,m2,m3"
        self.began = time.monotonic()

    def say(self, text: str) -> None:
        print(f"{time.monotonic() - self.began:5.1f} s: {text}", flush=True)

    def spawn(self, *arguments: str) -> "subprocess.Popen[str]":
        return subprocess.Popen([str(support.BIN.resolve() / "sextant"), *arguments], cwd=self.root, env=ENVIRONMENT,
                                text=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE)

    def finish(self, command: "subprocess.Popen[str]") -> str:
        output, errors = command.communicate(timeout=3 * PATIENCE_S)
        self.assertEqual(command.returncode, 0, f"{command.args!r}: {output}{errors}")
        return output

    def sextant(self, *arguments: str) -> str:
        return self.finish(self.spawn(*arguments))

    def observe(self, *arguments: str) -> str:
        return self.spawn(*arguments).communicate(timeout=PATIENCE_S)[0]

    def sql(self, text: str, database: str = "main") -> str:
        return self.sextant("sql", "--mode", "list", "--database", database, "-e", text)

    def until(self, observe: Callable[[], Any], wanted: Any) -> None:
        deadline = time.monotonic() + PATIENCE_S
        while (seen := observe()) != wanted and time.monotonic() < deadline:
            time.sleep(0.5)
        self.assertEqual(seen, wanted,
                         "" if seen == wanted else self.observe("node", "list") + self.observe("fleet", "status"))

    def start(self, name: str, *flags: str, subnet: int = 1, has_token: bool = True) -> None:
        if name not in self.network.holders:
            self.network.boot(name, f"10.0.{subnet}.{name[1:]}")
        started = subprocess.run(
            self.network.on(name, str(support.BIN.resolve() / "sextant"), "start", "--background", "--join", self.join,
                            "--zone", "abc"[(int(name[1:]) - 1) % 3], "--dir", str(self.root / name),
                            "--compute-config", str(self.root / "compute.yaml"),
                            "--storage-config", str(self.root / "storage.yaml"),
                            *(["--token-file", "-"] if has_token else []), *flags),
            input=(self.root / "tls" / "token").read_text(), env=ENVIRONMENT, text=True, capture_output=True,
            check=False, timeout=PATIENCE_S)
        self.assertEqual(started.returncode, 0, started.stderr)

    def nodes(self, database: str = "") -> list[Any]:
        machines = json.loads(self.observe("node", "list", "--output", "json") or "{}").get("machines", [])
        return [node | {"machine": machine["name"], "zone": machine["zone"]} for machine in machines
                for node in machine["nodes"] if database in ("", node.get("database")) and node["state"] == "serving"]

    def machine_of_writer(self, database: str) -> str:
        self.until(lambda: [node["role"] for node in self.nodes(database)].count("writer"), 1)
        return str(next(node["machine"] for node in self.nodes(database) if node["role"] == "writer"))
