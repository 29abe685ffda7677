#!/usr/bin/python3
"""The Unicode collations beside MariaDB's, and in conversions, exports and shards.

With ORACLE=mysql, MySQL takes MariaDB's place, and utf8mb4_0900_ai_ci is compared too.
"""

import contextlib
import os
import random
import sqlite3
import unicodedata
import unittest

import harness
import mysql_servers
from differential.answers import Session

IS_MYSQL = os.environ.get("ORACLE") == "mysql"
COLLATIONS = ["general_ci", "unicode_ci", "unicode_520_ci", *(["0900_ai_ci"] if IS_MYSQL else [])]
# The whole Basic Multilingual Plane, and beyond it Deseret, emoji, ideographs and tags.
CODES = [*range(0xD800), *range(0xE000, 0x10000), *range(0x10400, 0x10450), *range(0x1F600, 0x1F640),
         *range(0x20000, 0x20040), *range(0x2F800, 0x2F840), *range(0xE0000, 0xE0040)]


def setUpModule():
    global SANDBOX, CLUSTER
    SANDBOX = harness.Sandbox(unittest.addModuleCleanup)
    CLUSTER = SANDBOX.cluster("--readers", 0, "--preset", "mysql")


def literal(text):
    return "'" + text.replace("\\", "\\\\").replace("'", "''").replace("\0", "\\0") + "'"


def pairs():
    """Some for each block of 64 characters. The second text is the first with a few changes."""
    draw = random.Random(1)
    for first in range(0, len(CODES), 64):
        letters = [chr(code) for code in CODES[first:first + 64]]
        for _ in range(3):
            text = draw.choices(letters * 3 + list("asSß \t") * 8, k=draw.randint(1, 4))
            other = [draw.choice([one] * 6 + [
                one.upper(), one.lower(), unicodedata.normalize("NFKD", one)[:4], unicodedata.normalize("NFD", one)[0],
                one + " ", one + "\u0301", draw.choice(letters), "", "%", "_"]) for one in text]
            yield "".join(text), "".join(other)
    for variant in "\u2f00\u326e\uf900\U0002f803":  # of ideographs and of a Hangul syllable
        yield variant, unicodedata.normalize("NFKC", variant)


class Base(unittest.TestCase):
    def session(self, address=None):
        session = self.enterContext(contextlib.closing(Session(address or CLUSTER.node("writer")["mysql"])))
        session.drop_everything()
        return session


class OracleTest(Base):
    @classmethod
    def setUpClass(cls):
        cls.oracle = (mysql_servers.mysql if IS_MYSQL else mysql_servers.mariadb)(SANDBOX)

    def load(self, names, rows, index=""):
        """Each collation gets its own copy of the columns. Only Sextant gets the index."""
        self.sessions = self.session(), self.session(self.oracle)
        columns = [f"{name}_{each} VARCHAR(20) COLLATE utf8mb4_{each}" for each in COLLATIONS for name in names]
        keys = [f"KEY ({index}_{each})" for each in COLLATIONS if index]
        values = [f"({i}, {', '.join(list(map(literal, row)) * len(COLLATIONS))})" for i, row in enumerate(rows)]
        for session, more in zip(self.sessions, (keys, [])):
            session.rows(f"CREATE TABLE t(id INT PRIMARY KEY, {', '.join(columns + more)})")
            for first in range(0, len(values), 5000):
                session.rows("INSERT INTO t VALUES " + ", ".join(values[first:first + 5000]))

    def assert_same(self, sql):
        got, expected = (session.rows(sql) for session in self.sessions)
        self.assertEqual(next(((a, b) for a, b in zip(got, expected) if a != b), len(got)), len(expected), sql)
        return got

    def test_every_character_sorts_groups_and_changes_case_alike(self):
        self.load(["a"], [[chr(code)] for code in CODES])
        for each in COLLATIONS:
            self.assert_same(f"SELECT id, DENSE_RANK() OVER (ORDER BY a_{each}) FROM t ORDER BY id")
            # Neither server has room for a letter that grows.
            upper, lower = (f"{function}(CONCAT(a_{each}, '..'))" for function in ("UPPER", "LOWER"))
            self.assert_same(f"SELECT id, {upper}, {lower} FROM t WHERE id NOT IN (0x23A, 0x23E) AND "
                             f"(HEX({upper}) <> HEX({lower})) ORDER BY id")

    def test_pairs_of_all_scripts_compare_and_match_alike(self):
        rows = list(pairs())
        self.load(["a", "b"], rows, index="a")
        for each in COLLATIONS:
            a, b = f"a_{each}", f"b_{each}"
            results = self.assert_same(f"SELECT {a} = {b}, {a} < {b}, {a} LIKE {b}, {a} LIKE CONCAT('%', {b}, '%'), "
                                       f"STRCMP({a}, {b}), {a}, {b} FROM t ORDER BY id")
            self.assertGreater(sum(row[0] == "1" and row[-1] != row[-2] for row in results), 100)
            for _, pattern in rows[:400:8]:
                self.assert_same(f"SELECT id FROM t WHERE {a} LIKE {literal(pattern[:1] + '%')} ORDER BY id + 0")


class TableTest(Base):
    COLUMNS = "SELECT COLLATION_NAME FROM information_schema.COLUMNS WHERE TABLE_NAME = 't' AND DATA_TYPE = 'varchar'"

    def test_an_index_serves_equality_and_prefixes(self):
        session = self.session()
        session.rows("CREATE TABLE t(id INT PRIMARY KEY, s VARCHAR(20), n INT, KEY k (s))")
        session.rows("SET @prefix = 'é%'")
        for condition in ("s = 'é'", "s IN ('é', 'ö')", "s LIKE 'é%'", "s LIKE @prefix"):
            self.assertRegex(session.ask(f"EXPLAIN SELECT * FROM t WHERE {condition}").line, "SEARCH t USING INDEX")

    def test_a_table_of_an_earlier_release_keeps_its_collation_until_it_is_converted(self):
        session = self.session()
        CLUSTER.sql("CREATE TABLE t( /*mysql  COLLATE `utf8mb4_unicode_ci`*/ id INT PRIMARY KEY, s /*mysql varchar(9) "
                    "COLLATE `utf8mb4_unicode_ci`*/ VARCHAR(9) COLLATE `NOCASE`, CONSTRAINT k UNIQUE(s))")
        session.rows("ALTER TABLE t ADD more VARCHAR(9)")
        session.rows("INSERT INTO t(id, s) VALUES (1, 'Émile'), (2, 'émile'), (3, 'Zoé'), (4, NULL), (5, NULL)")
        self.assertEqual(session.rows(self.COLUMNS), [["utf8mb4_nocase_ci"]] * 2)
        definition = session.rows("SHOW CREATE TABLE t")[0][1]
        session.rows(definition.replace("`t`", "`u`"))
        self.assertEqual(session.rows("SHOW CREATE TABLE u")[0][1].replace("`u`", "`t`"), definition)
        self.assertIn("utf8mb4_nocase_ci", definition)

        convert = "ALTER TABLE t CONVERT TO CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_ai_ci"
        self.assertRegex(str(session.ask(convert)), r"^error 1062 .*'t.k'.*: 'Émile' \(id 1\) and 'émile' \(id 2\)$")
        session.rows("DELETE FROM t WHERE id = 2")
        session.rows(convert)
        self.assertEqual(session.rows(self.COLUMNS), [["utf8mb4_0900_ai_ci"]] * 2)
        self.assertEqual(session.rows("SELECT id FROM t WHERE s = 'ZOE'"), [["3"]])

    def test_a_substitute_gives_a_warning_and_its_own_name(self):
        session = self.session()
        session.rows("CREATE TABLE t(s VARCHAR(9)) CHARSET latin1 COLLATE latin1_swedish_ci")
        self.assertIn("latin1_swedish_ci", session.ask("SHOW WARNINGS").line)
        self.assertEqual(session.rows(self.COLUMNS), [["utf8mb4_general_ci"]])

    def test_a_plain_sqlite_checks_an_export(self):
        session = self.session()
        values = "('Émile'), ('zoo'), ('Иван'), ('_'), ('f')"
        session.rows("CREATE TABLE t(s VARCHAR(9) UNIQUE, KEY (s(2))) COLLATE utf8mb4_unicode_ci")
        session.rows(f"INSERT INTO t VALUES {values}")
        session.rows("CREATE VIEW v AS SELECT CONCAT(s, '!') AS loud FROM t")
        CLUSTER.sql("CREATE TABLE w(s TEXT COLLATE sextant_uca_900 PRIMARY KEY, n DEFAULT 1) WITHOUT ROWID;"
                    f"CREATE INDEX wn ON w(n); INSERT INTO w(s) VALUES {values}")
        path = SANDBOX.folder / "export.db"
        for collation in ("NOCASE", "BINARY"):
            self.assertIn(f"{collation} in: t, v, w", CLUSTER.sextant("volume", "export", path, "--overwrite").stderr)
            with contextlib.closing(sqlite3.connect(path)) as plain:
                self.assertEqual(plain.execute("PRAGMA integrity_check").fetchall(), [("ok",)])
                self.assertEqual(plain.execute("SELECT s FROM w JOIN v ON loud = s || '!' ORDER BY s").fetchall(),
                                 [("_",), ("f",), ("zoo",), ("Émile",), ("Иван",)])
            session.rows("REPLACE INTO t VALUES ('a\\0x'), ('a\\0y')")
        CLUSTER.sextant("volume", "export", path, "--overwrite", "--keep-collations")
        with contextlib.closing(sqlite3.connect(path)) as plain:
            self.assertRaisesRegex(sqlite3.OperationalError, "sextant_uca_400", plain.execute, "SELECT max(s) FROM t")


class ShardTest(Base):
    def test_equal_keys_meet_on_one_shard_also_after_a_split(self):
        cluster = harness.Sandbox(self.addCleanup).cluster("--readers", 0, "--preset", "mysql")
        session = self.session(cluster.node("writer")["mysql"])
        names = [f"{name}{i}" for name in ("Émile", "Иван", "ann") for i in range(20)]
        for table, collation in (("t", "unicode_ci"), ("old", "nocase_ci"), ("plain", "nocase_ci")):
            session.rows(f"CREATE TABLE {table}(s VARCHAR(20) PRIMARY KEY) COLLATE utf8mb4_{collation}")
            own = names[40:] if table == "plain" else names
            session.rows(f"INSERT INTO {table} VALUES " + ", ".join(f"('{name}')" for name in own))
        cluster.sql("PRAGMA shard_key('t.s, old.s, plain.s')")
        cluster.sextant("shard", "split", 0)
        session = self.enterContext(contextlib.closing(Session(cluster.node("writer")["mysql"])))
        for name in names[::4]:
            self.assertEqual(session.rows(f"SELECT s FROM t WHERE s = '{name.upper()} '"), [[name]])
            joined = session.rows(f"SELECT t.s FROM t JOIN old ON old.s = t.s WHERE old.s = '{name}'")
            self.assertEqual(joined, [[name]])
            self.assertEqual(session.ask(f"INSERT INTO t VALUES ('{name.swapcase()}')").line, "error 1062")
        self.assertEqual(session.rows("SELECT COUNT(*) FROM t WHERE s LIKE 'иван1%'"), [["11"]])
        self.assertEqual(session.rows("SELECT s FROM t WHERE s LIKE 'e%' ORDER BY s DESC LIMIT 1"), [["Émile9"]])
        session.rows("ALTER TABLE plain CONVERT TO CHARACTER SET utf8mb4")
        self.assertIn("another shard", str(session.ask("ALTER TABLE old CONVERT TO CHARACTER SET utf8mb4")))

        path = SANDBOX.folder / "merged.db"
        cluster.sextant("volume", "export", path)
        with contextlib.closing(sqlite3.connect(path)) as plain:
            self.assertCountEqual([name for name, in plain.execute("SELECT s FROM t")], names)
        cluster.sextant("backup", "run", "--to", SANDBOX.folder / "backups")


if __name__ == "__main__":
    harness.main()
