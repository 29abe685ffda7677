#!/usr/bin/python3
"""List-append at SERIALIZABLE with the preset innodb, through an edge, while the writer is killed twice.

COMMITS=N sets the number of commits before, between and after the failovers.
"""

import concurrent.futures
import itertools
import math
import os
import random
import threading
import time
import unittest

import pymysql

import harness
import lock_clients
from list_append import Transaction, anomalies

CLIENTS = 6
COMMITS = int(os.environ.get("COMMITS", 150))
OUTCOME_UNKNOWN = 1180
READS = ["", "", "", "FOR UPDATE", "FOR SHARE"]


def numbers(text):
    return [int(word) for word in text.split()]


class Load:
    def __init__(self, server, level):
        self.server, self.level = server, level
        self.history, self.values, self.is_over = [], itertools.count(1), threading.Event()
        server.run("CREATE TABLE list (id INT PRIMARY KEY, alias INT, body TEXT, KEY (alias))")

    def commits(self):
        return sum(transaction.ended < math.inf for transaction in self.history)

    def step(self, client, transaction):
        # The keys move on, so the lists stay short and new rows keep coming.
        key = len(self.history) // 10 + random.randrange(8)
        if random.random() < 0.5:
            rows = client.run(f"SELECT body FROM list WHERE {random.choice(['id', 'alias'])} = {key} "
                              + random.choice(READS))
            transaction.reads.append((key, numbers(rows[0][0]) if rows else []))
            return
        value = next(self.values)
        append = (f"INSERT INTO list VALUES ({key}, {key}, '{value}') "
                  f"ON DUPLICATE KEY UPDATE body = CONCAT(body, ' {value}')")
        if random.random() < 0.1:
            client.run("SAVEPOINT s", append, "ROLLBACK TO SAVEPOINT s")
        else:
            transaction.appends.append((key, value))
            client.run(append)

    def transact(self, client):
        transaction = Transaction(time.monotonic(), has_failed=True)
        self.history.append(transaction)
        try:
            client.run("BEGIN")
            for _ in range(random.randint(1, 4)):
                self.step(client, transaction)
            transaction.has_failed = False
            client.run("COMMIT")
            transaction.ended = time.monotonic()
        except pymysql.OperationalError as error:
            transaction.has_failed |= error.args[0] != OUTCOME_UNKNOWN
            client.run("ROLLBACK")

    def work(self):
        with self.server.clients(1, self.level) as (client,):
            while not self.is_over.is_set():
                self.transact(client)

    def run(self, *faults):
        """The anomalies. Each fault is a function, and comes between two series of commits."""
        with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
            workers = [pool.submit(self.work) for _ in range(CLIENTS)]
            try:
                for fault in [*faults, self.is_over.set]:
                    goal = self.commits() + COMMITS
                    harness.wait_until(lambda: self.commits() >= goal or any(w.done() for w in workers), "commits")
                    fault()
            finally:
                self.is_over.set()
        for worker in workers:
            worker.result()
        final = {key: numbers(body) for key, body in self.server.run("SELECT id, body FROM list")}
        return anomalies(self.history, final)


class FailoverTest(unittest.TestCase):
    def test_the_history_is_strictly_serializable(self):
        cluster = harness.Sandbox(self.addCleanup).cluster("--readers", 1, "--preset", "innodb", "--edge")

        def kill_the_writer():
            name = next(name for name in ("writer", "reader-1") if lock_clients.Server(
                cluster.node(name)["mysql"], bool).run("SELECT @@read_only") == [(0,)])
            cluster.sextant("cluster", "kill", name)
            cluster.sextant("sql", "--patience-ms", 60000, "-e", "BEGIN EXCLUSIVE; COMMIT")
            cluster.sextant("cluster", "start", name)

        load = Load(lock_clients.sextant(cluster), lock_clients.SERIALIZABLE)
        self.assertEqual(load.run(kill_the_writer, kill_the_writer), [])


class CheckerTest(unittest.TestCase):
    def assert_finds(self, anomaly, final, *history):
        self.assertRegex("\n".join(anomalies(history, final)), anomaly)

    def test_a_commit_of_unknown_outcome_may_be_there_or_not(self):
        for final in {}, {1: [7]}:
            self.assertEqual(anomalies([Transaction(0, appends=[(1, 7)])], final), [])

    def test_appends(self):
        self.assert_finds("lost", {}, Transaction(0, 1, appends=[(1, 7)]))
        self.assert_finds("lost", {1: [7]}, Transaction(0, appends=[(1, 7), (2, 8)]))
        self.assert_finds("not committed", {1: [7]}, Transaction(0, has_failed=True, appends=[(1, 7)]))
        self.assert_finds("not committed", {1: [7, 7]}, Transaction(0, 1, appends=[(1, 7)]))

    def test_a_dirty_read(self):
        self.assert_finds("no prefix", {}, Transaction(0, 1, reads=[(1, [7])]))

    def test_write_skew(self):
        self.assert_finds("cycle", {1: [7], 2: [8]}, Transaction(0, 1, reads=[(2, [])], appends=[(1, 7)]),
                          Transaction(0, 1, reads=[(1, [])], appends=[(2, 8)]))

    def test_a_stale_read(self):
        self.assert_finds("cycle", {1: [7]}, Transaction(0, 1, appends=[(1, 7)]), Transaction(2, 3, reads=[(1, [])]))


if __name__ == "__main__":
    harness.main()
