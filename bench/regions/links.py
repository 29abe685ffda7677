#!/usr/bin/python3
"""Measures the links of an edge: a burst of new clients that are far from the database, a point read, and a point
read beside a scan of 1 GB.

    bench/regions/links.py [BUILD] [--other-edge PROGRAM] [--rounds N]     prints a table

With --other-edge, the edge of another build or release is measured by turns with this one, before the same node.
"""

import argparse
import contextlib
import pathlib
import selectors
import statistics
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from functools import partial

from read import answers, connect, free_address

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "suite"))

import children  # noqa: E402  (it is there)

CLIENTS = 500
ROUND_TRIP = "80ms"
READS = 3000
TABLE = ("CREATE TABLE rows_read(id INTEGER PRIMARY KEY, x); WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL "
         "SELECT i + 1 FROM n WHERE i < 100) INSERT INTO rows_read SELECT i, printf('%.1000c', 'x') FROM n")
SCAN = "SELECT a.x FROM rows_read a, rows_read b, rows_read c"


@contextlib.contextmanager
def running(*command: object) -> Iterator[subprocess.Popen[str]]:
    child = subprocess.Popen([str(word) for word in command], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                             text=True, start_new_session=True)
    try:
        yield child
    finally:
        children.end(child)


@contextlib.contextmanager
def edge(program: pathlib.Path, node: str) -> Iterator[str]:
    """The MySQL address of a new edge, once it has had the time to connect."""
    address = free_address()
    with running(program, "--region", f"main={node}", "--mysql-listen", address):
        if not children.wait_until(partial(answers, address, 100), timeout=30):
            raise children.Failed("the edge has not answered within 30 s")
        time.sleep(2)
        yield address


def burst(address: str) -> list[float]:
    """The time of each client's first statement, in ms."""
    query = b"\x03SELECT id FROM rows_read WHERE id = 1"
    times = []
    with contextlib.ExitStack() as stack, selectors.DefaultSelector() as waiting:
        for client in [stack.enter_context(connect(address)) for _ in range(CLIENTS)]:
            socket = getattr(client, "_sock")
            socket.sendall(struct.pack("<I", len(query)) + query)
            waiting.register(socket, selectors.EVENT_READ, (socket, time.perf_counter()))
        while len(times) < CLIENTS:
            for key, _ in waiting.select():
                socket, begin = key.data
                times.append((time.perf_counter() - begin) * 1e3)
                waiting.unregister(socket)
                if socket.recv(4096)[4] == 0xff:
                    raise children.Failed("a statement of the burst has failed")
    return times


def reads(address: str, goes_on: Callable[[int], bool]) -> list[float]:
    """The times of point reads, in µs."""
    times: list[float] = []
    with connect(address) as client, client.cursor() as cursor:
        while goes_on(len(times)):
            begin = time.perf_counter()
            cursor.execute(f"SELECT id FROM rows_read WHERE id = {len(times) % 100 + 1}")
            cursor.fetchall()
            times.append((time.perf_counter() - begin) * 1e6)
    return times


def p99(times: list[float]) -> float:
    return statistics.quantiles(times, n=100)[-1]


def measure(program: pathlib.Path, near: str, far: str) -> dict[str, float]:
    with edge(program, far) as address:
        first = burst(address)
    with edge(program, near) as address:
        alone = reads(address, lambda done: done < READS)
        host, port = address.rsplit(":", 1)
        begin = time.perf_counter()
        with running("mariadb", "--no-defaults", "--quick", "--raw", "-N", "-h", host, "-P", port, "-e", SCAN) as scan:
            beside = reads(address, lambda _: scan.poll() is None)
        if scan.returncode != 0:
            raise children.Failed("the scan has failed")
        seconds = time.perf_counter() - begin
    return {f"first statement of {CLIENTS} clients at {ROUND_TRIP}, median (ms)": statistics.median(first),
            "the same, slowest (ms)": max(first),
            "point read, median (µs)": statistics.median(alone),
            "point read, p99 (µs)": p99(alone),
            "point read beside the scan, p99 (µs)": p99(beside),
            "the scan (MB/s)": 1000 / seconds}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", nargs="?", default="build", type=pathlib.Path)
    parser.add_argument("--other-edge", type=pathlib.Path)
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="sextant-links-") as work, contextlib.ExitStack() as stack:
        tools, folder, far = children.Tools(options.build, work), f"{work}/cluster", free_address()
        stack.callback(tools.cluster_gone, folder)
        near = tools.cluster_up(folder, "--readers", "0")
        tools.sextant(folder, "sql", "-e", TABLE)
        stack.enter_context(running(tools.binary("sextant"), "region", "relay", "--latency", ROUND_TRIP,
                                    "--link", f"{far}={near}"))
        programs = [tools.binary("sextant-edge-node"), *filter(None, [options.other_edge])]
        rounds = [[measure(program, near, far) for program in programs] for _ in range(options.rounds)]
    print("| median of the rounds | this edge |" + " the other |" * (len(programs) - 1))
    print("|---" * (len(programs) + 1) + "|")
    for name in rounds[0][0]:
        medians = [statistics.median(each[i][name] for each in rounds) for i in range(len(programs))]
        print(f"| {name} | " + " | ".join(f"{median:,.0f}" for median in medians) + " |")
    return 0


if __name__ == "__main__":
    sys.exit(main())
