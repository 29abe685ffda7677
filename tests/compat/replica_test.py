#!/usr/bin/python3
"""A real MariaDB and a change-capture library follow the binlog, under load and through failovers.

REPLICA=mysql takes a MySQL 8.0 as the replica. SEED=N chooses another load.
"""

import contextlib
import json
import os
import signal
import subprocess
import unittest

from pymysql.constants import FIELD_TYPE

import binlog_client
import harness
import mysql_servers
import replica_load
from binlog_client import rows
from harness import outside

NODES = ["writer", "reader-1", "reader-2"]
SEED = int(os.environ.get("SEED", 1))
NOT_REPLICATED = (b"heavy", b"search")


def table_rows(connection, table, columns):
    with connection.cursor() as cursor:
        cursor.execute(f"SELECT {', '.join(columns)} FROM {table}")
        doubles = [column[1] == FIELD_TYPE.DOUBLE for column in cursor.description]
        return sorted(repr([float(value) if value and is_double else value for value, is_double in zip(row, doubles)])
                      for row in cursor.fetchall())


class ReplicaTest(unittest.TestCase):
    maxDiff = 3000

    def setUp(self):
        self.sandbox = harness.Sandbox(self.addCleanup)
        start = mysql_servers.mysql if os.environ.get("REPLICA") == "mysql" else mysql_servers.mariadb
        self.replica_address = start(self.sandbox)
        self.replica = self.connect(self.replica_address)

    def start_cluster(self, env=None):
        # The tests name each new writer, and the other reader must not compete with it.
        env = {**harness.NO_FAILOVER, **(env or {})}
        self.cluster = self.sandbox.cluster("--edge", "--preset", "mysql", env=env)
        self.edge = json.loads((self.cluster.folder / "cluster.json").read_text())["edge"]["mysql"]

    def connect(self, address):
        connection = binlog_client.connect(address)
        self.addCleanup(connection.close)
        return connection

    def address(self, node):
        return self.cluster.node(node)["mysql"]

    def status(self):
        with self.replica.cursor() as cursor:
            cursor.execute("SHOW SLAVE STATUS")
            return {field[0]: value and value.decode() for field, value in zip(cursor.description, cursor.fetchone())}

    def assert_running(self):
        status = self.status()
        self.assertNotIn("No", (status["Slave_IO_Running"], status["Slave_SQL_Running"]),
                         status["Last_IO_Error"] + status["Last_SQL_Error"])

    def point_at(self, node, position=""):
        host, port = self.address(node).split(":")
        rows(self.replica, f"CHANGE MASTER TO MASTER_HOST = '{host}', MASTER_PORT = {port}, MASTER_USER = 'root',"
                           f" MASTER_CONNECT_RETRY = 1, MASTER_HEARTBEAT_PERIOD = 0.2 {position}")

    def move_to(self, node):
        self.assert_running()
        rows(self.replica, "STOP SLAVE")
        status = self.status()
        self.point_at(node, f", MASTER_LOG_FILE = '{status['Relay_Master_Log_File']}',"
                            f" MASTER_LOG_POS = {status['Exec_Master_Log_Pos']}")
        rows(self.replica, "START SLAVE")

    def seed(self, node):
        def pipe(*command, script=b""):
            result = subprocess.run(command, input=script, capture_output=True, timeout=harness.DEADLINE_SECONDS,
                                    check=False)
            self.assertEqual((result.returncode, result.stderr.decode(errors="replace")), (0, ""))
            return result.stdout

        dump = pipe(*mysql_servers.client("mariadb-dump", self.address(node)), "--single-transaction", "--master-data",
                    "--hex-blob")
        self.point_at(node)
        pipe(*mysql_servers.client("mariadb", self.replica_address), script=dump)
        rows(self.replica, "START SLAVE")

    def has_applied(self, file, offset):
        self.assert_running()
        return rows(self.replica, f"SELECT MASTER_POS_WAIT('{file}', {offset}, 1)")[0][0] not in (None, b"-1")

    def writer(self):
        return binlog_client.status(self.cluster)["writer"]["name"]

    def fail_over(self, kills, load):
        old = self.writer()
        if kills:
            os.kill(self.cluster.node(old)["pid"], signal.SIGKILL)
        self.cluster.sextant("promote", NODES[(NODES.index(old) + 1) % len(NODES)])
        load.wait_for(30)
        if kills:
            self.cluster.sextant("cluster", "up")
        self.assertNotEqual(self.writer(), old)

    def assert_equal_rows(self, source):
        tables = sorted(name for name, in rows(source, "SHOW TABLES") if not name.startswith(NOT_REPLICATED))
        self.assertEqual(sorted(name for name, in rows(self.replica, "SHOW TABLES")), tables)
        for table in map(bytes.decode, tables):
            columns = [row[0].decode() for row in rows(self.replica, f"SHOW COLUMNS FROM {table}")]
            own = [row[0].decode() for row in rows(source, f"SHOW COLUMNS FROM {table}")]
            has_key = any(row[2] == b"PRIMARY" for row in rows(source, f"SHOW INDEX FROM {table}"))
            self.assertEqual(columns, ([] if has_key else ["_rowid_"]) + (["what"] if table == "audit" else own))
            self.assertEqual(table_rows(self.replica, table, columns), table_rows(source, table, columns), table)

    def test_a_replica_and_a_library_follow_through_five_failovers(self):
        self.start_cluster()
        with contextlib.closing(binlog_client.connect(self.address("writer"))) as source:
            for sql in replica_load.MYSQL_TABLES:
                rows(source, sql)
        self.cluster.sql(replica_load.SQLITE_TABLES)
        capture = self.sandbox.server(*outside.node("replica_capture.js"), self.cluster.folder / "cluster.json",
                                      binlog_client.newest(self.address("writer"))[0])
        load = replica_load.Load(self.edge, SEED)
        load.start()
        self.addCleanup(load.stop)
        load.wait_for(60)
        self.seed("reader-2")
        for number in range(5):
            load.wait_for(40)
            self.fail_over(number % 2 == 1, load)
            # The first time, the replica's node has stayed a reader.
            if number > 0:
                self.move_to(NODES[number * 2 % len(NODES)])
        load.wait_for(40)
        load.stop()
        source = self.connect(self.edge)
        for sql in replica_load.growing_table(SEED):
            rows(source, sql)
        self.cluster.sql("CREATE TABLE done(id INTEGER PRIMARY KEY); INSERT INTO done VALUES(1)")

        file, offset = binlog_client.newest(self.address(self.writer()))
        harness.wait_until(lambda: self.has_applied(file, offset), "the replica")
        self.assertGreater(load.schema_changes, 10)
        self.assert_equal_rows(source)
        types = [row[1].decode() for row in rows(self.replica, "SHOW COLUMNS FROM typed")][1:]
        self.assertEqual([kind.split("(")[0].split()[0] for kind in types],
                         [kind.split("(")[0].split()[0] for kind in replica_load.TYPES])

        self.assertEqual(capture.process.wait(harness.DEADLINE_SECONDS), 0, capture.log.read_text()[-2000:])
        commits = [json.loads(line) for line in capture.log.read_text().splitlines()]
        last = int(self.cluster.sql("SELECT n FROM ledger"))
        self.assertEqual([commit["steps"] for commit in commits], [[[n, n + 1]] for n in range(last)])
        lsns = [commit["lsn"] for commit in commits]
        self.assertEqual(lsns, sorted(set(lsns)))
        self.assertGreater(commits[-1]["attempts"], 1)

    def catch_up(self):
        file, offset = binlog_client.newest(self.address(self.writer()))
        harness.wait_until(lambda: self.has_applied(file, offset), "the replica")
        self.assert_equal_rows(self.connect(self.edge))

    def test_old_rows_keep_their_values_when_only_the_definition_changes(self):
        self.start_cluster({"SEXTANT_SQL_SMALL_TABLE": "1KiB"})
        self.seed("writer")
        source = self.connect(self.edge)
        rows(source, "CREATE TABLE t (id INT PRIMARY KEY, v INT, s SET('a'), KEY k (v))")
        rows(source, "INSERT INTO t VALUES (1, 0, 'a'), (2, 0, 'a')")
        for change in ("ADD a INT NOT NULL DEFAULT 5, ADD b TEXT NOT NULL, ADD c INT", "ALTER a DROP DEFAULT",
                       "ALTER c SET DEFAULT 7", "MODIFY s SET('a', 'b'), RENAME KEY k TO j"):
            rows(source, f"ALTER TABLE t {change}, LOCK=NONE")
        rows(source, "UPDATE t SET s = 'b' WHERE id = 2")
        rows(source, "INSERT INTO t (id, a, b) VALUES (3, 6, 'x')")
        self.catch_up()
        self.assertEqual(list(rows(self.replica, "SELECT DISTINCT a, b, c FROM t ORDER BY a")),
                         [(b"5", b"", None), (b"6", b"x", b"7")])

    def test_a_replica_follows_schema_changes_through_an_outage_a_restart_and_a_pause(self):
        self.start_cluster({"SEXTANT_RETAIN_S": "1", "SEXTANT_READER_HOLD_S": "1", "SEXTANT_MAX_MTR": "1MiB"})
        rows(self.replica, "ALTER DATABASE main CHARACTER SET latin1")
        rows(self.replica, "SET GLOBAL server_id = 77")
        self.cluster.sextant("consumer", "add", "server-77")
        self.seed("reader-2")
        for number, kills in enumerate([False, True]):
            load = replica_load.SchemaLoad(self.edge, 2 * SEED + number)
            load.start()
            self.addCleanup(load.stop)
            load.wait_for(150)
            if kills:
                rows(self.replica, "STOP SLAVE")
            self.fail_over(kills, load)
            load.wait_for(150)
            load.stop()
            self.assertGreater(load.schema_changes, 30)
            if kills:
                self.cluster.stop()
                self.cluster.sextant("cluster", "up")
                binlog_client.let_pass(self.address(self.writer()), 3)
                rows(self.replica, "START SLAVE")
            self.catch_up()
        columns = range(400)
        self.cluster.sql(f"CREATE TABLE wide(k TEXT PRIMARY KEY, {', '.join(f'c{i} TEXT' for i in columns)});"
                         f"INSERT INTO wide VALUES('k', {', '.join('hex(randomblob(20))' for _ in columns)});"
                         "ALTER TABLE wide ADD e TEXT DEFAULT '😀'; UPDATE wide SET c0 = NULL")
        # The last three of these commits are staged.
        self.cluster.sql("CREATE TABLE big(k INTEGER PRIMARY KEY, gone INT, v INT, pad TEXT);"
                         "WITH n(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM n WHERE i < 2000) "
                         "INSERT INTO big SELECT i, i, 2, hex(randomblob(400)) FROM n;"
                         "UPDATE big SET v = k, pad = hex(randomblob(400)); ALTER TABLE big DROP gone")
        self.catch_up()


if __name__ == "__main__":
    harness.main()
