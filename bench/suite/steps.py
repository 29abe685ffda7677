"""The steps of a round: what is started, for how long at most, and the figures that come of it."""

import json
import time
from collections import namedtuple

import aged
import bulk
import children
import cold
import conditions
import control
import distance
import journaled_disk
import paths
import pgbench
import rebuild
import records
import round_trips
import scale
import steady
import sysbench
import workloads
from figures import failures_of, from_google_benchmark

# `seconds`: what it takes on two quiet cores. It is ended when it takes four times that and a minute. `only_first`: once a run.
Step = namedtuple("Step", "name seconds only_first run")
# What a measurement takes. `short`: the round of `make bench`.
Times = namedtuple("Times", "seconds warmup lag short")
FULL = Times(seconds=3, warmup=1, lag=10, short=False)
SHORT = Times(seconds=1, warmup=0.5, lag=3, short=True)

CLIENTS = (1, 16, 64, 256)
SQL_WORKS = {"upsert": CLIENTS, "read": CLIENTS[:3], "mix": CLIENTS[:3]}
WORKS = {"sextant": SQL_WORKS, "postgres": SQL_WORKS, "mariadb": SQL_WORKS, "etcd": {"upsert": CLIENTS}}
CORE_WORKS = {"upsert": CLIENTS[:3]}
CORE_FLOORS = "^floor/tcp(-two-hops)?/depth:(1|256)/"
CORE_APPENDS = "^append/clients:(1|256)/"
BULK_ROWS = 1_000_000
BULK_TABLE = "create table bulk (id integer primary key, name varchar(40), city varchar(40), amount double precision)"
VOLUME_MIB = 2048
CONTROL_TIME_FACTOR = 16  # of the time of one measurement
CATCH_UP_SECONDS = 60  # MariaDB's replicas are waited for no longer


def limit(step):
    return 4 * step.seconds + 60


class Round:
    """Runs steps and hands what they measured to `take(name, counters)`."""

    def __init__(self, tools, times, take, note, baseline=None):
        self.tools, self.times, self.take, self.note, self.baseline = tools, times, take, note, baseline

    def google(self, binary, options, timeout):
        document = self.tools.benchmark(binary, options, timeout)
        for name, counters in from_google_benchmark(document).items():
            self.take(name, counters)
        for failure in failures_of(document):
            self.note(f"failed: {failure}")

    def floor(self, wanted, seconds=None):
        return lambda timeout: self.google(
            "sextant-bench-floor",
            ["--dir", self.tools.work, "--seconds", str(seconds or self.times.seconds), f"--benchmark_filter={wanted}"],
            timeout)

    def ext4_journal(self, timeout):
        """The floor and the appends once more, on a file system of their own."""
        with journaled_disk.mounted(self.tools.work) as folder:
            tools = children.Tools(self.tools.build, folder, self.tools.programs)
            there = Round(tools, self.times, lambda name, counters: self.take(f"ext4-journal/{name}", counters), self.note)
            there.floor("^floor/tcp/depth:(1|256)/")(timeout)
            there.cluster(CORE_APPENDS)(timeout)

    def cluster(self, pattern):
        def run(timeout):
            options = ["--dir", self.tools.work, "--seconds", self.times.seconds, "--warmup", self.times.warmup,
                       "--lag-seconds", self.times.lag, f"--benchmark_filter={pattern}"]
            try:
                self.google("sextant-bench-cluster", options, timeout)
            finally:
                self.tools.cluster_gone(self.tools.work / "cluster")
        return run

    def micro(self, timeout):
        self.google("sextant-bench-sql", ["--benchmark_filter=PointSelect|Update|Insert",
                                          "--benchmark_min_time=0.5"], timeout)

    def load(self, target, at, timeout, after=None, works=None):
        """The same closed loops for every system. What fails with so many clients is noted, and the next number tried."""
        deadline = time.monotonic() + timeout
        works = works or WORKS[target]
        for work, clients in [(work, clients) for work in works for clients in works[work]]:
            what = f"{target}, {work}, {clients} clients"
            try:
                out = children.run([self.tools.binary("sextant-bench-load"), target, at, "--work", work, "--clients",
                                    clients, "--seconds", self.times.seconds, "--warm-up", self.times.warmup],
                                   max(1, deadline - time.monotonic()))
            except children.Failed as failure:
                self.note(f"{what}: {failure}")
                continue
            counters = json.loads(out)
            if counters["errors"]:
                self.note(f"{what}: {counters['errors']} errors: {counters['first_error']}")
            counters["per_second"] = counters.pop("commits_per_second")
            if after is not None and work == "upsert":
                counters.update(after())
            self.take(f"{'load' if work == 'upsert' else work}/{target}/clients:{clients}", counters)

    def bulk(self, target, at, timeout):
        """A CSV file by the system's own shell, as fast as that can."""
        path = csv_file(self.tools.work)
        commands = {
            "sextant": [self.tools.binary("sextant"), "sql", "--endpoints", at, "-e", BULK_TABLE,
                        "-e", f".import --csv {path} bulk"],
            "postgres": ["psql", "-q", at, "-c", BULK_TABLE, "-c", f"\\copy bulk from '{path}' csv"],
        }
        if target == "mariadb":
            host, port = at.split()
            commands[target] = ["mariadb", "--no-defaults", "--local-infile=1", "-h", host, "-P", port, "-u", "root",
                                "sextant", "-e", f"{BULK_TABLE}; load data local infile '{path}' into table bulk "
                                "fields terminated by ','"]
        began = time.monotonic()
        children.run(commands[target], timeout)
        seconds = time.monotonic() - began
        self.take(f"bulk/{target}/rows:{BULK_ROWS}", {"seconds": seconds, "per_second": BULK_ROWS / seconds})

    def sysbench(self, target, address, timeout):
        sysbench.run(target, address, self.times, self.take, timeout)

    def sextant(self, timeout):
        folder = self.tools.work / "load"
        try:
            at = self.tools.cluster_up(folder)
            self.load("sextant", at, timeout)
            self.bulk("sextant", at, timeout)
            self.sysbench("sextant", (*self.tools.mysql_address(folder), "main"), timeout)
        finally:
            self.tools.cluster_gone(folder)

    def upserts(self, timeout):
        """Of Sextant and PostgreSQL."""
        folder = self.tools.work / "load"
        try:
            self.load("sextant", self.tools.cluster_up(folder), timeout, works=CORE_WORKS)
        finally:
            self.tools.cluster_gone(folder)
        with self.tools.peer("postgres") as at:
            self.load("postgres", at, timeout, works=CORE_WORKS)

    def compare(self, chosen):
        comparison = conditions.Comparison(self.tools, self.take, self.times.seconds, self.times.warmup)
        return lambda timeout: comparison.run(chosen, timeout)

    def by_turns(self, run):
        seconds = max(1, round(self.times.seconds / distance.TURNS))
        return lambda timeout: run(distance.Loads(self.tools, seconds, timeout), self.take)

    def control(self, load):
        seconds = CONTROL_TIME_FACTOR * self.times.seconds
        return Step(f"control-{load}", 2 * seconds + 20, True,
                    lambda timeout: control.run(self.tools, self.take, load, seconds, timeout))

    def size(self, full, trial):
        """A figure's name has its size, so no table of the manual takes that of a trial."""
        return trial if self.times.seconds < FULL.seconds else full

    def operations(self, timeout):
        bulk.Bulk(self.tools, self.take, self.size(bulk.FULL_ROWS, bulk.TRIAL_ROWS), timeout).run()

    def repair(self, timeout):
        rebuild.run(self.tools, self.take, self.size(rebuild.FULL_MIB, rebuild.TRIAL_MIB), self.times.seconds, timeout)

    def scale(self, measure):
        measured = scale.Scale(self.tools, self.take)
        return lambda _: measured.run(lambda: measure(measured))

    def peer(self, name):
        def run(timeout):
            with self.tools.peer(name) as at:
                behind = (lambda: behind_ms(at)) if name == "mariadb" else None
                self.load(name, at, timeout, behind)
                if name != "etcd":
                    self.bulk(name, at, timeout)
                if name == "mariadb":
                    self.sysbench(name, (*at.split(), "sextant"), timeout)
        return run


def csv_file(folder):
    path = folder / "bulk.csv"
    if not path.exists():
        with path.open("w", encoding="ascii") as file:
            for row in range(BULK_ROWS):
                file.write(f"{row},name {row * 7919 % 999983},city {row % 5000},{row * 31 % 1000000}.{row % 100:02}\n")
    return path


def mariadb(host, port, sql):
    return children.run(["mariadb", "--no-defaults", "-h", host, "-P", port, "-u", "root", "-N", "-e", sql],
                        30).strip()


def behind_ms(at):
    """How long the slowest replica takes to show what the source had committed when its load ended."""
    host, port = at.split()[0], int(at.split()[1])
    written = mariadb(host, port, "select @@gtid_binlog_pos")
    began = time.monotonic()
    for replica in range(port + 1, port + 6):
        left = began + CATCH_UP_SECONDS - time.monotonic()
        # 0: reached; -1: the time is over.
        if left <= 0 or mariadb(host, replica, f"select master_gtid_wait('{written}', {min(left, 25):.1f})") != "0":
            return {"behind_ms": CATCH_UP_SECONDS * 1000.0, "behind_at_least": 1}
    return {"behind_ms": (time.monotonic() - began) * 1000}


def steady_steps_of(round_):
    loads = steady.Steady(round_.tools, round_.take, round_.baseline)
    seconds = 3 * steady.third_seconds() + 10
    return [
        Step("steady-records", seconds, True, loads.records),
        *([Step("steady-baseline", seconds, True, loads.baseline_records)] if round_.baseline else []),
        Step("steady-upserts", seconds, True, loads.upserts),
        Step("steady-postgres", seconds, True, loads.postgres_upserts),
        Step("steady-floor", 15, True, round_.floor("^floor/blocks/", seconds=10)),
        Step("steady-large", seconds, True, loads.large_records),
        Step("steady-pages", seconds, True, loads.paced_pages),
    ]


def core_steps_of(round_):
    """What ratios.CORE needs, the floors that explain it, and the long operations."""
    return [
        Step("floor", 18, False, round_.floor(CORE_FLOORS)),
        Step("append", 11, False, round_.cluster(CORE_APPENDS)),
        Step("upserts", 38, False, round_.upserts),
        Step("large", 165, True, round_.compare([conditions.LARGE_WITH_FILE, conditions.LARGE])),
        Step("cold", 120, True, lambda timeout: cold.run(round_.tools, round_.take, round_.times.seconds, timeout)),
        Step("aged-log", 150, True, lambda timeout: aged.trimmed_log(round_.tools, round_.take, timeout)),
        Step("aged-updates", 150, True, lambda timeout: aged.scattered_updates(round_.tools, round_.take, timeout)),
        Step("scan", 150, True, round_.scale(lambda measured: measured.stored_pages(VOLUME_MIB))),
        Step("ext4-journal", 40, True, round_.ext4_journal),
        Step("distance", 120, True, round_.by_turns(distance.run)),
        Step("paths", 90, True, round_.by_turns(paths.run)),
        *(round_.control(load) for load in control.LOADS),
        *steady_steps_of(round_),
        Step("bulk", 170, True, round_.operations),
        # Its files displace everything else from the kernel's cache, so it comes last.
        Step("repair", 600, True, round_.repair),
    ]


def steps_of(round_, short):
    """Floors, the system and its peers by turns."""
    if short:
        return [
            Step("floor", 14, False, round_.floor("^floor/tcp/")),
            Step("append", 12, False, round_.cluster("^append/")),
            Step("sql", 25, False, round_.cluster("^sql/.*/clients:(1|64)/")),
            Step("members", 30, False, round_.cluster("^members/(whole|zone-dead)/")),
            Step("read", 18, False, round_.cluster("^read/")),
            Step("lag", 18, False, round_.cluster("^lag/")),
            Step("recovery", 8, False, round_.cluster("^recovery/MiB:16/")),
            Step("micro", 8, False, round_.micro),
        ]
    return [
        Step("floor", 35, False, round_.floor("^floor/tcp")),
        Step("append", 22, False, round_.cluster("^append/")),
        Step("records", 50, False, records.Records(round_.tools, round_.take, round_.times.seconds).run),
        Step("sextant", 70, False, round_.sextant),
        Step("postgres", 60, False, round_.peer("postgres")),
        Step("pgbench", 70, False, pgbench.Pgbench(round_.tools, round_.take, round_.times.seconds).run),
        Step("members", 90, False, round_.cluster("^members/")),
        Step("lag", 42, False, round_.cluster("^lag/")),
        Step("idle", 15, False, round_.scale(scale.Scale.idle)),
        Step("groups", 15, False, round_.scale(scale.Scale.groups)),
        Step("ext4-journal", 40, True, round_.ext4_journal),
        Step("zones", 50, True, round_.compare(conditions.ZONES)),
        Step("sizes", 220, True, round_.compare(conditions.SIZES)),
        Step("mariadb", 140, True, round_.peer("mariadb")),
        Step("round-trips", 200, True, round_trips.RoundTrips(round_.tools, round_.take).run),
        Step("workloads", 130, True,
             lambda timeout: workloads.run(round_.tools, round_.take, round_.times.seconds, timeout)),
        Step("etcd", 30, True, round_.peer("etcd")),
        Step("binlog", 30, True, round_.cluster("^binlog/")),
        Step("sql", 95, True, round_.cluster("^sql/")),
        Step("read", 40, True, round_.cluster("^read/")),
        Step("micro", 10, True, round_.micro),
        Step("volume", 240, True, round_.scale(lambda measured: measured.volume(VOLUME_MIB))),
        Step("recovery", 150, True, round_.cluster("^recovery/")),
        *steady_steps_of(round_),
    ]
