#!/usr/bin/python3
"""`sextant bench` when the writer changes under it."""

import json
import subprocess
import unittest

import harness


def has_answers(line):
    return line.startswith("measuring") and ": 0 " not in line


class FailoverTest(unittest.TestCase):
    def setUp(self):
        self.cluster = harness.Sandbox(self.addCleanup).cluster("--readers", 1)

    def start(self, bench, database, seconds):
        process = subprocess.Popen(
            [harness.BIN / "sextant", "bench", bench, "--dir", self.cluster.folder, "--database", database,
             "--seconds", str(seconds), "--warmup", "0", "--rate", "100", "--clients", "2", "--output", "json"],
            env=harness.environment(None), stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.addCleanup(process.kill)
        return process

    def check_goes_on(self, processes, database, *failover):
        for process in processes:
            next(filter(has_answers, process.stderr))
        self.cluster.sextant(*failover, "--database", database)
        for process in processes:
            output, errors = process.communicate(timeout=harness.DEADLINE_SECONDS)
            self.assertEqual(process.returncode, 0, errors)
            report = json.loads(output)
            self.assertNotIn("ended_early", report)
            self.assertIsNone(report["server"], "the counters of two writers cannot be subtracted")
            progress = [line for line in errors.splitlines() if line.startswith("measuring")]
            self.assertTrue(any(map(has_answers, progress[-3:])), errors)

    def test_log_and_sql_follow_a_promotion(self):
        self.check_goes_on([self.start("log", "main", 25), self.start("sql", "main", 25)], "main", "promote")
        self.assertEqual(self.cluster.sql("SELECT count(*) FROM sqlite_schema WHERE name = 'sextant_bench'"), "0")

    def test_records_outlive_a_killed_writer(self):
        self.cluster.sextant("database", "create", "events", "--engine", "raw")
        self.check_goes_on([self.start("records", "events", 25)], "events", "cluster", "kill", "writer")


if __name__ == "__main__":
    harness.main()
