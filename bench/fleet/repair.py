#!/usr/bin/python3
"""Measures the rebuild of emptied storage nodes: its speed, its CPU time, and the latency of commits beside it.

    SEXTANT_BIN_DIR=build/bin bench/fleet/repair.py [--mebibytes N] [--repair-rate SIZE] [--zone-latency TIME]
                                                    [--disk-mib N]

`fleet simulate` takes its default rate from the first line, and the stored share of a page from the last.
"""

import argparse
import contextlib
import json
import os
import pathlib
import shutil
import statistics
import tempfile
import threading
import time
import urllib.request
from typing import Any

import pymysql

import harness
from harness.half_random import fill_statement

MEMBERS = [f"az{zone}-{node}" for zone in "123" for node in "ab"]
FILL_STEP_MIB = 16
COMMITS_PER_SECOND = 300


class Commits(threading.Thread):
    """One client that commits at a steady pace."""

    def __init__(self, address: str) -> None:
        super().__init__(daemon=True)
        host, port = address.split(":")
        self.connection = pymysql.connect(host=host, port=int(port), user="root", database="main", autocommit=True)
        self.times: list[tuple[float, float]] = []  # when each began, and how long it took
        self.is_stopping = threading.Event()

    def run(self) -> None:
        with self.connection, self.connection.cursor() as cursor:
            while not self.is_stopping.wait(1 / COMMITS_PER_SECOND):
                began = time.monotonic()
                cursor.execute("UPDATE counter SET n = n + 1")
                self.times.append((began, time.monotonic() - began))

    def percentiles(self, begin: float, end: float) -> tuple[float, float]:
        """The p50 and the p99, in milliseconds."""
        cuts = statistics.quantiles([1000 * took for began, took in self.times if begin <= began < end], n=100)
        return cuts[49], cuts[98]


class SlowDisks:
    """Limits what each storage node reads and writes. It needs root, and the blkio controller of cgroup v1."""

    def __init__(self, cleanups: contextlib.ExitStack, mebibytes_per_second: int) -> None:
        device = os.stat(tempfile.gettempdir()).st_dev
        self.groups = {node: pathlib.Path(f"/sys/fs/cgroup/blkio/sextant-{os.getpid()}-{node}") for node in MEMBERS}
        for group in self.groups.values():
            group.mkdir()
            cleanups.callback(group.rmdir)
            for direction in ("read", "write"):
                (group / f"blkio.throttle.{direction}_bps_device").write_text(
                    f"{os.major(device)}:{os.minor(device)} {mebibytes_per_second << 20}")

    def apply(self, cluster: harness.Cluster) -> None:
        """The sources must also read their tables from the disk."""
        for node, group in self.groups.items():
            (group / "cgroup.procs").write_text(str(cluster.node(node)["pid"]))
            for table in (cluster.folder / node).rglob("*.sst"):
                with contextlib.suppress(FileNotFoundError), table.open("rb") as file:
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


class Bench:
    def __init__(self, cluster: harness.Cluster, disks: SlowDisks | None) -> None:
        self.cluster = cluster
        self.disks = disks

    def status(self) -> Any:
        return json.loads(self.cluster.sextant("cluster", "status", "--output", "json").stdout)

    def metric(self, node: str, name: str) -> float:
        with urllib.request.urlopen(f"http://{self.cluster.node(node)['metrics']}/metrics") as answer:
            lines = answer.read().decode().splitlines()
        return sum(float(line.split()[-1]) for line in lines if line.startswith(f"sextant_storage_{name}"))

    def cpu_seconds(self) -> float:
        stats = (pathlib.Path(f"/proc/{self.cluster.node(node)['pid']}/stat").read_text() for node in MEMBERS)
        ticks = sum(int(field) for stat in stats for field in stat.rsplit(")", 1)[1].split()[11:13])
        return ticks / os.sysconf("SC_CLK_TCK")

    def fill(self, mebibytes: int) -> None:
        self.cluster.sql("CREATE TABLE counter(n); INSERT INTO counter VALUES (0)")
        for _ in range(0, mebibytes, FILL_STEP_MIB):
            self.cluster.sql(fill_statement(FILL_STEP_MIB))
        harness.wait_until(lambda: all(self.metric(node, "segment_log_bytes") < 2 << 20 for node in MEMBERS),
                           "the collection of the log", 600)

    def empty(self, nodes: list[str]) -> None:
        self.cluster.sextant("cluster", "kill", *nodes)
        for node in nodes:
            shutil.rmtree(self.cluster.folder / node)
        self.cluster.sextant("cluster", "start", *nodes, "--no-wait")
        harness.wait_until(lambda: json.dumps(self.status()).count('"lost"') >= len(nodes), "the lost segments")
        if self.disks:
            self.disks.apply(self.cluster)

    def rebuild(self, label: str, nodes: list[str]) -> tuple[float, float]:
        """The nodes are empty. Returns when their rebuild began and ended."""
        cpu, began = self.cpu_seconds(), time.monotonic()
        for node in nodes:
            self.cluster.sextant("segment", "replace", "--pg", 0, "--from", node, "--to", node, check=False)
        harness.poll(lambda: all(self.metric(node, "rebuilds_total") for node in nodes), timeout=3600, pause=0.05)
        ended, cpu = time.monotonic(), self.cpu_seconds() - cpu
        gigabytes = self.metric(nodes[0], "rebuild_pages_total") * 4096 / 1e9
        print(f"{label}: {ended - began:.1f} s, {1000 * gigabytes / (ended - began):.0f} MB/s for each node, "
              f"{cpu / gigabytes / len(nodes):.1f} CPU seconds per GB on all storage nodes", flush=True)
        harness.wait_until(lambda: not (status := self.status())["changes"] and status["streaming_members"] == 6,
                           "the end of the change")
        return began, ended

    def rebuild_beside_commits(self, label: str, nodes: list[str], seconds_at_rest: float) -> None:
        commits = Commits(self.cluster.node("writer")["mysql"])
        commits.start()
        time.sleep(1 + seconds_at_rest)
        before = commits.percentiles(time.monotonic() - seconds_at_rest, time.monotonic())
        self.empty(nodes)
        during = commits.percentiles(*self.rebuild(label, nodes))
        commits.is_stopping.set()
        print(f"  commits: p50 {before[0]:.1f} ms before and {during[0]:.1f} ms during it, "
              f"p99 {before[1]:.1f} and {during[1]:.1f} ms ({during[1] / before[1]:.2f} times)", flush=True)

    def report_stored_share(self, node: str) -> None:
        tables = sum(table.stat().st_size for table in (self.cluster.folder / node).rglob("*.sst"))
        print(f"tables take {tables / (self.metric(node, 'rebuild_pages_total') * 4096):.2f} of the pages' bytes")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--mebibytes", type=int, default=512, help="size of the database")
    parser.add_argument("--repair-rate", default="", help="of each storage node [its default]")
    parser.add_argument("--zone-latency", default="0", help="round-trip time between zones")
    parser.add_argument("--disk-mib", type=int, help="limits each node's disk to so many MiB a second")
    parser.add_argument("--seconds", type=float, default=5, help="of each measurement at rest")
    options = parser.parse_args()
    settings = {"SEXTANT_RETAIN_S": "1", "SEXTANT_COLLECT_LOG": "1MiB", "SEXTANT_REPAIR_RATE": options.repair_rate}
    with contextlib.ExitStack() as cleanups:
        disks = SlowDisks(cleanups, options.disk_mib) if options.disk_mib else None
        bench = Bench(harness.Sandbox(cleanups.callback).cluster(
            "--readers", 0, "--zone-latency", options.zone_latency,
            env={name: value for name, value in settings.items() if value}), disks)
        bench.fill(options.mebibytes)
        for label, nodes in (("a member", MEMBERS[-1:]), ("a zone", MEMBERS[-2:])):
            bench.empty(nodes)
            bench.rebuild(label, nodes)
            bench.rebuild_beside_commits(f"{label}, beside commits", nodes, options.seconds)
        bench.report_stored_share(MEMBERS[-1])


if __name__ == "__main__":
    main()
