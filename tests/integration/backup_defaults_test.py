#!/usr/bin/env python3
"""Without flags, a copy is current and complete, and nothing stored gets weaker. `backup_defaults_test.py PROGRAMS`."""

import contextlib
import os
import sqlite3

import harness
from harness import SMALL

DAY = 86400


class Defaults(harness.ClusterTest):
    def up(self, readers=0):
        self.sextant("cluster", "up", "--readers", str(readers), *SMALL)
        self.target = str(self.root / "target")

    def sql(self, text, database="main", **variables):
        return self.sextant("sql", "--database", database, "-e", text, **variables).split()

    def rows_of(self, file):
        with contextlib.closing(sqlite3.connect(file)) as plain:
            return [str(value) for value, in plain.execute("SELECT v FROM t ORDER BY v")]

    def restored(self, *flags):
        file = str(self.root / "restored.db")
        self.sextant("backup", "restore", "--from", self.target, "--to", file, "--overwrite", *flags)
        return self.rows_of(file)

    def test_a_reader_that_has_missed_a_commit_is_no_source(self):
        self.up(readers=1)
        self.sql("CREATE TABLE t(v); INSERT INTO t VALUES (1)")
        self.until(lambda: self.attempt("sql", "--node", "reader-1", "-e", "SELECT v FROM t").stdout, "1\n")
        self.sextant("cluster", "pause", "reader-1")
        self.sql("INSERT INTO t VALUES (2)")
        self.sextant("cluster", "kill", "writer", "az1", "az2-a")
        self.sextant("cluster", "resume", "reader-1")
        self.assertIn("the storage nodes were read", self.attempt("backup", "run", "--to", self.target).stderr)
        self.assertEqual(self.restored(), ["1", "2"])
        self.sextant("cluster", "kill", "az2-b")
        for command in ("volume", "export", str(self.root / "x.db")), ("backup", "run", "--to", self.target + "2"):
            refused = self.attempt(*command)
            self.assertEqual(refused.returncode, 3, refused.stderr)
            self.assertIn("--accept-loss", refused.stderr)

    def test_all_databases_are_covered_and_each_restores_its_newest_state(self):
        self.up()
        self.sextant("database", "create", "shop")
        self.sql("CREATE TABLE t(v); INSERT INTO t VALUES ('m1')")
        self.sql("CREATE TABLE t(v); INSERT INTO t VALUES ('s1')", "shop")
        self.assertEqual(self.json("backup", "start", "--to", self.target)["databases"], ["main", "shop"])
        self.sextant("database", "create", "later")
        self.sql("CREATE TABLE t(v); INSERT INTO t VALUES ('l1')", "later")
        self.assertTrue(self.json("backup", "stop")["complete"])
        listed = self.json("backup", "list", "--from", self.target)
        volumes = {archive["database"]: archive["volume"] for archive in listed["archives"]}
        self.assertEqual(self.restored(), ["m1"])
        self.assertEqual(self.restored("--volume", volumes["later"]), ["l1"])

        self.sql("INSERT INTO t VALUES ('m2')")
        self.sql("INSERT INTO t VALUES ('s2')", "shop")
        names = [backup["name"] for backup in self.json("backup", "run", "--to", self.target)["backups"]]
        self.assertEqual([os.path.dirname(name) for name in names], ["", "later", "shop"])
        self.assertEqual(len(self.json("backup", "verify", "--from", self.target)["backups"]), 3)
        self.assertEqual(self.restored(), ["m1", "m2"])
        self.assertEqual(self.restored("--volume", volumes["shop"]), ["s1", "s2"])
        self.assertEqual(self.restored("--backup", names[2]), ["s1", "s2"])

        login = "ann:" + self.json("user", "add", "ann", "--role", "admin", "--database", "shop")["password"]
        refused = self.attempt("backup", "run", "--to", self.target + "2")
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn("shop: ", refused.stderr)
        (self.folder / "databases/shop/login").write_text(login + "\n")
        self.assertEqual(len(self.json("backup", "run", "--to", self.target + "3")["backups"]), 3)

    def test_only_a_flag_ends_the_encryption_or_shortens_the_period(self):
        def start(*flags):
            started = self.json("backup", "start", "--to", self.target, *flags)
            self.assertEqual(self.json("cluster", "status")["archive"]["keep_seconds"], started["keep_seconds"])
            return started["keep_seconds"] // DAY, started["encrypted"]

        self.up()
        key = self.root / "key"
        key.write_text("a" * 64 + "\n")
        self.sql("CREATE TABLE t(v)")
        self.assertEqual(start("--keep", "90d", "--key-file", str(key)), (90, True))
        self.assertEqual(start(), (90, True))
        self.sextant("backup", "stop")
        self.sextant("cluster", "down")
        self.sextant("cluster", "up")
        self.assertEqual(start(), (90, True))
        self.assertIn("--yes", self.attempt("backup", "start", "--to", self.target, "--keep", "7d").stderr)
        self.assertEqual(start("--keep", "7d", "--yes"), (7, True))
        self.assertEqual(start("--no-key"), (7, False))

    def test_an_import_puts_the_collations_back(self):
        self.up()
        self.sql("CREATE TABLE t(v TEXT COLLATE sextant_uca_900 UNIQUE);"
                 'CREATE TABLE w(v TEXT COLLATE "sextant_uca_900"PRIMARY KEY, n DEFAULT 1) WITHOUT ROWID;'
                 "CREATE INDEX wn ON w(n); CREATE VIEW u AS SELECT v FROM t ORDER BY v COLLATE sextant_uca_400;"
                 "INSERT INTO t VALUES ('Émile'), ('Zoe'), ('_'); INSERT INTO w(v) SELECT v FROM t")
        file = self.root / "a #1?%41.db"
        self.sextant("volume", "export", str(file))
        self.assertEqual(self.rows_of(file), ["_", "Zoe", "Émile"])
        exported = file.read_bytes()
        for name in "copy", "loaded", "refused":
            self.sextant("database", "create", name)
        self.sextant("volume", "import", str(file), "--database", "copy")
        self.assertEqual(file.read_bytes(), exported)
        state = ("SELECT sql FROM sqlite_schema; SELECT v FROM t ORDER BY v; SELECT v FROM w;"
                 "SELECT v FROM w WHERE v = 'emile'; PRAGMA integrity_check")
        self.assertEqual(self.sql(state, "copy"), self.sql(state))
        self.sql(f".restore '{file}'", "loaded")
        texts = "SELECT v FROM t ORDER BY v; SELECT v FROM w WHERE v = 'emile'; SELECT v FROM u"
        self.assertEqual(self.sql(texts, "loaded"), self.sql(texts))

        with contextlib.closing(sqlite3.connect(file)) as plain:
            plain.executescript("INSERT INTO t VALUES ('émile'); VACUUM")
        refused = self.attempt("volume", "import", str(file), "--database", "refused")
        self.assertIn("UNIQUE constraint failed: t.v", refused.stderr)
        self.assertEqual(self.sql("SELECT count(*) FROM sqlite_schema", "refused"), ["0"])


if __name__ == "__main__":
    harness.main()
