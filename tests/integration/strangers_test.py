#!/usr/bin/env python3
"""Without TLS, a server is closed to other hosts, and a local cluster to other accounts. `strangers_test.py BIN`."""

import contextlib
import http.client
import json
import os
import socket
import subprocess
import unittest
from collections.abc import Iterator

import harness
from harness import BIN, DEADLINE_SECONDS, SMALL, ClusterTest, attempt, free_address

NOBODY = 65534
AS_NOBODY = ("setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups")
HAS_SECOND_ACCOUNT = subprocess.run([*AS_NOBODY, "true"], capture_output=True, check=False).returncode == 0
UNSHARE = ("unshare", "--net", "--map-root-user")
HAS_NAMESPACES = subprocess.run([*UNSHARE, "true"], capture_output=True, check=False).returncode == 0
# The preface of HTTP/2 and empty settings, to which a server of gRPC answers with its own.
GRPC_HELLO = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0"
QUERY = json.dumps({"requests": [{"type": "execute", "stmt": {"sql": "SELECT v FROM t"}}]})
REFUSAL = "admits only its own account"


@contextlib.contextmanager
def connected(address: str, account: int) -> Iterator[socket.socket]:
    os.seteuid(account)
    try:
        link = socket.socket()
    finally:
        os.seteuid(0)
    with link:
        host, port = address.split(":")
        link.settimeout(DEADLINE_SECONDS)
        link.connect((host, int(port)))
        yield link


def speaks_grpc(address: str, account: int) -> bool:
    try:
        with connected(address, account) as link:
            link.sendall(GRPC_HELLO)
            return link.recv(1) != b""
    except ConnectionError:
        return False


def request(address: str, path: str, body: str | None = None, token: str = "") -> tuple[int, str]:
    """Of another account."""
    with connected(address, NOBODY) as link:
        connection = http.client.HTTPConnection(address)
        connection.sock = link
        connection.request("POST" if body else "GET", path, body, {"Authorization": f"Bearer {token}"})
        answer = connection.getresponse()
        return answer.status, answer.read().decode()


def mariadb(address: str, *flags: str) -> str:
    """Of another account."""
    host, port = address.split(":")
    done = attempt(*AS_NOBODY, "mariadb", "--no-defaults", "--host", host, "--port", port, "-N", *flags, "main", "-e",
                   "SELECT v FROM t")
    return done.stdout + done.stderr


@unittest.skipUnless(HAS_SECOND_ACCOUNT, "only root can act as a second account")
class OtherAccountTest(ClusterTest):
    def up(self, *flags: str) -> None:
        self.sextant("cluster", "up", *SMALL, *flags)
        self.sextant("sql", "-e", "CREATE TABLE t(v TEXT); INSERT INTO t VALUES ('private')")

    def state(self, folder: str = ".") -> dict:
        return json.loads((self.folder / folder / "cluster.json").read_text())

    def check_closed(self, addresses: list[str]) -> None:
        self.assertTrue(addresses)
        for address in addresses:
            self.assertEqual((speaks_grpc(address, 0), speaks_grpc(address, NOBODY)), (True, False), address)

    def check_needs_login(self, server: dict) -> None:
        self.assertIn(REFUSAL, mariadb(server["mysql"], "--user=any", "--password=thing"))
        for path, body in (("/v2/pipeline", QUERY), ("/psdb.v1alpha1.Database/Execute", '{"query": "SELECT 1"}'),
                           ("/console/status", None)):
            for token in ("", "anything"):
                status, text = request(server["http"], path, body, token)
                self.assertEqual(status, 401, text)
                self.assertIn(REFUSAL, text)
        self.assertFalse(json.loads(request(server["http"], "/console/access")[1])["logged_in"])

    def test_another_account_needs_a_password_until_the_check_is_ended(self) -> None:
        self.up("--edge", "--readers", "0", "--zone-latency", "1ms")
        self.sextant("database", "create", "shop", "--readers", "0")
        nodes, edge = self.state()["nodes"], self.state()["edge"]
        writer, shop = nodes[-1], self.state("databases/shop")["nodes"][0]
        links = list(json.loads((self.folder / "distances.json").read_text())["links"].values())
        self.check_closed([node["listen"] for node in (*nodes, shop)] + links)
        for server in (writer, edge):
            self.check_needs_login(server)
            self.until(lambda: request(server["http"], "/health/writer")[0], 200)
            self.assertEqual(request(server["metrics"], "/metrics")[0], 200)
        self.assertTrue(speaks_grpc(edge["listen"], NOBODY))

        login = self.sextant("user", "add", "ann", "--role", "admin").strip()
        password = login.split(":")[1]
        self.sextant("cluster", "kill", "edge")
        self.sextant("cluster", "up", SEXTANT_LOGIN=login)
        for server in (writer, edge):
            self.until(lambda: mariadb(server["mysql"], "--user=ann", f"--password={password}"), "private\n")
            self.assertIn("private", request(server["http"], "/v2/pipeline", QUERY, password)[1])
        self.check_closed([node["listen"] for node in nodes])

        self.assertIn("cluster down", self.attempt("cluster", "up", "--insecure").stderr)
        for flags in (["--insecure"], []):
            self.sextant("cluster", "down", "--grace-ms", "1")
            self.sextant("cluster", "up", *flags, SEXTANT_LOGIN=login)
            for server in (*nodes, shop):
                self.assertTrue(speaks_grpc(server["listen"], NOBODY), server["name"])

    def test_a_new_region_follows_the_others(self) -> None:
        self.sextant("cluster", "up", *SMALL, "--readers", "0", "--regions", "eu", "--insecure")
        self.sextant("cluster", "up", *SMALL, "--readers", "0", "--regions", "us")
        self.assertTrue(speaks_grpc(self.state("us")["nodes"][0]["listen"], NOBODY))

    def test_regions_and_their_relay_are_closed(self) -> None:
        self.sextant("cluster", "up", *SMALL, "--readers", "0", "--regions", "eu,us", "--latency", "eu-us=1ms")
        links = list(json.loads((self.folder / "distances.json").read_text())["links"].values())
        self.check_closed([node["listen"] for region in ("eu", "us") for node in self.state(region)["nodes"]] + links)

    def test_agents_and_their_servers_are_closed(self) -> None:
        self.up("--machines", "3", "--edge", "--readers", "0")
        machine = json.loads((self.folder / "machines.json").read_text())["machines"][0]
        ready = [json.loads(file.read_text())["listen"] for file in self.folder.glob("m?/run/*.json")
                 if not file.stem.endswith(("-edge", "placement"))]
        self.assertIn(machine["listen"], ready)
        self.check_closed(ready)
        self.check_needs_login(machine)
        host, port = machine["listen"].split(":")
        self.assertTrue(speaks_grpc(f"{host}:{int(port) + 2}", NOBODY), "the name port")


@unittest.skipUnless(HAS_NAMESPACES, "no network namespace can be made")
class OtherHostTest(harness.Case):
    """Each server has a network namespace of its own, in which nobody reaches it."""

    def setUp(self) -> None:
        self.sandbox = harness.Sandbox(self.addCleanup)
        self.folder = self.sandbox.folder
        (self.folder / "run").mkdir()
        self.storage = ("storage", "--node-name=a", "--zone=z", "--data-dir", self.folder / "a")
        self.compute = ("compute", "--role=binlog-source", "--data-dir", self.folder / "c")
        self.edge = ("edge", f"--region=eu={free_address()}")
        self.open_ports = [(*self.storage, "--listen=0.0.0.0:7100"), (*self.compute, "--listen=[::]:7200"),
                           (*self.compute, "--mysql-listen=0.0.0.0:3306"), (*self.edge, "--http-listen=0.0.0.0:8080")]

    def outcome(self, kind: str, *flags: object, **variables: str) -> str:
        """Empty if the server listens; otherwise why it does not."""
        ready, log = self.folder / "run" / "server.json", self.folder / "log"
        for file in (ready, log):
            file.unlink(missing_ok=True)
        command = [*UNSHARE, "sh", "-c", 'PATH=$PATH:/usr/sbin; ip link set lo up && exec "$@"', "sh",
                   BIN / f"sextant-{kind}-node", "--ready-file", ready, "--metrics-listen=0.0.0.0:9000", *flags]
        server = harness.Server(command, log, {**harness.SHIPPED_FAILOVER, **variables})
        try:
            harness.wait_until(lambda: ready.exists() or server.process.poll() is not None, "a start or a refusal")
        finally:
            server.stop()
        if ready.exists() or "listens" in log.read_text():
            return ""
        self.assertEqual(server.process.returncode, 2, log.read_text())
        return log.read_text()

    def test_a_port_for_other_hosts_needs_the_flag_or_its_variable(self) -> None:
        for server in self.open_ports:
            with self.subTest(server):
                self.assertIn("--insecure or SEXTANT_INSECURE", self.outcome(*server))
                self.assertIn("--insecure or SEXTANT_INSECURE", self.outcome(*server, SEXTANT_INSECURE="false"))
                self.assertEqual(self.outcome(*server, "--insecure"), "")
                self.assertEqual(self.outcome(*server, SEXTANT_INSECURE="true"), "")

    def test_a_server_follows_an_agent_that_passes_nothing_on(self) -> None:
        (self.folder / "machine.json").write_text("{}")
        for server in self.open_ports:
            self.assertEqual(self.outcome(*server), "", server)

    def test_tls_health_and_confirmed_plain_text_need_no_flag(self) -> None:
        harness.sextant("certificate", "make", "node", "--host", "localhost", "--folder", self.folder / "tls")
        authority = ("--tls-ca", self.folder / "tls" / "ca.pem")
        tls = (*authority, "--tls-cert", self.folder / "tls" / "node.pem")
        edge = self.open_ports[-1]
        for server in self.open_ports:
            self.assertEqual(self.outcome(*server, *tls), "", server)
        self.assertEqual(self.outcome(*edge, *tls, "--frontend-plaintext=http"), "")
        self.assertEqual(self.outcome(*self.edge, "--listen=0.0.0.0:7300", "--http-listen=127.0.0.1:8080"), "")
        self.assertIn("--frontend-plaintext", self.outcome(*edge, *authority, SEXTANT_LOGIN="ann:secret"))
        own = ("--frontend-tls-cert", tls[-1])
        self.assertIn("--require-login", self.outcome(*edge, *own))
        self.assertEqual(self.outcome(*edge, *own, "--require-login"), "")


if __name__ == "__main__":
    harness.main()
