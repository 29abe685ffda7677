#!/usr/bin/python3
"""A removed user gets nothing that is committed after the removal, from any node. A new one gets in."""

import contextlib
import json
import os
import signal
import ssl
import unittest
import urllib.request
from collections.abc import Iterator
from typing import Any

import pymysql

import binlog_client
import harness
from binlog_client import rows

# Nodes also read their users periodically, which can hide the fault in one round.
ROUNDS = 3


class RevokedUserTest(unittest.TestCase):
    def start(self, *options: object) -> None:
        self.sandbox = harness.Sandbox(self.addCleanup)
        self.cluster = self.sandbox.cluster("--secure", *options, env=harness.NO_FAILOVER)
        self.primary = self.cluster
        self.names = (f"user{number}" for number in range(100))

    def add_user(self, role: str = "reader", *options: str) -> dict[str, Any]:
        """Returns the options of a connection."""
        name = next(self.names)
        login = self.primary.sextant("user", "add", name, "--role", role, *options).stdout.strip()
        return {"user": name, "password": login.split(":")[1], "ssl_ca": str(next(self.cluster.folder.rglob("ca.pem")))}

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

    def follow(self, address: str, login: dict[str, Any]) -> Iterator[binlog_client.Event]:
        self.connect(address, login)
        stream = binlog_client.events(address, binlog_client.newest(address, **login), follows=True, **login)
        next(event for event in stream if event.kind == binlog_client.HEARTBEAT)
        return stream

    def remove_and_write(self, login: dict[str, Any], paused: dict[str, Any] | None = None) -> bytes:
        """Returns the new row's text. The node `paused` gets both commits at once."""
        secret = f"after-{login['user']}"
        if paused:
            os.kill(paused["pid"], signal.SIGSTOP)
        try:
            self.primary.sextant("user", "remove", login["user"])
            self.primary.sql(f"REPLACE INTO t VALUES(1, '{secret}')")
        finally:
            if paused:
                os.kill(paused["pid"], signal.SIGCONT)
        return secret.encode()

    def assert_stream_ends_without(self, secret: bytes, stream: Iterator[binlog_client.Event]) -> None:
        with self.assertRaises(pymysql.OperationalError):
            for event in stream:
                self.assertNotIn(secret, event.body)

    def assert_session_ends_without(self, secret: bytes, connection: Any) -> None:
        with self.assertRaises(pymysql.OperationalError):
            while True:
                self.assertNotEqual(rows(connection, "SELECT v FROM t"), [(secret,)])

    def test_at_the_writer_a_reader_and_an_edge(self) -> None:
        self.start("--readers", 1, "--edge")
        self.cluster.sql("CREATE TABLE t(id INTEGER PRIMARY KEY, v TEXT); INSERT INTO t VALUES(1, '')")
        writer, reader = self.cluster.node("writer"), self.cluster.node("reader-1")
        edge = json.loads((self.cluster.folder / "cluster.json").read_text())["edge"]
        for node, paused in [(writer, None), (reader, reader)] * ROUNDS:
            with self.subTest(stream=node["name"]):
                login = self.add_user()
                stream = self.follow(node["mysql"], login)
                self.assert_stream_ends_without(self.remove_and_write(login, paused), stream)
        for node, paused, target in [(writer, None, "any"), (reader, reader, "any"), (edge, edge, "any"),
                                     (edge, edge, "replica")] * ROUNDS:
            with self.subTest(session=node.get("name", "edge"), target=target):
                login = self.add_user("reader", "--target", target)
                connection = self.connect(node["mysql"], login)
                self.assert_session_ends_without(self.remove_and_write(login, paused), connection)

    def test_a_new_login_works_at_once_on_every_shard_and_at_the_edge(self) -> None:
        self.start("--shards", 3, "--readers", 0, "--edge")
        self.cluster.sql("CREATE TABLE t(id INTEGER PRIMARY KEY, v TEXT); PRAGMA shard_key('t.id')")
        folders = [self.cluster.folder, *sorted((self.cluster.folder / "databases").iterdir())]
        edge = json.loads((self.cluster.folder / "cluster.json").read_text())["edge"]
        self.connect(edge["mysql"], self.add_user())
        for node in [harness.Cluster(folder).node("writer") for folder in folders] + [edge] * ROUNDS:
            with contextlib.closing(binlog_client.connect(node["mysql"], **self.add_user())) as connection:
                self.assertEqual(rows(connection, "SELECT count(*) FROM t"), [(b"0",)])
        for path, body in [("v2/pipeline", b'{"requests": []}'),
                           ("psdb.v1alpha1.Database/CreateSession", b"{}")] * ROUNDS:
            login = self.add_user()
            request = urllib.request.Request(f"https://{edge['http']}/{path}", body,
                                             {"Authorization": f"Bearer {login['password']}"})
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(
                context=ssl.create_default_context(cafile=login["ssl_ca"])))
            with opener.open(request) as answer:
                self.assertEqual(answer.status, 200)

    def test_a_user_who_holds_the_write_lock_of_another_shard_is_removed(self) -> None:
        self.start("--shards", 2, "--readers", 0)
        self.cluster.sql("CREATE TABLE t(id INTEGER PRIMARY KEY, v TEXT); PRAGMA shard_key('t.id')")
        login = self.add_user("writer")
        # The router of this node has no session at the first shard for that shard to end.
        shard = harness.Cluster(self.cluster.folder / "databases" / "shard-1").node("writer")
        connection = self.connect(shard["mysql"], login)
        key = next(key for key in range(100)
                   if rows(connection, f"EXPLAIN SHARDS SELECT v FROM t WHERE id = {key}")[0][1].endswith(b"1"))
        rows(connection, "BEGIN")
        rows(connection, f"INSERT INTO t VALUES({key}, 'held')")
        self.cluster.sextant("user", "remove", login["user"])
        with self.assertRaises(pymysql.OperationalError):
            rows(connection, "COMMIT")
        self.assertEqual(self.cluster.sql("SELECT count(*) FROM t"), "0")

    def test_in_another_region(self) -> None:
        self.start("--regions", "eu,us", "--readers", 0)
        self.primary = harness.Cluster(self.cluster.folder / "eu")
        self.primary.sql("CREATE TABLE t(id INTEGER PRIMARY KEY, v TEXT)")
        mirror = harness.Cluster(self.cluster.folder / "us").node("writer")
        for _ in range(ROUNDS):
            login = self.add_user()
            stream = self.follow(mirror["mysql"], login)
            self.assert_stream_ends_without(self.remove_and_write(login, mirror), stream)


if __name__ == "__main__":
    harness.main()
