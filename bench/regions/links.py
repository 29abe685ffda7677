#!/usr/bin/python3
"""Measures the links of an edge: a burst of new clients that are far from the database, a point read, and a point
read beside a scan of 1 GB.

    bench/regions/links.py [BUILD] [--other-edge PROGRAM] [--rounds N]     prints a table

With --other-edge, the edge of another build or release is measured by turns with this one, before the same node.
"""

import argparse
import contextlib
import multiprocessing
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
SCAN = b"SELECT a.x FROM rows_read a, rows_read b, rows_read c"
SCAN_BYTES = 10**9
COM_QUIT, COM_QUERY = b"\x01", b"\x03"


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


def packet(payload: bytes) -> bytes:
    return struct.pack("<I", len(payload)) + payload


def burst(address: str) -> list[float]:
    """The time of each client's first statement, in ms."""
    query = packet(COM_QUERY + b"SELECT id FROM rows_read WHERE id = 1")
    times: list[float] = []
    with contextlib.ExitStack() as stack, selectors.DefaultSelector() as waiting:
        for client in [stack.enter_context(connect(address)) for _ in range(CLIENTS)]:
            socket = getattr(client, "_sock")
            socket.sendall(query)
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


def scan(address: str) -> None:
    """Discards the rows unread, so that the servers set the pace and not this client."""
    client = connect(address)
    socket = getattr(client, "_sock")
    socket.sendall(packet(COM_QUERY + SCAN) + packet(COM_QUIT))
    sys.exit(sum(iter(partial(socket.recv_into, bytearray(1 << 20)), 0)) < SCAN_BYTES)


def p99(times: list[float]) -> float:
    return statistics.quantiles(times, n=100)[-1]


def reads_beside_scan(address: str, scanned: str) -> tuple[list[float], float]:
    """The times of point reads, and the scan's rate in MB/s."""
    begin = time.perf_counter()
    scanner = multiprocessing.Process(target=scan, args=(scanned,), daemon=True)
    scanner.start()
    times = reads(address, lambda _: scanner.is_alive())
    if scanner.exitcode != 0:
        raise children.Failed("the scan has failed")
    return times, SCAN_BYTES / 1e6 / (time.perf_counter() - begin)


def measure(program: pathlib.Path, near: str, far: str, unrelated: str) -> dict[str, float]:
    with edge(program, far) as address:
        first = burst(address)
    with edge(program, near) as address, edge(program, unrelated) as other:
        alone = reads(address, lambda done: done < READS)
        beside, rate = reads_beside_scan(address, address)
        beside_other, _ = reads_beside_scan(address, other)
    return {f"first statement of {CLIENTS} clients at {ROUND_TRIP}, median (ms)": statistics.median(first),
            "the same, slowest (ms)": max(first),
            "point read, median (µs)": statistics.median(alone),
            "point read, p99 (µs)": p99(alone),
            "point read beside the scan, p99 (µs)": p99(beside),
            "the same, if the scan has another edge and cluster (µs)": p99(beside_other),
            "the scan (MB/s)": rate}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", nargs="?", default="build", type=pathlib.Path)
    parser.add_argument("--other-edge", type=pathlib.Path)
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="sextant-links-") as work, contextlib.ExitStack() as stack:
        tools, far, writers = children.Tools(options.build, work), free_address(), []
        for folder in (f"{work}/cluster", f"{work}/unrelated"):
            stack.callback(tools.cluster_gone, folder)
            writers.append(tools.cluster_up(folder, "--readers", "0"))
            tools.sextant(folder, "sql", "-e", TABLE)
        near, unrelated = writers
        stack.enter_context(running(tools.binary("sextant"), "region", "relay", "--latency", ROUND_TRIP,
                                    "--link", f"{far}={near}"))
        programs = [tools.binary("sextant-edge-node"), *filter(None, [options.other_edge])]
        rounds = [[measure(program, near, far, unrelated) for program in programs] for _ in range(options.rounds)]
    print("| median of the rounds | this edge |" + " the other |" * (len(programs) - 1))
    print("|---" * (len(programs) + 1) + "|")
    for name in rounds[0][0]:
        medians = [statistics.median(each[i][name] for each in rounds) for i in range(len(programs))]
        print(f"| {name} | " + " | ".join(f"{median:,.0f}" for median in medians) + " |")
    return 0


if __name__ == "__main__":
    sys.exit(main())
