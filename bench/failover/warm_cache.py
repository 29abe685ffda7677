#!/usr/bin/python3
"""Measures the time from the writer's crash to the first commit, and from there until reads have their rate again.

The writer has cached a table, and the reader is idle. One client reads random rows, and another updates them.

    SEXTANT_BIN_DIR=build/bin bench/failover/warm_cache.py [--mebibytes N] [--rounds N]
"""

import argparse
import collections
import concurrent.futures
import contextlib
import itertools
import json
import os
import random
import signal
import time
from collections.abc import Callable

import pymysql
from harness import SHIPPED_FAILOVER, Cluster, Sandbox, wait_until
from pymysql.cursors import Cursor

ROWS_PER_MEBIBYTE = 256  # Each row fills a page.
STEP_MEBIBYTES = 16
SECONDS_BEFORE, SECONDS_AFTER = 5, 15


def connect(cluster: Cluster, node: str) -> Cursor:
    host, port = cluster.node(node)["mysql"].split(":")
    return pymysql.connect(host=host, port=int(port), user="bench", autocommit=True).cursor()


class Table:
    def __init__(self, cluster: Cluster, mebibytes: int) -> None:
        cluster.sql("CREATE TABLE t(k INTEGER PRIMARY KEY, n INT, v)")
        steps, rows = max(mebibytes // STEP_MEBIBYTES, 1), STEP_MEBIBYTES * ROWS_PER_MEBIBYTE
        for _ in range(steps):
            cluster.sql(f"WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < {rows}) "
                        "INSERT INTO t(n, v) SELECT 0, zeroblob(4000) FROM s")
        self.keys = range(1, steps * rows + 1)
        self.sent: collections.Counter[int] = collections.Counter()
        self.acknowledged: collections.Counter[int] = collections.Counter()

    def read(self, cursor: Cursor) -> None:
        cursor.execute("SELECT sum(n) FROM t WHERE k IN %s", [random.sample(self.keys, 20)])

    def update(self, cursor: Cursor) -> None:
        key = random.choice(self.keys)
        self.sent[key] += 1
        cursor.execute("UPDATE t SET n = n + 1 WHERE k = %s", [key])
        self.acknowledged[key] += 1

    def check(self, cursor: Cursor) -> None:
        cursor.execute("SELECT k, n FROM t")
        found = dict(cursor.fetchall())
        if wrong := [key for key in self.keys if not self.acknowledged[key] <= found[key] <= self.sent[key]]:
            raise SystemExit(f"{len(wrong)} rows are wrong")


def repeat(work: Callable[[Cursor], None], cluster: Cluster, nodes: list[str], end: float) -> list[float]:
    """Returns the time of each success."""
    times = []
    for node in itertools.takewhile(lambda _: time.monotonic() < end, itertools.cycle(nodes)):
        with contextlib.suppress(pymysql.MySQLError):
            cursor = connect(cluster, node)
            while time.monotonic() < end:
                work(cursor)
                times.append(time.monotonic())
        time.sleep(0.01)
    return times


def is_reader_warm(cluster: Cluster) -> bool:
    """A reader of an earlier release does not say, and does not get warmer either."""
    time.sleep(2)
    share = json.loads(cluster.sextant("cluster", "status", "--output", "json").stdout)["readers"][0].get("warm_share")
    return share is None or bool(share > 0.99)


def fail_over(cluster: Cluster, table: Table, nodes: list[str]) -> None:
    end = time.monotonic() + SECONDS_BEFORE + SECONDS_AFTER
    with concurrent.futures.ThreadPoolExecutor() as pool:
        clients = [pool.submit(repeat, work, cluster, nodes, end) for work in (table.read, table.update)]
        time.sleep(SECONDS_BEFORE)
        os.kill(cluster.node(nodes[0])["pid"], signal.SIGKILL)
    reads, commits = (client.result() for client in clients)
    last, first = max(itertools.pairwise([*commits, end]), key=lambda gap: gap[1] - gap[0])
    before = sum(at < last for at in reads) / SECONDS_BEFORE
    shares = [sum(0 <= at - first - tenths / 10 < 1 for at in reads) / before for tenths in range(10 * SECONDS_AFTER)]
    back = next((f"after {tenths / 10} s" for tenths, share in enumerate(shares) if share >= 0.8),
                f"not within {end - first:.0f} s")
    print(f"first commit after {first - last:.2f} s; then {shares[0]:.2f} of the rate, and 0.8 {back}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--mebibytes", type=int, default=2048)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    settings = {**SHIPPED_FAILOVER, "SEXTANT_PAGE_CACHE": f"{options.mebibytes * 5 // 4}MiB"}
    with contextlib.ExitStack() as stack:
        cluster = Sandbox(stack.callback).cluster("--readers", 1, "--zone-latency", "1ms", env=settings)
        table, nodes = Table(cluster, options.mebibytes), ["writer", "reader-1"]
        for _ in range(options.rounds):
            began = time.monotonic()
            wait_until(lambda: is_reader_warm(cluster), "a warm reader")
            print(f"waited {time.monotonic() - began:.0f} s for the reader", flush=True)
            fail_over(cluster, table, nodes)
            nodes.reverse()
            table.check(connect(cluster, nodes[0]))
            cluster.sextant("cluster", "up")
        print("all rows are right")


if __name__ == "__main__":
    main()
