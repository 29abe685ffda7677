#!/usr/bin/python3
"""Measures what a consumer of the binlog on a reader costs the writer, and how far it lags.

    bench/replica/cost.py [BUILD] [--rounds N] [--seconds S]     prints a table

One cluster is loaded with and without the consumer by turns. A probe commits its clock 100 times a second. The lag is
the time from sending that statement until the consumer has its row, so it includes the commit. It needs PyMySQL.
"""

import argparse
import contextlib
import json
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


class Run(NamedTuple):
    commits_per_second: float
    writer_us: float  # CPU time for a commit
    reader_us: float
    lags_ms: list[float]


def connect(node: dict[str, Any]) -> Any:
    host, port = node["mysql"].rsplit(":", 1)
    return pymysql.connect(host=host, port=int(port), user="root", database="main", autocommit=True)


def cpu_us(node: dict[str, Any]) -> float:
    """Of all threads, also those that have ended."""
    return time.clock_gettime_ns(~node["pid"] << 3 | 2) / 1000


def consume(connection: Any, lags_ms: list[float]) -> None:
    """Searches the stream for the probe's rows without parsing it, to leave the CPU to the cluster."""
    cursor = connection.cursor()
    cursor.execute("SET @master_binlog_checksum = 'CRC32'")
    cursor.execute("SHOW MASTER STATUS")
    connection._execute_command(BINLOG_DUMP, struct.pack("<IHI", 4, 0, 7) + cursor.fetchone()[0].encode())
    rest = b""
    while received := connection._rfile.read1(1 << 20):
        rest += received
        lags_ms += [(time.monotonic_ns() - int(sent)) / 1e6 for sent in PROBE.findall(rest)]
        rest = rest[-25:]


def probe(connection: Any, is_over: threading.Event) -> None:
    while not is_over.wait(0.01):
        connection.cursor().execute(f"INSERT INTO probe VALUES ('probe {time.monotonic_ns():020}')")


def measure(sextant: list[object], nodes: dict[str, Any], rate: int, seconds: float, has_consumer: bool) -> Run:
    lags_ms: list[float] = []
    is_over = threading.Event()
    with contextlib.closing(connect(nodes["writer"])) as writer, contextlib.closing(
            connect(nodes["reader-1"])) as reader:
        threads = [threading.Thread(target=probe, args=(writer, is_over))]
        if has_consumer:
            threads.append(threading.Thread(target=consume, args=(reader, lags_ms)))
        for thread in threads:
            thread.start()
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
    return Run(out["commits"] / seconds, used[0] / out["commits"], used[1] / out["commits"], lags_ms)


def line(pairs: list[tuple[Run, Run]]) -> str:
    """Medians, and the median of each round's ratio."""
    def compared(field: str, form: str) -> str:
        values = [(getattr(without, field), getattr(run, field)) for without, run in pairs]
        ratio = statistics.median(run / without for without, run in values)
        return " to ".join(form.format(statistics.median(side)) for side in zip(*values)) + f" ({ratio - 1:+.1%})"

    lags = sorted(lag for _, run in pairs for lag in run.lags_ms)
    return (f"| {compared('commits_per_second', '{:,.0f}')} | {compared('writer_us', '{:.1f} µs')} |"
            f" {compared('reader_us', '{:.1f} µs')} | {lags[len(lags) // 2]:.1f} ms |"
            f" {lags[len(lags) * 99 // 100]:.1f} ms |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", nargs="?", default="build", type=pathlib.Path)
    parser.add_argument("--rounds", type=int, default=9)
    parser.add_argument("--seconds", type=float, default=3)
    options = parser.parse_args()
    children.end_all_on_signals()
    sextant = options.build / "bin" / "sextant"
    with tempfile.TemporaryDirectory(prefix="sextant-bench-replica-", dir=options.build) as folder:
        children.run([sextant, "cluster", "up", "--readers", 1, "--dir", folder], LIMIT)
        try:
            cluster = json.loads(pathlib.Path(folder, "cluster.json").read_text())
            nodes = {node["name"]: node for node in cluster["nodes"]}
            children.run([sextant, "sql", "--dir", folder, "-e", "CREATE TABLE probe(sent TEXT)"], LIMIT)
            print("| commits a second | writer's CPU per commit | reader's | lag p50 | lag p99 |")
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
