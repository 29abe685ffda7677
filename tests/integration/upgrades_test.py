#!/usr/bin/env python3
"""What `cluster upgrade` refuses, and how it changes a cluster of agents. `upgrades_test.py PROGRAMS [CLASS...]`."""

import itertools
import json
import shutil
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import harness
from harness import BIN, SMALL, releases, wait_until
from harness.agents import COMMAND_SECONDS, AgentsTest

FILL = ("CREATE TABLE t(a); WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1152) "
        "INSERT INTO t SELECT randomblob(4000) FROM n")
# Each database then takes 36 s to copy, so that the upgrade begins before the copy ends.
SLOW = {"SEXTANT_REPAIR_RATE": "128KiB", "SEXTANT_RETAIN_S": "1", "SEXTANT_COLLECT_LOG": "1MiB"}


class Refusing(harness.ClusterTest):
    def stand_ins(self, flag: str, edit: str) -> str:
        """A folder with the servers under test, whose answer to `flag` passes through `sed edit`."""
        folder = self.root / flag.strip("-")
        folder.mkdir()
        for program in BIN.glob("sextant-*-node"):
            script = folder / program.name
            script.write_text(f'#!/bin/sh\n[ "$1" = {flag} ] || exec "{program}" "$@"\n'
                              f'"{program}" {flag} | sed \'{edit}\'\n')
            script.chmod(0o755)
        return str(folder)

    def states(self) -> dict[Path, str]:
        """These files have the process ids."""
        return {path: path.read_text() for path in self.folder.rglob("cluster.json")}

    def expect_refused(self, reason: str, *arguments: str, **variables: str) -> None:
        before = self.states()
        refused = self.attempt(*arguments, **variables)
        self.assertEqual(refused.returncode, 1, refused.stderr)
        self.assertIn(reason, refused.stderr)
        self.assertEqual(self.states(), before)


class TooOld(Refusing):
    def test_the_release_before_the_previous_one_is_refused_and_the_way_is_named(self) -> None:
        (commit, version), (_, previous) = list(releases.VERSIONS.items())[-2:]
        way = f"change to {previous} first, or stop all nodes and start them with this release"
        # `make releases` does not build that release, so servers that only tell its version may stand in for it.
        is_at_hand = (releases.FOLDER / commit).exists()
        old = releases.unpack(self.root, commit) if is_at_hand else self.stand_ins("--version", f"s/ .*/ {version}/")
        self.sextant("cluster", "up", "--readers", "0", *SMALL)
        self.sextant("sql", "-e", "CREATE TABLE t AS SELECT 7")
        endpoints = ("--endpoints", harness.Cluster(self.folder).node("writer")["listen"])
        for flags in (), ("--force",), ("--check",), ("--check", *endpoints):
            self.expect_refused(way, "cluster", "upgrade", "--to", str(old), *flags)
        self.sextant("cluster", "down")
        self.expect_refused(way, "cluster", "up", SEXTANT_BIN_DIR=str(old))

        if is_at_hand:
            self.folder = self.root / "old"
            self.addCleanup(self.attempt, "cluster", "down", "--grace-ms", "1")
            harness.run(f"{old}/sextant", "cluster", "up", "--readers", "0", *SMALL, "--dir", self.folder)
            harness.run(f"{old}/sextant", "sql", "-e", "CREATE TABLE t AS SELECT 7", "--dir", self.folder)
            self.expect_refused(way, "cluster", "upgrade")
            self.sextant("cluster", "down")
        self.sextant("cluster", "up")
        self.assertEqual(self.sextant("sql", "-e", "SELECT * FROM t"), "7\n")


class Refusals(Refusing):
    def test_programs_that_lack_a_feature_need_force(self) -> None:
        lacking = self.stand_ins("--features", "s/ archive-timelines//")
        self.sextant("cluster", "up", "--readers", "0", *SMALL)
        change = ("cluster", "upgrade", "--to", lacking)
        endpoints = ("--endpoints", harness.Cluster(self.folder).node("writer")["listen"])
        for flags in (), ("--check",), ("--check", *endpoints):
            self.expect_refused("lack: archive-timelines", *change, *flags)
        self.sextant("cluster", "down")
        self.expect_refused("lack: archive-timelines", *change)
        for start in ("up",), ("start", "all"):
            self.expect_refused("older than those that ran", "cluster", *start, SEXTANT_BIN_DIR=lacking)

        self.sextant("cluster", "up")
        forced = self.attempt(*change, "--force")
        self.assertEqual(forced.returncode, 0, forced.stderr)
        self.assertRegex(forced.stderr, "warning: .*archive-timelines")

    def test_a_refusal_in_one_region_changes_no_other(self) -> None:
        self.sextant("cluster", "up", "--regions", "eu,us", "--readers", "0", *SMALL)
        eu = ("--dir", str(self.folder / "eu"))
        self.sextant("cluster", "kill", "az1-a", *eu)
        self.sextant("cluster", "start", "az1-a", *eu, SEXTANT_BLOCK_CACHE="32MiB")
        self.expect_refused("SEXTANT_BLOCK_CACHE=32MiB", "cluster", "upgrade", "--to",
                            self.stand_ins("--help", "/^  --block-cache/d"))

    def test_a_setting_outlives_an_upgrade_which_needs_an_admin(self) -> None:
        change = ("cluster", "upgrade", "--to", self.stand_ins("--help", "/^  --read-guard/d"))
        self.sextant("cluster", "up", "--readers", "1", *SMALL, SEXTANT_READ_GUARD="quorum")
        self.expect_refused("SEXTANT_READ_GUARD=quorum", *change)
        login = self.sextant("user", "add", "ada", "--role", "admin").strip()
        self.expect_refused("needs an admin's login", "cluster", "upgrade")
        self.sextant("cluster", "upgrade", SEXTANT_LOGIN=login)
        self.expect_refused("SEXTANT_READ_GUARD=quorum", *change, SEXTANT_LOGIN=login)
        self.sextant(*change, "--check", SEXTANT_LOGIN=login, SEXTANT_READ_GUARD="")


class UnderAgents(AgentsTest):
    def programs_in_use(self) -> set[Path]:
        pids = [pid for name, agent in self.agents.items() for pid in (agent.pid, *self.server_pids(name))]
        return {Path(f"/proc/{pid}/exe").resolve().parent for pid in pids}

    def check_loads(self, stop: threading.Event) -> None:
        while not stop.is_set():
            self.sextant("fault", "load", "--clients", "2", "--duration", "20", "--max-pause-s", "120")

    def insert(self, stop: threading.Event, acknowledged: list[int]) -> None:
        """These rows also span the pauses between the checked loads."""
        for number in itertools.count():
            if stop.wait(0.2):
                return
            done = self.attempt("sql", "--database", "shop", "--patience-ms", "120000", "-e",
                                f"INSERT INTO t VALUES ({number})")
            # A commit that a promotion interrupts has an unknown outcome (4). None is refused.
            self.assertIn(done.returncode, (0, 4), done.stderr)
            if done.returncode == 0:
                acknowledged.append(number)

    def test_a_cluster_of_the_previous_release_is_upgraded_and_goes_back_under_a_checked_load(self) -> None:
        old = self.programs = releases.unpack(self.root / "old").resolve()

        def by_old_command(*words: str) -> str:
            return harness.run(old / "sextant", *words, cwd=self.root, timeout=COMMAND_SECONDS).stdout

        by_old_command("token", "create")
        self.start_three()
        by_old_command("cluster", "init", "--join", self.join, *SMALL, "--readers", "1")
        by_old_command("database", "create", "shop", "--readers", "1")
        self.sql("CREATE TABLE t(x)", "--database", "shop")
        stop, acknowledged = threading.Event(), list[int]()

        def await_commits() -> None:
            before = len(acknowledged)
            wait_until(lambda: len(acknowledged) >= before + 5 or any(load.done() for load in loads), "more commits")

        with ThreadPoolExecutor() as threads:
            loads = [threads.submit(self.check_loads, stop), threads.submit(self.insert, stop, acknowledged)]
            try:
                await_commits()
                for flags, programs in (("--to", str(BIN)), BIN), (("--back",), old):
                    self.sextant("cluster", "upgrade", *flags, "--timeout-ms", "240000")
                    self.until(self.programs_in_use, {programs})
                    self.assertIn("segments streaming", by_old_command("cluster", "status"))
                    await_commits()
            finally:
                stop.set()
        for load in loads:
            load.result()
        stored = by_old_command("sql", "--database", "shop", "-e", "SELECT x FROM t").split()
        self.assertEqual(len(stored), len(set(stored)))
        self.assertLessEqual(set(acknowledged), set(map(int, stored)))


class DuringARepair(harness.ClusterTest):
    def status(self, database: str = "main") -> Any:
        return json.loads(self.attempt("cluster", "status", "--output", "json", "--database", database).stdout or "{}")

    def start(self, *databases: str) -> None:
        self.sextant("cluster", "up", "--machines", "3", "--readers", "1", **SLOW)
        for database in databases:
            if database != "main":
                self.sextant("database", "create", database)
            self.sextant("sql", "--database", database, "-e", FILL)
        wait_until(lambda: all(segment["log_start"] > 0 for database in databases
                               for node in self.status(database)["nodes"] for segment in node["segments"]),
                   "the collection of the log", ignoring=(KeyError,))

    def upgrade_while_copying(self, *databases: str) -> harness.Result:
        self.until_in("pages copied", lambda: "".join(self.attempt("cluster", "status", "--database", database).stdout
                                                      for database in databases))
        return self.upgrade()

    def upgrade(self) -> harness.Result:
        return harness.sextant("cluster", "upgrade", "--dir", self.folder, check=False, timeout=COMMAND_SECONDS)

    def expect_whole(self, *databases: str) -> None:
        for database in databases:
            self.until(lambda: self.status(database).get("streaming_members"), 6)
            self.assertEqual(self.sextant("sql", "--database", database, "-e", "SELECT count(*) FROM t"), "1152\n")
        self.until(lambda: "\nchange" in self.sextant("cluster", "status"), False)


class LostDisk(DuringARepair):
    def test_the_node_that_copies_restarts_first_and_all_its_copies_end(self) -> None:
        self.start("main", "shop")
        self.sextant("node", "stop", "m3-b")
        shutil.rmtree(self.folder / "m3" / "m3-b")
        self.sextant("node", "start", "m3-b")
        upgrade = self.upgrade_while_copying("main", "shop")
        self.assertEqual(upgrade.returncode, 0, upgrade.stderr)
        self.assertRegex(upgrade.stderr, r"^(?:(?!restarting).*\n)*restarting m3-b")
        self.expect_whole("main", "shop")


class DeadMachine(DuringARepair):
    def test_the_replacement_ends_so_that_the_machine_can_be_removed(self) -> None:
        self.start("main")
        self.sextant("fleet", "set", "--balance", "off")
        self.sextant("cluster", "up", "--machines", "4", **SLOW)
        self.sextant("cluster", "kill", "m1")
        self.until_in('"silent"', lambda: self.attempt("node", "list", "--output", "json").stdout)
        self.until(lambda: self.attempt("node", "drain", "m1").returncode, 0)
        self.assertIn("m1 does not answer", self.upgrade_while_copying("main").stderr)
        self.sextant("node", "remove", "m1")
        upgrade = self.upgrade()
        self.assertEqual(upgrade.returncode, 0, upgrade.stderr)
        self.expect_whole("main")


if __name__ == "__main__":
    harness.main()
