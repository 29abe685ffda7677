"""The goals that Sextant's speed is held against, and what a run says of each. No I/O.

A goal compares with a floor or a peer of the same round wherever it can: see Figures.ratio.
"""

from collections import namedtuple

from figures import number

# `measured`: figures -> value or None. `limit` None: shown, not judged. `at_most`: else at least.
Goal = namedtuple("Goal", "number text unit limit at_most measured")
Verdict = namedtuple("Verdict", "goal value is_met by")

SLOW_LOADS = [(load, clients) for load in ("append", "upsert") for clients in (1, 64)]


def worst_of_members(condition, counter):
    """The largest of the loads' ratios to the whole cluster."""
    def measured(figures):
        ratios = [figures.ratio(f"members/{condition}/{load}/clients:{clients}", counter,
                                f"members/whole/{load}/clients:{clients}") for load, clients in SLOW_LOADS]
        ratios = [r for r in ratios if r is not None]
        return max(ratios) if ratios else None
    return measured


def ratio(name, counter, to_name, to_counter=None):
    return lambda figures: figures.ratio(name, counter, to_name, to_counter)


def median(name, counter, scale=1):
    def measured(figures):
        value = figures.median(name, counter)
        return None if value is None else value * scale
    return measured


def to_postgres(name, clients, counter="per_second"):
    return ratio(f"{name}/sextant/clients:{clients}", counter, f"{name}/postgres/clients:{clients}")


def to_mariadb(load, peer):
    return ratio(f"round-trips/{load}/sextant/clients:32", "per_second", f"round-trips/{load}/{peer}/clients:32")


def to_sqlite3(state):
    return ratio(f"scan/{state}/MiB:2048", "seconds", f"scan/{state}/MiB:2048", "sqlite3_s")


GOALS = [
    Goal("1", "append p50, 1 in flight, to raw TCP's", "x", 1.5, True,
         ratio("append/clients:1", "p50_us", "floor/tcp/depth:1")),
    Goal("1", "append p99, 1 in flight, to raw TCP's", "x", None, True,
         ratio("append/clients:1", "p99_us", "floor/tcp/depth:1")),
    Goal("2", "appends/s, 256 in flight, to raw TCP's", "x", 0.4, False,
         ratio("append/clients:256", "per_second", "floor/tcp/depth:256")),
    Goal("3", "upsert p50, 1 client, to PostgreSQL's (`ANY 3`)", "x", 0.8, True, to_postgres("load", 1, "p50_us")),
    Goal("3", "the same at p99", "x", None, True, to_postgres("load", 1, "p99_us")),
    Goal("3", "p50 with zones 1 ms apart", "x", None, True, to_postgres("zones/upsert", 1, "p50_us")),
    Goal("3", "the same with one zone 10 ms away", "x", None, True, to_postgres("slow-zone/upsert", 1, "p50_us")),
    Goal("4", "upserts/s, 16 clients, to PostgreSQL's", "x", 1.5, False, to_postgres("load", 16)),
    Goal("4", "upserts/s, 64 clients, to PostgreSQL's", "x", 2.5, False, to_postgres("load", 64)),
    Goal("4", "the same with zones 1 ms apart", "x", None, False, to_postgres("zones/upsert", 64)),
    Goal("4", "the same in a steady state, with rows of 900 B", "x", None, False, to_postgres("steady/upsert", 64)),
    Goal("4", "the same with a database five times the caches", "x", None, False, to_postgres("large/upsert", 64)),
    Goal("4", "upserts/s, 64 clients, to MariaDB's (semi-sync)", "x", None, False,
         ratio("load/sextant/clients:64", "per_second", "load/mariadb/clients:64")),
    Goal("5", "read-write transactions/s, 16 clients, to PostgreSQL's", "x", 1.2, False, to_postgres("mix", 16)),
    Goal("6", "point reads/s, 16 clients, to PostgreSQL's", "x", 1.2, False, to_postgres("read", 16)),
    Goal("6", "the same with a database five times the caches", "x", None, False, to_postgres("large/read", 16)),
    Goal("6", "point reads/s, 64 clients, to PostgreSQL's", "x", 1.2, False, to_postgres("read", 64)),
    Goal("7", "CPU of a node for turning 1 GB of log into pages", "s", 10, True, median("collect/MiB:2048", "cpu_s_per_GB")),
    Goal("7", "a node with 2 GiB of pages streams after its start", "s", 3, True, median("restart/pages/MiB:2048", "seconds")),
    Goal("7", "a node with 2 GiB of log streams after its start", "s", 3, True, median("restart/log/MiB:2048", "seconds")),
    Goal("8", "uncached scan of stored pages, to sqlite3's time", "x", 4, True, to_sqlite3("pages")),
    Goal("8", "uncached scan of pages that are only in the log", "x", 4, True, to_sqlite3("log")),
    Goal("8", "uncached scan while the log is collected", "x", 4, True, to_sqlite3("collecting")),
    Goal("9", "4,096 protection groups are created", "s", 20, True, median("groups/count:4096", "created_s")),
    Goal("9", "their writer is replaced", "s", 5, True, median("groups/count:4096", "replaced_s")),
    Goal("9", "their network writes a commit and copy", "", 1.1, True, median("groups/count:4096", "sends_per_copy")),
    Goal("10", "CPU of an idle cluster, of one core", "%", 2, True, median("idle/processes:9", "cpu_percent")),
    Goal("11", "reader's lag p99 at 1,000 writes/s", "ms", 5, True, median("lag/rate:1000", "lag_p99_ms")),
    Goal("11", "redo a single-row upsert and copy", "B", 150, True, median("sql/upsert/clients:1", "redo_B")),
    Goal("11", "p50 with a zone dead, to the whole cluster's (worst load)", "x", 1.1, True,
         worst_of_members("zone-dead", "p50_us")),
    Goal("11", "p50 with one member slow (worst load)", "x", 1.1, True, worst_of_members("one-slow", "p50_us")),
    *(Goal("", f"ordered record appends/s, {clients} in flight, to {peer}", "x", limit, False,
           ratio(f"records/{name}/clients:{clients}", "per_second", f"records/{other}/clients:{clients}"))
      for name, other, peer, limit in [("records", "pages", "unordered page appends", 0.9),
                                       ("records", "etcd", "etcd's puts", 1.0)] for clients in (1, 16, 256)),
    Goal("", "pgbench attached to Sextant, 1 client, to `ANY 3` of five standbys", "x", 0.9, False, to_postgres("pgbench", 1)),
    Goal("", "the same with 16 clients", "x", 0.9, False, to_postgres("pgbench", 16)),
    *(goal for load, text, limit in [("uniform", "sysbench, uniform keys", 0.7), ("skewed", "sysbench, skewed keys", 0.5),
                                     ("queue-50ms", "a `SKIP LOCKED` queue, jobs of 50 ms", 0.7),
                                     ("queue-0ms", "a `SKIP LOCKED` queue, empty jobs", None)]
      for goal in (Goal("", f"{text}, round trips of 1 ms, to one MariaDB that syncs a binlog", "x", limit, False,
                        to_mariadb(load, "mariadb")),
                   Goal("", "the same to one without a binlog", "x", None, False, to_mariadb(load, "mariadb-no-binlog")))),
    Goal("", "time an update in a transaction of 16,000, to that in one of 1,000", "x", None, True,
         ratio("long-transaction/sextant/updates:16000", "us_per_update", "long-transaction/sextant/updates:1000")),
    Goal("", "p99 with a zone dead (worst load)", "x", 1.5, True, worst_of_members("zone-dead", "p99_us")),
    Goal("", "p99 with one member slow (worst load)", "x", 1.5, True, worst_of_members("one-slow", "p99_us")),
    Goal("", "reader's lag p99 at full load", "ms", 20, True, median("lag/rate:0", "lag_p99_ms")),
    Goal("", "point read p50, 1 client, to PostgreSQL's", "x", 1.5, True, to_postgres("read", 1, "p50_us")),
    Goal("", "the same at p99", "x", None, True, to_postgres("read", 1, "p99_us")),
    Goal("", "a million rows of CSV, to PostgreSQL's COPY", "x", 1.0, True,
         ratio("bulk/sextant/rows:1000000", "seconds", "bulk/postgres/rows:1000000")),
    Goal("", "round trips a page miss", "", 1.0, True, median("read/row/missing/clients:1", "round_trips")),
    Goal("", "CPU of a cached point select through the VFS", "µs", 3, True, median("BM_PointSelect", "cpu_time", 1e-3)),
    Goal("", "network writes a commit and copy, 64 clients", "", 0.06, True,
         median("sql/upsert/clients:64", "sends_per_copy")),
    Goal("", "recovery after 1 GiB, to that after 16 MiB", "x", None, True,
         ratio("recovery/MiB:1024", "recovery_ms", "recovery/MiB:16")),
]


# The commit path and the reads that miss. `counter` of the figure `name` is held against that of `to_name`. A `must`
# of None: shown, not judged.
Core = namedtuple("Core", "work beside counter name to_name must aim to_counter", defaults=(None, None, None))


def append_rows(beside, floor, musts=(None, None), aims=(None, None), disk=""):
    return [Core("one append, p50", beside, "p50_us", f"{disk}append/clients:1", f"{disk}floor/{floor}/depth:1",
                 musts[0], aims[0]),
            Core("appends/s, 256 in flight", beside, "per_second", f"{disk}append/clients:256",
                 f"{disk}floor/{floor}/depth:256", musts[1], aims[1])]


def postgres_row(work, name, clients, must, aim, counter="per_second"):
    return Core(work, "PostgreSQL", counter, f"{name}/sextant/clients:{clients}", f"{name}/postgres/clients:{clients}",
                must, aim)


CORE = [
    *append_rows("the floor", "tcp", musts=(1.8, 0.25), aims=(1.4, 0.4)),
    postgres_row("upsert, 1 client, p50", "load", 1, 0.85, 0.7, "p50_us"),
    postgres_row("upserts/s, 16 clients", "load", 16, 1.3, 1.7),
    postgres_row("upserts/s, 64 clients", "load", 64, 1.7, 2.5),
    postgres_row("upserts/s on a table of five times the caches", "large/upsert", 64, 1.0, 1.4),
    Core("the same with `--page-file`", "PostgreSQL", "per_second", "page-file/upsert/sextant/clients:64",
         "large/upsert/postgres/clients:64"),
    postgres_row("point reads/s on that table", "large/read", 16, None, None),
    Core("the same with `--page-file`", "PostgreSQL", "per_second", "page-file/read/sextant/clients:16",
         "large/read/postgres/clients:16", 0.7, 1.2),
    Core("scan of an uncached table", "sqlite3 on a file", "seconds", "scan/pages/MiB:2048", "scan/pages/MiB:2048", 5, 4,
         "sqlite3_s"),
    *append_rows("the floor with two hops", "tcp-two-hops"),
    *append_rows("the floor, both on ext4 with a journal", "tcp", disk="ext4-journal/"),
]


def core_outcome(row, value):
    if value is None:
        return "not measured"
    if row.must is None:
        return ""
    shown = float(f"{value:.3g}")
    reaches = (lambda limit: shown >= limit) if row.counter == "per_second" else (lambda limit: shown <= limit)
    return "aim met" if reaches(row.aim) else "must met" if reaches(row.must) else "**missed**"


def core_table(figures):
    def times(value):
        return "" if value is None else f"{number(value)}x"

    def latency(name):
        p50, p99 = figures.median(name, "p50_us"), figures.median(name, "p99_us")
        return "" if p50 is None else f"{number(p50)} / {number(p99)}"

    lines = ["| work | beside | must | aim | measured | | p99 | Sextant p50 / p99 µs | beside it p50 / p99 µs | page misses |",
             "|---" * 10 + "|"]
    for row in CORE:
        value = figures.ratio(row.name, row.counter, row.to_name, row.to_counter)
        if value is None:
            continue
        misses = figures.median(row.name, "misses")
        cells = [row.work, row.beside, times(row.must), times(row.aim), times(value), core_outcome(row, value),
                 times(figures.ratio(row.name, "p99_us", row.to_name)), latency(row.name), latency(row.to_name),
                 "" if misses is None else number(misses)]
        lines.append(f"| {' | '.join(cells)} |")
    return "\n".join(lines) if lines[2:] else ""


def judge(figures, goals=None):
    """What is judged is what is shown, three digits: counters are read a moment apart, and one commit more or less is no
    verdict."""
    verdicts = []
    for goal in GOALS if goals is None else goals:
        value = goal.measured(figures)
        if value is None or goal.limit is None:
            verdicts.append(Verdict(goal, value, None, None))
            continue
        value = float(f"{value:.3g}")
        is_met = value <= goal.limit if goal.at_most else value >= goal.limit
        verdicts.append(Verdict(goal, value, is_met, value / goal.limit))
    return verdicts


def outcome(verdict):
    goal = verdict.goal
    if verdict.value is None:
        return "not measured"
    if goal.limit is None:
        return ""
    if verdict.by in (0, 1):
        return "met"
    # How many times better or worse than the limit, always as a number above one.
    times = verdict.by if verdict.by >= 1 else 1 / verdict.by
    return f"{'met' if verdict.is_met else '**missed**'}, {number(times)}x {'better' if verdict.is_met else 'worse'}"


def table(verdicts):
    lines = ["| | goal | wanted | measured | |", "|---|---|---|---|---|"]
    for verdict in verdicts:
        goal = verdict.goal
        unit = goal.unit if goal.unit == "x" else f" {goal.unit}" if goal.unit else ""
        wanted = "" if goal.limit is None else f"{'≤' if goal.at_most else '≥'} {number(goal.limit)}{unit}"
        measured = "-" if verdict.value is None else f"{number(verdict.value)}{unit}"
        lines.append(f"| {goal.number} | {goal.text} | {wanted} | {measured} | {outcome(verdict)} |")
    return "\n".join(lines)
