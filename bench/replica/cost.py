#!/usr/bin/python3
"""Measures what a consumer of the binlog on a reader costs the writer, and how far it lags.

    bench/replica/cost.py [BUILD] [--rounds N] [--seconds S]     prints a table

One cluster is loaded with and without the consumer by turns. A probe commits a row 100 times a second. The lag is the
time from the answer to that commit until the consumer has the row. It needs PyMySQL.
"""

import argparse
import contextlib
import json
import math
import pathlib
import re
import socket
import statistics
import struct
import sys
import tempfile
import threading
import time
from typing import Any, NamedTuple

import pymysql

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "suite"))

import children  # noqa: E402  (it is there)

RATES = [1000, 2000, 0]  # a second; 0: as many as 16 clients get through
LIMIT = 120  # seconds for each program
BINLOG_DUMP = 18
PROBE = re.compile(rb"probe (\d{20})")


class Commit(NamedTuple):
    sent: float
    answered: float


class Run(NamedTuple):
    commits_per_second: float
    writer_us: float  # CPU time for a commit
    reader_us: float
    commits_ms: list[float]  # of the probe
    lags_ms: list[float]


def connect(node: dict[str, Any]) -> Any:
    host, port = node["mysql"].rsplit(":", 1)
    return pymysql.connect(host=host, port=int(port), user="root", database="main", autocommit=True)


def cpu_us(node: dict[str, Any]) -> float:
    """Of all threads, also those that have ended."""
    return time.clock_gettime_ns(~node["pid"] << 3 | 2) / 1000


def consume(connection: Any, received_at: dict[int, float]) -> None:
    """Searches the stream for the probe's rows without parsing it, to leave the CPU to the cluster."""
    cursor = connection.cursor()
    cursor.execute("SET @master_binlog_checksum = 'CRC32'")
    cursor.execute("SHOW MASTER STATUS")
    connection._execute_command(BINLOG_DUMP, struct.pack("<IHI", 4, 0, 7) + cursor.fetchone()[0].encode())
    rest = b""
    while received := connection._rfile.read1(1 << 20):
        rest += received
        received_at.update((int(number), time.monotonic()) for number in PROBE.findall(rest))
        rest = rest[-25:]


def probe(connection: Any, is_over: threading.Event, commits: dict[int, Commit]) -> None:
    while not is_over.wait(0.01):
        number, sent = time.monotonic_ns(), time.monotonic()
        connection.cursor().execute(f"INSERT INTO probe VALUES ('probe {number:020}')")
        commits[number] = Commit(sent, time.monotonic())


def measure(sextant: list[object], nodes: dict[str, Any], rate: int, seconds: float, has_consumer: bool) -> Run:
    commits: dict[int, Commit] = {}
    received_at: dict[int, float] = {}
    is_over = threading.Event()
    with contextlib.closing(connect(nodes["writer"])) as writer, contextlib.closing(
            connect(nodes["reader-1"])) as reader:
        threads = [threading.Thread(target=probe, args=(writer, is_over, commits))]
        if has_consumer:
            threads.append(threading.Thread(target=consume, args=(reader, received_at)))
        for thread in threads:
            thread.start()
        if has_consumer and not children.wait_until(lambda: bool(received_at), LIMIT, 0.01):
            raise children.Failed("the consumer gets no rows")
        began = time.monotonic()  # the stream has scanned its tables
        before = [cpu_us(nodes[name]) for name in ("writer", "reader-1")]
        try:
            out = json.loads(children.run([*sextant, "--rate", rate, "--seconds", seconds, "--warmup", 0, "--rows",
                                           1000, "--output", "json"], LIMIT))
            used = [cpu_us(nodes[name]) - start for name, start in zip(("writer", "reader-1"), before)]
        finally:
            is_over.set()
            threads[0].join()
            is_over.clear()
            is_over.wait(1)  # the last rows arrive
            reader._sock.shutdown(socket.SHUT_RDWR)
            threads[-1].join()
    measured = {number: commit for number, commit in commits.items() if commit.sent > began}
    return Run(out["commits"] / seconds, used[0] / out["commits"], used[1] / out["commits"],
               [1000 * (commit.answered - commit.sent) for commit in measured.values()],
               [1000 * (received_at.get(number, math.inf) - commit.answered)
                for number, commit in measured.items() if has_consumer])


def line(pairs: list[tuple[Run, Run]]) -> str:
    """Medians, and the median of each round's ratio."""
    def compared(field: str, form: str) -> str:
        values = [(getattr(without, field), getattr(run, field)) for without, run in pairs]
        ratio = statistics.median(run / without for without, run in values)
        return " to ".join(form.format(statistics.median(side)) for side in zip(*values)) + f" ({ratio - 1:+.1%})"

    def percentiles(field: str) -> str:
        values = sorted(value for _, run in pairs for value in getattr(run, field))
        return f"{values[len(values) // 2]:.1f} and {values[len(values) * 99 // 100]:.1f} ms"

    return (f"| {compared('commits_per_second', '{:,.0f}')} | {compared('writer_us', '{:.1f} µs')} |"
            f" {compared('reader_us', '{:.1f} µs')} | {percentiles('commits_ms')} | {percentiles('lags_ms')} |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", nargs="?", default="build", type=pathlib.Path)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=5)
    options = parser.parse_args()
    children.end_all_on_signals()
    sextant = options.build / "bin" / "sextant"
    with tempfile.TemporaryDirectory(prefix="sextant-bench-replica-", dir=options.build) as folder:
        children.run([sextant, "cluster", "up", "--readers", 1, "--dir", folder], LIMIT)
        try:
            cluster = json.loads(pathlib.Path(folder, "cluster.json").read_text())
            nodes = {node["name"]: node for node in cluster["nodes"]}
            children.run([sextant, "sql", "--dir", folder, "-e", "CREATE TABLE probe(sent TEXT)"], LIMIT)
            print("| commits a second | writer's CPU per commit | reader's | commit, p50 and p99 | lag |")
            print("|---|---|---|---|---|")
            for rate in RATES:
                pairs = []
                for number in range(options.rounds + 1):
                    runs = {has: measure([sextant, "bench", "sql", "--dir", folder], nodes, rate, options.seconds, has)
                            for has in ((False, True) if number % 2 else (True, False))}
                    pairs.append((runs[False], runs[True]))
                print(line(pairs[1:]), flush=True)  # the first round warms up
        finally:
            children.run([sextant, "cluster", "down", "--dir", folder], LIMIT)


if __name__ == "__main__":
    main()
