"""The tables of the README and the performance page. No I/O.

A page names a table in `<!-- table NAME -->`, and the table replaces the lines up to `<!-- end -->`. A table consists
of parts. Each part comes from one run, because the figures that it compares must have been measured by turns. The
parts may come from different runs of one version on one machine, so that the steps can be run one at a time.
"""

import contextlib
import re
from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple

import bulk
import cold
import control
import distance
import paths
import rebuild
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


Part = Callable[[Cells], Rows]


class Table(NamedTuple):
    command: str  # the shortest one that measures it
    parts: Sequence[Part]
    # The heading and the method of a table that is left out, together with them, while no run has its figures.
    introduction: str = ""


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


def overview(loads: Mapping[str, tuple[str, str]]) -> Part:
    return lambda cells: [
        ["load", "Sextant, per second", "PostgreSQL, per second", "ratio"],
        *([title, cells.text(ours), cells.text(theirs),
           f"{cells.value(ours, 'per_second') / cells.value(theirs, 'per_second'):.2f}"]
          for title, (ours, theirs) in loads.items())]


OVERVIEW = [
    overview({"1 client writes single rows": with_postgres("load", 1),
              "64 clients write single rows": with_postgres("load", 64)}),
    overview({"64 clients write, in a table five times as large as the cache": with_postgres("large/upsert", 64),
              "16 clients read single rows of that table, mostly uncached": with_postgres("large/read", 16),
              "the same reads, with a second cache in a local file":
                  with_postgres("page-file/read", 16, "large/read")})]


def round_trips(cells: Cells) -> Rows:
    return [["path", "p50 alone, ms", f"at {distance.MODERATE} commits per second"],
            *([title, *(cells.p50(f"paths/{path}/rate:{rate}") for rate in (distance.ALONE, distance.MODERATE))]
              for path, title in paths.PATHS.items())]


def steady(*loads: str) -> Part:
    return lambda cells: [
        ["load", "per second", "p50 / p99, ms", "slowest second"],
        *([steady_report.LOADS[load], *cells.speed(f"lasting/{load}"),
           cells.text(f"lasting/{load}", "slowest_per_second")] for load in loads)]


def collection(load: str) -> Part:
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


def measurement(title: str, name: str, counter: str, unit: str) -> Part:
    return lambda cells: [["measurement", "result"], [title, f"{cells.text(name, counter)} {unit}"]]


OPERATION = [
    measurement("a reader's lag at 1,000 commits per second, p99", "lag/rate:1000", "lag_p99_ms", "ms"),
    measurement("the same at full load", "lag/rate:0", "lag_p99_ms", "ms"),
    measurement("creating 4,096 protection groups", "groups/count:4096", "created_s", "s"),
    measurement("their failover, including `--failover-after-ms`", "groups/count:4096", "replaced_s", "s"),
    measurement("nine idle processes", "idle/processes:9", "cpu_percent", "% of a core")]


def cold_statements(cells: Cells) -> Rows:
    columns = {"cold, ms": "cold_ms", "warm, ms": "warm_ms", "fetched pages": "fetched_pages", "waits": "waits",
               "one miss, ms": "miss_ms"}
    return [["statement", *columns],
            *([title, *(cells.text(f"cold/{name}", counter) for counter in columns.values())]
              for name, (title, _) in cold.STATEMENTS.items())]


def cold_inserts(cells: Cells) -> Rows:
    return [["load", "cache of 8 MiB, per second", "warm cache of 256 MiB", "ratio"],
            [f"{cold.CLIENTS} clients insert single rows with six indexes",
             *(cells.text(cold.INSERTS, counter) for counter in ("per_second", "warm_per_second", "kept"))]]


BULK = """## Bulk operations

The table has 564,000 rows in 200 MB of pages, which compress to half. The writer's cache has 32 MiB, and there is no \
reader. The loads through SQL use the preset `innodb`. The storage nodes run with `--retain-s 1`, so they collect the \
log during an operation, as they would during a long one. They are idle before it. The times include the start of \
the client, and omit the later [erasure of freed pages](../guides/disk-space.md#deleted-rows-and-records).

Another client commits to a table of its own, with pauses of 20 ms. The dump has `LOCK TABLES`, which \
[stops other writers](../guides/import-export.md#dump-and-load-sql) until the table is loaded."""


def bulk_operations(cells: Cells) -> Rows:
    return [["operation", "seconds", "the other client's longest commit, ms"],
            *([title, cells.text(bulk.name_of(operation), "seconds"),
               "-" if operation in bulk.ALONE else cells.text(bulk.name_of(operation), "longest_ms")]
              for operation, title in bulk.OPERATIONS.items())]


REPAIR = """## Repairs

Storage nodes lose their disks, and each [rebuilds](../guides/repair.md#rebuild-a-node-that-lost-its-disk) a full \
segment of 10 GiB with default flags. The pages compress to half. The time runs from `sextant segment replace` until \
the group has six copies again, so it omits the \
[wait for a dead machine](../guides/machines.md#replace-a-dead-machine). The CPU time is that of all storage nodes, \
per GB of copied pages.

One client commits with pauses of 3 ms, from six seconds before the rebuild, when the nodes are already empty. Its \
commits compete with the rebuild for the cores. A lower \
[`--repair-rate`](../guides/machines.md#tune-the-moves) protects them, and makes the repair longer."""


def repairs(cells: Cells) -> Rows:
    columns = {"seconds": "seconds", "MB/s for each node": "MB_per_second", "CPU seconds per GB": "cpu_s_per_GB",
               "commits' p99 before, ms": "before_p99_ms", "p99 during the rebuild, ms": "p99_ms"}
    return [["emptied", *columns],
            *([title, *(cells.text(rebuild.name_of(case), counter) for counter in columns.values())]
              for case, (title, _) in rebuild.CASES.items())]


TABLES = {
    "overview": Table("make bench-core ONLY=upserts,large", OVERVIEW),
    "paths": Table("make bench-core ONLY=paths", [round_trips]),
    "steady": Table("make bench-core ONLY=steady-upserts,steady-postgres,steady-pages",
                    [steady("upserts", "upserts-postgres"), steady("paced-pages")]),
    "steady-records": Table("make bench-core ONLY=steady-records,steady-large",
                            [steady("records"), steady("large-records")]),
    **{f"control-{load}": Table(f"make bench-core ONLY=control-{load}", [collection(load)]) for load in control.LOADS},
    "appends": Table("make bench-core ONLY=floor,append", [appends]),
    "large": Table("make bench-core ONLY=large", [large_table]),
    "cold": Table("make bench-core ONLY=cold", [cold_statements]),
    "cold-inserts": Table("make bench-core ONLY=cold", [cold_inserts]),
    "bulk": Table("make bench-core ONLY=bulk", [bulk_operations], BULK),
    "repair": Table("make bench-core ONLY=repair", [repairs], REPAIR),
    "sql": Table("make bench-full ONLY=sextant,postgres", [sql]),
    "transactions": Table("make bench-full ONLY=round-trips", [transactions]),
    "workloads": Table("make bench-full ONLY=workloads", [standard_loads]),
    "operation": Table("make bench-full ONLY=lag,idle,groups", OPERATION),
}


class Filled(NamedTuple):
    """A part with the figures of the run `source`."""

    source: str
    rows: Rows
    rounds: set[int]


def platform(run: runs.Run) -> str:
    """A build carries the number of a release long before that release, so the text does not call it one."""
    return f"{run['machine']['cores']} cores of {run['machine']['cpu']}; development version {run['version']}"


def provenance(sources: Sequence[runs.Run], rounds: set[int]) -> str:
    counts = " or ".join(map(str, sorted(rounds)))
    commits = " and ".join(dict.fromkeys(run["commit"] for run in sources))
    load = max(run["settings"].get("load_average_before", 0) for run in sources)
    return (f"{'One round' if rounds == {1} else f'Medians of {counts} rounds'} on {platform(sources[0])}, "
            f"commit {commits}." + (f" The rows come from {len(sources)} runs." if len(sources) > 1 else "")
            + (f" The load average was {load} before." if load > 1 else ""))


def newest(part: Part, stored: Mapping[str, runs.Run]) -> Filled:
    gaps = ""
    for source, run in stored.items():
        cells = Cells(run)
        try:
            return Filled(source, part(cells), cells.rounds)
        except Missing as figure:
            gaps += f"\n  {source} has no valid {figure}"
    raise Missing(gaps)


def table(name: str, stored: Mapping[str, runs.Run]) -> tuple[list[str], str]:
    """Returns the names of the runs that the table comes from, and its lines. `stored` has the newest run first."""
    if name not in TABLES:
        raise Missing(f"there is no table {name}; use one of {', '.join(TABLES)}")
    command, parts, introduction = TABLES[name]
    complete, gaps = [], ""
    for wanted in dict.fromkeys(map(platform, stored.values())):
        alike = {source: run for source, run in stored.items() if platform(run) == wanted}
        try:
            complete.append([newest(part, alike) for part in parts])
        except Missing as missing:
            gaps += str(missing)
    if not complete and introduction:
        return [], ""
    if not complete:
        raise Missing(f"no stored runs have all figures of the table {name}; run `{command}`{gaps}")
    filled = max(complete, key=lambda candidate: max(part.source for part in candidate))
    names = sorted({part.source for part in filled})
    rows = steady_report.table(filled[0].rows[0], [row for part in filled for row in part.rows[1:]])
    origin = provenance([stored[source] for source in names], {count for part in filled for count in part.rounds})
    return names, "\n\n".join(filter(None, [introduction, rows, f"{origin} Repeat: `{command}`.\n"]))


def sources(stored: Mapping[str, runs.Run]) -> set[str]:
    """Returns the names of the runs from which a table comes."""
    found: set[str] = set()
    for name in TABLES:
        with contextlib.suppress(Missing):
            found.update(table(name, stored)[0])
    return found


def fill(page: str, stored: Mapping[str, runs.Run]) -> str:
    text, count = BLOCK.subn(lambda block: f"{OPENING}{block[1]} -->\n{table(block[1], stored)[1]}<!-- end -->", page)
    if count != page.count(OPENING):
        raise Missing(f"a table has no end; put a line `<!-- end -->` after each line `{OPENING}NAME -->`")
    return text
