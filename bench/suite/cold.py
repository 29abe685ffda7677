"""Statements on pages that the writer has not cached, with all storage nodes about 1 ms away."""

import contextlib
import pathlib
import random
import statistics
import time
from collections.abc import Callable, Iterator, Mapping, Sequence

import children
import conditions
import sysbench
from steady_report import Median, table

# With the work of the relay and the nodes, one miss then takes about 1 ms.
ROUND_TRIP = "500us"
ORDERED_ROWS, SHUFFLED_ROWS, INDEXED_ROWS = 82_000, 40_000, 100_000
KEYS = "abcdef"
CLIENTS = 64
SMALL_CACHE, LARGE_CACHE = "8MiB", "256MiB"
METRICS = {"fetched_pages": "sextant_sql_fetched_pages_total", "waits": "sextant_sql_page_waits_total"}
READ_INDEXES = "; ".join(f"SELECT count(*) FROM indexed WHERE {key} > ''" for key in KEYS)
STATEMENTS = {
    "index": ("1,000 rows by an index", "SELECT sum(length(v)) FROM ordered WHERE k BETWEEN 0 AND 999"),
    "rowid-join": ("a join of 1,000 rows by rowid", "SELECT sum(length(v)) FROM picks JOIN ordered ON id = pick"),
    "text-join": ("the same by a text key", "SELECT sum(length(b)) FROM picks JOIN indexed ON a = name"),
    "shuffled-scan": ("a scan of 18 MiB that was filled in random order", "SELECT sum(length(v)) FROM shuffled"),
    "descending-scan": ("a descending scan of 80 MiB",
                        f"SELECT sum(n) FROM (SELECT n FROM ordered ORDER BY id DESC LIMIT {ORDERED_ROWS}) x"),
    "update": ("an `UPDATE` of 1,000 rows", "UPDATE ordered SET n = n + 1 WHERE k BETWEEN 2000 AND 2999"),
    "insert": ("an `INSERT` of 1,000 rows with six indexes", "INSERT INTO indexed(a, b, c, d, e, f) VALUES {rows}"),
}
INSERTS = f"cold/inserts/clients:{CLIENTS}"


def schema() -> list[str]:
    return ["CREATE TABLE ordered(id INTEGER PRIMARY KEY, k INT, n INT NOT NULL, v TEXT)",
            *conditions.fill("ordered", f"i, abs(random()) % {ORDERED_ROWS}, 0, hex(randomblob(450))", ORDERED_ROWS),
            "CREATE INDEX ordered_k ON ordered(k)",
            "CREATE TABLE shuffled(id INTEGER PRIMARY KEY, v BLOB)",
            *conditions.fill("shuffled", "abs(random()), randomblob(400)", SHUFFLED_ROWS),
            "CREATE TABLE indexed(id INTEGER PRIMARY KEY, a TEXT, b TEXT, c TEXT, d TEXT, e TEXT, f TEXT)",
            *(f"CREATE INDEX indexed_{key} ON indexed({key})" for key in KEYS),
            *conditions.fill("indexed", "i" + ", lower(hex(randomblob(16)))" * len(KEYS), INDEXED_ROWS),
            "CREATE TABLE picks(pick INT, name TEXT)",
            f"INSERT INTO picks SELECT 1 + abs(random()) % {ORDERED_ROWS}, a FROM indexed WHERE id % 100 = 0"]


def random_rows() -> str:
    return ", ".join("(" + ", ".join(f"'{random.getrandbits(128):032x}'" for _ in KEYS) + ")" for _ in range(1000))


def rerouted(command: Sequence[str], relays: Mapping[str, str]) -> list[str]:
    """Replaces the address in each word of the form NAME=ADDRESS by that of its relay."""
    return [name + sign + relays.get(at, at) for name, sign, at in (word.rpartition("=") for word in command)]


def figures_of(cold: float, warm: float, miss: float, before: Sequence[str], after: Sequence[str]) -> dict[str, float]:
    """Older programs lack the metrics, and get no figure for them, because a zero would look measured."""
    if miss <= 0:
        raise children.Failed("uncached reads were no slower than cached ones")
    return {"in_misses": max(cold - warm, 0) / miss,
            "cold_ms": 1e3 * cold, "warm_ms": 1e3 * warm, "miss_ms": 1e3 * miss,
            **{counter: children.metric(after, name) - children.metric(before, name)
               for counter, name in METRICS.items() if any(line.startswith(name) for line in after)}}


class DistantWriter:
    """Takes the place of a cluster's writer, because `--zone-latency` would leave two storage nodes near it."""

    def __init__(self, tools: children.Tools, folder: pathlib.Path, relays: Mapping[str, str], timeout: float) -> None:
        self.tools, self.folder, self.timeout = tools, folder, timeout
        self.node = tools.nodes(folder)["writer"]
        self.host, self.port = tools.mysql_address(folder)
        self.command = rerouted(pathlib.Path(f"/proc/{self.node['pid']}/cmdline").read_text().split("\0")[:-1], relays)
        self.command += ["--mysql-listen", self.node["mysql"]]
        tools.sextant(folder, "cluster", "kill", "writer")

    @contextlib.contextmanager
    def started(self, cache: str) -> Iterator[Callable[[str], float]]:
        """Starts with an empty cache, and yields a function that runs SQL and returns its seconds."""
        with ((self.folder / "distant.log").open("a") as log,
              children.started(["env", "-C", self.folder, *self.command, "--page-cache", cache], log)):
            children.run([self.tools.binary("sextant"), "sql", "--endpoints", self.node["listen"],
                          "-e", "SELECT count(*) FROM sqlite_schema"], self.timeout)
            with children.started(["timeout", self.timeout, "mariadb", "--no-defaults", "--unbuffered", "-N",
                                   "-h", self.host, "-P", self.port, "-u", "root", "main"]) as client:
                def timed(sql: str) -> float:
                    assert client.stdin and client.stdout
                    began = time.perf_counter()
                    print(f"{sql}; SELECT 'done';", file=client.stdin, flush=True)
                    if "done\n" not in client.stdout:
                        raise children.Failed(f"no answer to {sql[:80]}")
                    return time.perf_counter() - began
                yield timed

    def statement(self, sql: str) -> dict[str, float]:
        with self.started(LARGE_CACHE) as timed:
            # These rows are five pages apart, so that nothing is read ahead.
            reads = [f"SELECT n FROM ordered WHERE id = {row}" for row in range(1, 1600, 20)]
            uncached, cached = (statistics.median(map(timed, reads)) for _ in range(2))
            before, cold, after = children.metrics(self.node), timed(sql), children.metrics(self.node)
            if sql.startswith("INSERT"):
                timed(READ_INDEXES)  # The second run splits other pages, and would miss their siblings.
            return figures_of(cold, timed(sql), uncached - cached, before, after)

    def insert_rate(self, cache: str, seconds: float) -> float:
        with self.started(cache) as timed:
            if cache == LARGE_CACHE:
                timed(READ_INDEXES)
            output = sysbench.call((self.host, self.port, "main"), str(children.HERE / "indexed_insert.lua"),
                                   [f"--threads={CLIENTS}", f"--time={max(1, round(seconds))}", "--percentile=50",
                                    f"--rand-seed={random.randrange(1, 1 << 30)}", "run"], self.timeout)
        return sysbench.figures_of(output)["per_second"]


def run(tools: children.Tools, take: conditions.Take, seconds: float, timeout: float) -> None:
    env = {**conditions.COLLECTING, "SEXTANT_BLOCK_CACHE": "16MiB"}
    with tools.cluster("cold", "--readers", "0", env=env) as folder:
        tools.sextant(folder, "sql", "--bail", "--timeout-ms", "200000", *(f"--execute={sql}" for sql in schema()))
        conditions.await_collection(tools, folder, timeout)
        host, storage = children.own_host(), children.storage_nodes(tools.nodes(folder))
        relays = {node["listen"]: f"{host}:{node['listen'].rsplit(':', 1)[1]}" for node in storage}
        with children.started([tools.binary("sextant"), "region", "relay", "--latency", ROUND_TRIP,
                               *(f"--link={relay}={node}" for node, relay in relays.items())]):
            writer = DistantWriter(tools, folder, relays, timeout)
            for name, (_, sql) in STATEMENTS.items():
                take(f"cold/{name}", writer.statement(sql.format(rows=random_rows())))
            turns = [[writer.insert_rate(cache, seconds) for cache in (SMALL_CACHE, LARGE_CACHE)] for _ in range(2)]
    cold, warm = (statistics.fmean(rates) for rates in zip(*turns))
    take(INSERTS, {"per_second": cold, "warm_per_second": warm, "kept": cold / warm})


def tables(median: Median, shown: Callable[[float | None], str]) -> str:
    columns = {"time in misses": "in_misses", "fetched pages": "fetched_pages", "waits": "waits", "cold ms": "cold_ms",
               "warm ms": "warm_ms", "one miss ms": "miss_ms"}
    rows = [[title, *(shown(median(f"cold/{name}", counter)) for counter in columns.values())]
            for name, (title, _) in STATEMENTS.items()]
    rates = [shown(median(INSERTS, counter)) for counter in ("per_second", "warm_per_second", "kept")]
    return table(["statement", *columns], rows) + "\n\n" + table(
        ["load", "cold, per second", "warm", "ratio"], [[f"{CLIENTS} clients insert with six indexes", *rates]])
