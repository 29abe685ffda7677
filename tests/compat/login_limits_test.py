#!/usr/bin/python3
"""Logins that expire and logins with a target, at every entrance; and many transactions through one edge."""

import base64
import contextlib
import json
import resource
import ssl
import unittest
import urllib.error
import urllib.request
from typing import Any

import pymysql

import binlog_client
import harness
from binlog_client import rows

ACCESS_DENIED = 1045


def edge_of(cluster: harness.Cluster) -> dict[str, Any]:
    return dict(json.loads((cluster.folder / "cluster.json").read_text())["edge"])


class SecureClusterTest(unittest.TestCase):
    cluster: harness.Cluster
    ca: str

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = harness.Sandbox(cls.addClassCleanup).cluster("--secure", "--edge", "--readers", 1,
                                                                   "--read-only-readers", 1,
                                                                   env=harness.NO_FAILOVER)
        cls.ca = str(next(cls.cluster.folder.rglob("ca.pem")))
        cls.cluster.sql("CREATE TABLE t(id INTEGER PRIMARY KEY); INSERT INTO t VALUES(1)")

    def add(self, name: str, *options: str, verb: str = "add") -> dict[str, Any]:
        login = self.cluster.sextant("user", verb, name, *options).stdout.strip()
        return {"user": name, "password": login.split(":")[1], "ssl_ca": self.ca}

    def connect(self, address: str, login: dict[str, Any]) -> Any:
        """Waits until the node knows the user."""
        connections = []

        def is_let_in() -> bool:
            with contextlib.suppress(pymysql.OperationalError):
                connections.append(binlog_client.connect(address, **login))
            return bool(connections)

        harness.wait_until(is_let_in, "a login")
        self.addCleanup(connections[0].close)
        return connections[0]

    def shell(self, login: dict[str, Any], sql: str) -> harness.Result:
        env = {"SEXTANT_LOGIN": f"{login['user']}:{login['password']}", "SEXTANT_TLS_CA": self.ca}
        return harness.sextant("sql", "--endpoints", self.cluster.node("writer")["listen"], "-e", sql, env=env,
                               check=False)

    def nodes_of(self, connection: Any, login: dict[str, Any]) -> list[str]:
        """The nodes on which the connection's transaction runs."""
        rows(connection, "BEGIN")
        rows(connection, "SELECT * FROM t")
        listed = json.loads(self.cluster.sextant("session", "list", "--output", "json").stdout)["sessions"]
        rows(connection, "COMMIT")
        return [each["node"] for each in listed
                if each["user"] == login["user"] and each["state"] == "idle in transaction"]

    def http_status(self, address: str, login: dict[str, Any]) -> int:
        basic = base64.b64encode(f"{login['user']}:{login['password']}".encode()).decode()
        body = json.dumps({"requests": [{"type": "execute", "stmt": {"sql": "SELECT 1"}}, {"type": "close"}]})
        request = urllib.request.Request(f"https://{address}/v2/pipeline", body.encode(),
                                         {"Authorization": f"Basic {basic}", "Content-Type": "application/json"})
        try:
            with urllib.request.urlopen(request, context=ssl.create_default_context(cafile=self.ca)) as response:
                return int(response.status)
        except urllib.error.HTTPError as error:
            return error.code

    def test_an_expired_login_is_refused_everywhere_and_its_sessions_end(self) -> None:
        login = self.add("brief", "--role", "writer", "--expires", "20s")
        self.assertRegex(self.cluster.sextant("user", "list").stdout, r"brief +writer +expires 20\d\d-")
        doors = [self.cluster.node("writer"), self.cluster.node("reader-1"), edge_of(self.cluster)]
        connections = [self.connect(door["mysql"], login) for door in doors]
        address = doors[1]["mysql"]
        stream = binlog_client.events(address, binlog_client.newest(address, **login), follows=True, **login)
        rows(connections[2], "BEGIN")
        rows(connections[2], "INSERT INTO t VALUES(2)")
        with self.assertRaises(pymysql.OperationalError):
            list(stream)
        harness.wait_until(lambda: "brief" not in self.cluster.sextant("session", "list").stdout, "the sessions' end")
        for door, connection in zip(doors, connections):
            with self.assertRaises(pymysql.OperationalError):
                rows(connection, "COMMIT")
            with self.assertRaises(pymysql.OperationalError) as refusal:
                binlog_client.connect(door["mysql"], **login)
            self.assertEqual(refusal.exception.args[0], ACCESS_DENIED)
            self.assertEqual(self.http_status(door["http"], login), 401)
        self.assertIn("expired at", self.shell(login, "SELECT 1").stderr)
        self.assertEqual(self.cluster.sql("SELECT count(*) FROM t WHERE id = 2"), "0")
        self.assertRegex(self.cluster.sextant("user", "list").stdout, r"brief +writer +expired ")
        self.assertIn("--expires", self.cluster.sextant("user", "renew", "brief", check=False).stderr)
        renewed = self.add("brief", "--expires", "30d", verb="renew")
        self.assertEqual(rows(self.connect(doors[2]["mysql"], renewed), "SELECT 1"), [(b"1",)])

    def test_a_target_is_routed_by_the_edge_and_enforced_by_the_nodes(self) -> None:
        served_by = {"primary": "writer", "replica": "reader-1", "read-only": "read-only-1"}
        for target, name in served_by.items():
            login = self.add(f"on-{target}", "--role", "reader", "--target", target)
            connection = self.connect(edge_of(self.cluster)["mysql"], login)
            self.assertEqual(self.nodes_of(connection, login), [name])
            for other in served_by.values():
                direct = self.connect(self.cluster.node(other)["mysql"], login)
                if other == name:
                    self.assertEqual(rows(direct, "SELECT count(*) > 0 FROM t"), [(b"1",)])
                    continue
                with self.assertRaisesRegex(pymysql.MySQLError, f"has the target {target}"):
                    rows(direct, "SELECT * FROM t")
            self.assertEqual(self.shell(login, "SELECT id FROM t WHERE id = 1").stdout, "1\n")
        refused = self.cluster.sextant("user", "add", "x", "--role", "writer", "--target", "replica", check=False)
        self.assertIn("needs the role reader", refused.stderr)
        self.assertIn("never becomes the writer", self.cluster.sextant("promote", "read-only-1", check=False).stderr)

    def test_a_replica_login_leaves_the_reader_that_becomes_the_writer(self) -> None:
        login = self.add("follower", "--role", "reader", "--target", "replica")
        connection = self.connect(edge_of(self.cluster)["mysql"], login)
        for writer, reader in (("reader-1", "writer"), ("writer", "reader-1")):
            self.cluster.sextant("promote", writer)
            self.assertEqual(self.nodes_of(connection, login), [reader])


class OpenClusterTest(unittest.TestCase):
    def test_two_thousand_transactions_take_a_few_connections(self) -> None:
        resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
        cluster = harness.Sandbox(self.addCleanup).cluster("--edge", "--readers", 0,
                                                           env={"SEXTANT_SQL_MAX_SESSIONS": "2100"})
        cluster.sql("CREATE TABLE t(id INTEGER PRIMARY KEY)")
        edge = edge_of(cluster)
        with contextlib.ExitStack() as clients:
            for _ in range(2000):
                connection = clients.enter_context(binlog_client.connect(edge["mysql"]))
                rows(connection, "START TRANSACTION READ ONLY")
                rows(connection, "SELECT * FROM t")
            self.assertEqual(cluster.sextant("session", "list").stdout.count("idle in transaction"), 2000)
            sockets = harness.run("ss", "-Htnp", "state", "established", "dst", cluster.node("writer")["listen"])
            self.assertIn(sockets.stdout.count(f"pid={edge['pid']},"), range(1, 9))

    def test_the_shell_of_each_region_finds_the_node_of_a_target(self) -> None:
        world = harness.Sandbox(self.addCleanup).cluster("--regions", "eu,us", "--readers", 1, "--read-only-readers", 1,
                                                         env=harness.NO_FAILOVER)
        primary = harness.Cluster(world.folder / "eu")
        primary.sql("CREATE TABLE t(id INTEGER PRIMARY KEY); INSERT INTO t VALUES(1)")
        primary.env = {"SEXTANT_LOGIN": primary.sextant("user", "add", "root", "--role", "admin").stdout.strip()}
        for target in ("primary", "replica", "read-only"):
            login = primary.sextant("user", "add", target, "--role", "reader", "--target", target).stdout.strip()
            for region in ("eu", "us"):
                shell = harness.Cluster(world.folder / region, {"SEXTANT_LOGIN": login})
                harness.wait_until(lambda: shell.sextant("sql", "-e", "SELECT * FROM t", check=False).stdout == "1\n",
                                   f"a read in {region} with the target {target}")
                for _ in range(4):  # any other node would refuse
                    self.assertEqual(shell.sql("SELECT * FROM t"), "1")

    def test_without_a_certificate_one_admin_never_expires(self) -> None:
        cluster = harness.Sandbox(self.addCleanup).cluster("--readers", 0)
        first = ["user", "add", "root", "--role", "admin"]
        self.assertIn("would expire", cluster.sextant(*first, "--expires", "1d", check=False).stderr)
        cluster.env = {"SEXTANT_LOGIN": cluster.sextant(*first).stdout.strip()}
        cluster.sextant("user", "add", "guest", "--role", "admin", "--expires", "2100-01-31")
        for change in (["remove", "root"], ["role", "root", "--role", "writer"], ["renew", "root", "--expires", "1d"]):
            self.assertIn("would expire", cluster.sextant("user", *change, check=False).stderr)
        self.assertIn("not in the future", cluster.sextant("user", "renew", "guest", "--expires", "2001-01-01",
                                                           check=False).stderr)
        self.assertEqual(json.loads(cluster.sextant("user", "list", "--output", "json").stdout)["users"],
                         [{"user": "guest", "role": "admin", "expires": "2100-01-31T00:00:00Z"},
                          {"user": "root", "role": "admin"}])


if __name__ == "__main__":
    harness.main()
