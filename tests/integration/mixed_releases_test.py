#!/usr/bin/env python3
"""Edges, routers and shards of the previous release work with ours. `mixed_releases_test.py PROGRAMS`."""

import json
import unittest
from pathlib import Path
from typing import Any

from harness import BIN, SMALL, ClusterTest, attempt, mariadb, releases

ROWS = ",".join(f"({i}, 10, 'a')" for i in range(1, 21))


class MixedReleasesTest(ClusterTest):
    def old(self, *arguments: str, **variables: str) -> str:
        done = attempt(str(self.root / "bin/sextant"), *arguments, SEXTANT_DIR=str(self.folder), **variables)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def setUp(self) -> None:
        super().setUp()
        releases.unpack(self.root)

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


if __name__ == "__main__":
    unittest.main()
