"""Sextant and PostgreSQL under the same real conditions: distant zones, a steady state, a large table."""

import contextlib
import json
import pathlib
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

import children
from steady import proc_number

Take = Callable[[str, Mapping[str, float]], None]
MIB = 1 << 20
# A segment begins its last round once its log has expired and it counts as idle, which takes up to seven seconds.
QUIET_SECONDS = 9
FILL_ROWS = 25_000


@dataclass(frozen=True)
class Zones:
    """Round-trip times between the writer's zone and the two others."""

    second: str
    third: str
    jitter: str


@dataclass(frozen=True)
class Condition:
    name: str
    loads: Sequence[tuple[str, int]]  # work and clients
    rows: int = 10_000
    value_bytes: int = 100
    time_factor: int = 1  # of the suite's time for warming up and measuring
    zones: Zones | None = None
    sextant: Mapping[str, str] = field(default_factory=dict)  # the nodes' environment
    postgres: str | None = ""  # settings; None: Sextant alone


# Log is collected, and WAL is checkpointed, while the load runs.
COLLECTING = {"SEXTANT_RETAIN_S": "1"}
CHECKPOINTING = "min_wal_size=32MB max_wal_size=32MB"
SMALL_CACHES = {"SEXTANT_PAGE_CACHE": "16MiB", "SEXTANT_BLOCK_CACHE": "16MiB"}

ZONES = [
    Condition("zones", [("upsert", 1), ("upsert", 64)], zones=Zones("1ms", "1ms", "200us")),
    Condition("slow-zone", [("upsert", 1), ("upsert", 64)], zones=Zones("1ms", "10ms", "200us")),
]
LARGE = Condition("large", [("upsert", 64), ("read", 16)], rows=82_000, value_bytes=900, time_factor=4,
                  sextant={**COLLECTING, **SMALL_CACHES}, postgres=f"{CHECKPOINTING} shared_buffers=16MB")
# PostgreSQL reads a missing page from a local file too.
LARGE_WITH_FILE = replace(LARGE, name="page-file", postgres=None,
                          sextant={**LARGE.sextant, "SEXTANT_PAGE_FILE": "256MiB"})
SIZES = [
    Condition("steady", [("upsert", 64)], value_bytes=900, time_factor=6, sextant=COLLECTING, postgres=CHECKPOINTING),
    LARGE_WITH_FILE,
    LARGE,
]


def counted(first: int, last: int) -> str:
    return f"WITH RECURSIVE n(i) AS (SELECT {first} UNION ALL SELECT i + 1 FROM n WHERE i < {last})"


def fill(table: str, columns: str, rows: int) -> list[str]:
    """Returns the statements that insert the rows. `columns` may use the row's number i."""
    return [f"{counted(done + 1, min(done + FILL_ROWS, rows))} INSERT INTO {table} SELECT {columns} FROM n"
            for done in range(0, rows, FILL_ROWS)]


def await_collection(tools: children.Tools, folder: pathlib.Path, timeout: float) -> None:
    """Watches the nodes' writes, because compactions go on after a round, and some log is never collected."""
    nodes = children.storage_nodes(tools.nodes(folder))
    written: list[int] = []

    def is_quiet() -> bool:
        written.append(sum(proc_number(node["pid"], "io", "write_bytes") for node in nodes))
        return len(written) > QUIET_SECONDS and written[-1] - written[-1 - QUIET_SECONDS] < len(nodes) * MIB

    if not children.wait_until(is_quiet, timeout, 1):
        raise children.Failed(f"the storage nodes still write after {timeout:.0f} s without load")


@dataclass
class Comparison:
    tools: children.Tools
    take: Take
    seconds: float
    warmup: float

    def run(self, conditions: Sequence[Condition], timeout: float) -> None:
        for condition in conditions:
            self.sextant(condition, timeout)
            if condition.postgres is None:
                continue
            with self.postgres(condition) as at:
                self.load("postgres", at, condition, timeout, dict)

    def load(self, target: str, at: str, condition: Condition, timeout: float,
             more_counters: Callable[[], dict[str, float]], settle: Callable[[], None] = lambda: None) -> None:
        for number, (work, clients) in enumerate(condition.loads):
            if work == "read":
                settle()  # All six nodes would otherwise collect the log of the writes on the readers' cores.
            counters = json.loads(children.run(
                [self.tools.binary("sextant-bench-load"), target, at, "--work", work, "--clients", clients,
                 "--rows", condition.rows, "--value-bytes", condition.value_bytes,
                 "--seconds", self.seconds * condition.time_factor, "--warm-up", self.warmup * condition.time_factor,
                 *(["--keep-table"] if number > 0 else [])], timeout))
            if counters["errors"]:
                raise children.Failed(f"{condition.name}, {target}, {work}: {counters['first_error']}")
            counters["per_second"] = counters.pop("commits_per_second")
            self.take(f"{condition.name}/{work}/{target}/clients:{clients}", {**counters, **more_counters()})

    def sextant(self, condition: Condition, timeout: float) -> None:
        folder = self.tools.work / condition.name
        options = []
        if zones := condition.zones:
            options = ["--zone-latency", f"{zones.second},az3={zones.third}", "--zone-jitter", zones.jitter]
        try:
            at = self.tools.cluster_up(folder, *options, env=condition.sextant)
            self.load("sextant", at, condition, timeout, lambda: self.log_sizes(folder),
                      lambda: await_collection(self.tools, folder, timeout))
        finally:
            self.tools.cluster_gone(folder)

    def log_sizes(self, folder: pathlib.Path) -> dict[str, float]:
        """In a steady state a node keeps only a small part of the log that it has received."""
        return {"log_written_MiB": max(self.tools.storage_metrics(folder, "sextant_storage_batch_bytes_total")) / MIB,
                "log_kept_MiB": max(self.tools.storage_metrics(folder, "sextant_storage_segment_log_bytes")) / MIB}

    @contextlib.contextmanager
    def postgres(self, condition: Condition) -> Iterator[str]:
        peer = self.tools.peer("postgres")
        peer.env["SETTINGS"] = condition.postgres or ""
        with contextlib.ExitStack() as stack:
            if condition.zones:
                stack.enter_context(relays(self.tools, peer, condition.zones))
            yield stack.enter_context(peer)


@contextlib.contextmanager
def relays(tools: children.Tools, postgres: children.Peer, zones: Zones) -> Iterator[None]:
    """One standby is in the primary's zone, and two are in each other zone."""
    second, third = postgres.port + 10, postgres.port + 11
    postgres.env["UPSTREAM_PORTS"] = f"{postgres.port} {second} {second} {third} {third}"
    with contextlib.ExitStack() as stack:
        for port, latency in ((second, zones.second), (third, zones.third)):
            stack.enter_context(children.started(
                [tools.binary("sextant"), "region", "relay", "--latency", latency, "--jitter", zones.jitter,
                 "--link", f"{postgres.host}:{port}={postgres.host}:{postgres.port}"]))
        yield
