"""Interactive transactions: sysbench's read-write test and a job queue at a round trip of 1 ms, and a long transaction.

A transaction of sysbench has 20 round trips, so the result shows how many transactions a system runs at once.
"""

import contextlib
import re
import subprocess
from collections.abc import Callable, Iterator, Sequence

import children
import sysbench

ROUND_TRIP = "1ms"
CLIENTS = 32
TABLE_SIZE = "--table-size=200000"
SECONDS = 10
# sysbench's "special" sends 75 % of the accesses to 1 % of the rows.
DISTRIBUTIONS = {"uniform": "uniform", "skewed": "special"}
QUEUE = str(children.HERE / "job_queue.lua")
QUEUE_SECONDS = 5
JOB_MS = (50, 0)
LONG = str(children.HERE / "long_transaction.lua")
LONG_UPDATES = (1000, 4000, 16000)
SHORT_WRITERS = 4


def failed_percent(output: str) -> float:
    """Of all attempts: sysbench repeats a transaction that has a conflict."""
    counts = re.search(r"transactions: +(\d+).*ignored errors: +(\d+)", output, re.DOTALL)
    if counts is None:
        raise children.Failed("sysbench prints no figures")
    done, failed = int(counts[1]), int(counts[2])
    return 100 * failed / max(1, done + failed)


def long_figures(output: str, updates: int) -> dict[str, float]:
    """Of long_transaction.lua, whose events are its updates and the short writers' statements."""
    found = re.search(r"total time: +([\d.]+)s.*number of events: +(\d+).*max: +([\d.]+)", output, re.DOTALL)
    if found is None:
        raise children.Failed("sysbench prints no figures")
    seconds, events, longest_ms = map(float, found.groups())
    return {"seconds": seconds, "us_per_update": 1e6 * seconds / updates, "longest_ms": longest_ms,
            "per_second": (events - updates) / seconds}


class RoundTrips:
    """Measures Sextant with the preset innodb, and one MariaDB without replicas, with and without a binlog."""

    def __init__(self, tools: children.Tools, take: Callable[[str, dict[str, float]], None]) -> None:
        self.tools, self.take = tools, take

    def run(self, timeout: float) -> None:
        self.mariadb("mariadb", {}, timeout)
        self.sextant(timeout)
        self.mariadb("mariadb-no-binlog", {"BINLOG": "0"}, timeout)

    def sextant(self, timeout: float) -> None:
        folder = self.tools.work / "round-trips"
        try:
            self.tools.cluster_up(folder, "--readers", "0", "--preset", "innodb")
            address = (*self.tools.mysql_address(folder), "main")
            self.measure("sextant", address, timeout)
            self.tools.sextant(folder, "database", "set", "concurrent_transactions=off", "mysql_isolation=off")
            self.read_write("sextant-plain", address, timeout)
        finally:
            self.tools.cluster_gone(folder)

    def mariadb(self, target: str, env: dict[str, str], timeout: float) -> None:
        with single_mariadb(self.tools, env, timeout) as address:
            self.measure(target, address, timeout)

    def measure(self, target: str, address: Sequence[str], timeout: float) -> None:
        sysbench.call(address, "oltp_read_write", [TABLE_SIZE, "prepare"], timeout)
        sysbench.call(address, QUEUE, ["prepare"], timeout)
        self.read_write(target, address, timeout)
        for job_ms in JOB_MS:
            self.relayed(f"queue-{job_ms}ms/{target}", address, QUEUE,
                         [f"--job-ms={job_ms}", f"--time={QUEUE_SECONDS}"], timeout)
        for updates in LONG_UPDATES:
            self.long_transaction(target, address, updates, timeout)

    def read_write(self, target: str, address: Sequence[str], timeout: float) -> None:
        for name, distribution in DISTRIBUTIONS.items():
            self.relayed(f"{name}/{target}", address, "oltp_read_write",
                         [TABLE_SIZE, f"--time={SECONDS}", f"--rand-type={distribution}"], timeout)

    def relayed(self, name: str, address: Sequence[str], test: str, options: Sequence[str], timeout: float) -> None:
        host, port, database = address
        with relay(self.tools, f"{host}:{port}") as relay_port:
            output = sysbench.call(("127.0.0.1", relay_port, database), test,
                                   [*options, f"--threads={CLIENTS}", "--percentile=50", "run"], timeout)
        self.take(f"round-trips/{name}/clients:{CLIENTS}",
                  {**sysbench.figures_of(output), "failed_percent": failed_percent(output)})

    def long_transaction(self, target: str, address: Sequence[str], updates: int, timeout: float) -> None:
        """Without the relay, whose delay would hide the server's cost. Any error ends the step."""
        done = self.tools.work / "long-transaction-done"
        done.unlink(missing_ok=True)
        output = sysbench.call(address, LONG, [TABLE_SIZE, f"--updates={updates}", f"--done-file={done}", "--time=0",
                                               f"--threads={1 + SHORT_WRITERS}", "--mysql-ignore-errors=", "run"],
                               timeout)
        self.take(f"long-transaction/{target}/updates:{updates}", long_figures(output, updates))


@contextlib.contextmanager
def single_mariadb(tools: children.Tools, env: dict[str, str], timeout: float) -> Iterator[Sequence[str]]:
    """The host, the port and the empty database of a MariaDB without replicas."""
    peer = tools.peer("mariadb")
    peer.env = {"REPLICAS": "0", **env}
    with peer as at:
        host, port = at.split()
        children.run(["mariadb", "--no-defaults", "-h", host, "-P", port, "-u", "root", "-e", "CREATE DATABASE main"],
                     timeout)
        yield host, port, "main"


@contextlib.contextmanager
def relay(tools: children.Tools, target: str, round_trip: str = ROUND_TRIP) -> Iterator[str]:
    """The port of a relay to `target`."""
    with subprocess.Popen([str(tools.binary("sextant-bench-relay")), target, round_trip], text=True,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as child:
        port = child.stdout.readline().strip() if child.stdout is not None else ""
        if not port:
            raise children.Failed("the relay did not start")
        yield port
