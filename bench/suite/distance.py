"""A lone commit and fixed rates with distant zones, by turns with PostgreSQL behind the same kind of relay."""

import contextlib
import functools
import json
import pathlib
import statistics
from collections.abc import Callable, Mapping
from dataclasses import dataclass

import children
import conditions
import pgbench
from steady_report import Median, table

ROUND_TRIPS_MS = (1, 10)
LOADS = {"append": "page append", "sql": "SQL upsert", "postgres": "PostgreSQL's upsert, `ANY 3`"}
ALONE, MODERATE, HIGH = 0, 400, 2000  # commits per second
RATES = (ALONE, MODERATE, HIGH)
TURNS = 3
ROWS = 10_000
WARMUP_SECONDS = 0.2

Counters = dict[str, float]


def clients_at(rate: int) -> int:
    """They suffice for commits of 40 ms, so that a commit that is due seldom waits for a client."""
    return max(1, rate // 25)


def by_turns(loads: Mapping[str, Callable[[], Counters]], take: conditions.Take) -> None:
    turns = [{name: load() for name, load in loads.items()} for _ in range(TURNS)]
    for name, counters in turns[0].items():
        take(name, {counter: statistics.median(turn[name][counter] for turn in turns) for counter in counters})


@dataclass
class Loads:
    """Each load is one turn at a rate. With the rate ALONE, one client commits without pauses."""

    tools: children.Tools
    seconds: int
    timeout: float

    def bench(self, folder: pathlib.Path, words: str, rate: int) -> Counters:
        result = json.loads(children.run(
            [self.tools.binary("sextant"), "bench", *words.split(), "--rate", rate, "--clients", clients_at(rate),
             "--seconds", self.seconds, "--warmup", WARMUP_SECONDS, "--output", "json", "--dir", folder], self.timeout))
        if result["errors"] or result["latency_us"]["p50"] is None:
            raise children.Failed(f"bench {words}: {result['first_error'] or 'too few commits for a median'}")
        return {"p50_us": result["latency_us"]["p50"], "per_second": result["commits_per_second"]}

    def postgres(self, at: str, rate: int) -> Counters:
        """pgbench logs each latency from the time at which the commit was due, as `sextant bench` counts it."""
        script = self.tools.work / "upsert.sql"
        script.write_text(f"\\set id random(1, {ROWS})\n"
                          "INSERT INTO upserts VALUES (:id, repeat(md5(random()::text), 2)) "
                          "ON CONFLICT (id) DO UPDATE SET value = excluded.value;\n")
        # Its time includes that of connecting, during which it commits nothing.
        seconds = self.seconds + (rate >= HIGH)
        out = children.run(["pgbench", "-n", "-M", "prepared", "-f", script, "-c", clients_at(rate), "-T", seconds,
                            *(["-R", rate] if rate else []), "-l", f"--log-prefix={self.tools.work}/latencies", at],
                           self.timeout)
        pgbench.settle(at)
        latencies = []
        for log in self.tools.work.glob("latencies.*"):
            latencies += [int(line.split()[2]) for line in log.read_text().splitlines()]
            log.unlink()
        if not latencies:
            raise children.Failed("pgbench logged no commit")
        # The first third is the warm-up, in which each connection prepares its statement.
        return {"p50_us": statistics.median(latencies[len(latencies) // 3:]), "per_second": pgbench.rate_of(out)}


def fill_postgres(at: str) -> None:
    pgbench.psql(at, "CREATE TABLE upserts (id bigint PRIMARY KEY, value text)",
                 f"INSERT INTO upserts SELECT id, repeat('x', 64) FROM generate_series(1, {ROWS}) id")


def run(loads: Loads, take: conditions.Take) -> None:
    """PostgreSQL takes long to start, so it stays, and its standbys reconnect through the next relays."""
    peer = loads.tools.peer("postgres")
    peer.env["SETTINGS"] = "wal_retrieve_retry_interval=100ms"
    at = ""
    with contextlib.ExitStack() as stack:
        for ms in ROUND_TRIPS_MS:
            with conditions.relays(loads.tools, peer, conditions.Zones(f"{ms}ms", f"{ms}ms", "0")):
                if not at:
                    at = stack.enter_context(peer)
                    fill_postgres(at)
                compare(loads, take, at, ms)


def compare(loads: Loads, take: conditions.Take, postgres: str, ms: int) -> None:
    with loads.tools.cluster("distance", "--readers", "0", "--zone-latency", f"{ms}ms") as folder:
        standbys = "SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'quorum'"
        if not children.wait_until(lambda: pgbench.psql(postgres, standbys) == "5", 60):
            raise children.Failed("PostgreSQL's standbys do not reconnect")
        ways = {"append": functools.partial(loads.bench, folder, "log --pages 64"),
                "sql": functools.partial(loads.bench, folder, "sql"),
                "postgres": functools.partial(loads.postgres, postgres)}
        by_turns({name_of(load, ms, rate): functools.partial(way, rate)
                  for load, way in ways.items() for rate in RATES}, take)


def name_of(load: str, ms: int, rate: int) -> str:
    return f"distance/{ms}ms/{load}/rate:{rate}"


def tables(median: Median, shown: Callable[[float | None], str]) -> str:
    def row(load: str, ms: int, rate: int) -> list[str]:
        p50 = median(name_of(load, ms, rate), "p50_us")
        to_lone, to_peer = (p50 / other if p50 and (other := median(name, "p50_us")) else None
                            for name in (name_of(load, ms, ALONE), name_of("postgres", ms, rate)))
        return [f"{ms} ms", LOADS[load], shown(rate) if rate else "alone",
                shown(median(name_of(load, ms, rate), "per_second")), shown(p50 and p50 / 1000),
                shown(to_peer) if load == "sql" else "", shown(to_lone) if rate else ""]

    return table(["zones apart", "commit", "offered per second", "committed", "p50 ms", "to PostgreSQL's",
                  "to a lone commit's"],
                 [row(load, ms, rate) for ms in ROUND_TRIPS_MS for load in LOADS for rate in RATES])
