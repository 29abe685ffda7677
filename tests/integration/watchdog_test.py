#!/usr/bin/env python3
"""Servers with a hung disk or a stopped thread say so and exit. A paused server does neither.

    watchdog_test.py BIN LIBRARY      the folder of the programs, and hung_sync.c as a library
"""

import ctypes
import json
import os
import re
import sys
import unittest
import urllib.error
import urllib.request
from pathlib import Path
from typing import Any

from harness import BIN, DEADLINE_SECONDS, NO_FAILOVER, SMALL, ClusterTest, attempt, poll

PTRACE_SEIZE, PTRACE_INTERRUPT, PTRACE_DETACH, WAIT_FOR_THREADS = 0x4206, 0x4207, 17, 0x40000000
HUNG_SYNC_LIBRARY = sys.argv.pop(1)
LIBC = ctypes.CDLL(None, use_errno=True)


def get(url: str) -> tuple[int, str]:
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=DEADLINE_SECONDS) as page:
            return page.status, page.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


def ping(address: str) -> str:
    done = attempt(BIN / "sextant", "ping", address)
    return done.stdout + done.stderr


def name_of(task: Path) -> str:
    """It is empty for a thread that has just ended."""
    try:
        return (task / "comm").read_text().strip()
    except (FileNotFoundError, ProcessLookupError):
        return ""


class WatchdogTest(ClusterTest):
    def node(self, name: str) -> Any:
        state = json.loads((self.folder / "cluster.json").read_text())
        return next(node for node in state["nodes"] if node["name"] == name)

    def shown(self, name: str) -> Any:
        status = self.json("cluster", "status")
        return next(node for node in [status["writer"], *status["readers"], *status["nodes"]] if node["name"] == name)

    def log(self, name: str) -> str:
        return (self.folder / "logs" / f"{name}.log").read_text()

    def stop_thread(self, pid: int, name: str) -> int:
        tasks = Path(f"/proc/{pid}/task").iterdir()
        thread = next(int(task.name) for task in tasks if name_of(task) == name)
        if LIBC.ptrace(PTRACE_SEIZE, thread, None, None) != 0:
            self.skipTest("stopping a thread needs root")
        self.addCleanup(LIBC.ptrace, PTRACE_DETACH, thread, None, None)
        LIBC.ptrace(PTRACE_INTERRUPT, thread, None, None)
        os.waitpid(thread, WAIT_FOR_THREADS)
        return thread

    def test_an_idle_node_with_a_hung_disk_shows_it_and_exits(self) -> None:
        self.sextant("cluster", "up", *SMALL)
        self.sextant("cluster", "pause", "az2-a")
        self.sextant("cluster", "kill", "az1-a")
        self.sextant("cluster", "start", "az1-a", LD_PRELOAD=HUNG_SYNC_LIBRARY)
        disk, hung = "disk ./az1-a", self.node("az1-a")
        self.until(lambda: disk in self.shown("az1-a")["stuck"], True)
        alert = re.compile(f"^alert .*az1-a is stuck: {disk}")
        self.assertRegex(poll(lambda: self.sextant("cluster", "status"), lambda text: bool(alert.search(text))), alert)
        self.assertIn(f'sextant_stuck_parts{{part="{disk}"}} 1', get(f"http://{hung['metrics']}/metrics")[1])
        self.until(lambda: f"is stuck: {disk}" in ping(hung["listen"]), True)
        self.until(lambda: self.shown("az1-a")["process"], "stopped")
        self.assertRegex(self.log("az1-a"), r"thread=disk-probe id=\d+ stack=.*File::Sync")

        self.sextant("cluster", "resume", "az2-a")  # it was paused for longer than the other was stuck
        self.until(lambda: [segment["state"] for segment in self.shown("az2-a")["segments"][:1]], ["streaming"])
        self.assertNotIn("exiting", self.log("az2-a"))

    def test_a_stopped_idle_sql_worker_fails_the_health_checks_until_it_runs_again(self) -> None:
        self.sextant("cluster", "up", *SMALL, **NO_FAILOVER)
        reader = self.node("reader-1")
        health = f"http://{reader['http']}/health/reader"
        self.until(lambda: get(health)[0], 200)
        worker = self.stop_thread(self.shown("reader-1")["pid"], "sql")
        self.until(lambda: "thread sql" in self.shown("reader-1")["stuck"], True)
        code, body = get(health)
        self.assertEqual(code, 503)
        self.assertIn("thread sql", body)
        self.until(lambda: "thread sql" in ping(reader["listen"]), True)
        LIBC.ptrace(PTRACE_DETACH, worker, None, None)
        self.until(lambda: get(health)[0], 200)
        self.until(lambda: ping(reader["listen"]), f"{reader['listen']} serves\n")


if __name__ == "__main__":
    unittest.main(verbosity=2)
