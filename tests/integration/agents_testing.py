"""For tests that run agents on loopback addresses of their own."""

import json
import os
import random
import shutil
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path
from typing import Any, Callable

from cluster_testing import ENVIRONMENT, PATIENCE_S, PROGRAMS, poll

THREE = {"m1": "a", "m2": "b", "m3": "c"}
Done = subprocess.CompletedProcess[str]


class AgentsTest(unittest.TestCase):
    """The machine mN listens at NETWORK.N. Commands run in the test's folder, as an operator's would."""

    def setUp(self) -> None:
        self.root = Path(tempfile.mkdtemp(prefix="sextant-agents-"))
        self.addCleanup(shutil.rmtree, self.root)
        self.network = f"127.{random.randint(1, 254)}.{random.randint(0, 255)}"
        self.join = self.hosts("m1", "m2", "m3")
        self.access = ["--token-file", "tls/token"]
        self.programs = PROGRAMS  # of the agents that are started next
        self.agents: dict[str, "subprocess.Popen[bytes]"] = {}
        self.addCleanup(lambda: self.power_off(*self.agents))

    def host(self, name: str) -> str:
        return f"{self.network}.{name[1:]}"

    def hosts(self, *names: str) -> str:
        return ",".join(map(self.host, names))

    def start_command(self, name: str, zone: str, *flags: str) -> list[str]:
        defaults = {"--name": name, "--join": self.join}
        return ["start", "--zone", zone, "--dir", name, "--listen", self.host(name), "--host-id", name, *flags,
                *(word for flag, value in defaults.items() if flag not in flags for word in (flag, value))]

    def start(self, name: str, zone: str, *flags: str) -> None:
        with open(self.root / f"{name}.log", "ab") as log:
            self.agents[name] = subprocess.Popen(
                [str(self.programs / "sextant"), *self.start_command(name, zone, *self.access, *flags)], cwd=self.root,
                env=ENVIRONMENT | {"SEXTANT_JOURNAL_SIZE": "0"}, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def start_three(self, *flags: str) -> None:
        for name, zone in THREE.items():
            self.start(name, zone, *flags)

    def set_up_cluster(self, *flags: str) -> None:
        self.sextant("token", "create")
        self.start_three()
        self.sextant("cluster", "init", "--join", self.join, "--segment-size", "64MiB", *flags)

    def server_pids(self, name: str) -> list[int]:
        """Of the processes whose ready files lie in this machine's folder."""
        pids = []
        for command in Path("/proc").glob("[0-9]*/cmdline"):
            try:
                if f"\0--ready-file\0{self.root / name}/run/".encode() in command.read_bytes():
                    pids.append(int(command.parent.name))
            except OSError:
                continue
        return sorted(pids)

    def kill_agent(self, name: str) -> None:
        self.agents[name].kill()
        self.agents[name].wait()

    def power_off(self, *names: str) -> None:
        for name in names:
            self.kill_agent(name)
        for name in names:
            for pid in self.server_pids(name):
                os.kill(pid, signal.SIGKILL)
        self.until(lambda: [pid for name in names for pid in self.server_pids(name)], [])

    def log(self, name: str) -> str:
        return (self.root / f"{name}.log").read_text()

    def attempt(self, *arguments: str, **variables: str) -> Done:
        return subprocess.run([str(PROGRAMS / "sextant"), *arguments], cwd=self.root, env=ENVIRONMENT | variables,
                              text=True, capture_output=True, check=False, stdin=subprocess.DEVNULL,
                              timeout=3 * PATIENCE_S)

    def sextant(self, *arguments: str, **variables: str) -> str:
        done = self.attempt(*arguments, **variables)
        self.assertEqual(done.returncode, 0, done.stderr + "".join(self.log(name)[-1500:] for name in self.agents))
        return done.stdout

    def refusal(self, *arguments: str) -> str:
        done = self.attempt(*arguments)
        self.assertNotEqual(done.returncode, 0, done.stdout)
        return done.stderr

    def sql(self, text: str, *flags: str, **variables: str) -> str:
        return self.sextant("sql", "--mode", "list", "--patience-ms", "60000", *flags, "-e", text, **variables).strip()

    def machines(self, *flags: str) -> dict[str, Any]:
        done = self.attempt("node", "list", "--output", "json", *flags)
        return {each["name"]: each for each in json.loads(done.stdout or "{}").get("machines", [])}

    def nodes(self, database: str = "", *flags: str) -> dict[str, Any]:
        return {node["name"]: node | {"machine": name} for name, machine in self.machines(*flags).items()
                for node in machine["nodes"] if not database or node.get("database") == database}

    def serving(self, database: str, *flags: str) -> list[str]:
        """A machine for each compute node that serves."""
        return sorted(node["machine"] for node in self.nodes(database, *flags).values() if node["state"] == "serving")

    def until(self, observe: Callable[[], Any], wanted: Any) -> None:
        self.assertEqual(poll(observe, wanted), wanted)

    def until_in(self, wanted: str, observe: Callable[[], str]) -> None:
        self.until(lambda: wanted if wanted in (seen := observe()) else seen, wanted)
