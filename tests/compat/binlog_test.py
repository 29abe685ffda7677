#!/usr/bin/python3
"""MySQL's replication protocol: positions, the first copy, mariadb-binlog, the status, and what is refused."""

import contextlib
import json
import os
import re
import signal
import urllib.request

import pymysql

import binlog_client
import harness
import mysql_servers
from binlog_client import changes, newest, rows
from harness import outside

FATAL = 1236


class BinlogCase(harness.Case):
    def address(self, node="writer"):
        return self.cluster.node(node)["mysql"]

    def connect(self, node="writer", **options):
        connection = binlog_client.connect(self.address(node), **options)
        self.addCleanup(connection.close)
        return connection

    def write(self, sql):
        """Returns when the reader has it."""
        self.cluster.sql(sql)
        harness.wait_until(lambda: newest(self.address("reader-1")) == newest(self.address()), "the reader")

    def assert_refused(self, text, address, start, **options):
        with self.assertRaises(pymysql.MySQLError) as raised:
            changes(address, start, **options)
        self.assertEqual(raised.exception.args[0], FATAL, raised.exception.args)
        self.assertRegex(raised.exception.args[1], text)

    def consumers(self):
        return binlog_client.status(self.cluster)["consumers"]

    def until_status_shows(self, pattern):
        self.assertRegex(harness.poll(lambda: self.cluster.sextant("cluster", "status").stdout,
                                      re.compile(pattern).search, backs_off=True), pattern)

    def follow(self, node, start, **options):
        stream = binlog_client.events(self.address(node), start, follows=True, **options)
        self.addCleanup(stream.close)
        return stream


class BinlogTest(BinlogCase):
    @classmethod
    def setUpClass(cls):
        cls.sandbox = harness.Sandbox(cls.addClassCleanup)
        cls.cluster = cls.sandbox.cluster("--readers", 1, "--edge", env=harness.NO_FAILOVER)

    def setUp(self):
        self.cluster.sql("DROP TABLE IF EXISTS t; CREATE TABLE t(id INTEGER PRIMARY KEY, n INT)")
        self.start = newest(self.address())

    def test_any_node_goes_on_at_any_event(self):
        self.write("INSERT INTO t VALUES(1, 1); ALTER TABLE t ADD w DEFAULT 'x'; UPDATE t SET n = 2; DELETE FROM t")
        whole = changes(self.address(), self.start)
        self.assertEqual([event.kind for event in whole].count(binlog_client.XID), 3)
        for node in ("writer", "reader-1"):
            for done, event in enumerate(whole, 1):
                rest = changes(self.address(node), event.position)
                self.assertEqual([(e.body, e.position) for e in rest], [(e.body, e.position) for e in whole[done:]])

    def test_wrong_positions(self):
        self.write("INSERT INTO t VALUES(1, 1)")
        file, end = changes(self.address(), self.start)[-1].position
        stem, lsn = file.split(".")
        self.assert_refused("not the start of an event", self.address(), (file, end - 1))
        self.assert_refused("first offset", self.address(), (file, 0))
        self.assert_refused("ahead of this node", self.address(), (file, end + 100))
        self.assert_refused("ahead of this node", self.address(), (f"{stem}.{int(lsn) + 10**9:012}", 4))
        self.assert_refused("not that of a commit", self.address("reader-1"), (f"{stem}.{int(lsn) - 1:012}", 4))
        self.assert_refused("not of this volume", self.address(), (f"sextant-{'0' * 16}.{lsn}", 4))
        self.assert_refused("not of this volume", self.address(), ("mysql-bin.000001", 4))

    def test_what_a_replica_cannot_hold_ends_the_stream_and_the_copy(self):
        self.write("INSERT INTO t VALUES(7, 'seven')")
        text = r"at lsn \d+, the row \(7\) has a value in t.n that a MySQL BIGINT cannot hold.*--binlog-misfits"
        self.assert_refused(text, self.address("reader-1"), self.start)
        dump = harness.run(*mysql_servers.client("mariadb-dump", self.address()), "--master-data", check=False)
        self.assertNotEqual(dump.returncode, 0)
        self.assertRegex(dump.stderr, text)
        start = newest(self.address())
        self.write(f"CREATE TABLE {'n' * 65}(a); DROP TABLE {'n' * 65}")
        self.assert_refused("does not allow the name", self.address(), start)

    def test_the_read_lock_pins_a_commit_and_locks_nothing(self):
        self.write("INSERT INTO t VALUES(1, 1)")
        copier, position = self.connect(), newest(self.address())
        for sql in ("FLUSH TABLES WITH READ LOCK", "START TRANSACTION WITH CONSISTENT SNAPSHOT"):
            rows(copier, sql)
        self.write("UPDATE t SET n = 2")
        self.assertEqual(rows(copier, "SHOW MASTER STATUS")[0][0].decode(), position[0])
        rows(copier, "UNLOCK TABLES")
        self.assertEqual(rows(copier, "SELECT n FROM t"), [(b"1",)])
        self.assertEqual(rows(copier, "SELECT sum(n) FROM t"), [(b"1",)])
        with self.assertRaises(pymysql.MySQLError):
            rows(copier, "DELETE FROM t")
        with self.assertRaisesRegex(pymysql.MySQLError, "whole tables"):
            rows(copier, "SELECT SQL_NO_CACHE * FROM t WHERE n = 1")
        rows(copier, "COMMIT")
        self.assertEqual(rows(copier, "SELECT n FROM t"), [(b"2",)])

    def test_mariadb_binlog_prints_the_rows(self):
        self.write("INSERT INTO t VALUES(1, -5); UPDATE t SET n = 6; DELETE FROM t")
        host, port = self.address("reader-1").split(":")
        output = harness.run(outside.debian("mariadb-binlog"), "--no-defaults", "--read-from-remote-server",
                             "--to-last-log", "--verify-binlog-checksum", "--verbose", f"--host={host}",
                             f"--port={port}", "--user=root", self.start[0]).stdout
        self.assertRegex(output, r"(?s)### INSERT INTO `main`.`t`.*@2=-5.*### UPDATE.*@2=6.*### DELETE")

    def test_status_and_metrics_list_the_consumers(self):
        self.until(self.consumers, [])
        stream = self.follow("reader-1", self.start)
        self.write("INSERT INTO t VALUES(1, 1)")
        xid = next(event for event in stream if event.kind == binlog_client.XID)
        next(event for event in stream if event.kind == binlog_client.HEARTBEAT)
        command = self.sandbox.server(harness.BIN / "sextant", "changes", "--dir", self.cluster.folder)
        command.wait_until(lambda: len(self.consumers()) == 2, "both consumers")
        by_protocol = {consumer["protocol"]: consumer for consumer in self.consumers()}
        self.assertEqual(by_protocol["grpc"]["node"], "writer")
        self.assertEqual([by_protocol["binlog"][key] for key in ("node", "name", "lsn", "lag_ms")],
                         ["reader-1", "server-7", int.from_bytes(xid.body, "little"), 0])
        self.until_status_shows("consumer server-7 .* from reader-1")
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
                f"http://{self.cluster.node('reader-1')['metrics']}/metrics") as metrics:
            self.assertIn('sextant_consumer_lag_seconds{protocol="binlog",consumer="server-7"} 0',
                          metrics.read().decode())
        stream.close()
        command.stop()
        harness.wait_until(lambda: not self.consumers(), "the consumers to leave")

    def test_the_catalog_of_a_consumer_has_the_columns_of_the_events(self):
        client = self.connect()
        self.addCleanup(self.cluster.sql, "DROP TABLE pay; DROP TABLE v")
        rows(client, "CREATE TABLE pay(cents FLOAT, note JSON)")
        rows(client, "CREATE TABLE v(id INT PRIMARY KEY, a INT, twice INT AS (a * 2) VIRTUAL, b INT, KEY (twice))")
        self.write("INSERT INTO pay VALUES(1.5, '1'); INSERT INTO v(id, a, b) VALUES(1, 2, 3)")
        told = {"pay": [(b"_rowid_", b"bigint"), (b"cents", b"double"), (b"note", b"longtext")],
                "v": [(b"id", b"int"), (b"a", b"int"), (b"b", b"int")]}
        maps = [event.body for event in changes(self.address(), self.start) if event.kind == binlog_client.TABLE_MAP]
        for body, columns in zip(maps, told.values(), strict=True):
            names = b"".join(bytes([len(name)]) + name for name, _ in columns)
            self.assertIn(bytes([len(names)]) + names, body)
        for question in ("SHOW MASTER STATUS", "select @@GLOBAL.binlog_checksum as checksum",
                         'SHOW GLOBAL VARIABLES LIKE "binlog_format"', "SET binlog_row_image = 'FULL'"):
            consumer = self.connect("reader-1")
            rows(consumer, question)
            for table, columns in told.items():
                self.assertEqual(rows(consumer, "SELECT column_name, data_type FROM information_schema.columns WHERE "
                                                f"table_name = '{table}' ORDER BY ordinal_position"), columns, question)
                self.assertEqual([row[:2] for row in rows(consumer, f"SHOW FULL COLUMNS FROM main.{table}")], columns)
                self.assertEqual([(row[2], row[4]) for row in rows(consumer, f"SHOW INDEX FROM {table}")],
                                 [(b"PRIMARY", columns[0][0])])
        text = "`information_schema.COLUMNS`"
        self.assertEqual(rows(consumer, f"SELECT '{text}'"), [(text.encode(),)])
        rows(client, "SELECT 'binlog_format'")
        self.assertEqual([row[0] for row in rows(client, "SHOW COLUMNS FROM v")], [b"id", b"a", b"twice", b"b"])

    def test_keys_that_a_replica_cannot_tell_apart_end_the_stream_and_the_copy(self):
        self.addCleanup(self.cluster.sql, "DROP TABLE twins")
        self.write("CREATE TABLE twins(k TEXT PRIMARY KEY); INSERT INTO twins VALUES('a'), (x'61')")
        text = r"two rows of twins have the key \(a\)"
        self.assert_refused(text, self.address(), self.start)
        dump = harness.run(*mysql_servers.client("mariadb-dump", self.address()), "--master-data", check=False)
        self.assertRegex(dump.stderr, text)

    def test_an_edge_refuses(self):
        edge = json.loads((self.cluster.folder / "cluster.json").read_text())["edge"]["mysql"]
        self.assert_refused("an edge serves no binlog", edge, self.start)
        with self.assertRaisesRegex(pymysql.MySQLError, "an edge serves no binlog"):
            newest(edge)


class OtherClustersTest(BinlogCase):
    def start(self, *options, env=None):
        self.cluster = harness.Sandbox(self.addCleanup).cluster(*options, env=env)

    def test_a_consumer_that_takes_nothing_lags(self):
        """The writer later erases the freed pages, and those commits would move the positions of other tests."""
        self.start("--readers", 1, env=harness.NO_FAILOVER)
        self.cluster.sql("CREATE TABLE t(id INTEGER PRIMARY KEY, n INT)")
        next(self.follow("writer", newest(self.address())))
        self.write("ALTER TABLE t ADD b BLOB; INSERT INTO t VALUES(1, 1, zeroblob(30000000)); DELETE FROM t")
        harness.wait_until(lambda: any(consumer["lag_ms"] > 0 for consumer in self.consumers()), "a lag")

    def test_binlog_mode_refuses(self):
        self.start("--mode", "binlog", "--replicas", 0, env=harness.SHIPPED_FAILOVER)
        self.assert_refused("in binlog mode", self.address("source"), ("", 4))

    def test_a_position_that_is_no_longer_kept(self):
        self.start("--readers", 0, env={"SEXTANT_RETAIN_S": "0"})
        self.cluster.sql("CREATE TABLE t(a)")
        start = newest(self.address())
        self.cluster.sql("INSERT INTO t VALUES(1)")
        connection = self.connect()
        harness.wait_until(lambda: rows(connection, "SHOW BINARY LOGS")[0][0].decode() > start[0], "the collection")
        self.assert_refused(f"no longer kept; the oldest file is {newest(self.address())[0]}", self.address(), start)
        self.assert_refused("no position is given", self.address(), ("", 4))

    def test_file_numbers_of_32_bits_and_the_positions_from_before(self):
        self.start("--readers", 0, env={"SEXTANT_LAL": "3000000000"})
        self.cluster.sql("CREATE TABLE t(a)")
        start = newest(self.address())
        self.cluster.sql("INSERT INTO t VALUES(1); INSERT INTO t VALUES(2)")
        saved = next(event for event in changes(self.address(), start) if event.kind == binlog_client.XID).position
        self.assertRegex(saved[0], r"^sextant-[0-9a-f]{16}\.003000000\d{3}$")
        self.cluster.stop()
        self.cluster.env["SEXTANT_BINLOG_FILE_NUMBERS"] = "32"
        self.cluster.sextant("cluster", "up")
        self.cluster.sql("INSERT INTO t VALUES(3); INSERT INTO t VALUES(4)")
        commits = [event for event in changes(self.address(), saved) if event.kind == binlog_client.XID]
        self.assertEqual((len(commits), commits[0].position[0]), (3, saved[0]))
        for file, _ in (commits[1].position, newest(self.address())):
            self.assertLess(int(file.split(".")[1]), 1 << 31)
            self.assertGreater(file, saved[0])
        self.assertEqual(changes(self.address(), commits[1].position)[-1].position, commits[2].position)

    def test_tls_users_and_misfits_as_null(self):
        self.start("--secure", "--readers", 1, env={"SEXTANT_BINLOG_MISFITS": "null", **harness.NO_FAILOVER})
        password = self.cluster.sextant("user", "add", "ann", "--role", "reader").stdout.strip().split(":")[1]
        self.cluster.sql("CREATE TABLE t(k TEXT PRIMARY KEY, n INT);"
                         "INSERT INTO t VALUES('kept', 'misfit'), (NULL, 1), (CAST(x'ff' AS TEXT), 2)")
        tls = {"ssl_ca": str(self.cluster.folder / "tls" / "ca.pem"), "user": "ann"}
        with self.assertRaises(pymysql.OperationalError):
            changes(self.address(), ("", 4), password="wrong", **tls)
        position = newest(self.address(), password=password, **tls)

        def has_arrived():
            with contextlib.suppress(pymysql.OperationalError):  # until the reader knows the user
                return newest(self.address("reader-1"), password=password, **tls) == position
            return False

        harness.wait_until(has_arrived, "the reader")
        stream, seen = self.follow("reader-1", ("", 4), password=password, **tls), b""
        while (event := next(stream)).kind != binlog_client.XID:
            seen += event.body
        self.assertIn(b"kept", seen)
        self.assertNotRegex(seen, b"misfit|ann|_sextant")
        harness.wait_until(lambda: [(c["user"], c["misfits"]) for c in self.consumers()] == [("ann", 3)], "the counts")
        copier = self.connect(password=password, **tls)
        rows(copier, "FLUSH TABLES WITH READ LOCK")
        rows(copier, "SHOW MASTER STATUS")
        self.assertEqual(rows(copier, "SHOW TABLES"), [(b"t",)])
        self.assertEqual(rows(copier, "SELECT * FROM t"), [(b"kept", None)])
        with self.assertRaises(pymysql.MySQLError):
            rows(copier, "SELECT * FROM _sextant_user")
        self.cluster.sextant("user", "remove", "ann")
        with self.assertRaises(pymysql.OperationalError):
            list(stream)

    def test_a_forced_promotion_refuses_the_positions_that_it_has_lost(self):
        self.start("--regions", "eu,us", "--readers", 0)
        eu, us = (harness.Cluster(self.cluster.folder / region) for region in ("eu", "us"))
        there, here = eu.node("writer")["mysql"], us.node("writer")["mysql"]
        eu.sql("CREATE TABLE t(a)")
        first = newest(there)
        eu.sql("INSERT INTO t VALUES(1)")
        kept = newest(there)

        def has_arrived():
            with contextlib.suppress(pymysql.MySQLError):
                return newest(here) == kept
            return False

        harness.wait_until(has_arrived, "the following region")
        self.assertEqual([e.position for e in changes(here, first)], [e.position for e in changes(there, first)])
        os.kill(us.node("writer")["pid"], signal.SIGKILL)
        eu.sql("INSERT INTO t VALUES(2)")
        lost = [newest(there), changes(there, kept)[-1].position, changes(there, first)[-1].position]
        eu.stop()
        us.sextant("cluster", "up")
        self.cluster.sextant("region", "promote", "us", "--force")
        us.sql("INSERT INTO t VALUES(3); INSERT INTO t VALUES(4)")
        here = us.node("writer")["mysql"]
        for position in lost:
            self.assert_refused("a forced promotion has lost", here, position)
        commits = [event for event in changes(here, kept) if event.kind == binlog_client.XID]
        self.assertEqual(len(commits), 2)
        self.assertEqual(changes(here, commits[0].position)[-1].position, commits[1].position)


if __name__ == "__main__":
    harness.main()
