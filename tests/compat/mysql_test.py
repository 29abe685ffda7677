#!/usr/bin/python3
"""Sextant with `--preset mysql` against a real MariaDB: the case files, random statements, and dumps in and out.

SEEDS=FIRST-LAST chooses other random runs.
"""

import contextlib
import os
import re
import subprocess
import unittest

import harness
import mysql_servers
from differential import cases, compare
from differential.answers import Session

PAGE = harness.ROOT / "docs" / "reference" / "mysql.md"


def setUpModule():
    global SEXTANT, MARIADB
    sandbox = harness.Sandbox(unittest.addModuleCleanup)
    SEXTANT, MARIADB = mysql_servers.sextant(sandbox), mysql_servers.mariadb(sandbox)


class DifferentialTest(unittest.TestCase):
    def setUp(self):
        self.comparison = compare.Comparison(SEXTANT, MARIADB, mysql_servers.AGAINST_MYSQL)

    def assert_none(self, mismatches):
        if text := "\n".join(mismatches):
            self.fail("\n" + text)

    def test_cases(self):
        for file in sorted(cases.HERE.glob("*.cases")):
            for name, statements in cases.read(file).items():
                with self.subTest(f"{file.name}: {name}"):
                    self.assert_none(self.comparison.of_case(statements))

    def test_random_statements(self):
        first, last = map(int, os.environ.get("SEEDS", "1-20").split("-"))
        for seed in range(first, last + 1):
            with self.subTest(seed=seed):
                self.assert_none(self.comparison.of_seed(seed))
        refusals = self.comparison.refusals
        self.assertLess(len(refusals), (last - first + 1) * compare.STATEMENTS_PER_SEED / 50, "\n".join(refusals))

    def test_every_pair_of_types_under_every_comparison(self):
        self.assert_none(self.comparison.of_comparisons())

    def test_the_page_lists_the_differences(self):
        section = re.search(r"^## Differences without an error\n(.*?)^## ", PAGE.read_text(), re.MULTILINE | re.DOTALL)
        self.assertEqual(re.findall(r"^- (.*)", section[1], re.MULTILINE),
                         list(cases.read(cases.HERE / "differences.cases")))


@unittest.skipIf(mysql_servers.AGAINST_MYSQL, "MySQL and MariaDB do not load each other's dumps")
class DumpTest(unittest.TestCase):
    """Dumps are bytes: a BLOB is written as it is."""

    maxDiff = None
    TABLES = ["book", "branch", "history", "lent", "loan", "member"]
    # These show that the defaults, counters, keys and triggers came along.
    PROBES = ["INSERT INTO member (branch_id, name, changed) VALUES (1, 'new', '2026-01-01')",
              "INSERT INTO book (name) VALUES ('new')", "INSERT INTO loan VALUES (100, 2, '2026-02-03')",
              "DELETE FROM loan WHERE book_id = 0", "DELETE FROM book WHERE id = 1",
              "UPDATE member SET login = 'ann' WHERE id = 101", "UPDATE book SET kind = 'none'"]

    def pipe(self, program, address, *options, script=b""):
        result = subprocess.run([*mysql_servers.client(program, address), *options], input=script, capture_output=True,
                                timeout=harness.DEADLINE_SECONDS, check=False)
        self.assertEqual((result.returncode, result.stderr.decode(errors="replace")), (0, ""))
        return result.stdout

    def load(self, address, script):
        with contextlib.closing(Session(address)) as session:
            session.drop_everything()
        self.pipe("mariadb", address, script=script)

    def answers(self, address):
        queries = [f"SELECT * FROM {table}" for table in self.TABLES]
        with contextlib.closing(Session(address)) as session:
            return [(sql, session.ask(sql).line) for sql in queries + self.PROBES + queries]

    def copy(self, source, target, *options):
        self.load(source, (cases.HERE / "library.sql").read_bytes())
        self.load(target, self.pipe("mariadb-dump", source, *options))
        self.assertEqual(self.answers(target), self.answers(source))

    def test_a_dump_of_mariadb_loads(self):
        self.copy(MARIADB, SEXTANT)

    def test_a_dump_of_sextant_loads_into_mariadb(self):
        self.copy(SEXTANT, MARIADB)

    def test_a_dump_of_sextant_loads_into_sextant(self):
        self.load(SEXTANT, (cases.HERE / "library.sql").read_bytes())
        dump = self.pipe("mariadb-dump", SEXTANT, "--single-transaction", "--hex-blob", "--routines", "--events",
                         "--complete-insert", "--order-by-primary")
        expected = self.answers(SEXTANT)
        self.load(SEXTANT, dump)
        self.assertEqual(self.answers(SEXTANT), expected)

    def test_a_dump_with_virtual_tables_loads_and_finds_the_same(self):
        self.load(SEXTANT, b"""
            CREATE TABLE own_posts (id INT PRIMARY KEY, title TEXT);
            INSERT INTO own_posts VALUES (2, 'pear'), (5, 'apple');
            CREATE VIRTUAL TABLE own USING fts5(title, tokenize = 'porter');
            CREATE VIRTUAL TABLE `outer` USING fts5(title, content = 'own_posts', content_rowid = 'id');
            CREATE VIRTUAL TABLE old USING fts4(title);
            CREATE VIRTUAL TABLE words USING fts5vocab(own, 'row');
            CREATE VIRTUAL TABLE box USING rtree(id, low, high);
            INSERT INTO own (rowid, title) SELECT * FROM own_posts;
            INSERT INTO `outer` (rowid, title) SELECT * FROM own_posts;
            INSERT INTO old (rowid, title) SELECT * FROM own_posts;
            INSERT INTO box VALUES (5, 1, 2)""")
        for options in [], ["--single-transaction"]:
            self.load(SEXTANT, self.pipe("mariadb-dump", SEXTANT, *options))
            found = self.pipe("mariadb", SEXTANT, "-N", script=b"""
                SELECT rowid FROM own WHERE own MATCH 'apples'; SELECT rowid FROM `outer` WHERE title MATCH 'apple';
                SELECT rowid FROM old WHERE old MATCH 'apple'; SELECT id FROM box WHERE low < 2;
                SELECT count(*) FROM words; SHOW TABLES""")
            self.assertEqual(found.split(), b"5 5 5 5 2 box old outer own own_posts words".split())

    def test_a_dump_that_would_lose_a_contentless_table_fails(self):
        self.load(SEXTANT, b"CREATE VIRTUAL TABLE bare USING fts5(title, content = '')")
        result = harness.run(*mysql_servers.client("mariadb-dump", SEXTANT), check=False)
        self.assertNotEqual(result.returncode, 0)
        self.assertIn("contentless table bare", result.stderr)


if __name__ == "__main__":
    harness.main()
