#!/usr/bin/env python3
"""An upgrade rescues a cluster of release 0.7.0 whose controller undoes every repair after a minute.

The check and the repair are those that the upgrade guide prints. The writer and the controller keep that release until
the copies are whole. `stuck_repair_test.py PROGRAMS [CLASS]`.
"""

import json
import re
import shutil
from typing import Any

import harness
from harness import releases, wait_until
from harness.manual import Section, Shell

DEADLINE = 600
# Each database then takes 72 s to copy, which is more than the minute after which the old controller gives up.
SLOW = {"SEXTANT_REPAIR_RATE": "64KiB", "SEXTANT_RETAIN_S": "1", "SEXTANT_COLLECT_LOG": "1MiB"}
GUIDE = Section("upgrade.md", "A repair that never ends")
CHECK, UPGRADE, REMOVE_AND_UPGRADE = GUIDE.blocks
BYTES_OF = {"B": 1, "KiB": 1 << 10, "MiB": 1 << 20}
FILL = ("CREATE TABLE t(a); WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1152) "
        "INSERT INTO t SELECT randomblob(4000) FROM n")


class StuckCluster(harness.ClusterTest):
    def old(self, *arguments: str) -> str:
        return harness.run(self.root / "bin/sextant", *arguments, env={"SEXTANT_DIR": str(self.folder), **SLOW}).stdout

    def status(self, database: str = "main") -> Any:
        return json.loads(self.old("cluster", "status", "--output", "json", "--database", database))

    def start_old(self, machines: int, databases: list[str]) -> None:
        releases.unpack("4d73892", self.root)
        self.shell = Shell(self.root, {"SEXTANT_DIR": str(self.folder)}, timeout=DEADLINE)
        self.old("cluster", "up", "--machines", str(machines), "--readers", "1")
        for database in databases:
            if database != "main":
                self.old("database", "create", database)
            self.old("sql", "--database", database, "-e", FILL)
        wait_until(lambda: all(segment["log_start"] > 0 for database in databases
                               for node in self.status(database)["nodes"] for segment in node["segments"]),
                   "the collection of the log")

    def undone_moves(self) -> int:
        message = GUIDE.quoted("a move")
        return sum(log.read_text().count(message) for log in self.folder.glob("m?/logs/agent.log"))

    def await_fault(self) -> None:
        sizes = [0.0]

        def has_begun_again() -> bool:
            shown = re.search(r"pages copied \d+ % \(([\d.]+) (\w+)\)", self.shell.run(CHECK, check=False).stdout)
            if shown:
                sizes.append(float(shown[1]) * BYTES_OF[shown[2]])
            return sizes[-1] < max(sizes)

        wait_until(has_begun_again, "a copy that begins again", DEADLINE)
        wait_until(self.undone_moves, "the fault of that release", DEADLINE)

    def upgrade(self) -> harness.Result:
        self.shell.install_new_programs()
        return self.shell.run(UPGRADE, check=False)

    def check_whole(self, databases: list[str]) -> None:
        for database in databases:
            self.until(lambda: self.status(database)["streaming_members"], 6)
            self.assertEqual(self.sextant("sql", "--database", database, "-e", "SELECT count(*) FROM t"), "1152\n")
        self.until(lambda: self.shell.run(CHECK, check=False).stdout, "")


class LostDisk(StuckCluster):
    def test_a_copy_ends_and_so_does_one_that_waits_for_its_turn(self) -> None:
        databases = ["main", "shop"]
        self.start_old(3, databases)
        self.old("node", "stop", "m3-b")
        shutil.rmtree(self.folder / "m3" / "m3-b")
        self.old("node", "start", "m3-b")
        self.await_fault()
        upgrade = self.upgrade()
        self.assertEqual(upgrade.returncode, 0, upgrade.stderr)
        self.assertRegex(upgrade.stderr, r"^(?:(?!restarting).*\n)*restarting m3-b")
        self.check_whole(databases)


class DeadMachine(StuckCluster):
    def test_the_replacement_ends_so_that_the_machine_can_be_removed(self) -> None:
        self.start_old(3, ["main"])
        self.old("fleet", "set", "--balance", "off")
        self.old("cluster", "up", "--machines", "4")
        self.old("cluster", "kill", "m1")
        wait_until(lambda: self.old("node", "drain", "m1") or True, "the drain", ignoring=(AssertionError,))
        self.await_fault()
        self.assertIn("m1 " + GUIDE.quoted("does not"), self.upgrade().stderr)
        self.shell.run(REMOVE_AND_UPGRADE, NAME="m1")
        self.check_whole(["main"])


if __name__ == "__main__":
    harness.main()
