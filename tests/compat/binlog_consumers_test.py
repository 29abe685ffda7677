#!/usr/bin/python3
"""What consumers of the binlog rely on: their statements, what is told of schema changes, and kept positions."""

import json
import os
import random
import signal
import urllib.request

import pymysql

import binlog_client
import harness
from binlog_client import changes, newest, rows, statements
from binlog_test import BinlogCase

# What the programs send before they stream, as of August 2026, with their JDBC driver's and binlog client's.
STATEMENTS = {
    "Debezium": [
        "SELECT version()", "SELECT @@session.transaction_read_only", "SHOW BINARY LOG STATUS", "SHOW MASTER STATUS",
        "SHOW BINARY LOGS", "SHOW VARIABLES", "SHOW GLOBAL VARIABLES LIKE 'binlog_format'",
        "SHOW GLOBAL VARIABLES LIKE 'binlog_row_image'", "SHOW GLOBAL VARIABLES LIKE 'GTID_MODE'",
        "SHOW VARIABLES WHERE Variable_name IN ('character_set_server','collation_server')",
        "SHOW VARIABLES WHERE Variable_name = 'sql_mode'", "SHOW SESSION STATUS LIKE 'Ssl_version'",
        "SELECT @@global.gtid_purged", "SHOW DATABASES", "SHOW FULL TABLES IN `main` where Table_Type = 'BASE TABLE'",
        "SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ", "SET SESSION lock_wait_timeout=10",
        "SET SESSION innodb_lock_wait_timeout=10", "FLUSH TABLES WITH READ LOCK",
        "FLUSH TABLES `main`.`t`,`main`.`t` WITH READ LOCK", "START TRANSACTION WITH CONSISTENT SNAPSHOT",
        "SELECT schema_name, default_character_set_name, default_collation_name FROM information_schema.schemata",
        "SHOW CREATE TABLE `main`.`t`", "UNLOCK TABLES", "USE `main`;", "SHOW TABLE STATUS LIKE 't';",
        "SELECT * FROM `main`.`t` LIMIT 1", "SELECT `id`, `n` FROM `main`.`t`", "SELECT 1", "COMMIT",
        "show global variables like 'binlog_checksum'", "set @master_binlog_checksum= @@global.binlog_checksum",
        "select @@server_id"],
    "Maxwell": [
        *(f"SHOW VARIABLES LIKE '{name}'" for name in ("server_id", "log_bin", "binlog_format", "binlog_row_image")),
        "SELECT @@server_id as server_id", "select @@lower_case_table_names", "select @@character_set_server",
        "SHOW MASTER STATUS", "SHOW BINARY LOGS", "select * from `main`.`t`",
        "SELECT SCHEMA_NAME, DEFAULT_CHARACTER_SET_NAME FROM INFORMATION_SCHEMA.SCHEMATA ORDER BY SCHEMA_NAME",
        "SELECT TABLES.TABLE_NAME, CCSA.CHARACTER_SET_NAME FROM INFORMATION_SCHEMA.TABLES LEFT JOIN "
        "information_schema.COLLATION_CHARACTER_SET_APPLICABILITY AS CCSA ON TABLES.TABLE_COLLATION = "
        "CCSA.COLLATION_NAME WHERE TABLES.TABLE_SCHEMA = 'main'",
        "SELECT TABLE_NAME,COLUMN_NAME, DATA_TYPE, CHARACTER_SET_NAME, ORDINAL_POSITION, COLUMN_TYPE, "
        "DATETIME_PRECISION, COLUMN_KEY FROM `information_schema`.`COLUMNS` WHERE TABLE_SCHEMA = 'main' "
        "ORDER BY TABLE_NAME, ORDINAL_POSITION",
        "SELECT TABLE_NAME, COLUMN_NAME, ORDINAL_POSITION FROM information_schema.KEY_COLUMN_USAGE WHERE "
        "CONSTRAINT_NAME = 'PRIMARY' AND TABLE_SCHEMA = 'main' ORDER BY TABLE_NAME, ORDINAL_POSITION"],
    "go-mysql": [
        "SHOW GLOBAL VARIABLES LIKE 'binlog_format';", "SHOW GLOBAL VARIABLES LIKE 'BINLOG_CHECKSUM'",
        "SET @master_binlog_checksum='NONE', @source_binlog_checksum='NONE'", "FLUSH BINARY LOGS", "SHOW MASTER STATUS",
        "SET @master_heartbeat_period = 1000000000, @source_heartbeat_period = 1000000000",
        "SET @slave_uuid = 'a', @replica_uuid = 'a'", "SELECT @@GLOBAL.GTID_EXECUTED", "SET AUTOCOMMIT = 1",
        "SHOW VARIABLES WHERE Variable_name IN ('rpl_semi_sync_master_enabled', 'rpl_semi_sync_source_enabled')",
        "SELECT * FROM INFORMATION_SCHEMA.TABLES WHERE TABLE_SCHEMA = 'main' and TABLE_NAME = 't' LIMIT 1",
        "show full columns from `main`.`t`", "show index from `main`.`t`"],
    "mysql-replication": [
        "SHOW GLOBAL VARIABLES LIKE 'BINLOG_CHECKSUM'", "SET @master_binlog_checksum= @@global.binlog_checksum",
        "SET @mariadb_slave_capability=4", "SHOW MASTER STATUS", "SHOW VARIABLES LIKE 'BINLOG_ROW_METADATA';",
        "SELECT COLUMN_NAME FROM INFORMATION_SCHEMA.COLUMNS WHERE TABLE_SCHEMA = 'main' AND TABLE_NAME = 't' "
        "ORDER BY ORDINAL_POSITION"],
}


class ToldTest(BinlogCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = harness.Sandbox(cls.addClassCleanup).cluster("--readers", 0, "--preset", "mysql")

    def setUp(self):
        self.client = self.connect()
        rows(self.client, "DROP TABLE IF EXISTS t, u")
        rows(self.client, "CREATE TABLE t(id INT PRIMARY KEY, n INT, m SMALLINT)")
        rows(self.client, "INSERT INTO t VALUES(1, 2, 3)")

    def told(self, sql, run=None):
        start = newest(self.address())
        run(sql) if run else rows(self.client, sql)
        return [text.replace("`", "").split(" (\n")[0] for text in statements(self.address(), start)]

    def test_the_statements_of_consumers_are_answered_in_any_order(self):
        for program, sent in STATEMENTS.items():
            for seed in range(6):
                database = "information_schema" if program == "mysql-replication" else "main"
                connection = self.connect(autocommit=seed % 2 == 1, database=database)
                for sql in random.Random(seed).sample(sent, len(sent)):
                    with self.subTest(program=program, seed=seed, sql=sql):
                        rows(connection, sql)
                rows(connection, "COMMIT")

    def test_the_read_lock_commits_the_open_transaction(self):
        copier = self.connect(autocommit=False)
        rows(copier, "UPDATE t SET n = 5")
        rows(copier, "FLUSH TABLES WITH READ LOCK")
        rows(self.client, "UPDATE t SET n = n + 1")
        self.assertEqual([rows(c, "SELECT n FROM t") for c in (copier, self.client)], [[(b"5",)], [(b"6",)]])

    def test_a_consumer_gets_the_definitions_of_the_events_without_a_lock(self):
        self.addCleanup(self.cluster.sql, "DROP TABLE search")
        self.cluster.sql("CREATE VIRTUAL TABLE search USING fts5(body)")
        rows(self.client, "CREATE TABLE u(a INT, twice INT AS (a * 2))")
        rows(self.client, "SHOW MASTER STATUS")
        self.assertIn(b"twice", rows(self.client, "SHOW CREATE TABLE u")[0][1])
        rows(self.client, "SHOW GLOBAL VARIABLES LIKE 'binlog_format'")
        self.assertRegex(rows(self.client, "SHOW CREATE TABLE `main`.`u`")[0][1], rb"`_rowid_` .*\n  `a` .*\n  PRIMARY")
        tables = rows(self.client, "SHOW FULL TABLES IN `main` where Table_Type = 'BASE TABLE'")
        self.assertEqual([name for name, _ in tables], [b"t", b"u"])

    def test_a_change_by_mysql_is_told_as_what_it_was(self):
        for clauses, told in [
                ("MODIFY m BIGINT", "MODIFY COLUMN m bigint NULL"),
                ("ADD a INT AFTER id", "ADD COLUMN a int NULL AFTER id"),
                ("DROP m, ADD zip BIGINT", "DROP COLUMN m, ADD COLUMN zip bigint NULL"),
                ("DROP zip, ADD zip BIGINT", "DROP COLUMN zip, ADD COLUMN zip bigint NULL"),
                ("CHANGE zip z INT FIRST", "CHANGE COLUMN zip z int NULL FIRST"),
                ("MODIFY id BIGINT", "MODIFY COLUMN id bigint NOT NULL")]:
            self.assertEqual(self.told("ALTER TABLE t " + clauses), ["ALTER TABLE t " + told])
        self.assertEqual(self.told("ALTER TABLE t DROP PRIMARY KEY, ADD PRIMARY KEY (id, n)"), [
            "TRUNCATE TABLE t",
            "ALTER TABLE t MODIFY COLUMN n int NOT NULL, DROP PRIMARY KEY, ADD PRIMARY KEY (id, n)"])
        rows(self.client, "CREATE TABLE u LIKE t")
        self.assertEqual(self.told("RENAME TABLE t TO x, u TO t, x TO u"), [
            "RENAME TABLE u TO _sextant_renamed", "RENAME TABLE t TO u", "RENAME TABLE _sextant_renamed TO t"])

    def test_a_transaction_of_sqlite_is_told_as_what_it_was(self):
        create = "CREATE TABLE u(id INTEGER PRIMARY KEY, a INT)"
        for sql, told in [
                (f"DROP TABLE t; {create}", ["DROP TABLE IF EXISTS t", "CREATE TABLE u"]),
                (f"DROP TABLE u; {create}", ["DROP TABLE IF EXISTS u", "CREATE TABLE u"]),
                ("ALTER TABLE u DROP a; ALTER TABLE u ADD b INT",
                 ["ALTER TABLE u DROP COLUMN a, ADD COLUMN b bigint NULL"]),
                ("SAVEPOINT s; DROP TABLE u; ROLLBACK TO s; CREATE TEMP TABLE u(x); DROP TABLE u;"
                 "DROP TABLE IF EXISTS t; ALTER TABLE u RENAME b TO c", ["ALTER TABLE u RENAME COLUMN b TO c"])]:
            self.assertEqual(self.told(f"BEGIN; {sql}; COMMIT", self.cluster.sql), told)
        self.assertEqual(self.cluster.sql("PRAGMA integrity_check"), "ok")

    def test_what_sqlite_computes_is_converted_or_refused(self):
        start = newest(self.address())
        for column, given, stored in [
                ("DATE AS (s) STORED", "2020-01-02 10:00:00", b"2020-01-02"),
                ("DATE AS (s) STORED", "2020-02-30", 1264),
                ("DATETIME AS (s) STORED", "2020-01-02 10:00:00.6", b"2020-01-02 10:00:01"),
                ("DATETIME(2) AS (s) STORED", "2020-01-02", b"2020-01-02 00:00:00.00"),
                ("TIMESTAMP AS (s) STORED", "2040-01-01", 1264), ("TINYINT AS (length(s) * 100) STORED", "ab", 1264),
                ("TIME AS (s) STORED", "2020-01-02 10:00:00", b"10:00:00"), ("CHAR(2) AS (s) STORED", "ab ", b"ab"),
                ("VARCHAR(2) AS (s) STORED", "abc", 1406), ("DECIMAL(2,1) AS (length(s) * 5) STORED", "ab", 1264),
                ("DATE DEFAULT (CONCAT('2020-01-02', ' 10:00:00'))", "", b"2020-01-02"),
                ("VARCHAR(2) DEFAULT (UUID())", "", 1406), ("INT, PRIMARY KEY (s)", "a" * 769, 1406),
                ("TINYINT AUTO_INCREMENT PRIMARY KEY) AUTO_INCREMENT = 128 -- ", "", 1264)]:
            with self.subTest(column):
                rows(self.client, "DROP TABLE IF EXISTS u")
                rows(self.client, f"CREATE TABLE u(s VARCHAR(1000), c {column})")
                self.assertNotIn(b"CHECK", rows(self.client, "SHOW CREATE TABLE u")[0][1])
                rows(self.client, "ALTER TABLE u ADD x INT FIRST")
                try:
                    rows(self.client, f"INSERT INTO u(s) VALUES('{given}')")
                except pymysql.MySQLError as error:
                    self.assertEqual(error.args[0], stored)
                else:
                    self.assertEqual(rows(self.client, "SELECT c FROM u"), [(stored,)])
        changes(self.address(), start)
        with self.assertRaisesRegex(pymysql.MySQLError, "1059"):
            rows(self.client, f"RENAME TABLE t TO {'n' * 65}")


class KeptTest(BinlogCase):
    def setUp(self):
        self.cluster = harness.Sandbox(self.addCleanup).cluster(
            "--readers", 1, env={"SEXTANT_RETAIN_S": "1", "SEXTANT_READER_HOLD_S": "1", **harness.NO_FAILOVER})
        self.cluster.sql("CREATE TABLE t(a)")

    def named(self):
        return json.loads(self.cluster.sextant("consumer", "list", "--output", "json").stdout)["consumers"]

    def files(self, node):
        return [name.decode() for name, _ in rows(self.connect(node), "SHOW BINARY LOGS")]

    def consume_a_commit(self):
        """Returns the position behind it, which is in the file before it."""
        stream = self.follow("reader-1", newest(self.address()))
        next(stream)
        self.cluster.sql("INSERT INTO t VALUES(1)")
        saved = next(event for event in stream if event.kind == binlog_client.XID).position
        next(event for event in stream if event.kind == binlog_client.ROTATE)
        next(event for event in stream if event.kind == binlog_client.HEARTBEAT)
        stream.close()
        return saved

    def fail_over_and_restart(self):
        os.kill(self.cluster.node("writer")["pid"], signal.SIGKILL)
        self.cluster.sextant("promote", "reader-1")
        binlog_client.let_pass(self.address("reader-1"), 2)
        self.cluster.stop()
        self.cluster.sextant("cluster", "up")
        binlog_client.let_pass(self.address(), 2)

    def test_a_consumer_that_has_missed_nothing_resumes_until_it_has(self):
        self.cluster.sextant("consumer", "list")
        saved = self.consume_a_commit()
        binlog_client.let_pass(self.address(), 2)
        self.fail_over_and_restart()
        for node in ("writer", "reader-1"):
            self.assertEqual(self.files(node)[-2:], [saved[0], newest(self.address())[0]])
        self.assertEqual(changes(self.address("reader-1"), saved), [])
        self.cluster.sql("INSERT INTO t VALUES(2)")
        harness.wait_until(lambda: saved[0] not in self.files("writer"), "the collection")

    def test_a_named_consumer_is_kept_within_its_size(self):
        self.cluster.sextant("consumer", "add", "server-7", "--max-size", "1MiB")
        self.assertIn("1MiB for 24h", self.cluster.sextant("consumer", "add", "server-7", "--keep", "1d").stdout)
        saved = self.consume_a_commit()
        stored = "SELECT value ->> 'sent' > {} FROM sqlite_sextant_settings WHERE name = 'consumer:server-7'"
        harness.wait_until(lambda: self.cluster.sql(stored.format(saved[0].split(".")[1])) == "1", "the position")
        self.cluster.sql("INSERT INTO t VALUES(randomblob(500000))")
        self.fail_over_and_restart()
        harness.wait_until(lambda: self.named()[0]["lag_bytes"] is not None, "the lag")
        self.assertAlmostEqual(self.named()[0]["lag_bytes"], 500000, delta=30000)
        self.until_status_shows(r"log kept for server-7 .* lag \d+.* (4[5-9]|5[0-5])\d KiB")
        writer = binlog_client.status(self.cluster)["writer"]["name"]
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
                f"http://{self.cluster.node(writer)['metrics']}/metrics") as metrics:
            self.assertRegex(metrics.read().decode(), r'sextant_named_consumer_lag_bytes{consumer="server-7"} 5\d{5}')
        self.cluster.sql("INSERT INTO t VALUES(3)")
        binlog_client.let_pass(self.address(), 3)
        self.assertIn(saved[0], self.files("reader-1"))
        self.cluster.sql("INSERT INTO t VALUES(randomblob(700000))")
        harness.wait_until(lambda: self.named()[0]["lost"], "the limit")
        self.assertIsNone(self.named()[0]["lag_seconds"])
        self.assertLessEqual(self.named()[0]["kept_bytes"], 1 << 20)
        self.assert_refused("no longer kept", self.address(writer), saved)
        self.cluster.sextant("consumer", "remove", "server-7")
        self.assertEqual(self.named(), [])
        self.assertIn("read-only", self.cluster.sextant("sql", "-e", "DELETE FROM sqlite_sextant_settings",
                                                        check=False).stderr)


if __name__ == "__main__":
    harness.main()
