#!/usr/bin/python3
"""Every name in MySQL's lists (frontend/dialect/mysql_lists.h) is answered or refused by name, and settings and named
locks have their effect: at a writer, and through an edge on two shards."""

import json
import re
import threading
import unittest

import pymysql

import harness

LISTS = re.sub(r'"\s+"', "", (harness.ROOT / "frontend/dialect/mysql_lists.h").read_text())
NOT_SUPPORTED = 1235


def names(constant):
    return re.search(rf'{constant} =\s+"(.*)"', LISTS)[1].split(",")


def tables(constant):
    body = re.search(rf"{constant}\[\] = (.*?)\n}};", LISTS, re.DOTALL)[1]
    return {name: re.sub("[#@]", "", columns).split(",") for name, columns in re.findall(r'{"(.*)",\s+"(.*)"}', body)}


class AtTheWriterTest(unittest.TestCase):
    SHARD_KEY = ""

    @classmethod
    def start(cls, sandbox):
        return sandbox.cluster("--readers", 0, "--preset", "innodb").node("writer")["mysql"]

    @classmethod
    def setUpClass(cls):
        cls.address = cls.start(harness.Sandbox(cls.addClassCleanup))

    def setUp(self):
        self.cursor = self.connect()
        self.rows("DROP TABLE IF EXISTS t")
        self.rows("CREATE TABLE t(id INT PRIMARY KEY, code VARCHAR(2), note MEDIUMTEXT NOT NULL)")
        if self.SHARD_KEY:
            self.rows(self.SHARD_KEY)

    def connect(self):
        host, port = self.address.split(":")
        connection = pymysql.connect(host=host, port=int(port), user="root", database="main", autocommit=True)
        self.addCleanup(connection.close)
        return connection.cursor()

    def rows(self, sql, cursor=None):
        (cursor or self.cursor).execute(sql)
        return list((cursor or self.cursor).fetchall())

    def columns(self, sql, name):
        """None if it is refused by its name."""
        try:
            self.rows(sql)
        except pymysql.MySQLError as error:
            self.assertEqual((error.args[0], name in error.args[1]), (NOT_SUPPORTED, True), f"{sql}: {error}")
            return None
        return [column[0] for column in self.cursor.description or []]

    def test_the_catalog_has_all_tables_and_columns(self):
        listed = tables("kListedCatalog")
        got = {name: self.columns(f"SELECT * FROM information_schema.{name}", name) for name in listed}
        refused = dict.fromkeys(["INNODB_TRX", "KEYWORDS", "PROCESSLIST", "VIEW_TABLE_USAGE"])
        self.assertEqual(got, listed | refused)
        self.assertEqual(self.rows("SELECT table_name, partition_name FROM information_schema.partitions"),
                         [("t", None)])
        self.assertEqual(self.rows("SELECT grantee FROM information_schema.user_privileges WHERE privilege_type = "
                                   "'INSERT'"), [("'root'@'%'",)])

    def test_each_form_of_show_has_its_columns_or_is_refused(self):
        self.rows("CREATE VIEW v AS SELECT 1")
        self.addCleanup(self.rows, "DROP VIEW v")
        objects = {"COLUMNS": "FROM t", "FIELDS": "FROM t", "INDEX": "FROM t", "CREATE TABLE": "t", "CREATE VIEW": "v",
                   "CREATE DATABASE": "main", "CREATE SCHEMA": "main"}
        listed = tables("kListedShowForms") | {"TABLES": ["Tables_in_main"], "GRANTS": ["Grants for root@%"]}
        # These have tests of their own.
        skipped = re.compile("CREATE TRIGGER|BINARY LOGS|BINLOG EVENTS|MASTER .*|REPLICAS|SLAVE HOSTS")
        listed = {form: columns for form, columns in listed.items() if not skipped.fullmatch(form)}
        got = {form: self.columns(f"SHOW {form} {objects.get(form, '')}", form) for form in listed}
        refused = dict.fromkeys(["CREATE EVENT", "CREATE FUNCTION", "CREATE PROCEDURE", "CREATE USER", "ENGINE",
                                 "FUNCTION CODE", "PROCEDURE CODE", "RELAYLOG EVENTS"])
        self.assertEqual(got, listed | refused)

    def test_each_variable_can_be_read_and_put_back(self):
        listed = names("kListedVariables")
        self.assertLessEqual(set(listed), {row[0] for row in self.rows("SHOW VARIABLES")})
        self.rows("SET " + ", ".join(f"@{name} = @@{name}" for name in listed))
        self.rows("SET " + ", ".join(f"{name} = @{name}" for name in listed))
        self.assertEqual(self.rows("SELECT @@innodb_buffer_pool_size, @@lc_messages"), [(None, "en_US")])
        self.assertIsNone(self.columns("SET timestamp = 1", "timestamp"))

    def test_each_mode_is_shown_or_refused(self):
        refused = []
        for mode in names("kListedModes"):
            if self.columns(f"SET sql_mode = '{mode}'", mode) is None:
                refused.append(mode)
            else:
                self.assertIn(mode, self.rows("SELECT @@sql_mode")[0][0].split(","))
        self.assertEqual(refused, ["REAL_AS_FLOAT", "ANSI_QUOTES", "ANSI", "NO_BACKSLASH_ESCAPES",
                                   "ALLOW_INVALID_DATES", "HIGH_NOT_PRECEDENCE", "PAD_CHAR_TO_FULL_LENGTH",
                                   "TIME_TRUNCATE_FRACTIONAL"])

    def test_each_session_has_its_own_mode(self):
        self.rows("SET sql_mode = ''")
        insert = "INSERT INTO t(id, code) VALUES (1, 'abc'), (2, 'def'), ('3x', NULL), (4, 'x')"
        self.rows(insert)
        self.rows("UPDATE t SET note = NULL, code = CONCAT(code, 'yz') WHERE id = 1 || id = 4")
        self.assertEqual(self.rows("SELECT * FROM t ORDER BY id"),
                         [(1, "ab", ""), (2, "de", ""), (3, None, ""), (4, "xy", "")])
        with self.assertRaisesRegex(pymysql.MySQLError, "1406|1265|1364"):
            self.rows(insert, self.connect())

    def test_upkeep(self):
        for verb in ("check", "analyze", "optimize"):
            rows = self.rows(f"{verb} TABLE nosuch, t")
            self.assertEqual((rows[1], rows[-1]), (("main.nosuch", verb, "status", "Operation failed"),
                                                   ("main.t", verb, "status", "OK")))

    def test_the_collation_of_the_database_is_that_of_new_tables(self):
        self.rows("ALTER DATABASE main CHARACTER SET utf8mb4 COLLATE utf8mb4_bin")
        self.rows("CREATE TABLE exact(s VARCHAR(5))")
        self.addCleanup(self.rows, "DROP TABLE exact")
        self.assertEqual(self.rows("SELECT @@collation_database, default_collation_name FROM "
                                   "information_schema.schemata"), [("utf8mb4_bin", "utf8mb4_bin")])
        self.rows("ALTER DATABASE CHARACTER SET utf8mb4")
        self.rows("INSERT INTO exact VALUES ('a')")
        self.assertEqual(self.rows("SELECT s = 'A' FROM exact"), [(0,)])
        self.assertNotEqual(self.rows("SELECT @@collation_database"), [("utf8mb4_bin",)])

    def test_a_lock_within_an_expression_waits_and_is_taken_once(self):
        other = self.connect()
        self.rows("DO GET_LOCK('page', 0)", other)
        self.assertEqual(self.rows("SELECT IF(GET_LOCK('page', 0.01), 'got', 'no')"), [("no",)])
        got = []
        waiter = threading.Thread(target=lambda: got.extend(self.rows("SELECT IF(GET_LOCK('page', -1), 'got', 'no')")))
        waiter.start()
        self.assertEqual(self.rows("SELECT RELEASE_LOCK('page') + 0", other), [(1,)])
        waiter.join()
        self.assertEqual((got, self.rows("SELECT RELEASE_ALL_LOCKS()")), ([("got",)], [(1,)]))

    def test_locks_for_rows(self):
        self.rows("INSERT INTO t(id, note) VALUES " + ", ".join(f"({i}, REPEAT('x', 200000))" for i in range(8)))
        self.rows("DO GET_LOCK('3', 0)", self.connect())
        self.rows("BEGIN")
        self.rows("UPDATE t SET code = 'a' WHERE id = 0")
        rows = self.rows("SELECT id, note FROM t WHERE GET_LOCK(id, 0) ORDER BY id")
        self.assertEqual([row[0] for row in rows], [0, 1, 2, 4, 5, 6, 7])
        self.rows("UPDATE t SET code = RELEASE_LOCK(id) WHERE id > 2")
        self.rows("COMMIT")
        self.assertEqual([row[0] for row in self.rows("SELECT code FROM t ORDER BY id")],
                         ["a", None, None, "0", "1", "1", "1", "1"])
        self.assertEqual(self.rows("SELECT RELEASE_ALL_LOCKS()"), [(3,)])


class OnShardsTest(AtTheWriterTest):
    SHARD_KEY = "PRAGMA shard_key('t.id')"

    @classmethod
    def start(cls, sandbox):
        cluster = sandbox.cluster("--shards", 2, "--readers", 0, "--preset", "innodb", "--edge")
        return json.loads((cluster.folder / "cluster.json").read_text())["edge"]["mysql"]


if __name__ == "__main__":
    harness.main()
