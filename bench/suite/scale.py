"""What size and idleness cost: a large database, thousands of protection groups, and a cluster without load."""

import json
import pathlib
import sqlite3
import statistics
import time
from collections.abc import Callable
from contextlib import closing
from dataclasses import dataclass

import children
from conditions import MIB, Take

GROUPS = 4096
IDLE_SECONDS = 8
CREATE = "CREATE TABLE t(id INTEGER PRIMARY KEY, value BLOB)"
# 8 MiB of pages, half of whose bytes can be compressed.
INSERT = ("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 8192) "
          "INSERT INTO t(value) SELECT CAST(randomblob(500) || printf('%500d', i) AS BLOB) FROM n")
INSERT_MIB = 8
SCAN = "SELECT sum(length(value)) FROM t"
VOLUME_OPTIONS = ("--readers", "0", "--segment-size", "10GiB")
VOLUME_ENV = {"SEXTANT_RETAIN_S": "0", "SEXTANT_PAGE_CACHE": "32MiB"}
LOG_BYTES = "sextant_storage_segment_log_bytes"
# The last round may wait for four times --collect-log.
UNCOLLECTED_BYTES = 40 * MIB
PAGES_STORED = "sextant_storage_pages_stored_total"


def timed(work: Callable[[], object]) -> float:
    began = time.monotonic()
    work()
    return time.monotonic() - began


def cpu_seconds(pid: int) -> float:
    """Of all threads, also those that have ended."""
    process_clock = (~pid << 3) | 2  # what clock_getcpuclockid(3) returns on Linux
    return time.clock_gettime(process_clock)


@dataclass
class Scale:
    tools: children.Tools
    take: Take

    @property
    def folder(self) -> pathlib.Path:
        return self.tools.work / "scale"

    def sql(self, text: str) -> None:
        self.tools.sextant(self.folder, "sql", "--patience-ms", "60000", "-e", text)

    def run(self, measure: Callable[[], None]) -> None:
        try:
            measure()
        finally:
            self.tools.cluster_gone(self.folder)

    def idle(self) -> None:
        self.tools.cluster_up(self.folder)
        self.sql(CREATE)
        time.sleep(3)
        pids = [node["pid"] for node in self.tools.nodes(self.folder).values()]
        before = sum(map(cpu_seconds, pids))
        seconds = timed(lambda: time.sleep(IDLE_SECONDS))
        spent = sum(map(cpu_seconds, pids)) - before
        self.take(f"idle/processes:{len(pids)}", {"cpu_percent": 100 * spent / seconds})

    def groups(self) -> None:
        options = ("--segment-size", "1MiB", "--protection-groups", str(GROUPS))
        created = timed(lambda: self.tools.cluster_up(self.folder, *options))
        self.sql(CREATE)
        report = json.loads(
            self.tools.sextant(self.folder, "bench", "sql", "--clients", "1", "--seconds", "3", "--output", "json"))
        self.tools.sextant(self.folder, "cluster", "kill", "writer")
        replaced = timed(lambda: self.sql("INSERT INTO t(value) VALUES(1)"))
        self.take(f"groups/count:{GROUPS}", {"created_s": created, "replaced_s": replaced,
                                             "sends_per_copy": report["server"]["network_writes_per_commit_and_copy"]})

    @property
    def local(self) -> pathlib.Path:
        return self.tools.work / "local.db"

    def load(self, mib: int) -> None:
        """The same table in a local file and in a new cluster."""
        inserts = mib // INSERT_MIB
        with closing(sqlite3.connect(self.local, isolation_level=None)) as database:
            for statement in ["PRAGMA synchronous = OFF", CREATE, *[INSERT] * inserts, SCAN]:
                database.execute(statement).fetchall()
        self.tools.cluster_up(self.folder, *VOLUME_OPTIONS, env={**VOLUME_ENV, "SEXTANT_UPKEEP": "0"})
        self.sql(CREATE)
        for _ in range(inserts):
            self.sql(INSERT)

    def scan(self, name: str, mib: int) -> None:
        local_seconds = min(timed(lambda: children.run(["sqlite3", self.local, SCAN], 300)) for _ in range(2))
        self.take(f"scan/{name}/MiB:{mib}", {"seconds": timed(lambda: self.sql(SCAN)), "sqlite3_s": local_seconds})

    def volume(self, mib: int) -> None:
        """The log is kept until the database is loaded, so that collecting it can be measured alone."""
        self.load(mib)
        self.scan("log", mib)
        self.restart(f"restart/log/MiB:{mib}", {"SEXTANT_UPKEEP": "0"})
        self.collect(mib, lambda: self.scan("collecting", mib))
        self.scan("pages", mib)
        self.restart(f"restart/pages/MiB:{mib}", {})
        self.local.unlink()

    def stored_pages(self, mib: int) -> None:
        """Only the last scan of `volume`."""
        self.load(mib)
        self.collect(mib, lambda: None)
        self.scan("pages", mib)
        self.local.unlink()

    def collect(self, mib: int, meanwhile: Callable[[], None]) -> None:
        """One node serves most of a scan, so the median of the nodes is the cost of collection."""
        def log_bytes() -> float:
            return max(self.tools.storage_metrics(self.folder, LOG_BYTES))

        self.tools.sextant(self.folder, "cluster", "kill", "all")
        self.tools.cluster_up(self.folder, *VOLUME_OPTIONS, env=VOLUME_ENV)
        pids = [node["pid"] for node in children.storage_nodes(self.tools.nodes(self.folder))]
        before, log = [cpu_seconds(pid) for pid in pids], log_bytes()
        began = time.monotonic()
        self.sql("CREATE TABLE later(x)")
        if not children.wait_until(lambda: min(self.tools.storage_metrics(self.folder, PAGES_STORED)) > 0, 120):
            raise children.Failed("the collection did not begin in two minutes")
        meanwhile()
        if not children.wait_until(lambda: log_bytes() < UNCOLLECTED_BYTES, 600, interval=1):
            raise children.Failed("the log was not collected in ten minutes")
        seconds = time.monotonic() - began
        time.sleep(3)  # for compactions
        spent = statistics.median(cpu_seconds(pid) - earlier for pid, earlier in zip(pids, before, strict=True))
        self.take(f"collect/MiB:{mib}", {"seconds": seconds, "cpu_s_per_GB": spent / (log / 1e9)})

    def restart(self, name: str, env: dict[str, str]) -> None:
        def all_stream() -> bool:
            status = json.loads(self.tools.sextant(self.folder, "cluster", "status", "--output", "json"))
            return bool(status["streaming_members"] == 6)

        self.tools.sextant(self.folder, "cluster", "kill", "az2-a")
        began = time.monotonic()
        self.tools.sextant(self.folder, "cluster", "start", "az2-a", env=env)
        if not children.wait_until(all_stream, 120):
            raise children.Failed("a restarted storage node did not stream in two minutes")
        self.take(name, {"seconds": time.monotonic() - began})
