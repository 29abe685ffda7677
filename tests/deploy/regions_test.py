#!/usr/bin/env python3
"""Runs the commands of deploy/docker-compose.regions.yml as processes, and uses them as its manual says.

    regions_test.py BIN      the folder of the programs

Where containers share a network, processes share a loopback address; each container port has one of its own there.
"""

import json
import os
import random
import re
import shutil
import subprocess
import sys
import unittest
import urllib.request
from typing import Any, Callable

import yaml

from harness import BIN, ROOT, Result, Sandbox, environment, run, wait_until

TIMEOUT_SECONDS = 180

Service = dict[str, Any]


def await_true(what: str, holds: Callable[[], Any]) -> Any:
    """What `holds` gave when that was true; a question that failed, as to a busy node, is asked again."""
    return wait_until(holds, f"'{what}'", TIMEOUT_SECONDS, ignoring=(AssertionError,))


class Containers:
    """What Compose does with the file, as far as it is used there."""

    def __init__(self, folder: str) -> None:
        with open(os.path.join(ROOT, "deploy/docker-compose.regions.yml"), encoding="utf-8") as file:
            self.services: dict[str, Service] = yaml.safe_load(file)["services"]
        self.folder = folder
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        net = f"127.{random.randint(1, 254)}.{random.randint(0, 255)}."
        owners = sorted({self.network(name) for name in self.services})
        self.hosts = {name: net + str(i + 1) for i, name in enumerate(owners)}
        self.first_port = random.randint(8000, 20000)  # added to each: what others listen on is lower

    def network(self, name: str) -> str:
        mode: str = self.services[name].get("network_mode", "service:" + name)
        return mode.removeprefix("service:")

    def here(self, text: str, name: str) -> str:
        """`text` of a service, with this machine's addresses."""
        def address(found: re.Match[str]) -> str:
            host = self.hosts.get(found[1], self.hosts[self.network(name)])
            return f"{host}:{int(found[2]) + self.first_port}"
        text = re.sub(r"\$\{\w+:-([^}]*)\}", r"\1", text)
        return re.sub(r"(?<![\w.-])(0\.0\.0\.0|127\.0\.0\.1|" + "|".join(self.hosts) + r"):(\d+)\b", address, text)

    def run(self, name: str, command: str) -> Result:
        """As `docker compose exec`."""
        words = self.here(command, name).split()
        return run(self.program(words[0]), *words[1:], env=self.environment(name), check=False, timeout=TIMEOUT_SECONDS)

    def program(self, name: str) -> str:
        return str(BIN / name) if name.startswith("sextant") else str(shutil.which(name))

    def environment(self, name: str) -> dict[str, str]:
        variables = self.services[name].get("environment", {})
        return environment({key: self.here(value, name) for key, value in variables.items()})

    def start(self, name: str) -> None:
        if name in self.processes:
            return
        needed = self.services[name].get("depends_on", [])
        for other in needed:
            self.start(other)
            if isinstance(needed, dict) and needed[other]["condition"] == "service_healthy":
                test = " ".join(self.services[other]["healthcheck"]["test"][1:])
                await_true(f"{other} is healthy", lambda: self.run(other, test).returncode == 0)
        if self.services[name]["restart"] == "on-failure":
            once = " ".join(self.services[name]["command"])
            return await_true(f"{name} succeeds", lambda: self.run(name, once).returncode == 0)
        folder = os.path.join(self.folder, name)
        os.makedirs(folder, exist_ok=True)
        words = [self.here(word, name).replace("=/data", "=" + folder) for word in self.services[name]["command"]]
        if words[0] == "etcd":  # an image has these ports for itself
            peer = self.here("http://127.0.0.1:2380", name)
            words += [f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}",
                      f"--initial-cluster=default={peer}"]
        with open(os.path.join(self.folder, name + ".log"), "ab") as log:
            # pylint: disable-next=consider-using-with
            self.processes[name] = subprocess.Popen([self.program(words[0]), *words[1:]], stdin=subprocess.DEVNULL,
                                                    stdout=log, stderr=log, env=self.environment(name))

    def stop(self, name: str) -> None:
        process = self.processes.pop(name)
        process.kill()
        process.wait()

    def log(self, name: str) -> str:
        with open(os.path.join(self.folder, name + ".log"), encoding="utf-8") as file:
            return file.read()


class RegionsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.containers = Containers(str(Sandbox(self.addCleanup).folder))
        self.addCleanup(self.end)
        for name in self.containers.services:
            self.containers.start(name)

    def end(self) -> None:
        for name in list(self.containers.processes):
            self.containers.stop(name)

    def exec(self, name: str, command: str) -> str:
        ran = self.containers.run(name, command)
        self.assertEqual(ran.returncode, 0, f"{command}: {ran.stderr}")
        return ran.stdout

    def json(self, name: str, command: str) -> Any:
        return json.loads(self.exec(name, command + " --output json"))

    def regions(self) -> dict[str, Any]:
        shown = self.json("eu-sql", "sextant region list --endpoints 127.0.0.1:7200")
        return {region["region"]: region for region in shown["regions"]}

    def http(self, name: str, path: str, body: Any = None, token: str = "") -> Any:
        """What a published port answers; None: an error."""
        request = urllib.request.Request("http://" + self.containers.here("127.0.0.1" + path, name))
        if body is not None:
            request.data = json.dumps(body).encode()
            request.add_header("Content-Type", "application/json")
        if token:
            request.add_header("Authorization", "Bearer " + token)
        try:
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            with opener.open(request, timeout=TIMEOUT_SECONDS) as answer:
                return json.load(answer)
        except OSError:
            return None

    def ask_edge(self, sql: str, token: str = "") -> Any:
        """The rows; None: an error."""
        requests = [{"type": "execute", "stmt": {"sql": sql}}, {"type": "close"}]
        answer = self.http("edge", ":8000/v2/pipeline", {"requests": requests}, token)
        if answer is None or answer["results"][0]["type"] != "ok":
            return None
        return [[cell["value"] for cell in row] for row in answer["results"][0]["response"]["result"]["rows"]]

    def test_it_works_as_its_manual_says(self) -> None:
        await_true("eu writes, and the others follow it", lambda: [
            region["does"] for region in self.regions().values()] == ["follows eu", "writes", "follows eu"])
        await_true("everybody has a route", lambda: self.ask_edge("SELECT 1") == [["1"]])
        self.assertEqual(self.ask_edge("CREATE TABLE t(x)"), [])
        self.assertEqual(self.ask_edge("INSERT INTO t VALUES(7)"), [])
        self.assertEqual(self.ask_edge("SELECT x FROM t"), [["7"]])

        def console() -> Any:
            return self.http("us-sql", ":8080/console/status?since=0")

        def measured() -> Any:
            shown = console()
            return shown if shown and None not in shown["distances"].values() else None
        seen = await_true("us has measured the others", measured)
        self.assertGreaterEqual(min(seen["distances"].values()), 80)
        self.assertEqual(seen["distances"].keys(), {"ap", "eu"})
        # A poll of another region may time out, and then shows no writer.
        await_true("us sees that only eu writes", lambda: (shown := console()) and [
            region["writes"] for region in shown["regions"]] == [False, True, False])

        def route() -> list[Any]:
            shown: list[Any] = self.json("edge", "sextant route list --edge 127.0.0.1:7301")["routes"]["*"]["regions"]
            return shown

        def from_us() -> Any:
            regions = route()
            return regions if regions[0]["region"] == "us" else None
        others = await_true("the edge is nearest to us", from_us)[1:]
        self.assertGreaterEqual(min(region["latency_ms"] for region in others), 80)
        self.assertIn("us (", self.exec("edge", "sextant route list --edge 127.0.0.1:7301"))

        self.exec("eu-sql", "sextant region promote us --endpoints 127.0.0.1:7200")
        await_true("writes go to us", lambda: self.ask_edge("INSERT INTO t VALUES(8)") == [])
        self.assertEqual(self.ask_edge("SELECT max(x) FROM t"), [["8"]])
        self.add_a_user()
        ended = [name for name, process in self.containers.processes.items() if process.poll() is not None]
        self.assertEqual(ended, [], "".join(self.containers.log(name) for name in ended))

    def add_a_user(self) -> None:
        """At first etcd is gone."""
        self.containers.stop("etcd")
        add = "sextant user add ann us --global --role admin --endpoints 127.0.0.1:7200 --etcd etcd:2379"
        half = self.containers.run("us-sql", add)
        self.assertNotEqual(half.returncode, 0)
        self.assertIn("the route of ann was not written", half.stderr)
        login = half.stdout.strip()
        self.containers.start("etcd")
        for name in ("us-sql", "edge"):  # from the first user on everybody has to log in
            self.containers.services[name].setdefault("environment", {})["SEXTANT_LOGIN"] = login
        await_true("the other half is made", lambda: self.containers.run("us-sql", add).returncode == 0)
        self.containers.stop("edge")
        self.containers.start("edge")
        token = login.removeprefix("ann:")
        await_true("ann is let in", lambda: self.ask_edge("SELECT max(x) FROM t", token) == [["8"]])
        self.assertIsNone(self.ask_edge("SELECT 1"), "nobody else is")


if __name__ == "__main__":
    if shutil.which("etcd") is None:
        print("regions: skipped, etcd-server is not installed")
        sys.exit(0)
    unittest.main()
