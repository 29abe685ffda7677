"""Loads that last three times as long as the log is retained, with default flags. The last third counts."""

import json
import os
import pathlib
import re
import statistics
import subprocess
import threading
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

import children

MIB = 1 << 20
DEFAULT_RETAIN_SECONDS = 60
FIRST_SECONDS = 10
SAMPLE_SECONDS = 5
# The share of a short run's rate at which the latency of page appends is measured.
PACED_SHARE = 0.4
UPSERT_CLIENTS, UPSERT_BYTES = 64, 900
# bench/peers/postgres.sh postpones checkpoints; these are PostgreSQL's own defaults.
DEFAULT_CHECKPOINTS = "max_wal_size=1GB checkpoint_timeout=5min"
RATE_LINE = re.compile(r"^(?:warm-up|measuring): (\d+) answers/s$", re.MULTILINE)

Counters = dict[str, Any]


def third_seconds() -> int:
    """SEXTANT_RETAIN_S reaches the servers too, so it shortens a trial."""
    return int(os.environ.get("SEXTANT_RETAIN_S", DEFAULT_RETAIN_SECONDS))


def rate_figures(by_second: Sequence[int]) -> Counters:
    if len(by_second) < 3:
        raise children.Failed("the load reported no rates")
    last = by_second[-(len(by_second) // 3):]
    rate, first = statistics.mean(last), statistics.mean(by_second[:FIRST_SECONDS])
    return {"by_second": list(by_second), "per_second": rate, "first_per_second": first,
            "slowest_per_second": min(last), "slowest_of_run_per_second": min(by_second[1:]),
            "mean_per_second": statistics.mean(by_second)}


def level_figures(name: str, samples: Sequence[float]) -> Counters:
    """The peaks of the second and the last third, which are about equal if the figure has levelled off."""
    third = max(len(samples) // 3, 1)
    return {f"{name}_before_MiB": max(samples[-2 * third:-third], default=0) / MIB,
            f"{name}_MiB": max(samples[-third:], default=0) / MIB}


def proc_number(pid: int, file: str, key: str) -> int:
    lines = pathlib.Path(f"/proc/{pid}/{file}").read_text().splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith(f"{key}:"))


@dataclass
class Steady:
    tools: children.Tools
    take: Callable[[str, Mapping[str, Any]], None]
    baseline: pathlib.Path | None = None  # the programs of another release
    folder: pathlib.Path = field(init=False)

    def __post_init__(self) -> None:
        self.folder = self.tools.work / "steady"

    def records(self, timeout: float) -> None:
        self.measure("records", 256, lambda: self.bench("records", 256, 256, timeout), "--engine", "raw")

    def baseline_records(self, timeout: float) -> None:
        if self.baseline is None:
            return
        tools = children.Tools(self.tools.build, self.tools.work, self.baseline)
        Steady(tools, lambda name, counters: self.take(f"{name}-baseline", counters)).records(timeout)

    def large_records(self, timeout: float) -> None:
        self.measure("large-records", 65536, lambda: self.bench("records", 32, 65536, timeout), "--engine", "raw")

    def paced_pages(self, timeout: float) -> None:
        def load() -> Counters:
            short = json.loads(self.tools.sextant(self.folder, "bench", "log", "--clients", "256", "--seconds", "3",
                                                  "--warmup", "1", "--output", "json"))
            return self.bench("log", 256, 256, timeout, "--rate", f"{PACED_SHARE * short['commits_per_second']:.0f}")
        self.measure("paced-pages", 256, load)

    def upserts(self, timeout: float) -> None:
        self.measure("upserts", UPSERT_BYTES,
                     lambda: self.upsert("sextant", self.tools.nodes(self.folder)["writer"]["listen"], timeout))

    def postgres_upserts(self, timeout: float) -> None:
        peer = self.tools.peer("postgres")
        peer.env["SETTINGS"] = DEFAULT_CHECKPOINTS
        with peer as at:
            self.take("lasting/upserts-postgres", self.upsert("postgres", at, timeout))

    def upsert(self, target: str, at: str, timeout: float) -> Counters:
        result = json.loads(children.run(
            [self.tools.binary("sextant-bench-load"), target, at, "--clients", UPSERT_CLIENTS, "--value-bytes",
             UPSERT_BYTES, "--warm-up", 2 * third_seconds(), "--seconds", third_seconds()], timeout))
        if result["errors"]:
            raise children.Failed(f"{target}: {result['first_error']}")
        return {**rate_figures(result["by_second"]), "p50_us": result["p50_us"], "p99_us": result["p99_us"]}

    def bench(self, verb: str, clients: int, value_bytes: int, timeout: float, *more: str) -> Counters:
        words = [self.tools.binary("sextant"), "bench", verb, "--clients", clients, "--value-bytes", value_bytes,
                 "--warmup", 2 * third_seconds(), "--seconds", third_seconds(), "--output", "json", *more,
                 "--dir", self.folder]
        try:
            done = subprocess.run([str(word) for word in words], capture_output=True, text=True, timeout=timeout,
                                  check=False)
        except subprocess.TimeoutExpired:
            raise children.Failed(f"bench {verb}: not done after {timeout:.0f} s") from None
        if done.returncode != 0:
            raise children.Failed(f"bench {verb}: {done.stderr.strip().splitlines()[-1:]}")
        result = json.loads(done.stdout)
        if result["errors"]:
            raise children.Failed(f"bench {verb}: {result['errors']} errors")
        return {**rate_figures([int(rate) for rate in RATE_LINE.findall(done.stderr)]),
                "p50_us": result["latency_us"]["p50"], "p99_us": result["latency_us"]["p99"]}

    def measure(self, name: str, value_bytes: int, load: Callable[[], Counters], *options: str) -> None:
        """Runs the load on a new cluster, and watches the storage nodes meanwhile."""
        logs: list[float] = []
        residents: list[float] = []
        is_over = threading.Event()

        def watch() -> None:
            while not is_over.wait(SAMPLE_SECONDS):
                logs.append(max(self.tools.storage_metrics(self.folder, "sextant_storage_segment_log_bytes")))
                residents.append(1024 * max(proc_number(pid, "status", "VmRSS") for pid in pids))

        watcher = threading.Thread(target=watch)
        try:
            # The segments keep their default size, and no reader shares the cores.
            self.tools.sextant(self.folder, "cluster", "up", "--readers", "0", *options,
                               env={"SEXTANT_BIN_DIR": str(self.tools.binary("sextant-storage-node").parent)})
            pids = [node["pid"] for node in children.storage_nodes(self.tools.nodes(self.folder))]
            watcher.start()
            counters = load()
            written = statistics.mean(proc_number(pid, "io", "write_bytes") for pid in pids)
            slowed = self.tools.storage_metrics(self.folder, "sextant_storage_writers_slowed_seconds_total")
        finally:
            is_over.set()
            if watcher.is_alive():
                watcher.join()
            self.tools.cluster_gone(self.folder)
        self.take(f"lasting/{name}", {
            **counters, **level_figures("log", logs), **level_figures("resident", residents),
            "bytes_per_second": counters["per_second"] * value_bytes, "slowed_s": statistics.median(slowed),
            "written_per_byte": written / (sum(counters["by_second"]) * value_bytes)})
