#!/usr/bin/python3
"""Placement on separate hosts with TLS: small disks, an exchange of all machines, and a dead node."""

import os
import shutil
import subprocess
import time
import unittest

from harness import hosts
from harness.agents_on_hosts import TIMEOUT_SECONDS
from harness.fleet import EDGE, NEW, OLD, Fleet

DISK_MIB = int(os.environ.get("FLEET_TEST_DISK_MIB", "320"))
# Placement waits so long for taken space to return, before it gives up a move (agent/placement/space_watch.h).
RECLAIM_SECONDS = 300
CONTENTS = "SELECT count(*) FROM ledger; SELECT count(*), sum(length(x)) FROM bulk; PRAGMA integrity_check"


class FleetTest(Fleet):
    def refusal(self, *arguments: str) -> str:
        command = self.spawn(*arguments)
        errors = command.communicate()[1]
        return errors if command.returncode != 0 else ""

    def mount_disks(self) -> list[str]:
        disks = [str(self.root / name / f"{name}-{letter}") for name in OLD + NEW for letter in "ab"]
        for disk in disks:
            subprocess.run(["mount", "--mkdir", "-t", "tmpfs", "-o", f"size={DISK_MIB}m,mode=700", "none", disk],
                           check=True)
            self.addCleanup(subprocess.run, ["umount", "--lazy", disk], check=True)
        return disks

    def size_mib(self) -> float:
        return int(self.sql("PRAGMA page_count")) / 256

    def fill_until_refused(self) -> None:
        """Storage nodes free the log of what was written within a few seconds, so the refusal must last."""
        written_at = time.monotonic()
        while time.monotonic() < written_at + 6:
            refused = self.refusal("sql", "-e", self.fill_statement(4))
            self.assertRegex(refused, "^$|no space")
            written_at = written_at if refused else time.monotonic()

    def test_a_database_outgrows_what_a_node_can_hold(self) -> None:
        disks = self.mount_disks()
        (self.root / "compute.yaml").write_text("retain-s: 1\nreader-hold-s: 2\n")
        (self.root / "storage.yaml").write_text("journal-size: 0\nmax-wal: 16MiB\ncollect-log: 512KiB\n")
        self.set_up_cluster("--segment-size", "8MiB", "--readers", "0")
        self.fill_until_refused()
        one_node_holds = self.size_mib()
        self.say(f"one node holds {one_node_holds:.0f} MiB")
        self.assertGreater(one_node_holds, DISK_MIB / 5)
        self.add(*NEW)
        while self.size_mib() < 1.5 * one_node_holds:
            self.until(lambda: self.refusal("sql", "-e", self.fill_statement(4)), "")

        def spread() -> float:
            uses = [100 * shutil.disk_usage(disk).used / (DISK_MIB << 20) for disk in disks]
            return max(uses) - min(uses)

        self.until(lambda: self.is_at_rest() and spread() <= 15, True, RECLAIM_SECONDS + TIMEOUT_SECONDS)
        self.say(f"{self.size_mib():.0f} MiB lie on twelve nodes, whose use differs by {spread():.0f} points")
        self.assertIn("lack the free space", self.refusal("node", "drain", "m1"))
        self.assertEqual(self.sql("PRAGMA integrity_check"), "ok\n")

    def restart_everything(self) -> None:
        for name in list(self.network.holders):
            self.network.power_off(name)
        # These are still the names of --join.
        for name in OLD:
            self.network.delete_name(name)
        for name in NEW:
            self.start(name, has_token=False)
        self.start(EDGE, "--storage-nodes", "0", "--no-compute", has_token=False)
        self.until(self.is_at_rest, True)

    def repair_three_lost_nodes(self) -> None:
        for name in ("m4", "m5"):
            self.network.power_off(name)
        for node in ("m4-a", "m4-b", "m5-a"):
            shutil.rmtree(self.root / node[:2] / node)
        for name in ("m4", "m5"):
            self.start(name, has_token=False)
        for database in ("_catalog", "main"):
            self.until(lambda: self.refusal("volume", "repair", "--database", database, "--lost", "m4-a,m4-b,m5-a"), "")
        self.until(self.is_at_rest, True)

    def follow_from_a_second_region(self) -> None:
        here, self.join = ",".join(NEW), "m10,m11,m12"
        for name in self.join.split(","):
            self.start(name)
        self.sextant("cluster", "init", "--dir", "us", "--join", self.join, "--readers", "0", "--region", "us",
                     "--follow", here)
        # The following region moves its segments too.
        self.start("m13")
        self.until(lambda: self.refusal("node", "remove", "m10", "--dir", "us"), "")

    def test_all_machines_are_exchanged_and_no_commit_fails(self) -> None:
        self.set_up_cluster("--segment-size", "1MiB", "--readers", "1", "--region", "eu")
        self.fill(8)
        load = self.begin_inserts(clients=4, pause=0.01)
        self.add(*NEW)
        self.remove_old_machines()
        self.say(f"all machines are exchanged, and all {self.check_inserts(load)} commits are there")
        self.until(lambda: {node["machine"] for node in self.storage()}, set(NEW))
        contents = self.sql(CONTENTS)

        self.restart_everything()
        self.assertEqual(self.sql(CONTENTS), contents)
        self.sextant("backup", "run", "--to", "backups")
        self.say("everything has restarted, and a backup is proved")
        self.repair_three_lost_nodes()
        self.assertEqual(self.sql(CONTENTS), contents)
        self.say("three lost nodes are repaired")
        self.follow_from_a_second_region()
        self.until(lambda: self.observe("sql", "--mode", "list", "--dir", "us", "-e", CONTENTS), contents)
        self.say("a second region follows")

    def test_many_nodes_replace_a_dead_one(self) -> None:
        self.sextant("token", "create")
        for name in ("m1", "m4"):
            self.start(name, "--storage-nodes", "1")
        for name in ("m2", "m3"):
            self.start(name)
        self.sextant("cluster", "init", "--join", self.join, "--segment-size", "32KiB", "--readers", "1")
        self.sextant("fleet", "set", "--balance", "off", "--copies-per-node", "8")
        self.fill(32)
        self.add("m7", flags=("--storage-nodes", "5", "--no-compute"))
        self.until(lambda: any(node["segments"] > 1000 for node in self.storage() if node["name"] == "m1-a"), True)
        # Any earlier, a stall of m1-a would move its segments before they are counted.
        self.sextant("fleet", "set", "--replace-after-s", "3")
        self.say("m1-a has 1,000 segments, and dies")
        self.network.power_off("m1")
        copying = [0]

        def segments_left() -> int:
            fleet = self.fleet()
            copying.append(len({move["to"] for move in fleet.get("moves", [])}))
            if not fleet or fleet["unobserved"]:
                return -1
            return int(next(node["segments"] for node in fleet["nodes"] if node["name"] == "m1-a"))

        self.until(segments_left, 0)
        self.say(f"it is replaced, by up to {max(copying)} nodes at once")
        self.assertGreaterEqual(max(copying), 4)
        self.until(self.is_at_rest, True)
        # Without zone b, the new copies are needed for every quorum.
        self.network.power_off("m2")
        self.until(lambda: self.refusal("sql", "-e", "UPDATE bulk SET x = 1 WHERE rowid % 8 = 0"), "")
        self.assertEqual(self.sql("SELECT count(*) FROM bulk; PRAGMA integrity_check"), "8192\nok\n")


if __name__ == "__main__":
    hosts.enter_namespaces()
    unittest.main()
