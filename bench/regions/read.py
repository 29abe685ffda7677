#!/usr/bin/env python3
"""Measures a read of one row by MySQL's protocol, with the region that writes at a distance: at a node of the
near region, through an edge beside it, and at a node of the region that writes, by turns.

    bench/regions/read.py [BUILD] [--latency-ms MS] [--rounds N] [--reads N]     prints a table
"""

import argparse
import pathlib
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from functools import partial

import pymysql

from lag import sextant

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "suite"))

import children  # noqa: E402  (it is there)


def free_address() -> str:
    with socket.create_server(("127.0.0.1", 0)) as server:
        return f"127.0.0.1:{server.getsockname()[1]}"


def start(command: list[str]) -> subprocess.Popen[bytes]:
    return subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)


def answers(address: str, rows: int) -> bool:
    try:
        with connect(address) as client, client.cursor() as cursor:
            cursor.execute("SELECT count(*) FROM rows_read")
            found = cursor.fetchone()
            return found is not None and found[0] == rows
    except pymysql.MySQLError:
        return False


def connect(address: str) -> "pymysql.connections.Connection[pymysql.cursors.Cursor]":
    host, port = address.rsplit(":", 1)
    return pymysql.connect(host=host, port=int(port), user="bench", password="", autocommit=True)


def read(address: str, count: int) -> float:
    """The median of `count` reads, in microseconds."""
    times = []
    with connect(address) as client, client.cursor() as cursor:
        for i in range(count):
            begin = time.perf_counter()
            cursor.execute(f"SELECT x FROM rows_read WHERE id = {i % 100 + 1}")
            cursor.fetchall()
            times.append(time.perf_counter() - begin)
    return statistics.median(times) * 1e6


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", nargs="?", default="build", type=pathlib.Path)
    parser.add_argument("--latency-ms", type=int, default=80)
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--reads", type=int, default=2000)
    options = parser.parse_args()
    latency = f"{options.latency_ms}ms"
    with tempfile.TemporaryDirectory(prefix="sextant-regions-") as folder:
        sextant(options.build, folder, "cluster", "up", "--regions", "far,near", "--readers", "0",
                "--segment-size", "64MiB", "--latency", f"far-near={latency}")
        tools = children.Tools(options.build, folder)
        far, near = (tools.nodes(f"{folder}/{region}")["writer"] for region in ("far", "near"))
        # As the edge reaches them; clients of the far region's node have the same way to go.
        far_sql, far_mysql, edge = free_address(), free_address(), free_address()
        processes = [
            start([str(options.build / "bin/sextant"), "region", "relay", "--latency", latency,
                   "--link", f"{far_sql}={far['listen']}", "--link", f"{far_mysql}={far['mysql']}"]),
            start([str(options.build / "bin/sextant-edge-node"), "--region", f"far={far_sql}",
                   "--region", f"near={near['listen']}", "--mysql-listen", edge, "--reads-from", "nearest"])]
        try:
            sextant(options.build, folder + "/far", "sql", "-e",
                    "CREATE TABLE rows_read(id INTEGER PRIMARY KEY, x); WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL "
                    "SELECT i + 1 FROM n WHERE i < 100) INSERT INTO rows_read SELECT i, i FROM n")
            doors = {"a node of the near region": near["mysql"], "the edge": edge,
                     "a node of the far region": far_mysql}
            for name, address in doors.items():
                if not children.wait_until(partial(answers, address, 100), timeout=30):
                    sys.exit(f"read: {name} has not answered within 30 s")
            medians: dict[str, list[float]] = {name: [] for name in doors}
            for _ in range(options.rounds):
                for name, address in doors.items():
                    medians[name].append(read(address, options.reads if address != far_mysql else 20))
            print("| read at | p50, median of the rounds |\n|---|---|")
            for name, found in medians.items():
                print(f"| {name} | {statistics.median(found):,.0f} µs |")
        finally:
            for process in processes:
                process.terminate()
                process.wait()
            sextant(options.build, folder, "cluster", "down")
    return 0


if __name__ == "__main__":
    sys.exit(main())
