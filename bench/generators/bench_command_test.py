#!/usr/bin/python3
"""`sextant bench` when the writer changes under it, and what it leaves of a user's data."""

import json
import signal
import subprocess
import unittest

import harness


def has_answers(line):
    return line.startswith("measuring") and ": 0 " not in line


def start(test, *words):
    process = subprocess.Popen([harness.BIN / "sextant", "bench", *map(str, words)], env=harness.environment(None),
                               stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    test.addCleanup(process.kill)
    return process


def databases_of(cluster):
    listed = json.loads(cluster.sextant("database", "list", "--output", "json").stdout)["databases"]
    return {database["name"]: database for database in listed}


class UsersDataTest(unittest.TestCase):
    BRIEF = ("--rate", 50, "--clients", 1, "--warmup", 0, "--seconds", 0.2)
    LONG = (*BRIEF[:-1], 200)

    @classmethod
    def setUpClass(cls):
        cls.sandbox = harness.Sandbox(cls.addClassCleanup)
        cls.cluster = cls.sandbox.cluster("--readers", 0, "--segment-size", "16MiB", "--zone-latency", "8ms")
        cls.cluster.sql("CREATE TABLE sextant_bench(id INTEGER PRIMARY KEY, value BLOB);"
                        "INSERT INTO sextant_bench VALUES (1, randomblob(50)), (2, 'mine')")

    def check_leaves(self, observe, words, brief=BRIEF, long=LONG):
        before = observe()
        self.cluster.sextant("bench", *words, *brief)
        self.assertEqual(observe(), before)
        process = start(self, *words, *long, "--dir", self.cluster.folder)
        next(line for line in process.stderr if "answers/s" in line)
        self.assertNotEqual(observe(), before, "what the benchmark creates can be seen")
        process.send_signal(signal.SIGINT)
        _, errors = process.communicate(timeout=harness.DEADLINE_SECONDS)
        self.assertEqual(process.returncode, 130, errors)
        self.assertEqual(observe(), before)

    def test_page_edits_leave_every_page(self):
        def observe():
            # No page changes without a record in the log.
            end = json.loads(self.cluster.sextant("volume", "show", "--output", "json").stdout)["vdl"]
            return end, list(databases_of(self.cluster))
        self.check_leaves(observe, ["log"])
        report = ["report", "--short", "--clients", 1, "--to", self.sandbox.folder / "report"]
        self.check_leaves(observe, report, ["--hold", 3], ["--hold", 200])

    def test_sql_leaves_every_row(self):
        self.check_leaves(lambda: self.cluster.sql(".dump"), ["sql", "--rows", 10, "--workload", "mix"])

    def test_records_leave_every_log(self):
        self.cluster.sextant("database", "create", "events", "--engine", "raw")
        self.cluster.sextant("log", "append", "orders", __file__, "--database", "events")

        def observe():
            names = self.cluster.sextant("log", "list", "--database", "events").stdout.splitlines()
            return len(names), self.cluster.sextant("log", "read", "orders", "--database", "events").stdout
        self.check_leaves(observe, ["records", "--database", "events"])

    def test_endpoints_lend_a_database_only_while_it_is_empty(self):
        self.cluster.sextant("database", "create", "lent")
        at = ("--endpoints", databases_of(self.cluster)["lent"]["endpoints"][0])
        self.assertNotIn("warning", harness.sextant("bench", "log", *at, *self.BRIEF).stderr)
        process = start(self, "log", *at, *self.LONG)
        next(filter(has_answers, process.stderr))
        sql = ("sql", *at, "--connect-timeout-ms", 60000, "-e")
        harness.sextant(*sql, "CREATE TABLE t(a); INSERT INTO t VALUES (zeroblob(13000000))")
        self.assertIn("somebody else", process.communicate(timeout=harness.DEADLINE_SECONDS)[1])
        self.assertIn("holds data", harness.sextant("bench", "log", *at, check=False).stderr)
        self.assertEqual(harness.sextant(*sql, "SELECT a = zeroblob(13000000) FROM t").stdout, "1\n")


class FailoverTest(unittest.TestCase):
    def setUp(self):
        self.cluster = harness.Sandbox(self.addCleanup).cluster("--readers", 1)

    def start(self, bench, database, seconds):
        return start(self, bench, "--dir", self.cluster.folder, "--database", database, "--seconds", seconds,
                     "--warmup", 0, "--rate", 100, "--clients", 2, "--output", "json")

    def check_goes_on(self, processes, database, *failover):
        for process in processes:
            next(filter(has_answers, process.stderr))
        for name in databases_of(self.cluster):
            if name == database or name.startswith("sextant-bench-"):
                self.cluster.sextant(*failover, "--database", name)
        for process in processes:
            output, errors = process.communicate(timeout=harness.DEADLINE_SECONDS)
            self.assertEqual(process.returncode, 0, errors)
            report = json.loads(output)
            self.assertNotIn("ended_early", report)
            self.assertAlmostEqual(report["due"], 100 * report["seconds"], delta=1.01, msg="each is recorded once")
            self.assertIsNone(report["server"], "the counters of two writers cannot be subtracted")
            progress = [line for line in errors.splitlines() if line.startswith("measuring")]
            self.assertTrue(any(map(has_answers, progress[-3:])), errors)

    def test_log_and_sql_follow_a_promotion(self):
        self.check_goes_on([self.start("log", "main", 25), self.start("sql", "main", 25)], "main", "promote")
        self.assertEqual(self.cluster.sql("SELECT count(*) FROM sqlite_schema WHERE name LIKE 'sextant_bench%'"), "0")

    def test_records_outlive_a_killed_writer(self):
        self.cluster.sextant("database", "create", "events", "--engine", "raw")
        self.check_goes_on([self.start("records", "events", 25)], "events", "cluster", "kill", "writer")


if __name__ == "__main__":
    harness.main()
