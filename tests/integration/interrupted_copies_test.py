#!/usr/bin/env python3
"""Kills each command that makes a copy at each of its steps (cli/operations/backup/copy_steps.h), and repeats it."""

import contextlib
import dataclasses
import re
import shlex
import shutil
import signal
import sqlite3
import unittest

from harness.agents import AgentsTest
from harness.cluster import Cluster
from harness.programs import Result

# These rows take more than one append of an import.
FILL = ("CREATE TABLE t(v); CREATE TABLE probe(x); WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n "
        "WHERE i < {}) INSERT INTO t SELECT printf('%.*c', 9000, 'a') FROM n")
ROWS = {"main": 150, "shop": 160}
COUNT = "SELECT count(*) FROM t WHERE v = printf('%.*c', 9000, 'a')"
UNFINISHED = "has not finished"


@dataclasses.dataclass
class Copy:
    """A command that copies the database shop of a local cluster."""

    command: str
    steps: tuple[str, ...]
    place: str = "--database copy"  # These flags lead to the copy. A file has none.
    before: str = ""
    incomplete_at: tuple[str, ...] = ()


COPIES = (
    Copy("volume export copy.db --database shop", ("pages", "filled"), place=""),
    Copy("volume import shop.db --database copy", ("pages", "filled"), before="database create copy",
         incomplete_at=("pages",)),
    Copy("backup restore --from archive --volume {shop} --into copy", ("created", "pages", "filled"),
         incomplete_at=("created", "pages")),
    Copy("backup restore --from archive --volume {shop} --dir second", ("created", "pages", "filled"),
         place="--dir second", incomplete_at=("created", "pages")),
    Copy("branch create copy --database shop", ("begun", "created")),
)
# Each attempt of `cluster restore` continues the one before. These are its last step and that step's database.
CLUSTER_STEPS = (("begun", "main"), ("pages", "main"), ("recorded", "main"), ("created", "shop"), ("filled", "shop"))


class Copies(AgentsTest):
    def attempt(self, *arguments: str, **variables: str) -> Result:
        return super().attempt(*arguments, TMPDIR=str(self.root), SEXTANT_JOURNAL_SIZE="0", **variables)

    def fill(self) -> None:
        self.sextant("database", "create", "shop", SEXTANT_RETAIN_S="1")
        for name, rows in ROWS.items():
            self.sql(FILL.format(rows), "--database", name)

    def archive(self, *flags: str) -> None:
        self.until(lambda: "cannot be restored" in self.sextant("backup", "start", "--to", "archive", *flags), False)

    def kill_at(self, step: str, command: list[str]) -> str:
        killed = self.attempt(*command, SEXTANT_FAILPOINT=f"copy-{step}=crash")
        self.assertEqual(killed.returncode, -signal.SIGKILL, killed.stderr)
        self.until(lambda: list(self.root.glob("sextant-restore-*")), [])
        return killed.stderr

    def follow_advice(self, error: str) -> str:
        return "".join(self.sextant(*shlex.split(advice)) for advice in re.findall(r"`sextant ([^`]+)`", error))

    def assert_incomplete(self, *place: str) -> None:
        for reader in ("sql -e 'SELECT * FROM t'", "sql -e .dump", "sql -e '.backup part.db'", "changes --copy",
                       "sql -e 'CREATE TABLE u(x)'", "sql -e 'PRAGMA user_version = 1'", "volume export part.db",
                       "volume export part.db --from-storage", "backup run --to parts", "branch create part"):
            error = self.refusal(*shlex.split(reader), *place)
            self.assertIn(UNFINISHED, error, reader)
            self.follow_advice(error)

    def assert_original_commits(self) -> None:
        for name, rows in ROWS.items():
            self.assertEqual(self.sql(f"INSERT INTO probe VALUES(1); {COUNT}", "--database", name), str(rows))


class Local(Copies):
    def rows_of(self, copy: Copy) -> int:
        if copy.place:
            return int(self.sql(COUNT, *copy.place.split()))
        with contextlib.closing(sqlite3.connect(self.root / "copy.db")) as file:
            return int(file.execute(COUNT).fetchone()[0])

    def delete(self, copy: Copy) -> None:
        if not copy.place:
            (self.root / "copy.db").unlink()
        elif copy.place.startswith("--dir"):
            Cluster(self.root / "second").discard()
            shutil.rmtree(self.root / "second")
        else:
            self.sextant("database", "drop", "copy", "--yes")

    def interrupt(self, copy: Copy, step: str, shop: str) -> None:
        print(f"{copy.command}: killed at {step}", flush=True)
        command = copy.command.format(shop=shop).split()
        if copy.before:
            self.sextant(*copy.before.split())
        self.kill_at(step, command)
        if step in copy.incomplete_at:
            self.assert_incomplete(*copy.place.split())
        repeated = self.attempt(*command)
        if repeated.returncode != 0:
            self.assertEqual(repeated.returncode, 1, repeated.stderr)
            self.follow_advice(repeated.stderr)
            Cluster(self.root / "NEW").discard()  # A refused import advises this cluster.
            if "and delete it" in repeated.stderr:
                self.delete(copy)
            if re.search("and delete it|and repeat this command", repeated.stderr):
                self.sextant(*command)
        self.assertEqual(self.rows_of(copy), ROWS["shop"], repeated.stderr)
        self.delete(copy)
        self.assert_original_commits()

    def check_export_of_a_branch(self) -> None:
        self.sextant("branch", "create", "copy", "--database", "shop", SEXTANT_FAILPOINT="branch-copy=error@3")
        export = ("volume", "export", "copy.db", "--database", "copy", "--from-storage")
        error = self.refusal(*export)
        self.assertIn(UNFINISHED, error)
        self.follow_advice(error)
        for verb in ("kill", "start"):
            self.sextant("cluster", verb, "all", "--database", "copy")
        self.until(lambda: self.attempt(*export).returncode, 0)
        self.assertEqual(self.rows_of(COPIES[0]), ROWS["shop"])
        self.sextant("database", "drop", "copy", "--yes")

    def check_advice_for_an_old_point(self, lsn: str) -> None:
        def is_kept() -> bool:
            self.assert_original_commits()
            return self.attempt("volume", "export", "old.db", "--overwrite", *old).returncode == 0

        old = ("--database", "shop", "--as-of", lsn)
        self.until(is_kept, False)
        self.assertIn("restored the data of shop", self.follow_advice(self.refusal("branch", "create", "old", *old)))
        self.assertEqual(self.sql(COUNT, "--database", "old"), str(ROWS["shop"]))

    def test_a_repeated_command_gives_all_rows_or_refuses(self) -> None:
        for folder in ("sextant-data", "second", "NEW"):
            self.addCleanup(Cluster(self.root / folder).discard)
        self.sextant("cluster", "up", "--readers", "0")
        self.fill()
        for name in ROWS:
            self.archive("--database", name)
        self.sextant("volume", "export", "shop.db", "--database", "shop")
        shop, lsn = re.findall(r"volume (\w+),.*database shop.*\n.*\(LSN (\d+)",
                               self.sextant("backup", "list", "--from", "archive"))[0]
        by_name = self.refusal("backup", "restore", "--from", "archive", "--volume", "shop", "--to", "copy.db")
        self.assertIn(shop, self.follow_advice(by_name))
        for copy in COPIES:
            for step in copy.steps:
                self.interrupt(copy, step, shop)
        self.check_export_of_a_branch()
        self.check_advice_for_an_old_point(lsn)


class UnderAgents(Copies):
    def test_a_cluster_restore_continues_from_its_record(self) -> None:
        self.set_up_cluster("--readers", "0")
        self.fill()
        self.archive()
        drill = {"m4": "a", "m5": "b", "m6": "c"}
        self.join = self.hosts(*drill)
        self.access = ["--token-file", "drill-tls/token"]
        self.sextant("token", "create", "--folder", "drill-tls")
        for name, zone in drill.items():
            self.start(name, zone)
        place = ("--dir", "drill")
        restore = ["cluster", "restore", "--from", "archive", "--join", self.join, "--folder", "drill-tls", *place]
        for step, database in CLUSTER_STEPS:
            output = self.kill_at(step, restore)
            self.assertEqual("main has its data already" in output, database != "main", output)
            if step in ("begun", "created"):
                self.assert_incomplete(*place, "--database", database)
            if step == "recorded":
                self.assertIn("restored the data of main as of 2", output)
                self.sextant("database", "create", "shop", *place)
                self.sql("CREATE TABLE other(x)", "--database", "shop", *place)
                self.assertIn("drop it first", self.refusal(*restore))
                self.sextant("database", "drop", "shop", "--yes", *place)
        self.sextant(*restore)
        for name, rows in ROWS.items():
            self.assertEqual(self.sql(COUNT, "--database", name, *place), str(rows))
        self.power_off(*drill)
        self.assert_original_commits()


if __name__ == "__main__":
    unittest.main()
