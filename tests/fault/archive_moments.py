#!/usr/bin/env python3
"""Restores random LSNs and times of a volume under faults, and compares each with what the clients saw.

    tests/fault/archive_moments.py [--faults kill-writer,promote,kill-all,outage] [--moments 200] [--seed N]

Starts a local cluster in a temporary folder and archives it. Four clients insert numbered rows, one in each commit.
A restore as of an LSN must have exactly the commits that were acknowledged with an LSN up to it. A restore as of a
time must have every commit acknowledged before that time, and none sent after it. Most times lie shortly before a
fault. A refusal is right only inside a gap, and only an outage of the target may cause a gap.
SEXTANT_BIN_DIR names the folder of the programs (build/bin).
"""

import argparse
import contextlib
import dataclasses
import json
import os
import pathlib
import random
import re
import sqlite3
import subprocess
import sys
import tempfile
import threading
import time
from typing import Any, Callable

import harness

CLIENTS = 4
FAULTS = ["kill-writer", "promote", "kill-all", "outage"]
COMMITS_BETWEEN_FAULTS = 600
MAX_SNAPSHOT_AGE_S = 8
DEADLINE_S = 180
COMMAND_SECONDS = 600


def now_us() -> int:
    return time.time_ns() // 1000


def time_text(us: int) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(us // 10**6)) + f".{us % 10**6:06d}Z"


def wait_until(what: str, condition: Callable[[], bool]) -> None:
    harness.wait_until(condition, f"'{what}'", DEADLINE_S)


class ArchivedCluster(harness.Cluster):
    def __init__(self, folder: pathlib.Path, has_outage: bool) -> None:
        settings = {"SEXTANT_RETAIN_S": "1"}
        if has_outage:  # Only an outage needs the short limit, which would also end the hold of a slow archiver.
            settings["SEXTANT_MAX_SNAPSHOT_AGE_S"] = str(MAX_SNAPSHOT_AGE_S)
        super().__init__(folder / "cluster", settings, COMMAND_SECONDS)
        self.disk = folder / "disk"
        self.archive = self.disk / "archive"
        self.restored = folder / "restored.db"

    def start(self) -> None:
        self.disk.mkdir()
        self.sextant("cluster", "up")
        self.sql("CREATE TABLE t(client, n, filler)")
        self.sextant("backup", "start", "--to", self.archive)
        wait_until("the first snapshot is whole", lambda: bool(self.reaches()))

    def inflict(self, fault: str) -> None:
        if fault == "kill-writer":
            writer = harness.wait_until(self.writer, "a writer", DEADLINE_S)
            self.sextant("cluster", "kill", writer)
            wait_until("a reader takes over", lambda: self.writer() not in ("", writer))
        elif fault == "promote":
            self.sextant("promote")
        elif fault == "kill-all":
            self.sextant("cluster", "kill", "all")
        else:
            away = self.disk.rename(self.disk.with_name("away"))
            time.sleep(2 * MAX_SNAPSHOT_AGE_S)  # the length of the fault
            away.rename(self.disk)
        self.sextant("cluster", "up")

    def writer(self) -> str:
        status = json.loads(self.sextant("cluster", "status", "--output", "json", check=False).stdout or "{}")
        return str((status.get("writer") or {}).get("name", ""))

    def from_archive(self, *words: object, check: bool = True) -> harness.Result:
        return harness.sextant("backup", *words, "--from", self.archive, env=self.env, check=check,
                               timeout=self.timeout)

    def reaches(self) -> list[dict[str, Any]]:
        listed = json.loads(self.from_archive("list", "--output", "json").stdout)
        return [reach for archive in listed["archives"] for reach in archive["reaches"]]

    def rows_as_of(self, point: str) -> dict[int, int] | str:
        """The last row of each client, or the refusal."""
        done = self.from_archive("restore", "--as-of", point, "--to", self.restored, "--overwrite", check=False)
        if done.returncode != 0:
            return done.stderr.strip()
        with contextlib.closing(sqlite3.connect(self.restored)) as database:
            return dict(database.execute("SELECT client, max(n) FROM t GROUP BY 1").fetchall())


@dataclasses.dataclass
class Commit:
    row: int
    sent_us: int
    acknowledged_us: int = 0  # 0: the outcome is unknown
    lsn: int = 0


class Load:
    """The clients, and what each of them saw."""

    def __init__(self, cluster: ArchivedCluster) -> None:
        self.commits: list[list[Commit]] = [[] for _ in range(CLIENTS)]
        self.stopping = threading.Event()
        self.threads = [threading.Thread(target=self.write, args=(cluster, client)) for client in range(CLIENTS)]
        for thread in self.threads:
            thread.start()

    def stop(self) -> None:
        self.stopping.set()
        for thread in self.threads:
            thread.join()

    def write(self, cluster: ArchivedCluster, client: int) -> None:
        own = self.commits[client]
        while not self.stopping.wait(0.1):
            with subprocess.Popen([harness.BIN / "sextant", "sql", "--dir", cluster.folder, "--show-lsn", "--bail"],
                                  text=True, bufsize=1, env=harness.ENVIRONMENT,
                                  stdin=subprocess.PIPE, stderr=subprocess.PIPE) as shell:
                assert shell.stdin and shell.stderr
                while not self.stopping.wait(0.01):
                    commit = Commit(len(own) + 1, now_us())
                    own.append(commit)
                    insert = f"INSERT INTO t VALUES ({client}, {commit.row}, randomblob({commit.row * 37 % 3000}));\n"
                    with contextlib.suppress(BrokenPipeError):
                        os.write(shell.stdin.fileno(), insert.encode())
                    answer = next((line for line in shell.stderr if line.startswith(("-- lsn ", "Error"))), "")
                    if not answer.startswith("-- lsn "):
                        break
                    commit.lsn, commit.acknowledged_us = int(re.findall(r"\d+", answer)[0]), now_us()

    def acknowledged(self) -> list[Commit]:
        return [commit for own in self.commits for commit in own if commit.acknowledged_us]

    def await_commits(self) -> None:
        goal = len(self.acknowledged()) + COMMITS_BETWEEN_FAULTS
        wait_until("the clients commit", lambda: len(self.acknowledged()) >= goal)

    def explains(self, point: str, rows: dict[int, int] | str, is_in: Callable[[Commit], bool],
                 is_out: Callable[[Commit], bool]) -> bool:
        if isinstance(rows, str):
            print(f"{point}: {rows}")
            return False
        for client, own in enumerate(self.commits):
            least = max((commit.row for commit in own if is_in(commit)), default=0)
            beyond = min((commit.row for commit in own if is_out(commit)), default=sys.maxsize)
            if not least <= rows.get(client, 0) < beyond:
                print(f"{point}: client {client} ends with row {rows.get(client, 0)}, not in [{least}, {beyond})")
                return False
        return True


def check_lsn(cluster: ArchivedCluster, load: Load, rng: random.Random) -> bool:
    reach = rng.choice(cluster.reaches())
    lsns = [commit.lsn for commit in load.acknowledged() if reach["first_lsn"] <= commit.lsn <= reach["last_lsn"]]
    lsn = max(rng.choice(lsns or [0]) - rng.randint(0, 1), int(reach["first_lsn"]))
    return load.explains(f"LSN {lsn}", cluster.rows_as_of(str(lsn)),
                         lambda commit: 0 < commit.lsn <= lsn, lambda commit: commit.lsn > lsn)


def is_in_gap(us: int, reaches: list[dict[str, Any]]) -> bool:
    pairs = zip(reaches, reaches[1:])
    return any(before["last_time_us"] < us < after["first_time_us"] for before, after in pairs)


def check_time(cluster: ArchivedCluster, load: Load, us: int) -> bool:
    rows = cluster.rows_as_of(time_text(us))
    if isinstance(rows, str) and is_in_gap(us, cluster.reaches()):
        return True
    return load.explains(time_text(us), rows,
                         lambda commit: 0 < commit.acknowledged_us < us, lambda commit: commit.sent_us > us)


def play(cluster: ArchivedCluster, faults: list[str], moments: int, rng: random.Random) -> bool:
    cluster.start()
    load = Load(cluster)
    wrong, fault_times, first_us = 0, [], now_us()
    try:
        for fault in faults:
            load.await_commits()
            wrong += not check_lsn(cluster, load, rng)
            print(fault)
            fault_times.append(now_us())
            cluster.inflict(fault)
        load.await_commits()
    finally:
        load.stop()
    last = max(load.acknowledged(), key=lambda commit: commit.lsn)
    wait_until("the last commit is archived", lambda: int(cluster.reaches()[-1]["last_lsn"]) >= last.lsn)
    cluster.sextant("cluster", "kill", "all")
    for moment in range(moments):
        if moment % 4 == 0:
            wrong += not check_lsn(cluster, load, rng)
            continue
        is_near_fault = moment % 4 != 1 and fault_times
        us = rng.choice(fault_times) + rng.randint(-2_500_000, 500_000) if is_near_fault else \
            rng.randint(first_us, last.sent_us)
        wrong += not check_time(cluster, load, min(max(us, first_us), last.sent_us))
    gaps = len(cluster.reaches()) - 1
    print(f"{len(load.acknowledged())} commits, {moments + len(faults)} restores, {wrong} wrong, {gaps} gaps")
    return wrong == 0 and gaps <= faults.count("outage")


def main() -> int:
    parser = argparse.ArgumentParser(description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("--faults", default=",".join(FAULTS), help="faults to inflict, in this order")
    parser.add_argument("--moments", type=int, default=200, help="points to restore after the load")
    parser.add_argument("--seed", type=int, default=1, help="chooses the points")
    flags = parser.parse_args()
    faults = [fault for fault in flags.faults.split(",") if fault]
    if not set(faults) <= set(FAULTS):
        parser.error(f"--faults takes {', '.join(FAULTS)}")
    with tempfile.TemporaryDirectory() as folder:
        cluster = ArchivedCluster(pathlib.Path(folder), "outage" in faults)
        try:
            return 0 if play(cluster, faults, flags.moments, random.Random(flags.seed)) else 1
        finally:
            cluster.sextant("cluster", "kill", "all", check=False)


if __name__ == "__main__":
    sys.exit(main())
