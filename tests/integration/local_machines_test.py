#!/usr/bin/env python3
"""`sextant cluster up --machines`, and the verbs that work in its folder. `local_machines_test.py PROGRAMS`."""

import json
import shutil
import unittest
from typing import Any

from harness import SMALL, ClusterTest


class LocalMachines(ClusterTest):
    def refusal(self, *arguments: str) -> str:
        done = self.attempt(*arguments)
        self.assertNotEqual(done.returncode, 0, done.stdout)
        return done.stderr

    def sql(self, text: str) -> str:
        return self.sextant("sql", "--mode", "list", "--patience-ms", "60000", "-e", text).strip()

    def zones(self, *arguments: str) -> dict[str, Any]:
        return {each["name"]: each["zone"] for each in self.json(*arguments)["machines"]}

    def test_machines_are_added_disturbed_removed_and_started_again(self) -> None:
        self.sextant("cluster", "up", "--machines", "3", "--readers", "0", "--page-size", "8KiB", *SMALL)
        self.assertEqual(self.sql("CREATE TABLE t(x); INSERT INTO t VALUES(1); PRAGMA page_size"), "8192")
        self.assertEqual(self.zones("cluster", "up", "--machines", "4"),
                         {"m1": "az1", "m2": "az2", "m3": "az3", "m4": "az1"})
        for flags, reason in ((("--machines", "3"), "has machines up to m4"), (("--secure",), "without --secure"),
                              (("--readers", "1"), "--readers 0, not 1"), (("--edge",), "cluster down")):
            self.assertIn(reason, self.refusal("cluster", "up", *flags))
        self.assertIn("no machine or zone called 'writer'", self.refusal("cluster", "kill", "writer"))

        self.assertEqual(self.sextant("cluster", "pause", "az1"), "m1 paused\nm4 paused\n")
        self.assertIn("m1 is paused", self.refusal("cluster", "up"))
        self.assertEqual(self.sextant("cluster", "resume", "m1", "m2", "m4"),
                         "m1 resumed\nm2 was running\nm4 resumed\n")
        self.assertEqual(self.sextant("cluster", "kill", "m3"), "m3 killed\n")
        self.sql("INSERT INTO t VALUES(2)")
        self.assertEqual(self.sextant("cluster", "kill", "az3"), "m3 was stopped\n")
        self.assertEqual(self.sextant("cluster", "start", "m2", "m3"), "m2 was running already\nm3 started\n")

        copy = self.root / "copy"
        copy.mkdir()
        for name in ("machines.json", "agents.json"):
            shutil.copy(self.folder / name, copy)
        self.assertIn("is stopped", self.refusal("sql", "--dir", str(copy), "-e", "DELETE FROM t"))
        self.assertIn("another program listens", self.refusal("cluster", "up", "--dir", str(copy)))
        self.assertNotIn("killed", self.sextant("cluster", "kill", "all", "--dir", str(copy)))

        self.sextant("node", "remove", "m1")
        self.assertIn("m2 stopped\nm3 stopped\nm4 stopped\n", self.sextant("cluster", "down", "--grace-ms", "60000"))
        self.assertIn("is stopped", self.refusal("node", "list"))
        self.assertIn("is stopped", self.refusal("sql", "-e", "SELECT 1"))
        self.assertIn("--followers", self.refusal("compare", "--followers", "1", "--semi-sync-acks", "1"))
        self.assertIn("m1 was removed", self.refusal("cluster", "start", "m1"))
        shutil.rmtree(self.folder / "m1")
        self.assertEqual(list(self.zones("cluster", "up", "--machines", "4")), ["m2", "m3", "m4"])
        self.assertFalse((self.folder / "m1").exists())
        self.assertEqual(self.sql("SELECT count(*) FROM t"), "2")

    def test_what_does_not_fit_is_refused_before_anything_is_made(self) -> None:
        for flags in (("--spares", "1"), ("--regions", "eu,us"), ("--latency", "eu-us=1ms"), ("--zone-latency", "1ms"),
                      ("--mode", "binlog"), ("--replicas", "1"), ("--semi-sync-acks", "1"), ("--no-wait",)):
            self.assertRegex(self.refusal("cluster", "up", "--machines", "3", *flags),
                             f"{flags[0]}.* does not work with --machines")
        self.assertIn("--machines", self.refusal("cluster", "up", "--machines", "2"))
        self.refusal("cluster", "up", "--machines", "3", "--page-size", "1000")
        self.assertFalse(self.folder.exists())
        self.folder.mkdir()
        for name, text, reason in (("notes", "", "is not empty"), ("cluster.json", "{}", "made without --machines"),
                                   ("machines.json", "{", "is damaged"),
                                   ("machines.json", json.dumps({"format": 2}), "a newer release")):
            (self.folder / name).write_text(text)
            self.assertIn(reason, self.refusal("cluster", "up", "--machines", "3"))
            self.assertFalse((self.folder / "m1").exists())


if __name__ == "__main__":
    unittest.main()
