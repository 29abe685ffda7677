#!/usr/bin/env python3
"""`sextant changes` on a sharded database, applied to a replica. `shard_changes_test.py PROGRAMS`."""

import contextlib
import itertools
import json
import subprocess
import threading
import unittest
from datetime import datetime, timezone

from harness import BIN, ENVIRONMENT, SMALL, ClusterTest

ACCOUNTS = 300
SCHEMA = """
    CREATE TABLE account(id INTEGER PRIMARY KEY, balance INT NOT NULL);
    CREATE TABLE entry(id INTEGER PRIMARY KEY AUTOINCREMENT, owner TEXT NOT NULL);
    CREATE TABLE currency(name TEXT PRIMARY KEY);
    PRAGMA shard_key('account.id, entry.owner');
    INSERT INTO currency VALUES ('EUR');
    INSERT INTO account VALUES """ + ",".join(f"({i}, 100)" for i in range(ACCOUNTS))


def now():
    return datetime.now(timezone.utc).strftime("%Y-%m-%dT%H:%M:%S.%fZ")


class Replica:
    """Applies lines. It fails on a change that does not fit, and on a commit that changes the sum of the money."""

    def __init__(self):
        self.tables, self.pending, self.schema_changes = {}, [], []
        self.position, self.lsn, self.commits = None, -1, 0

    def apply(self, text):
        for line in map(json.loads, text.splitlines()):
            if line["op"] == "commit":
                self.commit(line["lsn"])
            if line["op"] in ("commit", "position"):
                assert not self.pending and line["lsn"] >= self.lsn, line
                self.position, self.lsn = line.get("position", str(line["lsn"])), line["lsn"]
            else:
                self.pending.append(line)
        return self

    def commit(self, lsn):
        assert lsn > self.lsn and {line["lsn"] for line in self.pending} == {lsn}, self.pending
        for line in self.pending:
            (self.change_schema if line["op"] == "schema" else self.change_row)(line)
        balances = [row["balance"] for row in self.tables.get("account", {}).values()]
        assert not balances or sum(balances) == 100 * ACCOUNTS, self.pending
        self.pending = []
        self.commits += 1

    def change_schema(self, line):
        name, change = line["table"], line["change"]
        self.schema_changes.append(f"{change} {name}")
        if change == "drop":
            del self.tables[name]
        elif change == "alter":
            self.tables[name] = {key: {c["name"]: row[c["was"]] if "was" in c else c["fill"] for c in line["columns"]}
                                 for key, row in self.tables[name].items()}
        else:
            assert name not in self.tables, line
            self.tables[name] = self.tables.pop(line["was"]) if change == "rename" else {}

    def change_row(self, line):
        rows, key = self.tables[line["table"]], tuple(line["key"].values())
        assert rows.pop(key, None) == line.get("before"), line
        if "after" in line:
            rows[key] = line["after"]


class ShardChangesTest(ClusterTest):
    login = {}

    def sql(self, text):
        return self.sextant("sql", "--patience-ms", "60000", "-e", text, **self.login)

    def changes(self, *flags):
        return self.sextant("changes", *flags, **self.login)

    def refused(self, reason, *flags):
        done = self.attempt("changes", "--no-follow", *flags, **self.login)
        self.assertNotEqual(done.returncode, 0, done.stdout)
        self.assertIn(reason, done.stderr)

    def expect_equal(self, replica, *tables):
        replica.apply(self.changes("--no-follow", "--from", replica.position))
        self.assertEqual(sorted(replica.tables), sorted(tables))
        for name, rows in replica.tables.items():
            self.assertEqual(sorted("|".join(map(str, row.values())) for row in rows.values()),
                             sorted(self.sql(f"SELECT * FROM {name}").splitlines()))

    @contextlib.contextmanager
    def transfers(self):
        """Some only read a shard, some are rolled back, and a fault may end any."""
        done = threading.Event()

        def transfer(step):
            for first in itertools.takewhile(lambda _: not done.is_set(), itertools.count(0, 20)):
                self.attempt("sql", "--no-bail", "-e", "".join(
                    f"BEGIN IMMEDIATE; UPDATE account SET balance = balance - 1 WHERE id = {i % ACCOUNTS};"
                    f"SELECT balance FROM account WHERE id = {i * 7 % ACCOUNTS};"
                    f"UPDATE account SET balance = balance + 1 WHERE id = {(i + step) % ACCOUNTS};"
                    f"{'COMMIT' if i % 10 else 'ROLLBACK'}; INSERT INTO entry(owner) VALUES ('o{i}');"
                    for i in range(first, first + 20)))

        threads = [threading.Thread(target=transfer, args=(step,)) for step in (1, 13)]
        for thread in threads:
            thread.start()
        try:
            yield
        finally:
            done.set()
            for thread in threads:
                thread.join()

    @contextlib.contextmanager
    def following(self, replica, *flags):
        """Gives a function that applies the next commits. The stream is killed in the end."""
        command = [BIN / "sextant", "changes", "--dir", self.folder, "--patience-ms", "120000", *flags]
        with subprocess.Popen(command, env=ENVIRONMENT | self.login, text=True, stdout=subprocess.PIPE) as stream:
            def follow(is_over):
                while not is_over():
                    line = stream.stdout.readline()
                    self.assertTrue(line, "the stream has ended")
                    replica.apply(line)
            try:
                yield follow
            finally:
                stream.kill()
                replica.pending = []

    def pass_marker(self, follow, replica, name):
        """Follows beyond now, and then for some more commits of the load."""
        self.sql(f"INSERT INTO currency VALUES ('{name}')")
        follow(lambda: (name,) in replica.tables["currency"])
        wanted = replica.commits + 30
        follow(lambda: replica.commits >= wanted)

    def test_a_replica_follows_splits_and_a_failover_while_money_moves(self):
        # The nodes of a new shard take their settings from the split's environment.
        settings = {"SEXTANT_RETAIN_S": "600"}
        self.sextant("cluster", "up", "--readers", "1", *SMALL, **settings)
        self.sql(SCHEMA)
        replica, early = Replica(), Replica().apply(self.changes("--copy", "--no-follow"))
        with self.transfers():
            with self.following(replica, "--copy") as follow:
                follow(lambda: replica.commits > 10)
                self.sextant("shard", "split", "0", **settings)
                self.pass_marker(follow, replica, "USD")
                self.sextant("cluster", "kill", "writer", "--database", "shard-1")
                self.until(lambda: self.json("shard", "list")["shards"][1]["writer"], "reader-1")
                self.pass_marker(follow, replica, "GBP")
            times = [now()]
            self.sextant("shard", "split", "0", **settings)
            with self.following(replica, "--from", replica.position) as follow:
                self.pass_marker(follow, replica, "JPY")
                times.append(now())
                late = Replica().apply(self.changes("--copy", "--no-follow"))
                self.sql("ALTER TABLE account ADD note TEXT DEFAULT 'none'")
                self.pass_marker(follow, replica, "CHF")
        self.assertEqual(replica.position.count("."), 2)
        self.assertEqual(replica.schema_changes, ["create account", "create currency", "create entry", "alter account"])

        # An end at a time is the start at that time.
        for time in times:
            early.apply(self.changes("--from", early.position, "--to", time))
            copy = Replica().apply(self.changes("--copy", "--from", time, "--to", early.position))
            self.assertEqual((copy.commits, copy.position, copy.tables), (1, early.position, early.tables))
        for each in (replica, early, late):
            self.expect_equal(each, "account", "currency", "entry")

    def test_each_kind_of_commit_is_told_once(self):
        self.sextant("cluster", "up", "--shards", "3", "--readers", "0", *SMALL, SEXTANT_RETAIN_S="600")
        self.sql(SCHEMA)
        self.login = {"SEXTANT_LOGIN": "ann:" + self.json("user", "add", "ann", "--role", "admin")["password"]}
        self.assertEqual(self.sql("SELECT count(*) FROM entry"), "0\n")
        for name, shard in zip("bcdefg", itertools.cycle(("shard-1", "main", "shard-2"))):
            password = self.json("user", "add", name, "--role", "reader", **self.login)["password"]
            self.sextant("sql", "--database", shard, "-e", "SELECT 1", SEXTANT_LOGIN=f"{name}:{password}")
        replica = Replica().apply(self.changes("--no-follow", "--from", "0"))
        self.expect_equal(replica, "account", "currency", "entry")
        commits = replica.commits
        # An id moves between shards. A commit fails after its other shards have prepared.
        self.sql("".join(f"BEGIN; DELETE FROM entry; INSERT INTO entry VALUES (1, 'o{i}'); COMMIT;" for i in range(8))
                 + "CREATE TABLE card(owner INTEGER PRIMARY KEY, currency REFERENCES currency DEFERRABLE INITIALLY "
                   "DEFERRED); PRAGMA shard_key('card.owner'); VACUUM")
        for owner in range(6):
            done = self.attempt("sql", "-e", "PRAGMA foreign_keys = ON; BEGIN; UPDATE account SET balance = 0;"
                                f"INSERT INTO card VALUES ({owner}, 'none'); COMMIT", **self.login)
            self.assertIn("FOREIGN KEY", done.stderr)
        self.sql("INSERT INTO card SELECT id, 'EUR' FROM account WHERE id < 9")
        self.expect_equal(replica, "account", "card", "currency", "entry")
        self.assertEqual(replica.commits - commits, 10)

        # The rows that a commit deletes lie where their table's old key put them.
        self.sql("CREATE TABLE pair(a INT NOT NULL, b INT NOT NULL, PRIMARY KEY(a, b)); PRAGMA shard_key('pair.a');"
                 "INSERT INTO pair SELECT id, id + 1 FROM account;"
                 "BEGIN; ALTER TABLE pair RENAME TO twin; DELETE FROM twin; PRAGMA shard_key('twin.b');"
                 "INSERT INTO twin SELECT id, id + 1 FROM account WHERE id < 50; COMMIT")
        self.expect_equal(replica, "account", "card", "currency", "entry", "twin")

        only = Replica().apply(self.changes("--copy", "--no-follow", "--table", "card", "--database", "shard-2"))
        self.assertEqual(only.tables, {"card": replica.tables["card"]})
        self.refused("is not a position", "--from", "1" + replica.position)
        released = replica.position.split("@")[0]
        self.changes("--no-follow", "--from", released)
        self.refused("is of volume", "--from", released + "@" + "1" * 16)
        self.refused("position", "--from", str(replica.lsn))
        self.refused("the database has 3", "--from", replica.position.split(".")[0])

    def test_a_consumer_goes_on_from_the_archives(self):
        archive = str(self.root / "archive")
        brief = {"SEXTANT_RETAIN_S": "0", "SEXTANT_READER_HOLD_S": "2"}
        self.sextant("cluster", "up", "--readers", "0", *SMALL, **brief)
        self.sql(SCHEMA)
        self.sextant("backup", "start", "--to", archive)
        replicas = []
        with self.transfers():
            for _ in range(2):
                replicas.append(Replica().apply(self.changes("--copy", "--no-follow", "--archive", archive)))
                self.sextant("shard", "split", "0", **brief)
        self.sql("UPDATE account SET balance = balance + id % 2 * 2 - 1")
        for replica in replicas:
            self.until(lambda at=replica.position: "--archive" in self.attempt(
                "changes", "--from", at, "--to", at).stderr, True)
            replica.apply(self.changes("--from", replica.position, "--no-follow", "--archive", archive))
            self.expect_equal(replica, "account", "currency", "entry")


if __name__ == "__main__":
    unittest.main()
