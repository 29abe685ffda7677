#!/usr/bin/python3
"""Replicas of the example on a real cluster. `store_test.py PROGRAM` tests that program."""

import itertools
import json
import os
import signal
import subprocess
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor

import harness

PROGRAM = sys.argv.pop(1)


def value_of(key):
    return key * 20  # so that a checkpoint takes several pages


class StoreTest(unittest.TestCase):
    def setUp(self):
        self.cluster = harness.Sandbox(self.addCleanup).cluster("--engine", "raw", "--readers", 1)
        self.acknowledged = []

    def replica(self):
        """Returns a function that runs a command at a new replica, and returns the answer."""
        process = subprocess.Popen([PROGRAM, *(self.cluster.node(name)["listen"] for name in ("writer", "reader-1"))],
                                   stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1,
                                   env=harness.environment(None))
        self.addCleanup(process.__exit__, None, None, None)
        self.addCleanup(process.kill)

        def ask(command):
            print(command, file=process.stdin)
            return process.stdout.readline().strip()

        ask.pid = process.pid
        return ask

    def write_until_refused(self, leader, prefix):
        """Returns the key that was refused, and the answer."""
        for number in itertools.count():
            key = f"{prefix}{number}"
            if (answer := leader(f"put {key} {value_of(key)}")) != "ok":
                return key, answer
            self.acknowledged.append(key)

    def await_writes(self, count):
        wanted = len(self.acknowledged) + count
        harness.wait_until(lambda: len(self.acknowledged) >= wanted, "writes")

    def test_a_change_of_leader_fences_the_old_one_and_loses_no_write(self):
        first, second, stopped = self.replica(), self.replica(), self.replica()
        os.kill(stopped.pid, signal.SIGSTOP)
        self.assertIn("not the leader", second("put a b"))
        self.assertEqual(first("lead"), "ok")
        pool = ThreadPoolExecutor()
        self.addCleanup(pool.shutdown, wait=False)
        writing = pool.submit(self.write_until_refused, first, "first")
        self.await_writes(100)
        os.kill(self.cluster.node("writer")["pid"], signal.SIGKILL)
        self.await_writes(20)
        self.assertEqual(second("lead"), "ok")
        refused, answer = writing.result(harness.DEADLINE_SECONDS)
        self.assertRegex(answer, "^fenced: ")

        self.assertEqual(second("put last before"), "ok")
        self.assertEqual(first("lead"), "ok")
        self.assertEqual([first("put last after"), first("checkpoint"), first("put tail 1")], ["ok"] * 3)
        self.assertRegex(second("checkpoint"), "^fenced: ")
        log = json.loads(self.cluster.sextant("log", "list", "--output", "json").stdout)["logs"][0]
        self.assertEqual((log["start"], log["records"]), (len(self.acknowledged) + 2, 2))

        os.kill(stopped.pid, signal.SIGCONT)
        for replica in (first, second, stopped, self.replica()):
            for key in self.acknowledged:
                self.assertEqual(replica(f"get {key}"), value_of(key))
            self.assertEqual([replica(f"get {key}") for key in ("last", "tail", refused)],
                             ["after", "1", f"error: there is no {refused}"])


if __name__ == "__main__":
    harness.main()
