"""Agents on loopback addresses of their own."""

import contextlib
import json
import os
import random
import signal
import subprocess
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from harness.cluster import SMALL, AddCleanup, Sandbox
from harness.programs import BIN, Environment, Result, environment, run
from harness.waiting import Case, wait_until

THREE = {"m1": "a", "m2": "b", "m3": "c"}
# A command may wait until whole machines have restarted.
COMMAND_SECONDS = 600


class Agents:
    """The machine mN listens at NETWORK.N. Commands run in the folder `root`, as an operator's would."""

    def __init__(self, add_cleanup: AddCleanup, zones: Mapping[str, str] = THREE, is_secure: bool = True,
                 env: Environment = None) -> None:
        """`zones` names the first machines and their zones. The agents get the variables `env`."""
        self.root = Sandbox(add_cleanup).folder
        self.network = f"127.{random.randint(1, 254)}.{random.randint(0, 255)}"
        self.zones = zones
        self.is_secure = is_secure
        self.env = env
        self.join = self.hosts(*zones)
        self.access = ["--token-file", "tls/token"] if is_secure else ["--insecure"]
        self.programs = BIN  # of the agents that are started next
        self.agents: dict[str, "subprocess.Popen[bytes]"] = {}
        add_cleanup(self.stop_all)

    def host(self, name: str) -> str:
        return f"{self.network}.{name[1:]}"

    def hosts(self, *names: str) -> str:
        return ",".join(map(self.host, names))

    def start_command(self, name: str, zone: str, *flags: str) -> list[str]:
        defaults = {"--name": name, "--join": self.join}
        return ["start", "--zone", zone, "--dir", name, "--listen", self.host(name), *flags,
                *(word for flag, value in defaults.items() if flag not in flags for word in (flag, value))]

    def launch(self, name: str, *command: object, env: Environment = None) -> None:
        """Starts an agent, or a program that ends with the agents. `log(name)` returns its output."""
        with open(self.root / f"{name}.log", "ab") as log:
            self.agents[name] = subprocess.Popen([str(word) for word in command], cwd=self.root, env=environment(env),
                                                 stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def start(self, name: str, zone: str, *flags: str) -> None:
        self.launch(name, self.programs / "sextant", *self.start_command(name, zone, *self.access, *flags),
                    env=self.env)

    def start_three(self, *flags: str) -> None:
        for name, zone in self.zones.items():
            self.start(name, zone, *flags)

    def set_up_cluster(self, *flags: str) -> None:
        if self.is_secure:
            self.sextant("token", "create")
        self.start_three()
        self.sextant("cluster", "init", "--join", self.join, *SMALL, *([] if self.is_secure else self.access), *flags)

    def stop_all(self) -> None:
        for process in self.agents.values():
            process.terminate()
        for process in self.agents.values():
            process.wait()

    def log(self, name: str) -> str:
        return (self.root / f"{name}.log").read_text()

    def attempt(self, *arguments: str, **variables: str) -> Result:
        return run(BIN / "sextant", *arguments, env=variables, check=False, cwd=self.root, timeout=COMMAND_SECONDS)

    def sextant(self, *arguments: str, **variables: str) -> str:
        done = self.attempt(*arguments, **variables)
        if done.returncode != 0:
            # The command's own words come last, because CI keeps only the end of a long output.
            logs = "".join(self.log(name)[-1500:] for name in self.agents)
            raise AssertionError(
                f"{logs}\nsextant {' '.join(arguments)}: status {done.returncode}\n{done.stdout}{done.stderr}")
        return done.stdout


class AgentsTest(Case, Agents):
    """Each test has its own agents. They count as separate hosts, and their storage nodes have no journal."""

    def setUp(self) -> None:
        Agents.__init__(self, self.addCleanup, env={"SEXTANT_JOURNAL_SIZE": "0"})
        self.addCleanup(lambda: self.power_off(*self.agents))

    def start_command(self, name: str, zone: str, *flags: str) -> list[str]:
        return super().start_command(name, zone, "--host-id", name, *flags)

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

        # A server may be ending by itself, or may appear late because its agent had just started it.
        def kill_servers() -> list[int]:
            pids = [pid for name in names for pid in self.server_pids(name)]
            for pid in pids:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            return pids

        self.until(kill_servers, [])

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

    def node_with_role(self, database: str, role: str) -> Any:
        """Waits for one, because an agent reports no role for a node that has answered it late."""
        return wait_until(lambda: next((node for node in self.nodes(database).values() if node["role"] == role), None),
                          f"a {role} of {database}")

    def serving(self, database: str, *flags: str) -> list[str]:
        """A machine for each compute node that serves."""
        return sorted(node["machine"] for node in self.nodes(database, *flags).values() if node["state"] == "serving")
