#!/usr/bin/python3
"""A transaction below SERIALIZABLE commits exactly the rows that it saw, at the writer and through an edge.

Each seed draws a schema with triggers, cascades, unique keys and generated ids, and interleaves transactions on it.
A transaction reads all tables after each statement, which tells what it has written. SEEDS=FIRST-LAST sets the seeds.
"""

import itertools
import os
import random
import unittest
from typing import Any

import harness
import lock_clients
from lock_clients import DEADLOCK, DUPLICATE, READ_COMMITTED, REPEATABLE_READ, Client, Error, Server

FIRST_SEED, LAST_SEED = map(int, os.environ.get("SEEDS", "1-6").split("-"))
STEPS = 70
PARENTS = {"top": "", "middle": "top", "leaf": "middle"}
TABLES = [*PARENTS, "log"]
COLUMNS = "ref INT, code INT, n INT DEFAULT 0, tag INT"
HAS_CHILD, HAS_NO_PARENT = Error(1451), Error(1452)

Key = tuple[Any, ...]
# (ref, code, n, tag) by table and id. None stands for a deleted row.
Rows = dict[Key, Any]


def read_all(client: Client) -> Rows:
    """A row without an id is its own key. It is never changed, and has a random code."""
    rows: Rows = {}
    for row in client.run(" UNION ALL ".join(f"SELECT '{name}', id, ref, code, n, tag FROM {name}" for name in TABLES)):
        key = row[:2] if row[1] is not None else row
        assert key not in rows, f"two rows have the id {key}"
        rows[key] = row[2:]
    return rows


def differences(before: Rows, after: Rows) -> Rows:
    return {key: after.get(key) for key in before.keys() | after.keys() if before.get(key) != after.get(key)}


def overlaid(rows: Rows, changes: Rows) -> Rows:
    return {key: row for key, row in {**rows, **changes}.items() if row is not None}


class Schema:
    """Every write sets `tag` to a new number, so that no change looks like another."""

    def __init__(self, draw: random.Random) -> None:
        self.draw, self.tags = draw, itertools.count(1)
        self.generated = [name for name in TABLES if draw.random() < 0.7]
        self.unique = [name for name in PARENTS if draw.random() < 0.5]
        self.setup = [f"DROP TABLE IF EXISTS {name}" for name in reversed(TABLES)]
        self.setup += [self.table(name) for name in TABLES]
        for name, parent in PARENTS.items():
            self.setup.append(f"INSERT INTO {name} (id, ref, code) VALUES "
                              + ", ".join(f"({i}, {i if parent else 'NULL'}, {i})" for i in range(1, 7)))
            self.setup += self.triggers(name, parent)

    def table(self, name: str) -> str:
        key = "AUTO_INCREMENT PRIMARY KEY" if name in self.generated else "PRIMARY KEY" if name in PARENTS else ""
        parts = [f"id INT {key}", COLUMNS, *(["UNIQUE (code)"] if name in self.unique else [])]
        if PARENTS.get(name):
            on_delete = self.draw.choice(["CASCADE", "CASCADE", "SET NULL", "NO ACTION"])
            parts.append(f"FOREIGN KEY (ref) REFERENCES {PARENTS[name]} (id) ON DELETE {on_delete} "
                         f"ON UPDATE {self.draw.choice(['CASCADE', 'NO ACTION'])}")
        return f"CREATE TABLE {name} ({', '.join(parts)})"

    def triggers(self, name: str, parent: str) -> list[str]:
        bodies = [(event, f"INSERT INTO log (ref, code, tag) VALUES ({row}.id, FLOOR(RAND() * 2e9), {row}.tag)")
                  for event, row in [("INSERT", "NEW"), ("UPDATE", "NEW"), ("DELETE", "OLD")]]
        if parent:
            bodies.append(("INSERT", f"UPDATE {parent} SET n = n + 1, tag = NEW.tag WHERE id = NEW.ref"))
        return [f"CREATE TRIGGER {name}_{number} AFTER {event} ON {name} FOR EACH ROW {body}"
                for number, (event, body) in enumerate(bodies) if self.draw.random() < 0.4]

    def write(self) -> str:
        draw, tag = self.draw, next(self.tags)
        name = draw.choice(list(PARENTS))
        row, code, other = draw.randint(1, 9), draw.randint(1, 14), draw.choice(list(PARENTS))
        ref = draw.randint(1, 7) if PARENTS[name] else "NULL"
        new = "NULL" if name in self.generated else 100 + tag
        where = draw.choice([f"id = {row}", f"id = {row}", f"code = {code}", f"ref = {row}",
                             f"id > {row} ORDER BY id DESC LIMIT 2"])
        into = f"INTO {name} (id, ref, code, tag)"
        return draw.choice([
            f"INSERT {into} VALUES ({new}, {ref}, NULL, {tag})",
            f"INSERT {into} VALUES ({new}, {ref}, NULL, {tag}), ({row}, {ref}, {code}, {tag})",
            f"INSERT {into} VALUES ({row}, {ref}, {code}, {tag}) ON DUPLICATE KEY UPDATE n = n + 1, tag = {tag}",
            f"INSERT INTO {name} (id, ref, n, tag) SELECT {new}, {ref}, SUM(n), {tag} FROM {other}",
            f"REPLACE {into} VALUES ({row}, {ref}, {code}, {tag})",
            f"UPDATE {name} SET n = n + 1, tag = {tag} WHERE {where}",
            f"UPDATE {name} SET ref = {ref}, tag = {tag} WHERE {where}",
            f"UPDATE {name} SET code = code + 1, tag = {tag} WHERE {where}",
            f"UPDATE {name} SET id = {draw.randint(1, 12)}, tag = {tag} WHERE id = {row}",
            f"DELETE FROM {name} WHERE {where}",
            f"UPDATE log SET tag = {tag} WHERE id > 0 AND ref = {row}"])

    def check_keys(self, rows: Rows) -> None:
        for (name, *_), (ref, *_) in rows.items():
            assert not PARENTS.get(name) or ref is None or (PARENTS[name], ref) in rows, f"{name} has an orphan"
        codes = [(key[0], row[1]) for key, row in rows.items() if key[0] in self.unique and row[1] is not None]
        assert len(codes) == len(set(codes)), "a unique value is there twice"


class Transaction:
    def __init__(self, client: Client, level: str) -> None:
        self.client, self.level = client, level
        client.run(f"SET TRANSACTION ISOLATION LEVEL {level}", "BEGIN")
        self.snapshot = self.view = read_all(client)
        self.written: Rows = {}
        # At REPEATABLE READ it cannot see whether it has deleted a row that is newer than its snapshot.
        self.may_have_deleted: Rows = {}
        self.saved: Rows | None = None
        self.running = ""

    def look(self, committed: Rows) -> Rows:
        """What it has written since the last look."""
        before, self.view = self.view, read_all(self.client)
        newest = overlaid(committed, self.written)
        if self.level == READ_COMMITTED:
            return differences(newest, self.view)
        if self.running.startswith(("DELETE", "REPLACE", "UPDATE")):
            self.may_have_deleted |= {key: row for key, row in newest.items() if key not in self.view}
        return {key: row for key, row in differences(before, self.view).items()
                if (before[key] == newest.get(key) if row is None else row != self.snapshot.get(key))}


class Run:
    def __init__(self, server: Server, seed: int) -> None:
        self.server, self.draw = server, random.Random(seed)
        self.schema = Schema(self.draw)
        self.history = list(self.schema.setup)
        self.open: dict[Client, Transaction] = {}
        self.committed: Rows = {}
        self.commits = 0  # that have written

    def play(self) -> None:
        self.server.run(*self.schema.setup)
        with self.server.clients(5) as (self.observer, single, *clients):
            self.committed = read_all(self.observer)
            for _ in range(STEPS):
                if self.draw.random() < 0.1:
                    self.write_alone(single)
                else:
                    self.step(self.draw.choice(clients), is_last=False)
            while self.open:
                self.step(self.draw.choice(list(self.open)), is_last=True)

    def write_alone(self, client: Client) -> None:
        """If it waited, it would commit at the same time as the holder of its lock."""
        self.history.append(f"alone: {(sql := self.schema.write())}")
        client.start(sql)
        if client.is_blocked():
            self.observer.run(f"KILL QUERY {client.id}")
        client.answer()
        self.committed = read_all(self.observer)
        self.schema.check_keys(self.committed)

    def step(self, client: Client, is_last: bool) -> None:
        if client not in self.open:
            self.open[client] = Transaction(client, self.draw.choice([READ_COMMITTED, REPEATABLE_READ]))
            self.history.append(f"{client.id}: BEGIN {self.open[client].level}")
        transaction, chance = self.open[client], self.draw.random()
        if not transaction.running:
            if is_last or (transaction.written and chance < 0.35):
                return self.commit(transaction)
            transaction.running = (self.schema.write() if chance < 0.9 else "SELECT 1" if chance < 0.94
                                   else "SAVEPOINT s" if transaction.saved is None else "ROLLBACK TO s")
            self.history.append(f"{client.id}: {transaction.running}")
            client.start(transaction.running)
        if not client.is_blocked():
            self.finish(transaction, client.answer())

    def finish(self, transaction: Transaction, answer: Any) -> None:
        self.history.append(f"{transaction.client.id}: -> {answer}")
        if answer == DEADLOCK:
            return self.end_in_conflict(transaction)
        assert not isinstance(answer, Error) or answer in (DUPLICATE, HAS_CHILD, HAS_NO_PARENT), \
            transaction.client.message
        if transaction.running == "SAVEPOINT s":
            transaction.saved = dict(transaction.written)
        elif transaction.running == "ROLLBACK TO s":
            transaction.written = dict(transaction.saved or {})
            transaction.view = read_all(transaction.client)
        changes = transaction.look(self.committed)
        if isinstance(answer, Error) or transaction.running in ("SELECT 1", "SAVEPOINT s", "ROLLBACK TO s"):
            assert not changes, f"rows have changed without a write: {changes}"
        transaction.written |= changes
        transaction.running = ""

    def end_in_conflict(self, transaction: Transaction) -> None:
        message = transaction.client.message
        assert transaction.level == REPEATABLE_READ or "deadlock" in message, message
        transaction.client.run("ROLLBACK")
        del self.open[transaction.client]
        assert read_all(self.observer) == self.committed, "a transaction that failed has changed rows"

    def commit(self, transaction: Transaction) -> None:
        answer = transaction.client.attempt("COMMIT")
        self.history.append(f"{transaction.client.id}: COMMIT -> {answer}")
        if answer == DEADLOCK:
            return self.end_in_conflict(transaction)
        assert answer == 0, transaction.client.message
        del self.open[transaction.client]
        expected, self.committed = overlaid(self.committed, transaction.written), read_all(self.observer)
        wrong = {key: (expected.get(key), row) for key, row in differences(expected, self.committed).items()
                 if row is not None or key in transaction.written
                 or transaction.may_have_deleted.get(key) != expected[key]}
        assert not wrong, f"rows as they were seen and as they were committed: {wrong}"
        self.schema.check_keys(self.committed)
        self.commits += bool(transaction.written)


class CommittedRowsTest(unittest.TestCase):
    cluster: harness.Cluster

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = harness.Sandbox(cls.addClassCleanup).cluster("--readers", 0, "--preset", "innodb", "--edge")

    def play(self, server: Server, seeds: range) -> None:
        for seed in seeds:
            with self.subTest(seed=seed):
                run = Run(server, seed)
                try:
                    run.play()
                except AssertionError as error:
                    self.fail("\n".join([*run.history, str(error)]))
                self.assertGreater(run.commits, 0)

    def test_at_the_writer(self) -> None:
        self.play(Server(self.cluster.node("writer")["mysql"],
                         lambda client: client.id in lock_clients.waits(self.cluster)),
                  range(FIRST_SEED, LAST_SEED + 1, 2))

    def test_through_an_edge(self) -> None:
        self.play(lock_clients.sextant(self.cluster), range(FIRST_SEED + 1, LAST_SEED + 1, 2))


if __name__ == "__main__":
    harness.main()
