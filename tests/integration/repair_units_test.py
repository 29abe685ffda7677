#!/usr/bin/env python3
"""`fleet simulate` counts a repair in the same units as a real storage node. `repair_units_test.py PROGRAMS`."""

import json
import shutil
from typing import Any

import harness
from harness.half_random import PAGES_PER_MIB, fill_statement

MEBIBYTES = 8


class RepairUnits(harness.ClusterTest):
    def segments(self) -> list[Any]:
        return [segment for node in self.json("cluster", "status")["nodes"] for segment in node["segments"]]

    def test_the_rate_counts_pages_and_a_disk_counts_tables(self) -> None:
        self.sextant("cluster", "up", "--machines", "3", "--readers", "0", SEXTANT_RETAIN_S="1",
                     SEXTANT_COLLECT_LOG="1MiB", SEXTANT_REPAIR_RATE="512KiB")
        self.sextant("sql", "-e", fill_statement(MEBIBYTES))
        self.until(lambda: all(each["log_start"] > 0 and each["log_bytes"] < 1 << 18 for each in self.segments()), True)
        self.sextant("node", "stop", "m3-b")
        shutil.rmtree(self.folder / "m3" / "m3-b")
        self.sextant("node", "start", "m3-b")
        moves = harness.wait_until(lambda: [move for move in self.json("fleet", "status")["moves"]
                                            if move["database"] == "main"], "the repair")
        log = self.folder / "m3" / "logs" / "m3-b.log"
        self.until_in("resuming the log", log.read_text)
        copied = int(log.read_text().split("resuming the log")[1].split(" bytes=")[1].split()[0])
        self.assertGreaterEqual(copied, MEBIBYTES * PAGES_PER_MIB * 4096)

        simulated = json.loads(harness.sextant("fleet", "simulate", "--nodes", 6, "--volumes", 1, "--days", 1,
                                               "--repair-rate", "100MiB", "--output", "json").stdout)
        self.assertAlmostEqual(simulated["stored_bytes_per_second"] / (100 << 20), moves[0]["bytes"] / copied,
                               delta=0.08)


if __name__ == "__main__":
    harness.main()
