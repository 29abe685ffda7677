"""The ratios and costs that summarise a run. No I/O.

A figure is compared with a floor or a peer of the same round wherever there is one: see Figures.ratio.
"""

from collections.abc import Callable
from typing import NamedTuple

import steady_report
from figures import Figures, number

Formula = Callable[[Figures], float | None]


class Measure(NamedTuple):
    text: str
    unit: str
    of: Formula


SLOW_LOADS = [(load, clients) for load in ("append", "upsert") for clients in (1, 64)]


def worst_of_members(condition: str, counter: str) -> Formula:
    """The largest of the loads' ratios to the whole cluster."""
    def measured(figures: Figures) -> float | None:
        ratios = [figures.ratio(f"members/{condition}/{load}/clients:{clients}", counter,
                                f"members/whole/{load}/clients:{clients}") for load, clients in SLOW_LOADS]
        return max((r for r in ratios if r is not None), default=None)
    return measured


def ratio(name: str, counter: str, to_name: str, to_counter: str | None = None) -> Formula:
    return lambda figures: figures.ratio(name, counter, to_name, to_counter)


def median(name: str, counter: str, scale: float = 1) -> Formula:
    def measured(figures: Figures) -> float | None:
        value = figures.median(name, counter)
        return None if value is None else value * scale
    return measured


def to_postgres(name: str, clients: int, counter: str = "per_second") -> Formula:
    return ratio(f"{name}/sextant/clients:{clients}", counter, f"{name}/postgres/clients:{clients}")


def to_mariadb(load: str, peer: str) -> Formula:
    return ratio(f"round-trips/{load}/sextant/clients:32", "per_second", f"round-trips/{load}/{peer}/clients:32")


def to_sqlite3(state: str) -> Formula:
    return ratio(f"scan/{state}/MiB:2048", "seconds", f"scan/{state}/MiB:2048", "sqlite3_s")


MEASURES = [
    Measure("append p50, 1 in flight, to raw TCP's", "x",
            ratio("append/clients:1", "p50_us", "floor/tcp/depth:1")),
    Measure("append p99, 1 in flight, to raw TCP's", "x",
            ratio("append/clients:1", "p99_us", "floor/tcp/depth:1")),
    Measure("appends/s, 256 in flight, to raw TCP's", "x",
            ratio("append/clients:256", "per_second", "floor/tcp/depth:256")),
    Measure("upsert p50, 1 client, to PostgreSQL's (`ANY 3`)", "x", to_postgres("load", 1, "p50_us")),
    Measure("the same at p99", "x", to_postgres("load", 1, "p99_us")),
    Measure("p50 with zones 1 ms apart", "x", to_postgres("zones/upsert", 1, "p50_us")),
    Measure("the same with one zone 10 ms away", "x", to_postgres("slow-zone/upsert", 1, "p50_us")),
    Measure("upserts/s, 16 clients, to PostgreSQL's", "x", to_postgres("load", 16)),
    Measure("upserts/s, 64 clients, to PostgreSQL's", "x", to_postgres("load", 64)),
    Measure("the same with zones 1 ms apart", "x", to_postgres("zones/upsert", 64)),
    Measure("the same in a steady state, with rows of 900 B", "x", to_postgres("steady/upsert", 64)),
    Measure("the same on a table of five times the caches", "x", to_postgres("large/upsert", 64)),
    Measure("upserts/s, 64 clients, to MariaDB's (semi-sync)", "x",
            ratio("load/sextant/clients:64", "per_second", "load/mariadb/clients:64")),
    Measure("read-write transactions/s, 16 clients, to PostgreSQL's", "x", to_postgres("mix", 16)),
    Measure("point reads/s, 16 clients, to PostgreSQL's", "x", to_postgres("read", 16)),
    Measure("point reads/s on a table of five times the caches, to PostgreSQL's", "x", to_postgres("large/read", 16)),
    Measure("point reads/s, 64 clients, to PostgreSQL's", "x", to_postgres("read", 64)),
    Measure("CPU of a node for turning 1 GB of log into pages", "s", median("collect/MiB:2048", "cpu_s_per_GB")),
    Measure("a node with 2 GiB of pages streams after its start", "s", median("restart/pages/MiB:2048", "seconds")),
    Measure("a node with 2 GiB of log streams after its start", "s", median("restart/log/MiB:2048", "seconds")),
    Measure("uncached scan of stored pages, to sqlite3's time", "x", to_sqlite3("pages")),
    Measure("uncached scan of pages that are only in the log", "x", to_sqlite3("log")),
    Measure("uncached scan while the log is collected", "x", to_sqlite3("collecting")),
    Measure("4,096 protection groups are created", "s", median("groups/count:4096", "created_s")),
    Measure("their writer is replaced", "s", median("groups/count:4096", "replaced_s")),
    Measure("their network writes a commit and copy", "", median("groups/count:4096", "sends_per_copy")),
    Measure("CPU of an idle cluster, of one core", "%", median("idle/processes:9", "cpu_percent")),
    Measure("reader's lag p99 at 1,000 writes/s", "ms", median("lag/rate:1000", "lag_p99_ms")),
    Measure("redo a single-row upsert and copy", "B", median("sql/upsert/clients:1", "redo_B")),
    Measure("p50 with a zone dead, to the whole cluster's (worst load)", "x",
            worst_of_members("zone-dead", "p50_us")),
    Measure("p50 with one member slow (worst load)", "x", worst_of_members("one-slow", "p50_us")),
    *(Measure(f"ordered record appends/s, {clients} in flight, to {peer}", "x",
              ratio(f"records/records/clients:{clients}", "per_second", f"records/{other}/clients:{clients}"))
      for other, peer in [("pages", "unordered page appends"), ("etcd", "etcd's puts")] for clients in (1, 16, 256)),
    Measure("pgbench attached to Sextant, 1 client, to `ANY 3` of five standbys", "x", to_postgres("pgbench", 1)),
    Measure("the same with 16 clients", "x", to_postgres("pgbench", 16)),
    *(Measure(title, "x", to_mariadb(load, peer))
      for load, text in [("uniform", "sysbench, uniform keys"), ("skewed", "sysbench, skewed keys"),
                         ("queue-50ms", "a `SKIP LOCKED` queue, jobs of 50 ms"),
                         ("queue-0ms", "a `SKIP LOCKED` queue, empty jobs")]
      for peer, title in [("mariadb", f"{text}, round trips of 1 ms, to one MariaDB that syncs a binlog"),
                          ("mariadb-no-binlog", "the same to one without a binlog")]),
    Measure("time an update in a transaction of 16,000, to that in one of 1,000", "x",
            ratio("long-transaction/sextant/updates:16000", "us_per_update", "long-transaction/sextant/updates:1000")),
    Measure("p99 with a zone dead (worst load)", "x", worst_of_members("zone-dead", "p99_us")),
    Measure("p99 with one member slow (worst load)", "x", worst_of_members("one-slow", "p99_us")),
    Measure("reader's lag p99 at full load", "ms", median("lag/rate:0", "lag_p99_ms")),
    Measure("point read p50, 1 client, to PostgreSQL's", "x", to_postgres("read", 1, "p50_us")),
    Measure("the same at p99", "x", to_postgres("read", 1, "p99_us")),
    Measure("a million rows of CSV, to PostgreSQL's COPY", "x",
            ratio("bulk/sextant/rows:1000000", "seconds", "bulk/postgres/rows:1000000")),
    Measure("round trips a page miss", "", median("read/row/missing/clients:1", "round_trips")),
    Measure("CPU of a cached point select through the VFS", "µs", median("BM_PointSelect", "cpu_time", 1e-3)),
    Measure("network writes a commit and copy, 64 clients", "",
            median("sql/upsert/clients:64", "sends_per_copy")),
    Measure("recovery after 1 GiB, to that after 16 MiB", "x",
            ratio("recovery/MiB:1024", "recovery_ms", "recovery/MiB:16")),
]


class Core(NamedTuple):
    """A ratio of the commit path or of uncached reads: `counter` of the figure `name`, to that of `to_name`."""

    work: str
    beside: str
    counter: str
    name: str
    to_name: str
    to_counter: str | None = None


def append_rows(beside: str, floor: str, disk: str = "") -> list[Core]:
    return [Core("one append, p50", beside, "p50_us", f"{disk}append/clients:1", f"{disk}floor/{floor}/depth:1"),
            Core("appends/s, 256 in flight", beside, "per_second", f"{disk}append/clients:256",
                 f"{disk}floor/{floor}/depth:256")]


def postgres_row(work: str, name: str, clients: int, counter: str = "per_second") -> Core:
    return Core(work, "PostgreSQL", counter, f"{name}/sextant/clients:{clients}", f"{name}/postgres/clients:{clients}")


CORE = [
    *append_rows("the floor", "tcp"),
    postgres_row("upsert, 1 client, p50", "load", 1, "p50_us"),
    postgres_row("upserts/s, 16 clients", "load", 16),
    postgres_row("upserts/s, 64 clients", "load", 64),
    postgres_row("upserts/s on a table of five times the caches", "large/upsert", 64),
    Core("the same with `--page-file`", "PostgreSQL", "per_second", "page-file/upsert/sextant/clients:64",
         "large/upsert/postgres/clients:64"),
    postgres_row("point reads/s on that table", "large/read", 16),
    Core("the same with `--page-file`", "PostgreSQL", "per_second", "page-file/read/sextant/clients:16",
         "large/read/postgres/clients:16"),
    Core("scan of an uncached table", "sqlite3 on a file", "seconds", "scan/pages/MiB:2048", "scan/pages/MiB:2048",
         "sqlite3_s"),
    *append_rows("the floor with two hops", "tcp-two-hops"),
    *append_rows("the floor, both on ext4 with a journal", "tcp", disk="ext4-journal/"),
]


def core_table(figures: Figures) -> str:
    def times(value: float | None) -> str:
        return "" if value is None else f"{number(value)}x"

    def latency(name: str) -> str:
        p50, p99 = figures.median(name, "p50_us"), figures.median(name, "p99_us")
        return "" if p50 is None else f"{number(p50)} / {number(p99)}"

    lines = ["| work | beside | ratio | ratio of p99 | Sextant p50 / p99 µs | beside it p50 / p99 µs | page misses |",
             "|---" * 7 + "|"]
    for row in CORE:
        value = figures.ratio(row.name, row.counter, row.to_name, row.to_counter)
        if value is None:
            continue
        misses = figures.median(row.name, "misses")
        cells = [row.work, row.beside, times(value),
                 times(figures.ratio(row.name, "p99_us", row.to_name)), latency(row.name), latency(row.to_name),
                 "" if misses is None else number(misses)]
        lines.append(f"| {' | '.join(cells)} |")
    return "\n".join(lines) if lines[2:] else ""


def table(figures: Figures) -> str:
    rows = [[measure.text, f"{number(value)}{'' if measure.unit in ('', 'x') else ' '}{measure.unit}"]
            for measure in MEASURES if (value := measure.of(figures)) is not None]
    return steady_report.table(["measure", "result"], rows) if rows else ""
