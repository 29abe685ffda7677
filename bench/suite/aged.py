"""The lasting state of a storage node, in which each page that it stores replaces an older one."""

import re
import statistics
from collections.abc import Callable, Mapping, Sequence
from typing import Any, NamedTuple

import children
import conditions
from conditions import MIB, Take
from scale import LOG_BYTES, cpu_seconds
from steady import proc_number
from steady_report import Median, table

LOADS = {"log": "records of 3 kB to eight trimmed logs, per GB of collected log",
         "updates": "scattered updates of 100 bytes, per GB of new values"}
# The scrub's first pass would count as a cost of the load.
ENV = {**conditions.COLLECTING, "SEXTANT_SCRUB_RATE": "64KiB"}
ROUNDS, RECEIVED = "sextant_storage_collect_rounds_total", "sextant_storage_batch_bytes_total"
LOGS, KEPT_MIB, MEASURED_MIB = 8, 256, 512
ROWS, UPDATES, UPDATES_AT_ONCE, UPDATE_BYTES = 562_000, 120_000, 2000, 100
# A round of 2 MiB of log rewrites the same share of these 200 MB as a round of the default size does of 6.4 GB.
SMALL_ROUNDS, ROUND_BYTES = {"SEXTANT_COLLECT_LOG": "256KiB"}, 2.2 * MIB


class Usage(NamedTuple):
    cpu_seconds: float
    written_bytes: float
    data_bytes: float


def usage(node: Mapping[str, Any], data_bytes: float) -> Usage:
    return Usage(cpu_seconds(node["pid"]), proc_number(node["pid"], "io", "write_bytes"), data_bytes)


def figures_of(spans: Sequence[tuple[Usage, Usage]]) -> dict[str, float]:
    """Takes the first and the last sample of each node, and returns the figures of the mean node."""
    used = Usage(*(statistics.mean(last[i] - first[i] for first, last in spans) for i in range(len(Usage._fields))))
    return {"cpu_s_per_GB": 1e9 * used.cpu_seconds / used.data_bytes,
            "written_per_byte": used.written_bytes / used.data_bytes}


def trimmed_log(tools: children.Tools, take: Take, timeout: float) -> None:
    """Samples each node at the ends of its rounds, because collected log is counted only then."""
    with (tools.cluster("aged", "--readers", "0", "--engine", "raw", "--segment-size", "10GiB", env=ENV) as folder,
          (folder / "load.log").open("w") as log,
          children.started([tools.binary("sextant"), "bench", "records", "--streams", LOGS, "--clients", 64,
                            "--value-bytes", 3000, "--seconds", timeout, "--dir", folder], log) as load):
        nodes = children.storage_nodes(tools.nodes(folder))
        by_round: list[dict[float, Usage]] = [{} for _ in nodes]

        def names() -> set[str]:
            return set(re.findall(r"sextant-bench/[0-9a-f]+-\d+", tools.sextant(folder, "log", "list")))

        def spans() -> list[tuple[Usage, Usage]]:
            return [(min(ends.values()), max(ends.values())) for ends in by_round if ends]

        def sample_and_check() -> bool:
            if load.poll() is not None:
                raise children.Failed(f"the load has ended: {(folder / 'load.log').read_text()[-300:]}")
            for node, ends in zip(nodes, by_round):
                lines = children.metrics(node)
                collected = children.metric(lines, RECEIVED) - children.metric(lines, LOG_BYTES)
                if collected >= KEPT_MIB * MIB:  # Pages are reused only once the logs are full.
                    ends.setdefault(children.metric(lines, ROUNDS), usage(node, collected))
            measured = [last.data_bytes - first.data_bytes for first, last in spans()]
            return all(by_round) and min(measured) >= MEASURED_MIB * MIB

        if not children.wait_until(lambda: len(names()) == LOGS, 60):
            raise children.Failed("the load has not created its logs")
        for name in names():
            tools.sextant(folder, "log", "retention", name, "--max-size", f"{KEPT_MIB // LOGS}MiB")
        if not children.wait_until(sample_and_check, timeout, 0.25):
            raise children.Failed("the storage nodes have collected too little log")
        load.kill()  # It need not delete its logs, because the whole cluster is removed.
    take("aged/log", figures_of(spans()))


def scattered_updates(tools: children.Tools, take: Take, timeout: float) -> None:
    """The writer caches the whole table, so that no page read counts."""
    with tools.cluster("aged", "--readers", "0", env={**ENV, **SMALL_ROUNDS, "SEXTANT_PAGE_CACHE": "512MiB"}) as folder:
        for sql in ["CREATE TABLE event(id INTEGER PRIMARY KEY, url TEXT, body TEXT)",
                    *conditions.fill("event", "i, hex(randomblob(65)), hex(randomblob(100))", ROWS)]:
            tools.sextant(folder, "sql", "--timeout-ms", "200000", "-e", sql)
        conditions.await_collection(tools, folder, timeout)
        nodes = children.storage_nodes(tools.nodes(folder))
        before = [usage(node, 0) for node in nodes]
        for _ in range(UPDATES // UPDATES_AT_ONCE):
            # A node that fell behind would make larger rounds, which are cheaper for each update.
            children.wait_until(lambda: children.metric(children.metrics(nodes[0]), LOG_BYTES) <= ROUND_BYTES, 8)
            tools.sextant(folder, "sql", "-e", f"{conditions.counted(1, UPDATES_AT_ONCE)} UPDATE event SET body = "
                          f"hex(randomblob({UPDATE_BYTES // 2})) || substr(body, {UPDATE_BYTES + 1}) "
                          f"WHERE id IN (SELECT 1 + abs(random()) % {ROWS} FROM n)")
        conditions.await_collection(tools, folder, timeout)
        after = [usage(node, UPDATES * UPDATE_BYTES) for node in nodes]
    take("aged/updates", figures_of(list(zip(before, after))))


def tables(median: Median, shown: Callable[[float | None], str]) -> str:
    return table(["load", "CPU seconds of a node", "GB that it writes"],
                 [[title, *(shown(median(f"aged/{load}", counter)) for counter in ("cpu_s_per_GB", "written_per_byte"))]
                  for load, title in LOADS.items()])
