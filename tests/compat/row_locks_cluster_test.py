#!/usr/bin/python3
"""Row locks with the preset innodb through an edge with TLS and a login, on two shards, and in a failover."""

import unittest

import pymysql

import harness
import lock_clients
import row_locks_test
from lock_clients import DEADLOCK
from row_locks_test import add, read


class EdgeTest(row_locks_test.OneRowCases, row_locks_test.SeveralRowsCases, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cluster = harness.Sandbox(cls.addClassCleanup).cluster("--readers", 0, "--preset", "innodb", "--edge",
                                                               "--secure")
        user, password = cluster.sextant("user", "add", "ann", "--role", "writer").stdout.strip().split(":")
        cls.server = lock_clients.sextant(cluster, {"user": user, "password": password,
                                                    "ssl_ca": str(next(cluster.folder.rglob("ca.pem")))})
        harness.wait_until(cls.is_let_in, "a login")

    @classmethod
    def is_let_in(cls):
        try:
            return bool(cls.server.run("SELECT 1"))
        except pymysql.OperationalError:
            return False


class ShardsTest(row_locks_test.OneRowCases, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cluster = harness.Sandbox(cls.addClassCleanup).cluster("--readers", 0, "--preset", "innodb", "--shards", 2)
        # A router has sessions of its own at the shards, and these cases have one waiter at a time.
        cls.server = lock_clients.Server(cluster.node("writer")["mysql"],
                                         lambda _: bool(lock_clients.waits(cluster, ["main", "shard-1"])))
        cls.server.run("CREATE TABLE item (id INT PRIMARY KEY, n INT)", "PRAGMA shard_key('item.id')")
        by_shard = {str(cls.server.run(f"EXPLAIN SHARDS {read(row)}")): row for row in range(10, 30)}
        cls.left, cls.right = by_shard.values()

    def create_tables(self):
        self.server.run("DELETE FROM item", f"INSERT INTO item VALUES (1, 10), ({self.left}, 0), ({self.right}, 0)")

    def balances(self):
        return [self.other.value(read(row)) for row in (self.left, self.right)]

    def test_an_update_of_several_keys_obeys_its_order(self):
        self.other.run("CREATE TABLE line (id BIGINT AUTO_INCREMENT PRIMARY KEY, k INT NOT NULL, p INT, UNIQUE (k, p))",
                       "PRAGMA shard_key('line.k')",
                       *(f"INSERT INTO line (k, p) VALUES ({k}, 1), ({k}, 2), ({k}, 3)"
                         for k in (self.left, self.right)))
        self.assertEqual(self.other.run("UPDATE line SET p = p + 1 ORDER BY p DESC"), 6)
        self.assertEqual(self.other.run("UPDATE IGNORE line SET p = p + 1 ORDER BY p DESC LIMIT 4"), 4)
        self.assertEqual(self.other.run("SELECT DISTINCT p FROM line ORDER BY p"), [(2,), (4,), (5,)])

    def test_a_deadlock_across_shards_ends_without_a_timeout(self):
        self.a.run(add(self.left, -1))
        self.b.run(add(self.right, -100))
        self.a.start(add(self.right, 1), "COMMIT")
        self.a.is_blocked()
        answers = self.b.attempt(add(self.left, 100), "COMMIT"), self.a.answer()
        self.assertIn(answers, [(0, 0), (DEADLOCK, 0), (0, DEADLOCK)])
        moved = 100 * (answers[0] == 0) - (answers[1] == 0)
        self.assertEqual(self.balances(), [moved, -moved])

    def test_transfers_in_opposite_orders_never_hang(self):
        def transfer(client, number):
            source, target = (self.left, self.right) if number % 2 else (self.right, self.left)
            answers = []
            for _ in range(10):
                answers.append(client.attempt("BEGIN", add(source, -1), add(target, 1), "COMMIT"))
                client.run("ROLLBACK")
            return answers

        with self.server.clients(4) as clients:
            answers = lock_clients.together(clients, transfer)
        self.assertIn(set(sum(answers, [])), [{0}, {0, DEADLOCK}])
        moved = sum(mine.count(0) * (-1 if number % 2 else 1) for number, mine in enumerate(answers))
        self.assertEqual(self.balances(), [moved, -moved])


class FailoverTest(row_locks_test.Fixture, unittest.TestCase):
    def setUp(self):
        self.cluster = harness.Sandbox(self.addCleanup).cluster("--readers", 1, "--preset", "innodb", "--edge")
        self.server = lock_clients.sextant(self.cluster)
        super().setUp()

    def ends_holder_and_frees_waiter(self, *command):
        self.a.run(read(1, "FOR UPDATE"), add(2))
        self.b.run("SET innodb_lock_wait_timeout = 3600", add(3))  # so only the failover can end its wait
        self.blocks(self.b, add(1))
        self.cluster.sextant(*command)
        self.assertEqual(self.b.answer(), DEADLOCK, self.b.message)
        harness.wait_until(lambda: self.other.attempt(read(1, "FOR UPDATE NOWAIT")) == [(10,)], "the new writer")
        self.assertEqual(self.a.attempt(add(1)), DEADLOCK, self.a.message)
        self.assertEqual(self.b.attempt(add(1)), DEADLOCK, self.b.message)
        self.a.attempt("COMMIT")
        self.b.attempt("COMMIT")
        self.assertEqual(self.other.run(row_locks_test.ALL), [(1, 10), (2, 20), (3, 30)])

    def test_the_writer_is_killed(self):
        self.ends_holder_and_frees_waiter("cluster", "kill", "writer")

    def test_a_reader_is_promoted(self):
        self.ends_holder_and_frees_waiter("promote", "reader-1")


if __name__ == "__main__":
    harness.main()
