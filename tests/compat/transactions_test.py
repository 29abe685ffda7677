#!/usr/bin/python3
"""Concurrent transactions with PyMySQL, which turns autocommit off, and by libSQL's protocol, through an edge.

It runs on Debian's Python, which has python3-pymysql.
"""

import concurrent.futures
import contextlib
import http.client
import json
import unittest

import pymysql

import harness

CONFLICT, OUTCOME_UNKNOWN = 1213, 1180
THREADS = 10


def request(address, method, path, body=None):
    with contextlib.closing(http.client.HTTPConnection(address, timeout=harness.DEADLINE_SECONDS)) as connection:
        connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
        return connection.getresponse().read().decode()


def ask(connection, sql, *values):
    """The first value of the result, if it has one."""
    with connection.cursor() as cursor:
        cursor.execute(sql, values)
        row = cursor.fetchone()
    return row and row[0]


class TransactionsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = harness.Sandbox(cls.addClassCleanup).cluster("--edge", "--preset", "mysql",
                                                                   env=harness.NO_FAILOVER)
        cls.edge = json.loads((cls.cluster.folder / "cluster.json").read_text())["edge"]

    def setUp(self):
        self.cluster.sql("DROP TABLE IF EXISTS counter; CREATE TABLE counter(id INTEGER PRIMARY KEY, n INT);"
                         "INSERT INTO counter VALUES " + ",".join(f"({i}, 0)" for i in range(THREADS + 1)))

    def connect(self):
        host, port = self.edge["mysql"].rsplit(":", 1)
        connection = pymysql.connect(host=host, port=int(port), user="root", database="main")
        self.addCleanup(connection.close)
        return connection

    def increment(self, connection, row, lock=""):
        n = ask(connection, f"SELECT n FROM counter WHERE id = %s {lock}", row)
        ask(connection, "UPDATE counter SET n = %s WHERE id = %s", n + 1, row)
        connection.commit()

    def in_threads(self, work):
        with concurrent.futures.ThreadPoolExecutor(THREADS) as pool:
            return list(pool.map(work, [self.connect() for _ in range(THREADS)], range(THREADS)))

    def test_threads_change_their_own_rows_beside_an_idle_transaction(self):
        idle = self.connect()
        ask(idle, "UPDATE counter SET n = 1 WHERE id = %s", THREADS)
        self.in_threads(lambda connection, row: [self.increment(connection, row) for _ in range(20)])
        idle.commit()
        self.assertEqual(self.cluster.sql("SELECT sum(n) FROM counter"), str(20 * THREADS + 1))

    def test_retries_lose_no_increment_of_a_hot_row_across_a_promotion(self):
        def work(connection, thread):
            done = unknown = 0
            while done < 20:
                if thread == 0 and done == 5:
                    self.cluster.sextant("promote", "reader-1", check=False)
                try:
                    self.increment(connection, 0, "FOR UPDATE")
                    done += 1
                except pymysql.OperationalError as error:
                    unknown += error.args[0] == OUTCOME_UNKNOWN
                    connection.ping()
                    connection.rollback()
            return unknown

        unknown = sum(self.in_threads(work))
        self.assertIn(int(self.cluster.sql("SELECT n FROM counter WHERE id = 0")) - 20 * THREADS, range(unknown + 1))
        self.assertIn("sextant_volume_is_open 1", request(self.cluster.node("reader-1")["metrics"], "GET", "/metrics"))
        self.assertRegex(self.cluster.sextant("database", "show").stdout, "concurrent_transactions +on")

    def test_a_conflict_in_the_terms_of_each_protocol(self):
        def pipeline(baton, *statements):
            steps = [{"type": "execute", "stmt": {"sql": sql}} for sql in statements]
            return json.loads(request(self.edge["http"], "POST", "/v2/pipeline",
                                      {"baton": baton, "requests": steps}))

        read, write = "SELECT sum(n) FROM counter", "UPDATE counter SET n = 5 WHERE id = {}"
        baton = pipeline(None, "BEGIN IMMEDIATE", read, write.format(3))["baton"]
        connection = self.connect()
        ask(connection, read)
        ask(connection, write.format(1))
        self.cluster.sql("UPDATE counter SET n = 1 WHERE id = 2")
        with self.assertRaises(pymysql.OperationalError) as raised:
            connection.commit()
        self.assertEqual(raised.exception.args[0], CONFLICT)
        self.assertEqual(ask(connection, read), 1)
        connection.rollback()
        self.assertEqual(pipeline(baton, "COMMIT")["results"][0]["error"]["code"], "SQLITE_BUSY_SNAPSHOT")

    def test_a_session_can_switch_the_default_of_foreign_keys_off(self):
        self.cluster.sql("CREATE TABLE parent(id INTEGER PRIMARY KEY); CREATE TABLE child(id REFERENCES parent)")
        strict, lax = self.connect(), self.connect()
        with self.assertRaises(pymysql.IntegrityError):
            ask(strict, "INSERT INTO child VALUES(1)")
        strict.rollback()
        ask(lax, "SET foreign_key_checks = 0")
        ask(lax, "INSERT INTO child VALUES(1)")
        lax.commit()


if __name__ == "__main__":
    harness.main()
