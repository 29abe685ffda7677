#!/usr/bin/python3
"""An INSERT of many literal rows, and statistics after a load, as a MySQL client sees them.

With AGAINST=mysql, the cases of the first class check what they expect against a real MySQL.
"""

import threading
import unittest

import harness
import mysql_servers
import pymysql


def setUpModule():
    global ADDRESS
    ADDRESS = mysql_servers.sextant(harness.Sandbox(unittest.addModuleCleanup))


def run(cursor, sql):
    cursor.execute(sql)
    return cursor.fetchall()


def rows_of(values):
    return ",".join(f"({value})" for value in values)


class Case(unittest.TestCase):
    def setUp(self):
        self.cursor = self.connect()
        run(self.cursor, "DROP TABLE IF EXISTS t")

    def connect(self):
        host, port = ADDRESS.split(":")
        connection = pymysql.connect(host=host, port=int(port), user="root", database="main", autocommit=True)
        self.addCleanup(connection.close)
        return connection.cursor()


class ManyRowsTest(Case):
    def test_a_million_values(self):
        run(self.cursor,
            "CREATE TABLE t(id INT AUTO_INCREMENT PRIMARY KEY, a INT, b VARCHAR(9), c DECIMAL(9,2), d DATE)")
        count = 250_000
        values = rows_of(f"{i % 1000 - 500},{'NULL' if i % 5 == 0 else repr(str(i))},{i % 7}.25,'2026-01-{i % 28 + 1}'"
                         for i in range(count))
        run(self.cursor, f"INSERT INTO t(a, b, c, d) VALUES {values}")
        self.assertEqual((self.cursor.rowcount, self.cursor.lastrowid), (count, 1))
        found = run(self.cursor, "SELECT max(id), sum(a), sum(b = id - 1), sum(c), count(DISTINCT d) FROM t")
        self.assertEqual(found, ((count, -count // 2, count * 4 // 5, sum(i % 7 + 0.25 for i in range(count)), 28),))

    def test_a_bad_last_row_leaves_none_and_is_named(self):
        run(self.cursor, "CREATE TABLE t(id INT AUTO_INCREMENT PRIMARY KEY, name VARCHAR(9) NOT NULL UNIQUE)")
        good = rows_of(f"'n{i}'" for i in range(3000))
        other = self.connect()
        run(other, "BEGIN")
        run(other, "INSERT INTO t(name) VALUES ('other')")
        for begin in "DO 1", "BEGIN":
            for last, number, words in (("'n7'", 1062, "'n7'"), ("NULL", 1048, "'name'"),
                                        ("'far too long'", 1406, "'name'")):
                with self.subTest(begin=begin, last=last):
                    run(self.cursor, begin)
                    with self.assertRaises(pymysql.MySQLError) as failure:
                        run(self.cursor, f"INSERT INTO t(name) VALUES {good}, ({last})")
                    self.assertEqual(failure.exception.args[0], number)
                    self.assertIn(words, failure.exception.args[1])
                    run(self.cursor, "COMMIT")
                    self.assertEqual(run(self.cursor, "SELECT count(*) FROM t"), ((0,),))
        run(other, "ROLLBACK")

    def test_counts_of_ignore_replace_and_upserts(self):
        run(self.cursor, "CREATE TABLE t(id INT PRIMARY KEY, n INT DEFAULT 4, twice INT AS (2 * n))")
        run(self.cursor, f"INSERT INTO t VALUES {rows_of(f'{i},DEFAULT,DEFAULT' for i in range(1, 1001))}")
        for first, verb, tail, count in ((501, "INSERT IGNORE", "", 500), (1001, "REPLACE", "", 1500),
                                         (1501, "INSERT", "ON DUPLICATE KEY UPDATE n = n + VALUES(n)", 1500)):
            values = rows_of(f"{i},1" for i in range(first, first + 1000))
            run(self.cursor, f"{verb} INTO t(id, n) VALUES {values} {tail}")
            self.assertEqual(self.cursor.rowcount, count, verb)
        self.assertEqual(run(self.cursor, "SELECT count(*), sum(twice) FROM t"), ((2500, 12000),))

    def test_ids_are_consecutive_beside_other_inserts(self):
        run(self.cursor, "CREATE TABLE t(id INT AUTO_INCREMENT PRIMARY KEY, client INT, n INT)")
        firsts = {}

        def insert(cursor, client):
            for turn in range(5):
                run(cursor, "BEGIN")
                values = rows_of(f"{client * 10 + turn},{n}" for n in range(2000))
                run(cursor, f"INSERT INTO t(client, n) VALUES {values}")
                firsts[client * 10 + turn] = cursor.lastrowid
                run(cursor, "COMMIT")

        clients = [threading.Thread(target=insert, args=(self.connect(), client)) for client in range(4)]
        for client in clients:
            client.start()
        for client in clients:
            client.join()
        self.assertEqual(len(firsts), 20)
        found = run(self.cursor, "SELECT DISTINCT client, id - n FROM t ORDER BY 1")
        self.assertEqual(found, tuple(sorted(firsts.items())))


@unittest.skipIf(mysql_servers.AGAINST_MYSQL, "the plans are SQLite's")
class StatisticsTest(Case):
    def test_a_load_is_followed_by_the_better_plan(self):
        run(self.cursor, "CREATE TABLE t(id INT PRIMARY KEY, deleted DATE, made INT, KEY (deleted), KEY (made))")
        query = "EXPLAIN SELECT * FROM t WHERE deleted IS NULL ORDER BY made DESC LIMIT 20"
        self.assertIn("TEMP B-TREE", str(run(self.cursor, query)))
        run(self.cursor, f"INSERT INTO t VALUES {rows_of(f'{i},NULL,{i}' for i in range(20_000))}")
        harness.wait_until(lambda: "TEMP B-TREE" not in str(run(self.cursor, query)), "the plan without a sort")


if __name__ == "__main__":
    harness.main()
