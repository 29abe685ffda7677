"""For tests that drive a local cluster by its command. Their first argument is the folder of the programs."""

import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path
from typing import Any, Callable

PROGRAMS = Path(sys.argv.pop(1)).resolve()
PATIENCE_S = 120
SMALL = ("--segment-size", "64MiB")
ENVIRONMENT = {name: value for name, value in os.environ.items()
               if not name.startswith("SEXTANT_") and not name.lower().endswith("_proxy")}


def run(*command: str, **variables: str) -> "subprocess.CompletedProcess[str]":
    return subprocess.run(command, env=ENVIRONMENT | variables, text=True, capture_output=True, check=False,
                          stdin=subprocess.DEVNULL, timeout=PATIENCE_S)


def mariadb(address: str, sql: str, *flags: str, database: str = "main") -> "subprocess.CompletedProcess[str]":
    host, port = address.split(":")
    return run("mariadb", "--no-defaults", "--host", host, "--port", port, "-N", *flags, database, "-e", sql)


def poll(observe: Callable[[], Any], wanted: Any) -> Any:
    """Returns the last observation. The pauses grow with the load, because the servers need the processor too."""
    deadline = time.monotonic() + PATIENCE_S
    while True:
        asked = time.monotonic()
        seen = observe()
        answered = time.monotonic()
        if seen == wanted or answered > deadline:
            return seen
        time.sleep(min(2.0, 0.1 + 2 * (answered - asked)))


class ClusterTest(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(tempfile.mkdtemp(prefix="sextant-cluster-"))
        self.folder = self.root / "data"
        self.addCleanup(shutil.rmtree, self.root)
        self.addCleanup(self.attempt, "cluster", "down", "--grace-ms", "1")

    def attempt(self, *arguments: str, **variables: str) -> "subprocess.CompletedProcess[str]":
        return run(str(PROGRAMS / "sextant"), *arguments, SEXTANT_DIR=str(self.folder), **variables)

    def sextant(self, *arguments: str, **variables: str) -> str:
        done = self.attempt(*arguments, **variables)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def json(self, *arguments: str, **variables: str) -> Any:
        return json.loads(self.sextant(*arguments, "--output", "json", **variables))

    def until(self, observe: Callable[[], Any], wanted: Any) -> None:
        self.assertEqual(poll(observe, wanted), wanted)
