"""A row of the table in tests/integration/long_operations_test.py: one operation, its cluster and a write load."""

import contextlib
import json
import os
import signal
import sqlite3
import subprocess
import threading
from typing import Any

import harness
from harness.waiting import wait_until

KiB, MiB = 1 << 10, 1 << 20
SNAPSHOT_AGE = 12
# The limits of an hour and of a minute are lowered. The log is collected at once, so that a copy needs pages.
LIMITS = {"SEXTANT_MAX_SNAPSHOT_AGE_S": str(SNAPSHOT_AGE), "SEXTANT_RETAIN_S": "8", "SEXTANT_COLLECT_LOG": "1MiB"}
DEADLINE = 600


class Operation:
    """A row of the table. A subclass sets the attributes, and defines the methods that raise an error here."""

    limit = SNAPSHOT_AGE  # the longest time limit that it meets, in seconds
    mebibytes = 0  # of the database
    options: tuple[object, ...] = ("--machines", 3)
    flags: dict[str, str] = {}
    row_bytes = 20 * KiB  # that the load rewrites each second
    setbacks: tuple[str, ...] = ()  # what a log says when the operation is undone or begun again
    reason = ""  # a pattern for why it is given up
    allows_commits = True  # False: commits need only resume at its end

    def __init__(self, cleanups: contextlib.ExitStack) -> None:
        self.cleanups = cleanups
        self.folder = harness.Sandbox(cleanups.callback).folder
        self.env = {**LIMITS, **self.flags}
        self.cluster = harness.Cluster(self.folder / "cluster", self.env)
        self.commits = 0
        self.process: subprocess.Popen[bytes] | None = None

    def start(self) -> None:
        raise NotImplementedError

    def progress(self) -> object:
        """What the status shows. It must change while the operation makes progress, and be None otherwise."""
        raise NotImplementedError

    def hurry(self) -> None:
        """The operation has lasted long enough."""

    def has_ended(self) -> bool:
        """Fails if the operation has."""
        self.check_command()
        assert self.process is not None
        return self.process.returncode == 0

    def hang(self) -> str:
        """Makes the peer hang, and returns what the operator is told."""
        raise NotImplementedError

    # --- the cluster

    def start_cluster(self) -> None:
        self.cleanups.callback(self.cluster.sextant, "cluster", "down", "--grace-ms", 0, check=False)
        self.cluster.sextant("cluster", "up", *self.options)

    def fill(self) -> None:
        file = self.folder / "data.db"
        with contextlib.closing(sqlite3.connect(file)) as database:
            database.executescript(f"""
                PRAGMA synchronous = OFF;
                CREATE TABLE w(id INTEGER PRIMARY KEY, a BLOB); INSERT INTO w VALUES (1, '');
                CREATE TABLE t(id INTEGER PRIMARY KEY, a BLOB);
                WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {self.mebibytes * 1024})
                INSERT INTO t SELECT i, randomblob(1000) FROM n""")
        self.cluster.sextant("volume", "import", file)
        file.unlink()

    def start_load(self) -> None:
        def write() -> None:
            while not is_over.wait(1):
                statement = f"UPDATE w SET a = randomblob({self.row_bytes}) WHERE id = 1"
                self.commits += self.cluster.sextant("sql", "-e", statement, check=False).returncode == 0

        is_over = threading.Event()
        self.cleanups.callback(is_over.set)
        threading.Thread(target=write, daemon=True).start()

    def status(self, cluster: harness.Cluster | None = None) -> Any:
        def observe() -> Any:
            return json.loads((cluster or self.cluster).sextant("cluster", "status", "--output", "json",
                                                                check=False).stdout)
        return wait_until(observe, "a status", ignoring=(ValueError,))

    def segments(self) -> dict[str, Any]:
        return {node["name"]: node["segments"][0] for node in self.status()["nodes"] if node["segments"]}

    def await_collection(self) -> None:
        def is_collected() -> bool:
            up = [segment for segment in self.segments().values() if segment["state"] == "streaming"]
            return len(up) >= 5 and all(each["log_start"] > 0 and each["log_bytes"] < 2 * MiB for each in up)
        wait_until(is_collected, "the collection of the log")

    def nodes(self, cluster: harness.Cluster | None = None) -> list[Any]:
        listed = json.loads((cluster or self.cluster).sextant("node", "list", "--output", "json").stdout)
        return [node for machine in listed["machines"] for node in machine["nodes"]]

    def logged(self, text: str) -> list[str]:
        return [line for log in self.folder.glob("**/logs/*.log")
                for line in log.read_text(errors="replace").splitlines() if text in line]

    def await_event(self, text: str) -> str:
        def find() -> list[str]:
            events = self.cluster.sextant("cluster", "events", check=False).stdout
            return [line for line in events.splitlines() if text in line]
        return "\n".join(wait_until(find, f"the event '{text}'", DEADLINE))

    def pause(self, pid: int) -> None:
        os.kill(pid, signal.SIGSTOP)
        self.cleanups.callback(harness.attempt, "kill", "-CONT", pid)

    def spawn(self, *command: object, env: harness.Environment = None, stdout: int | None = None) -> None:
        with (self.folder / "output").open("wb") as output:
            self.process = self.cleanups.enter_context(subprocess.Popen(
                [str(word) for word in command], stdin=subprocess.DEVNULL, stdout=stdout or output, stderr=output,
                cwd=self.folder,
                env=harness.environment({**self.env, "SEXTANT_DIR": str(self.cluster.folder), **(env or {})})))
        self.cleanups.callback(self.process.kill)

    def check_command(self) -> None:
        """Fails with the output of the spawned command, if that has failed."""
        assert self.process is None or self.process.poll() in (None, 0), self.output()

    def output(self) -> str:
        return (self.folder / "output").read_text(errors="replace")
