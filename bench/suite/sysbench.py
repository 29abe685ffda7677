"""sysbench's tests for databases, through MySQL's protocol: the same program for the system's door and for MariaDB."""

import re
from collections.abc import Callable, Sequence
from typing import Any

import children

TESTS = ("oltp_point_select", "oltp_read_write")
CLIENTS = (1, 16)
ROWS = 10_000


def figures_of(output: str) -> dict[str, float]:
    """{counter: value} of what a run prints. A transaction of oltp_point_select is one read."""
    transactions = re.search(r"transactions: +\d+ +\(([\d.]+) per sec\.\)", output)
    latency = re.search(r"50th percentile: +([\d.]+)", output)
    if transactions is None or latency is None:
        raise children.Failed("sysbench prints no figures")
    return {"per_second": float(transactions[1]), "p50_us": 1000 * float(latency[1])}


def command(address: Sequence[str], test: str, words: Sequence[str]) -> list[str]:
    """`address`: host, port and database."""
    host, port, database = address
    return ["sysbench", test, "--db-driver=mysql", f"--mysql-host={host}", f"--mysql-port={port}",
            "--mysql-user=root", f"--mysql-db={database}", *words]


def call(address: Sequence[str], test: str, words: Sequence[str], timeout: float) -> str:
    """What sysbench prints."""
    return children.run(command(address, test, words), timeout)


def run(target: str, address: Sequence[str], times: Any, take: Callable[[str, dict[str, float]], None],
        timeout: float) -> None:
    """`address`: host, port and database."""

    def bench(test: str, step: str, *options: str) -> str:
        return call(address, test, [f"--table-size={ROWS}", *options, step], timeout)

    bench(TESTS[0], "prepare")
    for test in TESTS:
        for clients in CLIENTS:
            output = bench(test, "run", f"--threads={clients}", f"--time={max(1, round(times.seconds))}",
                           "--percentile=50")
            take(f"sysbench/{test}/{target}/clients:{clients}", figures_of(output))
    bench(TESTS[0], "cleanup")
