#!/usr/bin/python3
"""pt-online-schema-change beside clients that write, and instant changes as an export sees them."""

import contextlib
import json
import os
import random
import signal
import sqlite3
import threading
from concurrent.futures import ThreadPoolExecutor

import pymysql

import harness

CLIENTS, ROWS, KEYS = 3, 3000, 4500
CHANGE = "ADD INDEX by_v (v), MODIFY v DECIMAL(12, 2) NOT NULL"
DEADLOCK = 1213


def connect(address):
    host, port = address.rsplit(":", 1)
    return pymysql.connect(host=host, port=int(port), user="root", database="main", autocommit=True)


def run(connection, *statements):
    with connection.cursor() as cursor:
        for statement in statements:
            cursor.execute(statement)
        return list(cursor.fetchall())


class Client:
    """It owns the ids and the unique codes with one remainder. Rows with children have negative ids."""

    def __init__(self, address, number):
        self.address, self.number = address, number
        self.random = random.Random(number)
        self.ledger = {key: (key, 0) for key in range(number + 1, ROWS + 1, CLIENTS)}
        self.commits = 0
        self.errors = []

    def draw(self):
        """Returns a statement, and enters its effect in the ledger."""
        rows, value = self.ledger, self.commits + 1
        key, other = (self.random.randrange(self.number + 1, KEYS, CLIENTS) for _ in range(2))
        conflicts = {each for each, (code, _) in rows.items() if each == key or code == other}
        kind = self.random.choice(["INSERT IGNORE", "REPLACE", "upsert", "UPDATE", "UPDATE IGNORE", "move", "DELETE"])
        if kind in ("INSERT IGNORE", "REPLACE") or not conflicts:
            if kind == "REPLACE" or not conflicts:
                for each in conflicts:
                    del rows[each]
                rows[key] = (other, value)
            verb = kind if kind in ("INSERT IGNORE", "REPLACE") else "INSERT"
            return f"{verb} INTO item (id, code, v) VALUES ({key}, {other}, {value})"
        key = min(conflicts)
        if kind == "DELETE":
            del rows[key]
            return f"DELETE FROM item WHERE id = {key}"
        if kind == "move":
            if other not in rows:
                rows[other] = rows.pop(key)
            return f"UPDATE IGNORE item SET id = {other} WHERE id = {key}"
        rows[key] = (rows[key][0], value)
        if kind == "upsert":
            return f"INSERT INTO item (id, v) VALUES ({key}, {value}) ON DUPLICATE KEY UPDATE v = VALUES(v)"
        return f"{kind} item SET v = {value} WHERE id = {key}"

    def write_until(self, stop):
        connection = connect(self.address)
        while not stop.is_set():
            statements = [self.draw(), f"REPLACE INTO child VALUES ({self.number}, {self.commits}, -1)"]
            if self.commits % 2:
                statements = ["BEGIN", *statements, "COMMIT"]
            harness.wait_until(lambda statements=statements: self.attempt(connection, statements), "a commit")
            self.commits += 1
        connection.close()

    def attempt(self, connection, statements):
        """Each statement has the same effect if it is repeated, except that a plain INSERT fails."""
        try:
            connection.ping(reconnect=True)
            run(connection, "ROLLBACK", *statements)
        except pymysql.Error as error:
            self.errors.append(error.args)
            statements[:] = [each.replace("INSERT INTO item (id, code", "REPLACE item (id, code")
                             for each in statements]
            return False
        return True


class OnlineChangeTest(harness.Case):
    def start(self, *options, entrance):
        self.sandbox = harness.Sandbox(self.addCleanup)
        self.cluster = self.sandbox.cluster(*options, env={"SEXTANT_SQL_SMALL_TABLE": "8KiB"})
        state = json.loads((self.cluster.folder / "cluster.json").read_text())
        self.address = (state["edge"] if entrance == "edge" else self.cluster.node(entrance))["mysql"]
        self.sql("CREATE TABLE item (id INT AUTO_INCREMENT PRIMARY KEY, code INT UNIQUE, v INT NOT NULL)",
                 "CREATE TABLE child (client INT, n INT, item INT, PRIMARY KEY (client, n), "
                 "CONSTRAINT parent FOREIGN KEY (item) REFERENCES item (id) ON DELETE CASCADE)",
                 "INSERT INTO item VALUES (-1, -1, 0), " + ", ".join(f"({i}, {i}, 0)" for i in range(1, ROWS + 1)))

    def sql(self, *statements):
        with connect(self.address) as connection:
            return run(connection, *statements)

    def tool(self, *options, change=CHANGE, table="item"):
        host, port = self.address.rsplit(":", 1)
        return harness.attempt("pt-online-schema-change", "--execute", "--no-version-check", "--recursion-method=none",
                               "--alter-foreign-keys-method=rebuild_constraints", "--chunk-size=100", "--alter", change,
                               *options, f"h={host},P={port},u=root,D=main,t={table}")

    def migrate(self, *options, **what):
        done = self.tool(*options, **what)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertIn("Successfully altered", done.stdout)

    @contextlib.contextmanager
    def writing_clients(self):
        clients, stop = [Client(self.address, number) for number in range(CLIENTS)], threading.Event()
        with ThreadPoolExecutor(CLIENTS) as pool:
            loads = [pool.submit(client.write_until, stop) for client in clients]
            try:
                yield clients
            finally:
                stop.set()
        for load in loads:
            load.result()
        ledger = {(key, *row) for client in clients for key, row in client.ledger.items()}
        self.assertEqual(set(self.sql("SELECT id, code, v FROM item WHERE id > 0")), ledger)
        self.assertEqual(self.sql("SELECT count(*) FROM child GROUP BY client ORDER BY client"),
                         [(client.commits,) for client in clients])
        self.assertRegex(self.sql("SHOW CREATE TABLE item")[0][1], r"(?s)decimal\(12,2\).*`by_v`")
        self.assertIn("REFERENCES `item`", self.sql("SHOW CREATE TABLE child")[0][1])
        self.assertEqual(self.sql("SHOW TABLES") + self.sql("SHOW TRIGGERS"), [("child",), ("item",)])
        self.assertEqual(self.sql("PRAGMA integrity_check"), [("ok",)])

    def check_migration(self):
        with self.writing_clients() as clients:
            self.migrate("--sleep=0.1")
        self.assertEqual([error for client in clients for error in client.errors if error[0] != DEADLOCK], [])

    def test_at_a_writer_without_a_preset(self):
        self.start("--readers", 0, entrance="writer")
        self.check_migration()
        before = self.sql("SELECT * FROM item ORDER BY id")
        self.assertNotEqual(self.tool(change="ADD CHECK (code <> -1)").returncode, 0)
        self.assertEqual(self.sql("SELECT * FROM item ORDER BY id"), before)

    def test_through_an_edge_with_the_preset(self):
        self.start("--edge", "--preset", "innodb", entrance="edge")
        self.check_migration()
        for table, key in (("named", "name"), ("paired", "a, name")):
            self.sql(f"CREATE TABLE {table} (a INT, name VARCHAR(20), PRIMARY KEY ({key}))",
                     f"INSERT INTO {table} SELECT id % 7, id FROM item")
            self.migrate(change="ADD b INT FIRST", table=table)
            self.assertEqual(self.sql(f"SELECT count(*) FROM {table}"), self.sql("SELECT count(*) FROM item"))

    def test_a_failover_in_the_middle_loses_no_row(self):
        self.start("--edge", "--preset", "innodb", entrance="edge")
        with self.writing_clients(), ThreadPoolExecutor(1) as pool:
            first = pool.submit(self.tool, "--sleep=0.3")
            harness.wait_until(lambda: self.sql("SHOW TRIGGERS") and self.sql("SELECT 1 FROM _item_new WHERE id = -1"),
                               "the first chunk")
            os.kill(self.cluster.node("writer")["pid"], signal.SIGKILL)
            if first.result().returncode != 0:
                self.cluster.sql("".join(f"DROP TRIGGER IF EXISTS pt_osc_main_item_{event};"
                                         for event in ("ins", "upd", "del")) + "DROP TABLE IF EXISTS _item_new")
                self.migrate()

    def test_an_export_has_the_old_values_and_the_new_defaults(self):
        self.start("--readers", 0, "--preset", "innodb", entrance="writer")
        self.sql(*(f"ALTER TABLE item {change}, LOCK=NONE" for change in (
            "ADD a INT NOT NULL DEFAULT 5, ADD b TEXT NOT NULL, ADD c INT", "ALTER a DROP DEFAULT",
            "ALTER c SET DEFAULT 7")))
        self.cluster.sextant("volume", "export", self.sandbox.folder / "plain.db")
        with contextlib.closing(sqlite3.connect(self.sandbox.folder / "plain.db")) as file:
            for given in "ab":
                self.assertRaises(sqlite3.IntegrityError, file.execute, f"INSERT INTO item (v, {given}) VALUES (0, 0)")
            file.execute("INSERT INTO item (v, a, b) VALUES (0, 6, 'x')")
            self.assertEqual(file.execute("SELECT DISTINCT a, b, c FROM item").fetchall(), [(5, "", None), (6, "x", 7)])
            self.assertEqual(file.execute("PRAGMA integrity_check").fetchall(), [("ok",)])


if __name__ == "__main__":
    harness.main()
