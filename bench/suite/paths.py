"""The round trips between zones that each path takes, alone and under a moderate load."""

import contextlib
import functools
import pathlib
import random
import select
import statistics
import subprocess
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass

import children
import distance
import pgbench
import sysbench
from conditions import Take
from distance import ALONE, MODERATE, ROWS, Counters
from steady_report import Median, table

ROUND_TRIP_MS = 10
ZONES = ("--zone-latency", f"{ROUND_TRIP_MS}ms")
PATHS = {"page": "page append", "record": "record append", "shared": "append to a shared log",
         "channel": "SQL commit by the SQL channel", "grpc": "SQL commit by gRPC",
         "mysql": "SQL commit by MySQL's protocol", "read": "read at the writer",
         "own-write": "SQL commit, and its read at a reader", "postgres": "commit of an attached PostgreSQL"}
TABLE = ("CREATE TABLE paths (id INTEGER PRIMARY KEY, value TEXT); "
         f"WITH RECURSIVE n(id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM n WHERE id < {ROWS}) "
         "INSERT INTO paths SELECT id, hex(randomblob(32)) FROM n")
READ = "SELECT value FROM paths WHERE id = {row};"
WRITE = "UPDATE paths SET value = hex(randomblob(32)) WHERE id = {row};"


@dataclass
class SqlLoads:
    loads: distance.Loads
    folder: pathlib.Path

    def upserts(self, rate: int, seconds: float) -> list[str]:
        return sysbench.command(
            (*self.loads.tools.mysql_address(self.folder), "main"), str(children.HERE / "upsert.lua"),
            [f"--table-size={ROWS}", f"--rate={rate}", f"--threads={distance.clients_at(rate)}",
             f"--time={seconds:.0f}", "--percentile=50", "run"])

    def mysql(self, rate: int) -> Counters:
        return sysbench.figures_of(children.run(self.upserts(rate, self.loads.seconds), self.loads.timeout))

    def probe(self, reads_from: str, statements: str, rate: int) -> Counters:
        """Times statements that print one line, while other clients upsert rows of the same table at that rate."""
        tools = self.loads.tools

        def commits() -> float:
            return children.metric(children.metrics(tools.nodes(self.folder)["writer"]), "sextant_commits_total")

        with contextlib.ExitStack() as stack:
            shell = stack.enter_context(children.started(
                [tools.binary("sextant"), "sql", "--bail", "--reads-from", reads_from, "--dir", self.folder]))
            self.latency_us(shell, "SELECT sum(length(value)) FROM paths;")  # This fills the node's cache.
            if rate:
                before = commits()
                stack.enter_context(children.started(self.upserts(rate, self.loads.timeout)))
                if not children.wait_until(lambda: commits() > before + rate / 10, 20):
                    raise children.Failed("sysbench commits nothing")
            latencies: list[float] = []
            before, began = commits(), time.monotonic()
            while not latencies or time.monotonic() < began + self.loads.seconds:
                # Without a random pause, each request would arrive just after the acknowledgement of a batch.
                time.sleep(random.uniform(0, ROUND_TRIP_MS / 1000))
                latencies.append(self.latency_us(shell, statements.format(row=random.randint(1, ROWS))))
            committed = (commits() - before) / (time.monotonic() - began)
        return {"p50_us": statistics.median(latencies), "per_second": committed}

    def latency_us(self, shell: subprocess.Popen[str], statements: str) -> float:
        assert shell.stdin and shell.stdout
        began = time.monotonic()
        print(statements, file=shell.stdin, flush=True)
        if not select.select([shell.stdout], [], [], self.loads.timeout)[0] or not shell.stdout.readline():
            raise children.Failed(f"sextant sql: no answer to {statements}")
        return (time.monotonic() - began) * 1e6


def run(loads: distance.Loads, take: Take) -> None:
    def measure(ways: Mapping[str, Callable[[int], Counters]]) -> None:
        distance.by_turns({f"paths/{path}/rate:{rate}": functools.partial(way, rate)
                           for path, way in ways.items() for rate in (ALONE, MODERATE)}, take)

    tools = loads.tools
    with tools.cluster("paths", *ZONES, "--readers", "0", "--engine", "raw") as folder:
        measure({"page": functools.partial(loads.bench, folder, "log --pages 64"),
                 "record": functools.partial(loads.bench, folder, "records"),
                 "shared": functools.partial(loads.bench, folder, "records --shared --streams 8")})
    with tools.cluster("paths", *ZONES, "--readers", "1") as folder:
        tools.sextant(folder, "sql", "-e", TABLE)
        sql = SqlLoads(loads, folder)
        measure({"channel": functools.partial(loads.bench, folder, "sql"), "mysql": sql.mysql,
                 "read": functools.partial(sql.probe, "writer", READ),
                 "own-write": functools.partial(sql.probe, "reader", WRITE + READ)})
    with tools.cluster("paths", *ZONES, "--readers", "1", env={"SEXTANT_SQL_CHANNEL": "0"}) as folder:
        measure({"grpc": functools.partial(loads.bench, folder, "sql")})
    with pgbench.Pgbench(tools, take, loads.seconds).attached(*ZONES, "--readers", "0") as at:
        distance.fill_postgres(at)
        measure({"postgres": functools.partial(loads.postgres, at)})


def tables(median: Median, shown: Callable[[float | None], str]) -> str:
    def cells(path: str, rate: int) -> list[str]:
        p50 = median(f"paths/{path}/rate:{rate}", "p50_us")
        return ["-", "-"] if p50 is None else [shown(p50 / 1000), f"{p50 / 1000 / ROUND_TRIP_MS:.1f}"]

    rows = [[title, *cells(path, ALONE), *cells(path, MODERATE),
             shown(median(f"paths/{path}/rate:{MODERATE}", "per_second"))] for path, title in PATHS.items()]
    return (table(["path", "alone, p50 ms", "round trips", "under load, p50 ms", "round trips", "commits per second"],
                  rows) +
            f"\n\nZones are {ROUND_TRIP_MS} ms apart. Round trips are p50 divided by that time, so they include syncs "
            "and CPU time. Only connections to storage nodes are delayed: clients, PostgreSQL and the reader reach "
            "the writer as if they were in its zone.")
