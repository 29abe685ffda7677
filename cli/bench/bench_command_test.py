#!/usr/bin/python3
"""`sextant bench` when the writer changes under it."""

import json
import pathlib
import subprocess
import sys
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "tests" / "compat"))

import support  # noqa: E402


class FailoverTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = support.Sandbox(cls.addClassCleanup).cluster("--readers", 1)
        cls.cluster.sextant("database", "create", "events", "--engine", "raw")

    def check_ends_with_results(self, bench, database, *failover):
        process = subprocess.Popen(
            [support.BIN / "sextant", "bench", bench, "--dir", self.cluster.folder, "--database", database,
             "--seconds", "200", "--warmup", "0", "--rate", "100", "--clients", "2", "--output", "json"],
            env=support.environment(None), stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.addCleanup(process.kill)
        next(line for line in process.stderr if line.startswith("measuring") and ": 0 " not in line)
        self.cluster.sextant(*failover, "--database", database)
        output, errors = process.communicate(timeout=support.DEADLINE_SECONDS)
        self.assertNotEqual(process.returncode, 0)
        self.assertIn("the run ended early", errors)
        report = json.loads(output)
        self.assertGreater(report["commits"], 0)
        self.assertIn(report["ended_early"], errors)
        self.assertIsNone(report["server"])

    def test_log(self):
        self.check_ends_with_results("log", "main", "promote")

    def test_records(self):
        self.check_ends_with_results("records", "events", "cluster", "kill", "writer")

    def test_sql(self):
        self.check_ends_with_results("sql", "main", "promote")


if __name__ == "__main__":
    support.main()
