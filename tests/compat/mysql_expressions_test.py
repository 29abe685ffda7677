#!/usr/bin/python3
"""Sextant against a real MySQL 8.0: generated expressions in every place of a statement, and the statements of
differential/places.sql.

SEEDS=FIRST-LAST chooses other runs, of 550 expressions each. USES=1 tries each as a result and in one other place.
"""

import contextlib
import json
import os
import unittest

import harness
import mysql_servers
from differential import cases, listed, uses
from differential.answers import Session
from differential.prepared import Client

EXPRESSIONS_PER_SEED = 500


def setUpModule():
    global SEXTANT, MYSQL
    sandbox = harness.Sandbox(unittest.addModuleCleanup)
    SEXTANT, MYSQL = mysql_servers.sextant(sandbox), mysql_servers.mysql(sandbox)


class ExpressionsTest(unittest.TestCase):
    def setUp(self):
        for address in SEXTANT, MYSQL:
            with contextlib.closing(Session(address)) as session:
                session.drop_everything()

    def connect(self, address):
        client = Client(address)
        self.addCleanup(client.close)
        client.must(uses.SETTINGS)
        return client

    def test_generated_expressions(self):
        first, last = map(int, os.environ.get("SEEDS", "1-4").split("-"))
        comparison = uses.Comparison(self.connect(SEXTANT), self.connect(MYSQL))
        for seed in range(first, last + 1):
            with self.subTest(seed=seed):
                if text := "\n".join(comparison.of_seed(seed, EXPRESSIONS_PER_SEED, int(os.environ.get("USES", 6)))):
                    self.fail("\n" + text)
        counts = comparison.counts
        print(dict(counts))
        self.assertGreater(counts["equal"], 5 * (counts["refused"] + counts["listed"]))

    def test_the_manual_has_each_difference_that_is_allowed(self):
        page = (harness.ROOT / "docs" / "reference" / "mysql.md").read_text()
        self.assertEqual([words for words in listed.ALL if words not in page], [])

    def test_statements(self):
        clients = self.connect(SEXTANT), self.connect(MYSQL)
        for line in (cases.HERE / "places.sql").read_text().splitlines():
            sql, _, values = line.partition("-- ")
            if not sql:
                continue
            outcomes = [client.ask(sql, json.loads(values or "[]")) for client in clients]
            got, right = ([bool(one.error), one.rows, one.rows and client.names]
                          for one, client in zip(outcomes, clients))
            with self.subTest(sql):
                self.assertEqual(got, right, outcomes)

    def test_a_prepared_statement_describes_the_present_table(self):
        client = self.connect(SEXTANT)
        client.must("CREATE TABLE note(id INT PRIMARY KEY)")
        for count in range(2, 8):
            client.must(f"ALTER TABLE note ADD seen{count} INT")
            for reader in self.connect(SEXTANT), client:
                self.assertEqual((reader.ask("SELECT * FROM note", fetch=1).error, reader.announced), (0, count))

    def test_a_cursor_gives_its_rows(self):
        client = self.connect(SEXTANT)
        numbers = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 900) SELECT i FROM n"
        for fetch in 1, 7, 900, 1000:
            self.assertEqual(client.ask(numbers, fetch=fetch).rows, [(str(i),) for i in range(1, 901)])
        self.assertEqual(client.ask(f"{numbers} WHERE i < ?", [0], fetch=5), ([], 0, ""))
        self.assertEqual(client.ask(f"{numbers} WHERE (SELECT 1 UNION SELECT 1 + i DIV 900)", fetch=5).error, 1242)
        self.assertEqual(client.must("SELECT 1"), [("1",)])


if __name__ == "__main__":
    harness.main()
