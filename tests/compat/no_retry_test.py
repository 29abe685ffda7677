#!/usr/bin/python3
"""Applications without a retry loop fail no more often with the preset innodb than on MariaDB.

Each takes its locks in one order, so none has to fail. TRANSACTIONS=N sets the number for each client.
"""

import collections
import os
import random
import unittest

import pymysql

import harness
import lock_clients

CLIENTS = 8
TRANSACTIONS = int(os.environ.get("TRANSACTIONS", 20))


def insert(table, rows):
    return f"INSERT INTO {table} VALUES " + ", ".join(f"({', '.join(map(str, row))})" for row in rows)


class HotCounter:
    setup = ["CREATE TABLE counter (id INT PRIMARY KEY, n INT)", "INSERT INTO counter VALUES (1, 0)",
             "CREATE TABLE invoice (number INT PRIMARY KEY)"]
    commits = ["SELECT n FROM counter", "SELECT COUNT(*) FROM invoice"]

    def transact(self, client, draw, turn):
        if draw.random() < 0.5:
            client.run("UPDATE counter SET n = n + 1 WHERE id = 1")
            number = client.value("SELECT n FROM counter WHERE id = 1")
        else:
            number = client.value("SELECT n FROM counter WHERE id = 1 FOR UPDATE") + 1
            client.run(f"UPDATE counter SET n = {number} WHERE id = 1")
        client.run(insert("invoice", [(number,)]))


class Upserts:
    """All clients meet at each new key."""

    setup = ["CREATE TABLE visit (id INT AUTO_INCREMENT PRIMARY KEY, page VARCHAR(20) UNIQUE, n INT)"]
    commits = ["SELECT SUM(n) FROM visit"]

    def transact(self, client, draw, turn):
        client.run(f"INSERT INTO visit (page, n) VALUES ('page {turn}', 1) ON DUPLICATE KEY UPDATE n = n + 1")


class TouchedParent:
    """Within one second, most updates change nothing."""

    setup = ["CREATE TABLE post (id INT PRIMARY KEY, updated_at DATETIME)", insert("post", [(0, "NULL"), (1, "NULL")]),
             "CREATE TABLE reply (id INT AUTO_INCREMENT PRIMARY KEY, post INT, KEY (post))"]
    commits = ["SELECT COUNT(*) FROM reply"]

    def transact(self, client, draw, turn):
        post = draw.randrange(2)
        client.run(f"SELECT * FROM post WHERE id = {post}", f"INSERT INTO reply (post) VALUES ({post})",
                   f"UPDATE post SET updated_at = NOW() WHERE id = {post}",
                   f"SELECT COUNT(*) FROM reply WHERE post = {post}")


class Orders:
    """TPC-C's five transactions on one small warehouse. As there, no district runs out of orders to deliver."""

    DISTRICTS, CUSTOMERS, ITEMS, BACKLOG = range(2), range(5), range(20), range(CLIENTS * TRANSACTIONS)
    commits = ["SELECT COUNT(*) FROM audit"]
    zeros = ["SELECT (SELECT paid FROM warehouse) - SUM(paid) FROM district",
             "SELECT (SELECT SUM(next_order) FROM district) - COUNT(*) FROM orders",
             "SELECT (SELECT SUM(sold) FROM stock) - COUNT(*) FROM line",
             "SELECT (SELECT COUNT(*) FROM new_order) - COUNT(*) FROM orders WHERE carrier IS NULL",
             "SELECT (SELECT SUM(balance) FROM customer) + (SELECT paid FROM warehouse) - SUM(delivered) FROM line"]

    def __init__(self):
        backlog = [(d, o) for d in self.DISTRICTS for o in self.BACKLOG]
        self.setup = [
            "CREATE TABLE warehouse (id INT PRIMARY KEY, paid INT)", insert("warehouse", [(1, 0)]),
            "CREATE TABLE district (d INT PRIMARY KEY, paid INT, next_order INT)",
            insert("district", [(d, 0, len(self.BACKLOG)) for d in self.DISTRICTS]),
            "CREATE TABLE customer (d INT, c INT, balance INT, PRIMARY KEY (d, c))",
            insert("customer", [(d, c, 0) for d in self.DISTRICTS for c in self.CUSTOMERS]),
            "CREATE TABLE stock (item INT PRIMARY KEY, sold INT)",
            insert("stock", [(item, 0 if item else len(backlog)) for item in self.ITEMS]),
            "CREATE TABLE orders (d INT, o INT, c INT, carrier INT, PRIMARY KEY (d, o))",
            insert("orders", [(d, o, o % len(self.CUSTOMERS), "NULL") for d, o in backlog]),
            "CREATE TABLE new_order (d INT, o INT, PRIMARY KEY (d, o))", insert("new_order", backlog),
            "CREATE TABLE line (d INT, o INT, item INT, delivered INT, PRIMARY KEY (d, o, item))",
            insert("line", [(d, o, 0, 0) for d, o in backlog]),
            "CREATE TABLE audit (id INT AUTO_INCREMENT PRIMARY KEY, d INT)"]

    def transact(self, client, draw, turn):
        kind, = draw.choices([self.order, self.pay, self.deliver, self.status, self.stock_level], [40, 35, 15, 5, 5])
        d = draw.choice(self.DISTRICTS)
        kind(client, draw, d, draw.choice(self.CUSTOMERS))
        client.run(f"INSERT INTO audit (d) VALUES ({d})")

    def order(self, client, draw, d, c):
        client.run("SELECT * FROM warehouse WHERE id = 1", f"SELECT * FROM customer WHERE d = {d} AND c = {c}")
        o = client.value(f"SELECT next_order FROM district WHERE d = {d} FOR UPDATE")
        client.run(f"UPDATE district SET next_order = {o + 1} WHERE d = {d}", insert("orders", [(d, o, c, "NULL")]),
                   insert("new_order", [(d, o)]))
        for item in sorted(draw.sample(self.ITEMS, 4)):
            sold = client.value(f"SELECT sold FROM stock WHERE item = {item} FOR UPDATE")
            client.run(f"UPDATE stock SET sold = {sold + 1} WHERE item = {item}", insert("line", [(d, o, item, 0)]))

    def pay(self, client, draw, d, c):
        client.run("UPDATE warehouse SET paid = paid + 3 WHERE id = 1", "SELECT * FROM warehouse WHERE id = 1",
                   f"UPDATE district SET paid = paid + 3 WHERE d = {d}", f"SELECT * FROM district WHERE d = {d}")
        balance = client.value(f"SELECT balance FROM customer WHERE d = {d} AND c = {c} FOR UPDATE")
        client.run(f"UPDATE customer SET balance = {balance - 3} WHERE d = {d} AND c = {c}")

    def deliver(self, client, *_):
        for d in self.DISTRICTS:
            o = client.value(f"SELECT o FROM new_order WHERE d = {d} ORDER BY o LIMIT 1 FOR UPDATE")
            order = f"d = {d} AND o = {o}"
            c = client.value(f"SELECT c FROM orders WHERE {order}")
            client.run(f"DELETE FROM new_order WHERE {order}", f"UPDATE orders SET carrier = 1 WHERE {order}",
                       f"UPDATE line SET delivered = 1 WHERE {order}")
            amount = client.value(f"SELECT SUM(delivered) FROM line WHERE {order}")
            client.run(f"UPDATE customer SET balance = balance + {amount} WHERE d = {d} AND c = {c}")

    def status(self, client, draw, d, c):
        o = client.value(f"SELECT MAX(o) FROM orders WHERE d = {d} AND c = {c}")
        client.run(f"SELECT * FROM line WHERE d = {d} AND o = {o}")

    def stock_level(self, client, draw, d, c):
        o = client.value(f"SELECT next_order FROM district WHERE d = {d}")
        client.run(f"SELECT COUNT(*) FROM line JOIN stock USING (item) WHERE d = {d} AND o >= {o - 20} AND sold > 5")


class NoRetryTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        sandbox = harness.Sandbox(cls.addClassCleanup)
        cls.mariadb = lock_clients.mariadb(sandbox)
        cls.sextant = lock_clients.sextant(sandbox.cluster("--readers", 0, "--preset", "innodb"))

    def failures(self, server, application):
        """Also checks the result: each query of `commits` counts the commits, and each of `zeros` gives 0."""
        def work(client, number):
            draw, errors = random.Random(number), []
            for turn in range(TRANSACTIONS):
                try:
                    client.run("BEGIN")
                    application.transact(client, draw, turn)
                    client.run("COMMIT")
                except pymysql.MySQLError as error:
                    errors.append(str(error))
                    client.run("ROLLBACK")
            return errors

        server.run(*application.setup)
        with server.clients(CLIENTS) as clients:
            errors = collections.Counter(sum(lock_clients.together(clients, work), []))
        for sql in application.commits:
            self.assertEqual(server.run(sql), [(CLIENTS * TRANSACTIONS - errors.total(),)], sql)
        for sql in getattr(application, "zeros", []):
            self.assertEqual(server.run(sql), [(0,)], sql)
        return errors

    def compare(self, application):
        theirs, ours = (self.failures(server, application) for server in (self.mariadb, self.sextant))
        self.assertLessEqual(ours.total(), theirs.total(), f"Sextant: {ours}, MariaDB: {theirs}")

    def test_a_hot_counter(self):
        self.compare(HotCounter())

    def test_upserts_of_new_keys(self):
        self.compare(Upserts())

    def test_the_updated_at_of_a_parent(self):
        self.compare(TouchedParent())

    def test_a_mix_like_tpc_c(self):
        self.compare(Orders())


if __name__ == "__main__":
    harness.main()
