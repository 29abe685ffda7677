#!/usr/bin/env python3
"""Edges, routers and shards of earlier releases work with ours. `mixed_releases_test.py PROGRAMS`."""

import json
import unittest
from pathlib import Path
from typing import Any

from harness import BIN, SMALL, ClusterTest, attempt, mariadb, releases

ROWS = ",".join(f"({i}, 10, 'a')" for i in range(1, 21))


class OldCluster(ClusterTest):
    release = ""

    def old(self, *arguments: str, **variables: str) -> str:
        done = attempt(str(self.root / "bin/sextant"), *arguments, SEXTANT_DIR=str(self.folder), **variables)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def setUp(self) -> None:
        super().setUp()
        releases.unpack(self.release, self.root)

    def start_old(self) -> None:
        up = self.old("cluster", "up", "--shards", "2", "--readers", "0", "--edge", "--preset", "mysql", *SMALL,
                      "--output", "json")
        self.edge = json.loads(up)["edge"]["mysql"]
        self.old("database", "create", "shop", "--preset", "mysql")
        self.writer = self.node("writer", "main")["mysql"]

    def node(self, name: str, database: str) -> Any:
        folder = self.folder if database == "main" else self.folder / "databases" / database
        state = json.loads((folder / "cluster.json").read_text())
        return state["edge"] if name == "edge" else next(node for node in state["nodes"] if node["name"] == name)

    def upgrade(self, node: str, database: str = "main") -> None:
        self.old("cluster", "kill", node, "--database", database)
        self.old("cluster", "start", node, "--database", database, SEXTANT_BIN_DIR=str(BIN))
        program = Path(f"/proc/{self.node(node, database)['pid']}/exe").resolve()
        self.assertEqual(program, (BIN / program.name).resolve())


class Release040Test(OldCluster):
    release = "f540fe2"

    def expect_locks_work(self, database: str) -> None:
        def ask() -> str:
            done = mariadb(self.edge, "SELECT count(*) FROM t WHERE GET_LOCK(CONCAT('k ', id), 0.5); "
                           "SELECT 1 + IS_FREE_LOCK('K 7'); SELECT RELEASE_ALL_LOCKS()", database=database)
            return done.stdout + done.stderr

        self.until(ask, "20\n1\n20\n")

    def test_lock_functions_in_expressions_cross_releases(self) -> None:
        self.start_old()
        for database, key in ("main", "PRAGMA shard_key('t.id');"), ("shop", ""):
            create = f"CREATE TABLE t(id INT PRIMARY KEY, n INT, s VARCHAR(3)); {key} INSERT INTO t VALUES {ROWS}"
            self.until(lambda: mariadb(self.edge, "SELECT 1", database=database).stdout, "1\n")
            self.assertEqual(mariadb(self.edge, create, database=database).stderr, "")
        self.upgrade("writer", "shop")
        self.expect_locks_work("shop")
        self.upgrade("writer", "shard-1")
        self.expect_locks_work("main")
        self.upgrade("edge")
        self.expect_locks_work("main")


class MixedReleasesTest(OldCluster):
    release = "a761f1c"

    def expect_the_release_refuses(self, feature: str) -> None:
        self.sextant("cluster", "down")
        refused = attempt(str(self.root / "bin/sextant"), "cluster", "up", SEXTANT_DIR=str(self.folder))
        self.assertIn(f"lack: {feature}. No node was started", refused.stderr)

    def expect_all_works(self, address: str, database: str = "main") -> None:
        def ask(sql: str) -> str:
            done = mariadb(address, sql, database=database)
            return done.stdout + done.stderr

        self.until(lambda: ask("SELECT count(*) >= 0 FROM sqlite_schema"), "1\n")
        self.assertEqual(ask("CREATE TABLE t(id INT PRIMARY KEY, n INT CHECK (n > 0), s VARCHAR(3), KEY k (n))"), "")
        if database == "main":
            self.assertEqual(ask("PRAGMA shard_key('t.id')"), "")
        self.assertEqual(ask(f"INSERT INTO t VALUES {ROWS}; BEGIN; UPDATE t SET n = n + 1; "
                             f"UPDATE {database}.t SET n = n + 5 WHERE id = 7; COMMIT; "
                             f"SELECT count(*), sum(n), DATABASE() FROM {database}.t"), f"20\t225\t{database}\n")
        self.assertEqual(ask("SELECT GET_LOCK('x', 5); SELECT IS_FREE_LOCK('x'); SELECT RELEASE_LOCK('x')"),
                         "1\n0\n1\n")
        self.assertIn("ERROR 1406 (22001) at line 1: Data too long", ask("UPDATE t SET s = 'long' WHERE id = 7"))
        self.assertIn("ERROR 1050 (42S01) at line 1: Table 't'", ask("CREATE TABLE t(a INT)"))
        self.assertEqual(ask("ALTER TABLE t MODIFY s VARCHAR(4); UPDATE t SET s = 'long' WHERE id = 7; "
                             "SELECT max(s) FROM t; TRUNCATE t; SELECT count(*) FROM t; DROP TABLE t"), "long\n0\n")

    def test_new_senders_reach_old_nodes(self) -> None:
        self.start_old()
        self.upgrade("edge")
        self.expect_all_works(self.edge)
        self.expect_all_works(self.edge, "shop")
        self.upgrade("writer")
        self.expect_all_works(self.writer)

    def test_old_senders_reach_new_nodes(self) -> None:
        self.start_old()
        self.upgrade("writer", "shard-1")
        self.expect_all_works(self.writer)
        self.upgrade("writer")
        self.upgrade("writer", "shop")
        self.expect_all_works(self.edge)
        self.expect_all_works(self.edge, "shop")

    def test_the_release_does_not_start_a_cluster_whose_expiry_it_would_ignore(self) -> None:
        self.start_old()
        add = ["user", "add", "ann", "--role", "admin"]
        self.assertIn("would ignore", self.attempt(*add, "--expires", "1d").stderr)
        self.old("cluster", "down")
        self.sextant("cluster", "up")
        login = "ann:" + self.json(*add)["password"]
        self.sextant("user", "add", "bob", "--role", "reader", "--expires", "1d", SEXTANT_LOGIN=login)
        back = self.attempt("cluster", "upgrade", "--to", str(self.root / "bin"), SEXTANT_LOGIN=login)
        self.assertIn("login-limits", back.stdout + back.stderr)
        self.assertNotEqual(back.returncode, 0)
        backup = str(self.root / "backup")
        self.sextant("backup", "run", "--to", backup, SEXTANT_LOGIN=login)
        self.expect_the_release_refuses("login-limits")

        self.folder = self.root / "restored"
        self.sextant("backup", "restore", "--from", backup, "--dir", str(self.folder))
        self.expect_the_release_refuses("login-limits")

    def test_the_release_does_not_start_an_archived_database_that_got_shards(self) -> None:
        self.sextant("cluster", "up", "--readers", "0", *SMALL)
        self.sextant("backup", "start", "--to", str(self.root / "archive"))
        self.sextant("cluster", "up", "--shards", "2")
        self.expect_the_release_refuses("shard-archive")

    def test_a_downgrade_names_the_views_whose_functions_the_release_lacks(self) -> None:
        self.start_old()
        self.old("cluster", "down")
        self.sextant("cluster", "up")
        views = "CREATE VIEW day AS SELECT DAYOFYEAR('2020-02-03'); CREATE VIEW doc AS SELECT JSON_SET('{}', '$.a', 1)"
        self.assertEqual(mariadb(self.edge, views, database="shop").stderr, "")
        back = self.attempt("cluster", "upgrade", "--to", str(self.root / "bin"))
        self.assertIn("newer-mysql-functions: the programs lack functions of MySQL that these call: doc (in shop)",
                      back.stderr)

    def test_new_tables_get_unicode_collations_only_when_the_setting_is_renewed(self) -> None:
        self.start_old()
        self.upgrade("writer", "shop")
        self.expect_all_works(self.edge, "shop")
        probe = "CREATE TABLE {0}(s TEXT); INSERT INTO {0} VALUES ('é'); SELECT s = 'É' FROM {0}"
        self.assertEqual(mariadb(self.edge, probe.format("a"), database="shop").stdout, "0\n")
        mariadb(self.edge, "ALTER DATABASE SET mysql_semantics = on", database="shop")
        self.assertEqual(mariadb(self.edge, probe.format("b"), database="shop").stdout, "1\n")


class Release070Test(OldCluster):
    release = "4d73892"

    def mysql(self, sql: str) -> str:
        done = mariadb(self.node("writer", "main")["mysql"], sql)
        return done.stdout + done.stderr

    def test_stored_definitions_keep_their_meaning_and_follow_their_tables(self) -> None:
        self.old("cluster", "up", "--readers", "0", "--preset", "mysql", *SMALL)
        self.assertEqual(self.mysql("""
            CREATE TABLE t(id INT PRIMARY KEY, typed VARCHAR(20), n INT, at DATE, y INT AS (YEAR(typed)) STORED,
                           CHECK (MONTH(typed) IS NULL OR MONTH(typed) > 0));
            CREATE INDEX by_day ON t((DAY(typed))); CREATE INDEX by_format ON t((STR_TO_DATE(typed, '%Y-%m')));
            INSERT INTO t(id, typed, n) VALUES (1, '25/12/2024', 1), (2, '0000-00-00', 2), (3, '2024-03', NULL);
            CREATE TABLE log(v DECIMAL(10,2), day VARCHAR(20));
            CREATE VIEW half AS SELECT ID, n / 2 AS h, IFNULL(n, '') AS shown, YEAR(at) FROM t WHERE at IS NULL;
            CREATE TRIGGER noted AFTER UPDATE ON t FOR EACH ROW
              INSERT INTO log VALUES (NEW.n + '0.001' + LENGTH(NEW.typed) * 0 + LEFT(NEW.id, 1) * 0,
                                      DATE_FORMAT(NEW.at, '%Y'))"""), "")
        self.sextant("cluster", "upgrade", "--to", str(BIN))
        self.assertEqual(self.sextant("sql", "-e", "PRAGMA integrity_check"), "ok\n")
        self.assertIn("by_day", self.mysql("EXPLAIN SELECT id FROM t WHERE DAY(typed) = 20"))
        self.assertEqual(self.mysql("SELECT y FROM t ORDER BY id"), "2025\nNULL\nNULL\n")
        self.assertEqual(self.mysql("ALTER TABLE t MODIFY n DECIMAL(6,3); ALTER TABLE log MODIFY v DECIMAL(10,3); "
                                    "UPDATE t SET n = 1.125 WHERE id = 1; SELECT v FROM log; "
                                    "SELECT h, shown FROM half WHERE id = 1"), "1.126\n0.5625000\t1.125\n")
        back = self.attempt("cluster", "upgrade", "--to", str(self.root / "bin"))
        self.assertIn("mysql-conversions: the programs lack functions of MySQL that these call: noted", back.stderr)


if __name__ == "__main__":
    unittest.main()
