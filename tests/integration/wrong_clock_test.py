#!/usr/bin/env python3
"""A wrong wall clock stops no timeout, shows in the status, and costs only the times that it has put in doubt.

    wrong_clock_test.py BIN LIBRARY      the folder of the programs, and shifted_clock.c as a library
"""

import json
import signal
import sqlite3
import struct
import sys
import unittest
from contextlib import closing
from datetime import datetime, timezone
from typing import Any
from unittest import mock

from harness import ENVIRONMENT, attempt, poll, wait_until
from harness.agents import AgentsTest
from harness.servers import COUNT, SIX, ServersTest, zone_of

LIBRARY = sys.argv.pop(1)
YEAR = 365 * 24 * 3600


class WrongClockTest(ServersTest):
    def setUp(self) -> None:
        super().setUp()
        (self.root / "shift").write_bytes(bytes(8))
        self.archive = str(self.root / "archive")
        self.rows = self.snapshot_lsn = 0
        for name in SIX:
            self.start_storage(name)
        self.start_writer("--create-volume", "--retain-s", "3600")
        self.sql("writer", "CREATE TABLE t(x)")

    def shifted(self) -> Any:
        """Programs that start in this context have the clock that `shift` sets."""
        return mock.patch.dict(ENVIRONMENT, LD_PRELOAD=LIBRARY, CLOCK_SHIFT=str(self.root / "shift"),
                               ASAN_OPTIONS="verify_asan_link_order=0")

    def shift(self, seconds: int) -> None:
        with open(self.root / "shift", "r+b") as file:
            file.write(struct.pack("q", seconds))

    def start_compute(self, name: str, *flags: str) -> None:
        storage = [f"--storage-node={node}@{zone_of(node)}={self.address[node]}" for node in SIX]
        self.start("compute", name, "--node-name", name, "--segment-size", "64MiB", *storage, *flags)

    def start_writer(self, *flags: str) -> None:
        with self.shifted():
            self.start_compute("writer", *flags)

    def insert(self) -> tuple[str, int]:
        """Commits twice. Returns the true time after that, and the number of rows."""
        self.sql("writer", "INSERT INTO t VALUES(1); INSERT INTO t VALUES(2)")
        self.rows += 2
        return datetime.now(timezone.utc).isoformat(), self.rows

    def report(self, node: str = "writer") -> Any:
        """Waits for a status with the writer, because one poll leaves out a node that is late."""
        def with_writer() -> Any:
            done = self.attempt(node, "cluster", "status", "--output", "json")
            return done.returncode == 0 and (shown := json.loads(done.stdout))["writer"]["answers"] and shown

        return wait_until(with_writer, "the status of the writer")

    def snapshots(self) -> list[int]:
        listed = self.attempt("writer", "backup", "list", "--from", self.archive, "--output", "json")
        archives = json.loads(listed.stdout)["archives"] if listed.returncode == 0 else []
        return [each["lsn"] for archive in archives for each in archive["snapshots"] if each["proved"]]

    def await_snapshot(self) -> None:
        """A step of the clock makes the newest snapshot seem old. The next one may precede the next commit."""
        self.until(lambda: max(self.snapshots(), default=0) > self.snapshot_lsn, True)
        self.snapshot_lsn = max(self.snapshots())

    def step(self, seconds: int) -> None:
        self.stepped_after = self.report()["volume"]["vdl"]
        self.shift(seconds)

    def restore(self, time: str) -> Any:
        """The number of rows, or the error."""
        file = self.root / "restored.db"
        file.unlink(missing_ok=True)
        done = self.attempt("writer", "backup", "restore", "--from", self.archive, "--as-of", time, "--to", str(file))
        if done.returncode != 0:
            return done.stderr
        with closing(sqlite3.connect(file)) as database:
            return database.execute(COUNT).fetchone()[0]

    def read(self, node: str, time: str) -> Any:
        done = self.attempt(node, "sql", "--mode", "list", "--node", node, "--as-of", time, "-e", COUNT)
        return int(done.stdout) if done.returncode == 0 else done.stderr

    def test_times_after_a_clock_that_was_ahead(self) -> None:
        self.start_compute("reader-1", "--role", "reader", "--read-only",
                           f"--compute-node=writer={self.address['writer']}")
        self.sextant("writer", "backup", "start", "--to", self.archive, "--keep", "1d")
        self.await_snapshot()
        right = [self.insert()]
        self.insert()
        self.assertEqual(self.report("reader-1")["clocks"]["warning"], "")
        self.step(YEAR)
        skipped, _ = self.insert()
        self.assertRegex(poll(lambda: self.status("reader-1"), lambda text: "the clock of" in text),
                         "warning the clock of writer is 87[56].* ahead")
        self.await_snapshot()
        self.step(0)
        right += [self.insert(), self.insert()]
        self.insert()
        for node in ("writer", "reader-1"):
            for time, rows in right:
                self.until(lambda: self.read(node, time), rows)
            self.assertRegex(self.read(node, skipped), r"in doubt.* LSN \d+")
        self.await_snapshot()
        snapshots = self.snapshots()

        # The next writer starts with a wrong clock, and deletes what is too old before it takes a snapshot.
        self.kill("reader-1")
        self.step(2 * YEAR)
        self.kill("writer")
        self.start_writer("--retain-s", "1", "--reader-hold-s", "1")
        skipped_again, _ = self.insert()
        self.await_snapshot()
        self.assertEqual(self.snapshots()[:len(snapshots)], snapshots)
        self.step(0)
        right.append(self.insert())
        self.insert()
        for time, rows in reversed(right):
            self.until(lambda: self.restore(time), rows)
        for time in (skipped, skipped_again):
            self.assertRegex(str(self.restore(time)), r"in doubt.* LSN \d+")
        self.until(lambda: self.report()["volume"]["pgmrpl"] > self.stepped_after, True)

    def test_a_deadline_of_grpc_needs_no_wall_clock(self) -> None:
        self.processes["writer"].send_signal(signal.SIGSTOP)
        self.shift(YEAR)
        with self.shifted():
            self.assertEqual(self.attempt("writer", "cluster", "status").returncode, 3)

    def test_a_certificate_outlives_the_clock_that_issued_it(self) -> None:
        make = ("certificate", "make", "--folder", str(self.root / "tls"))
        self.sextant("writer", *make, "first")
        self.shift(YEAR)
        with self.shifted():
            self.sextant("writer", *make, "second")
        verified = attempt("openssl", "verify", "-CAfile", f"{self.root}/tls/ca.pem", f"{self.root}/tls/second.pem")
        self.assertEqual(verified.returncode, 0, verified.stderr)


class JoinTest(AgentsTest):
    def test_a_machine_with_a_wrong_clock_is_refused(self) -> None:
        self.sextant("token", "create")
        alone = ("--storage-nodes", "0", "--no-edge")
        self.start("m1", "a", *alone)
        self.until_in("agent listens", lambda: self.log("m1"))
        for seconds, reason in ((7200, "clock of this machine is .* ahead of that of m1"),
                                (-1800, "clock of this machine is .* behind that of m1"),
                                (-7200, "check this machine's clock")):
            (self.root / "shift").write_bytes(struct.pack("q", seconds))
            done = self.attempt(*self.start_command("m2", "b", *alone, *self.access),
                                LD_PRELOAD=LIBRARY, CLOCK_SHIFT=str(self.root / "shift"),
                                ASAN_OPTIONS="verify_asan_link_order=0")
            self.assertRegex(done.stderr, reason)
        self.start("m2", "b", *alone)
        self.until_in("agent listens", lambda: self.log("m2"))


if __name__ == "__main__":
    unittest.main()
