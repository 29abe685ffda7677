#!/usr/bin/env python3
"""Archives a database while it is split, and restores it with and without its shards.

    shard_archive_test.py BIN      the folder of the programs
"""

import contextlib
import datetime
import shutil
import sqlite3
import threading
import time
import unittest

from harness import SMALL, ClusterTest, wait_until
from shard_operations_test import Payer

ACCOUNTS = 40
SCHEMA = """
    CREATE TABLE account(id INTEGER PRIMARY KEY, balance INT NOT NULL);
    PRAGMA shard_key('account.id');
    INSERT INTO account VALUES """ + ",".join(f"({i}, 0)" for i in range(ACCOUNTS))
# Every transfer moves 1 to account 0, whose balance thus counts them.
STATE = "SELECT count(*), sum(balance), max(balance) FROM account"
BATCH = 10


def now_us():
    return time.time_ns() // 1000


def time_text(time_us):
    moment = datetime.datetime(1970, 1, 1) + datetime.timedelta(microseconds=time_us)
    return moment.isoformat(timespec="microseconds") + "Z"


class ShardArchiveTest(ClusterTest):
    def setUp(self):
        super().setUp()
        self.archive = self.root / "archive"
        self.batches = []  # when each began and ended

    def sql(self, text, *flags, **variables):
        return self.sextant("sql", "--patience-ms", "60000", "-e", text, *flags, **variables)

    def transfer(self, payer):
        began = now_us()
        errors = payer.pay(1 + (began + i) % (ACCOUNTS - 1) for i in range(BATCH))
        self.batches.append((began, now_us(), errors))

    @contextlib.contextmanager
    def transfers(self, splits=0):
        payer = Payer(self.folder, splits)
        done = threading.Event()
        thread = threading.Thread(target=lambda: [self.transfer(payer) for _ in iter(done.is_set, True)])
        thread.start()
        try:
            yield
        finally:
            done.set()
            thread.join()
        self.assertEqual({errors for _, _, errors in self.batches}, {""})

    def restore(self, *flags):
        return self.json("backup", "restore", "--from", str(self.archive), *flags)["restored"]

    def restore_file(self, *flags):
        """The number of shards that were merged, and of transfers."""
        path = self.root / "restored.db"
        shards = self.restore("--to", str(path), "--overwrite", *flags)["shards"]
        with contextlib.closing(sqlite3.connect(path)) as file:
            self.assertEqual(file.execute("PRAGMA integrity_check").fetchall(), [("ok",)])
            accounts, total, transfers = file.execute(STATE).fetchone()
        self.assertEqual((accounts, total), (ACCOUNTS, 0), flags)
        return shards, transfers

    def restore_time(self, moment):
        """The number of shards. The transfers must be those of that time."""
        shards, transfers = self.restore_file("--as-of", time_text(moment))
        self.assertGreaterEqual(transfers, BATCH * sum(ended < moment for _, ended, _ in self.batches))
        self.assertLessEqual(transfers, BATCH * sum(began < moment for began, _, _ in self.batches))
        return shards

    def refused(self, reason, *arguments):
        done = self.attempt(*arguments)
        self.assertNotEqual(done.returncode, 0, arguments)
        self.assertIn(reason, done.stderr)

    def listed(self):
        return self.json("backup", "list", "--from", str(self.archive))

    def test_every_time_around_a_split_gives_whole_transfers(self):
        self.sextant("cluster", "up", "--readers", "0", *SMALL)
        self.sql(SCHEMA)
        self.sextant("backup", "start", "--to", str(self.archive))
        times = []
        with self.transfers(splits=2):
            for source in "00":
                self.sextant("shard", "split", source)
                times.append(now_us())
            # The archives of a busy database end at different moments.
            self.until(lambda: self.restore_file()[0], 3)
        # A split does not wait until its snapshot is verified, and `backup stop` would cancel that.
        self.until(lambda: [archive["snapshots"][0]["proved"] for archive in self.listed()["archives"]], [True] * 3)
        self.sextant("backup", "stop")
        self.assertEqual(self.restore_file(), (3, BATCH * len(self.batches)))

        listed = self.listed()
        self.assertEqual([archive["snapshots"][0]["proved"] for archive in listed["archives"]], [True] * 3)
        [whole] = listed["sharded"][0]["reaches"]
        self.assertEqual(whole["first_time_us"], listed["archives"][0]["reaches"][0]["first_time_us"])
        splits = [archive["reaches"][0]["first_time_us"] for archive in listed["archives"][1:]]
        times += [split + offset for split in splits for offset in (-1, *(1000 << i for i in range(11)))]
        times += [(began + ended) // 2 for began, ended, _ in self.batches[-12:]]
        seen = set()
        for moment in (moment for moment in times if moment <= whole["last_time_us"]):
            seen.add(self.restore_time(moment))
        self.assertEqual(seen, {1, 2, 3})

        restore = ("backup", "restore", "--from", str(self.archive), "--to", str(self.root / "part.db"))
        self.refused("each shard has LSNs of its own", *restore,
                     "--as-of", str(listed["archives"][0]["reaches"][0]["last_lsn"]))
        last = listed["archives"][2]["volume"]
        self.refused("only the archive of a shard", *restore, "--volume", last)
        # Without its log, the last shard ends before its split, and takes the others back there.
        shutil.rmtree(self.archive / last / "log")
        self.assertEqual(self.restore_file()[0], 2)
        shutil.rmtree(self.archive / last)
        self.refused(f"shard 2: the target has no archive of its volume {last}", *restore)

        # As after pruning, which takes a minute: the first snapshots and the log before the next ones are gone.
        for folder in [*self.archive.glob("*/pages"), *self.archive.glob("*/log")]:
            shutil.rmtree(folder)
        with self.transfers():
            self.sextant("backup", "start", "--to", str(self.archive))
        self.sextant("backup", "stop")
        listed = self.listed()
        [kept] = listed["sharded"][0]["reaches"]
        first, end = kept["first_time_us"], kept["last_time_us"]
        self.assertEqual(first, max(archive["reaches"][0]["first_time_us"] for archive in listed["archives"]))
        for moment in {end, *(min(first + (1000 << i) - 1000, end) for i in range(8))}:
            self.assertEqual(self.restore_time(moment), 3)
        self.refused("does not cover that point in time", *restore, "--as-of", time_text(first - 1))

    def test_a_restored_cluster_has_its_shards_and_users(self):
        self.sextant("cluster", "up", "--shards", "2", "--readers", "0", *SMALL)
        self.sql(SCHEMA)
        self.transfer(Payer(self.folder))
        writer = wait_until(lambda: self.json("database", "list")["databases"][0]["writer"], "the writer")["listen"]
        self.refused("--endpoints must name", "backup", "start", "--to", str(self.archive), "--endpoints", writer)
        self.sextant("volume", "export", str(self.root / "export.db"))
        self.refused("do not work with shards", "volume", "import", str(self.root / "export.db"))
        self.sextant("backup", "start", "--to", str(self.archive))
        self.restore("--into", "copy")
        self.assertEqual(self.sql(STATE, "--database", "copy"), f"{ACCOUNTS}|0|{BATCH}\n")

        def archive_status():
            archive = self.json("cluster", "status").get("archive")
            return archive and (archive["up_to_date"], archive["trouble"])

        self.until(archive_status, (True, ""))
        self.sextant("cluster", "kill", "writer", "--database", "shard-1")
        self.assertEqual(archive_status(), (False, "shard-1: no writer answers"))
        self.sextant("cluster", "up")
        login = "ann:" + self.json("user", "add", "ann", "--role", "admin")["password"]
        self.sextant("backup", "stop", SEXTANT_LOGIN=login)
        self.sextant("cluster", "down")

        self.folder = self.root / "restored"
        self.assertEqual(self.restore("--dir", str(self.folder))["shards"], 2)
        self.sql("UPDATE account SET balance = 2 * balance", SEXTANT_LOGIN=login)
        self.assertEqual(self.sql(f"{STATE}; PRAGMA shard_check", SEXTANT_LOGIN=login),
                         f"{ACCOUNTS}|0|{2 * BATCH}\nok\n")
        self.assertEqual(len(self.json("shard", "list", SEXTANT_LOGIN=login)["shards"]), 2)
        self.refused("login", "sql", "--database", "shard-1", "-e", STATE)


if __name__ == "__main__":
    unittest.main()
