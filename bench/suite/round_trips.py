"""sysbench's read-write test with a round trip of 1 ms between the clients and the database.

A transaction has 20 round trips, so the result shows how many transactions a system runs at once.
"""

import contextlib
import re
import subprocess
from collections.abc import Callable, Iterator, Sequence

import children
import sysbench

ROUND_TRIP = "1ms"
CLIENTS = 32
ROWS = 200_000
SECONDS = 10
# sysbench's "special" sends 75 % of the accesses to 1 % of the rows.
DISTRIBUTIONS = {"uniform": "uniform", "skewed": "special"}


def failed_percent(output: str) -> float:
    """Of all attempts: sysbench repeats a transaction that has a conflict."""
    counts = re.search(r"transactions: +(\d+).*ignored errors: +(\d+)", output, re.DOTALL)
    if counts is None:
        raise children.Failed("sysbench prints no figures")
    done, failed = int(counts[1]), int(counts[2])
    return 100 * failed / max(1, done + failed)


class RoundTrips:
    """Measures Sextant with and without concurrent transactions, and one MariaDB without replicas."""

    def __init__(self, tools: children.Tools, take: Callable[[str, dict[str, float]], None]) -> None:
        self.tools, self.take = tools, take

    def run(self, timeout: float) -> None:
        folder = self.tools.work / "round-trips"
        try:
            self.tools.cluster_up(folder, "--readers", "0")
            address = (*self.tools.mysql_address(folder), "main")
            bench(address, timeout, "prepare")
            self.measure("sextant-plain", address, timeout)
            self.tools.sextant(folder, "database", "set", "concurrent_transactions=on")
            self.measure("sextant", address, timeout)
        finally:
            self.tools.cluster_gone(folder)
        peer = self.tools.peer("mariadb")
        peer.env = {"REPLICAS": "0"}
        with peer as at:
            host, port = at.split()
            children.run(["mariadb", "--no-defaults", "-h", host, "-P", port, "-u", "root", "-e",
                          "CREATE DATABASE main"], timeout)
            address = (host, port, "main")
            bench(address, timeout, "prepare")
            self.measure("mariadb", address, timeout)

    def measure(self, target: str, address: Sequence[str], timeout: float) -> None:
        host, port, database = address
        with relay(self.tools, f"{host}:{port}") as relay_port:
            for name, distribution in DISTRIBUTIONS.items():
                output = bench(("127.0.0.1", relay_port, database), timeout, "run", f"--threads={CLIENTS}",
                               f"--time={SECONDS}", f"--rand-type={distribution}", "--percentile=50")
                self.take(f"round-trips/{name}/{target}/clients:{CLIENTS}",
                          {**sysbench.figures_of(output), "failed_percent": failed_percent(output)})


@contextlib.contextmanager
def relay(tools: children.Tools, target: str, round_trip: str = ROUND_TRIP) -> Iterator[str]:
    """The port of a relay to `target`."""
    with subprocess.Popen([str(tools.binary("sextant-bench-relay")), target, round_trip], text=True,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as child:
        port = child.stdout.readline().strip() if child.stdout is not None else ""
        if not port:
            raise children.Failed("the relay did not start")
        yield port


def bench(address: Sequence[str], timeout: float, step: str, *options: str) -> str:
    return sysbench.call(address, "oltp_read_write", [f"--table-size={ROWS}", *options, step], timeout)
