#!/usr/bin/env python3
"""Compute nodes behind HAProxy, which passes each connection to the next one, as a Kubernetes Service does."""

import json
import os
import pathlib
import signal
from typing import Any

import harness
from harness import outside

NODES = ("writer", "reader-1", "reader-2")


def command_line(pid: int) -> list[str]:
    """With absolute paths."""
    process = pathlib.Path(f"/proc/{pid}")
    words = (process / "cmdline").read_text().rstrip("\0").split("\0")
    return [str((process / "cwd" / word).resolve()) if word.startswith("./") else word for word in words]


class HaproxyTest(harness.Case):
    def start(self, *options: str) -> None:
        haproxy = outside.debian("haproxy")
        self.sandbox = harness.Sandbox(self.addCleanup)
        self.cluster = self.sandbox.cluster(*options)
        own = [self.cluster.node(name)["listen"] for name in NODES]
        self.host = own[0].rsplit(":", 1)[0]  # which the nodes' certificates name
        self.address = f"{self.host}:{harness.free_port(self.host)}"
        self.access: list[object] = []
        config = self.sandbox.folder / "haproxy.cfg"
        config.write_text("\n".join([
            "global", "  maxconn 400",
            "listen sextant", "  mode tcp", f"  bind {self.address}", "  balance roundrobin", "  retries 0",
            "  timeout connect 10s", "  timeout client 1h", "  timeout server 1h",
            *(f"  server {name} {address}" for name, address in zip(NODES, own)), ""]))
        self.sandbox.server(haproxy, "-db", "-f", config, address=self.address)

    def sextant(self, *words: object, check: bool = True) -> harness.Result:
        return harness.sextant(*words, "--endpoints", self.address, *self.access, check=check)

    def sql(self, text: str, *options: str) -> str:
        return self.sextant("sql", "--patience-ms", 60000, "-e", text, *options).stdout.strip()

    def report(self, *words: str) -> Any:
        """Empty if the command fails, as it may when a node takes over a second to answer."""
        done = self.sextant(*words, "--output", "json", check=False)
        return json.loads(done.stdout) if done.returncode == 0 else {}

    def nodes_in_status(self) -> list[str]:
        status = self.report("cluster", "status")
        return sorted(str(node["name"]) for node in (status["writer"], *status["readers"])) if status else []

    def run_transactions(self) -> None:
        self.sql("CREATE TABLE IF NOT EXISTS t(a)")
        before = int(self.sql("SELECT count(*) FROM t"))
        for _ in range(6):
            self.sql("BEGIN; INSERT INTO t VALUES(1); COMMIT")
        self.assertEqual(int(self.sql("SELECT count(*) FROM t")), before + 6)

    def writes(self, name: str) -> bool:
        """Asks the node at its own address."""
        address = self.cluster.node(name)["listen"]
        return harness.sextant("sql", "--endpoints", address, *self.access, "--node", name, "--patience-ms", 1000,
                               "-e", "INSERT INTO t VALUES(0)", check=False).returncode == 0

    def promote(self, name: str) -> None:
        self.assertIn(f"{name} is the writer", self.sextant("promote", name).stdout)
        harness.wait_until(lambda: self.writes(name), f"a commit at {name}")

    def hide_own_addresses(self) -> dict[str, harness.Server]:
        """Restarts the compute nodes so that they, and thus their clients, know only the balancer's address."""
        commands = {name: command_line(self.cluster.node(name)["pid"]) for name in NODES}
        for name in NODES:
            os.kill(self.cluster.node(name)["pid"], signal.SIGKILL)
        servers = {}
        for name, command in commands.items():
            for other in NODES:
                own = f"{other}={self.cluster.node(other)['listen']}"
                command[command.index(own)] = f"{other}={self.address}"
            listen = self.cluster.node(name)["listen"]
            harness.wait_until(lambda: not harness.is_open(listen), f"the end of {name}")
            servers[name] = self.sandbox.server(*command, address=listen)
        return servers

    def test_transactions_and_commands_reach_the_right_node(self) -> None:
        self.start()
        self.run_transactions()
        for name in ("reader-2", "reader-1", "writer"):
            self.promote(name)
        self.until(self.nodes_in_status, sorted(NODES))
        self.until(lambda: self.report("session", "list").get("unknown"), [])
        self.assertIn("no compute node called", self.sextant("promote", "reader-3", check=False).stderr)

    def test_the_balancer_alone_is_enough_with_tls_and_across_a_failover(self) -> None:
        self.start("--secure")
        tls = self.cluster.folder / "tls"
        self.access = ["--tls-ca", tls / "ca.pem", "--tls-cert", tls / "operator.pem"]
        servers = self.hide_own_addresses()
        self.run_transactions()
        self.promote("reader-2")
        login = self.sandbox.folder / "login"
        login.write_text(self.sextant("user", "add", "ann", "--role", "admin").stdout)
        http = f"{self.host}:{harness.free_port(self.host)}"
        self.sandbox.server(harness.BIN / "sextant-edge-node", "--region", f"eu={self.address}", "--http-listen", http,
                            "--tls-ca", tls / "ca.pem", "--tls-cert", tls / "writer.pem", address=http)

        def insert_through_the_edge() -> bool:
            request = {"requests": [{"type": "execute", "stmt": {"sql": sql}}
                                    for sql in ("BEGIN", "INSERT INTO t VALUES(2)", "COMMIT")]}
            answer = harness.run(outside.debian("curl"), "-s", "--cacert", tls / "ca.pem", "-d", json.dumps(request),
                                 "-u", login.read_text().strip(), f"https://{http}/v2/pipeline").stdout
            return [result["type"] for result in json.loads(answer).get("results", [])] == ["ok"] * 3

        harness.wait_until(insert_through_the_edge, "a transaction through the edge")
        servers["reader-2"].process.kill()
        self.access = ["--tls-ca", tls / "ca.pem", "--login-file", login]
        self.run_transactions()
        harness.wait_until(insert_through_the_edge, "a transaction through the edge after the failover")
        self.sql("INSERT INTO t VALUES('last')")
        for name in ("writer", "reader-1"):
            harness.wait_until(lambda: self.sql("SELECT a FROM t WHERE a = 'last'", "--node", name) == "last",
                               f"the last commit at {name}")


if __name__ == "__main__":
    harness.main()
