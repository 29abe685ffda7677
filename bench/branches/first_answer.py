#!/usr/bin/python3
"""Measures how soon a branch answers, and what its copy costs the commits of its parent.

The commits of the parent are measured by turns: before a branch, during its copy, and after its drop.

    SEXTANT_BIN_DIR=build/bin bench/branches/first_answer.py [--megabytes N] [--rounds N]
"""

import argparse
import contextlib
import json
import statistics
import time
from typing import Any

from harness import Cluster, Sandbox

STEP_MEGABYTES = 20


def fill(cluster: Cluster, megabytes: int) -> None:
    cluster.sql("CREATE TABLE t(k INTEGER PRIMARY KEY, v)")
    for _ in range(megabytes // STEP_MEGABYTES):
        cluster.sql(f"WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {STEP_MEGABYTES}000) "
                    "INSERT INTO t(v) SELECT randomblob(1000) FROM n")


def median_commit(cluster: Cluster) -> float:
    """In microseconds, of one client."""
    done = cluster.sextant("bench", "sql", "--clients", 1, "--seconds", 3, "--warmup", 1, "--output", "json")
    return float(json.loads(done.stdout)["latency_us"]["p50"])


def progress(cluster: Cluster) -> Any:
    return json.loads(cluster.sextant("branch", "list", "--output", "json").stdout)["branches"][0]["branch"]


def create_branch(cluster: Cluster) -> float:
    """Returns the seconds until its first answer."""
    began = time.monotonic()
    cluster.sextant("branch", "create", "trial")
    cluster.sextant("sql", "--database", "trial", "-e", "SELECT length(v) FROM t WHERE k = 12345")
    return time.monotonic() - began


def measure(cluster: Cluster, rounds: int) -> None:
    median_commit(cluster)
    seconds, ratios = [], []
    for _ in range(rounds):
        before = median_commit(cluster)
        seconds.append(create_branch(cluster))
        during = median_commit(cluster)
        state = progress(cluster)
        cluster.sextant("database", "drop", "trial", "--yes")
        ratios.append(2 * during / (before + median_commit(cluster)))
        print(f"first answer {seconds[-1]:.2f} s; p50 {before:.0f} us before, {during:.0f} us meanwhile; "
              f"then {state['state']} {state['copied_bytes'] or ''}", flush=True)
    print(f"medians: first answer {statistics.median(seconds):.2f} s, p50 ratio {statistics.median(ratios):.2f}")
    began = time.monotonic()
    create_branch(cluster)
    while progress(cluster)["state"] not in ("copied", "lost"):
        time.sleep(0.5)
    print(f"without load, the branch is {progress(cluster)['state']} after {time.monotonic() - began:.0f} s")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--megabytes", type=int, default=2000)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        cluster = Sandbox(stack.callback).cluster("--readers", 1)
        fill(cluster, options.megabytes)
        # Storage nodes would still be collecting the log of the fill, which is retained for a minute.
        time.sleep(min(options.megabytes / STEP_MEGABYTES, 100))
        measure(cluster, options.rounds)


if __name__ == "__main__":
    main()
