#!/usr/bin/env python3
"""A local cluster after interrupted commands and after a failover. `local_cluster_test.py PROGRAMS`."""

import re
import signal
import subprocess
import sys
import unittest
from pathlib import Path

from harness import BIN, DEADLINE_SECONDS, SHIPPED_FAILOVER, SMALL, ClusterTest, environment, wait_until


def nodes_below(folder):
    """The ids of the processes that have a file of `folder` among their arguments."""
    found = []
    for path in Path("/proc").glob("[0-9]*/cmdline"):
        try:
            command = path.read_bytes()
        except OSError:  # It has ended meanwhile.
            continue
        if b"--node-name" in command and bytes(folder) in command:
            found.append(path.parent.name)
    return found


class LocalCluster(ClusterTest):
    def test_a_node_that_was_started_but_not_recorded_is_found(self):
        self.sextant("cluster", "up", "--readers", "0", *SMALL)
        state = self.folder / "cluster.json"
        for verb, nodes in (("up", 7), ("down", 0)):
            self.sextant("cluster", "kill", "az1-a")
            before = state.read_bytes()
            self.sextant("cluster", "start", "az1-a")
            state.write_bytes(before)  # A command that is ended before it saves the file leaves this.
            self.sextant("cluster", verb)
            self.assertEqual(len(nodes_below(self.folder)), nodes)

    def test_an_interrupted_comparison_leaves_nothing(self):
        command = [BIN / "sextant", "compare", "--seconds", "600", "--dir", self.folder]
        with subprocess.Popen(command, stderr=subprocess.PIPE, text=True, env=environment(None)) as compare:
            self.assertTrue(any("measuring" in line for line in compare.stderr))
            self.assertEqual(len(nodes_below(self.folder)), 9)
            compare.terminate()
            self.assertEqual(compare.wait(DEADLINE_SECONDS), 128 + signal.SIGTERM)
        self.assertEqual((nodes_below(self.folder), list(self.folder.iterdir())), ([], []))

    def test_roles_and_repairs_are_named_after_a_failover(self):
        printed = self.sextant("cluster", "up", "--edge", "--readers", "1", *SMALL, **SHIPPED_FAILOVER)
        self.assertIn(re.search(r"PlanetScale at (\S+)", printed)[1] + "/console", printed)
        self.sextant("cluster", "kill", "az2")
        self.sextant("sql", "-e", "CREATE TABLE t(a)")
        killed = self.attempt("cluster", "kill", "writer")
        self.assertEqual((killed.stdout, killed.stderr), ("writer killed\n", ""))
        self.sextant("sql", "--connect-timeout-ms", "60000", "-e", "INSERT INTO t VALUES (1)")
        self.sextant("cluster", "start", "az2", "writer", **SHIPPED_FAILOVER)

        def repairs():
            return {node["name"]: node["repair"] for node in self.json("cluster", "status")["nodes"]}
        wait_until(lambda: (repairs()["az2-a"] or {}).get("log_bytes"), "gossip")
        self.until(lambda: self.json("cluster", "status")["streaming_members"], 6)
        wait_until(lambda: "by gossip from the log of az" in self.sextant("cluster", "status"), "a repair that stays")

        killed = self.attempt("cluster", "kill", "writer")
        self.assertEqual(killed.stdout, "writer killed\n")
        self.assertIn("had the role reader", killed.stderr)
        self.assertEqual(self.sextant("cluster", "kill", "current-writer"), "reader-1 killed\n")
        self.assertEqual(self.attempt("cluster", "kill", "current-writer").returncode, 3)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
