"""The tables of the README and the performance page. No I/O.

A page names a table in `<!-- table NAME -->`, and the table replaces the lines up to `<!-- end -->`. Each table comes
from the newest run that has all its figures, because figures of different runs cannot be compared.
"""

import re
from collections.abc import Callable, Mapping

import control
import distance
import paths
import runs
import steady_report
import workloads
from figures import Figures, number

PAGES = ("README.md", "docs/reference/performance.md")
OPENING = "<!-- table "
BLOCK = re.compile(rf"^{OPENING}(\S+) -->\n(?:(?!<!--).*\n)*<!-- end -->$", re.MULTILINE)
MILLI = 1e-3

Rows = list[list[str]]  # The first row has the titles.


class Missing(Exception):
    """A figure, a table or the end of a table is missing."""


def rounded(value: float) -> str:
    return number(float(f"{value:.3g}"))


class Cells:
    """Formats the figures of one run, and counts the rounds that they come from."""

    def __init__(self, run: runs.Run) -> None:
        self.figures = Figures(run["rounds"], run["figures"])
        self.valid = runs.valid_figures(run)
        self.rounds: set[int] = set()

    def value(self, name: str, counter: str) -> float:
        median = self.figures.median(name, counter)
        if median is None or (name, counter) not in self.valid:
            raise Missing(f"{counter} of {name}")
        self.rounds.add(sum(value is not None for value in self.figures.of(name, counter)))
        return median

    def text(self, name: str, counter: str = "per_second", scale: float = 1) -> str:
        return rounded(self.value(name, counter) * scale)

    def p50(self, name: str) -> str:
        return self.text(name, "p50_us", MILLI)

    def speed(self, name: str) -> list[str]:
        return [self.text(name), f"{self.p50(name)} / {self.text(name, 'p99_us', MILLI)}"]


def beside(cells: Cells, peer: str, loads: Mapping[str, tuple[str, str]]) -> Rows:
    return [["load", "per second", "p50 / p99, ms", f"{peer}, per second", "p50 / p99, ms"],
            *([title, *cells.speed(ours), *cells.speed(theirs)] for title, (ours, theirs) in loads.items())]


def with_postgres(load: str, clients: int, postgres_load: str = "") -> tuple[str, str]:
    return f"{load}/sextant/clients:{clients}", f"{postgres_load or load}/postgres/clients:{clients}"


def appends(cells: Cells) -> Rows:
    return beside(cells, "the floor", {
        f"appends, {depth} in flight": (f"append/clients:{depth}", f"floor/tcp/depth:{depth}") for depth in (1, 256)})


def sql(cells: Cells) -> Rows:
    return beside(cells, "PostgreSQL", {
        "upserts, 1 client": with_postgres("load", 1),
        "upserts, 64 clients": with_postgres("load", 64),
        "transactions of 17 statements, sent at once, 16 clients": with_postgres("mix", 16),
        "point reads, 16 clients": with_postgres("read", 16)})


def large_table(cells: Cells) -> Rows:
    return beside(cells, "PostgreSQL", {
        "upserts, 64 clients": with_postgres("large/upsert", 64),
        "upserts with a page file": with_postgres("page-file/upsert", 64, "large/upsert"),
        "point reads, 16 clients": with_postgres("large/read", 16),
        "point reads with a page file": with_postgres("page-file/read", 16, "large/read")})


def overview(cells: Cells) -> Rows:
    loads = {"1 client writes single rows": with_postgres("load", 1),
             "64 clients write single rows": with_postgres("load", 64),
             "64 clients write, in a table five times as large as the cache": with_postgres("large/upsert", 64),
             "16 clients read single rows of that table, mostly uncached": with_postgres("large/read", 16),
             "the same reads, with a second cache in a local file": with_postgres("page-file/read", 16, "large/read")}
    return [["load", "Sextant, per second", "PostgreSQL, per second", "ratio"],
            *([title, cells.text(ours), cells.text(theirs),
               f"{cells.value(ours, 'per_second') / cells.value(theirs, 'per_second'):.2f}"]
              for title, (ours, theirs) in loads.items())]


def round_trips(cells: Cells) -> Rows:
    return [["path", "p50 alone, ms", f"at {distance.MODERATE} commits per second"],
            *([title, *(cells.p50(f"paths/{path}/rate:{rate}") for rate in (distance.ALONE, distance.MODERATE))]
              for path, title in paths.PATHS.items())]


def steady(cells: Cells) -> Rows:
    return [["load", "per second", "p50 / p99, ms", "slowest second"],
            *([title, *cells.speed(f"lasting/{load}"), cells.text(f"lasting/{load}", "slowest_per_second")]
              for load, title in steady_report.LOADS.items() if load != "records-baseline")]


def collection(load: str) -> Callable[[Cells], Rows]:
    name = f"control-{load}/turns"
    return lambda cells: [
        ["load", "share of its rate that it keeps"],
        [control.LOADS[load], cells.text(name, "kept") if cells.value(name, "is_steady") else "no steady state"]]


def transactions(cells: Cells) -> Rows:
    servers = {"sextant": "Sextant", "sextant-plain": "without concurrent transactions", "mariadb": "MariaDB"}
    return [["server", "uniform keys, per second", "retried, %", "skewed keys, per second", "retried, %"],
            *([title, *(cells.text(f"round-trips/{keys}/{server}/clients:32", counter)
                        for keys in ("uniform", "skewed") for counter in ("per_second", "failed_percent"))]
              for server, title in servers.items())]


def standard_loads(cells: Cells) -> Rows:
    def row(load: str) -> list[str]:
        ours, theirs = (workloads.name_of(load, server) for server in ("sextant", "mariadb"))
        return [f"`{load}`", cells.text(ours), cells.text(theirs),
                f"{cells.value(ours, 'per_second') / cells.value(theirs, 'per_second'):.2f}"]
    return [["load", "Sextant, per second", "MariaDB, per second", "ratio"], *map(row, workloads.LOADS)]


def operation(cells: Cells) -> Rows:
    groups = "groups/count:4096"
    return [["measurement", "result"],
            ["a reader's lag at 1,000 commits per second, p99", f"{cells.text('lag/rate:1000', 'lag_p99_ms')} ms"],
            ["the same at full load", f"{cells.text('lag/rate:0', 'lag_p99_ms')} ms"],
            ["creating 4,096 protection groups", f"{cells.text(groups, 'created_s')} s"],
            ["their failover, including `--failover-after-ms`", f"{cells.text(groups, 'replaced_s')} s"],
            ["nine idle processes", f"{cells.text('idle/processes:9', 'cpu_percent')} % of a core"]]


# Each table has the shortest command that measures it.
TABLES: dict[str, tuple[Callable[[Cells], Rows], str]] = {
    "overview": (overview, "make bench-core ONLY=upserts,large"),
    "paths": (round_trips, "make bench-core ONLY=paths"),
    "steady": (steady, "make bench-core ONLY=steady"),
    **{f"control-{load}": (collection(load), f"make bench-core ONLY=control-{load}") for load in control.LOADS},
    "appends": (appends, "make bench-core ONLY=floor,append"),
    "large": (large_table, "make bench-core ONLY=large"),
    "sql": (sql, "make bench-full ONLY=sextant,postgres"),
    "transactions": (transactions, "make bench-full ONLY=round-trips"),
    "workloads": (standard_loads, "make bench-full ONLY=workloads"),
    "operation": (operation, "make bench-full ONLY=lag,idle,groups"),
}


def provenance(run: runs.Run, rounds: set[int]) -> str:
    """A build carries the number of a release long before that release, so the line does not call it one."""
    counts = " or ".join(map(str, sorted(rounds)))
    load = run["settings"].get("load_average_before", 0)
    return (f"{'One round' if rounds == {1} else f'Medians of {counts} rounds'} on {run['machine']['cores']} cores of "
            f"{run['machine']['cpu']}; development version {run['version']}, commit {run['commit']}."
            + (f" The load average was {load} before." if load > 1 else ""))


def table(name: str, stored: Mapping[str, runs.Run]) -> tuple[str, str]:
    """Returns the name of the run that the table comes from, and its text. `stored` has the newest run first."""
    if name not in TABLES:
        raise Missing(f"there is no table {name}; use one of {', '.join(TABLES)}")
    rows_of, command = TABLES[name]
    gaps = ""
    for source, run in stored.items():
        cells = Cells(run)
        try:
            titles, *rows = rows_of(cells)
        except Missing as figure:
            gaps += f"\n  {source} has no valid {figure}"
            continue
        return source, f"{steady_report.table(titles, rows)}\n\n{provenance(run, cells.rounds)} Repeat: `{command}`."
    raise Missing(f"no stored run has all figures of the table {name}; run `{command}`{gaps}")


def fill(page: str, stored: Mapping[str, runs.Run]) -> str:
    text, count = BLOCK.subn(lambda block: f"{OPENING}{block[1]} -->\n{table(block[1], stored)[1]}\n<!-- end -->", page)
    if count != page.count(OPENING):
        raise Missing(f"a table has no end; put a line `<!-- end -->` after each line `{OPENING}NAME -->`")
    return text
