"""The cost of collection: two clusters run by turns under the same load, and one of them collects nothing.

A cluster is paused together with its load, so it has no idle time in which collection could catch up. It has no reader
that could take over, and the watchdog counts a pause as one sample.
"""

import contextlib
import os
import pathlib
import signal
import statistics
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass

import children
from conditions import MIB, Take
from steady import UPSERT_BYTES, UPSERT_CLIENTS
from steady_report import Median, table

# The ratio of records mostly shows how many nodes share a core.
LOADS = {"upserts": f"upserts of {UPSERT_BYTES} bytes, {UPSERT_CLIENTS} clients",
         "records": "records of 3 kB to eight logs, 64 in flight"}
# After a pause of three seconds, the writer would take its members for stalled.
TURN_SECONDS = 2
# The retention also passes during a pause. With the length of two turns, log expires at the rate at which it arrives.
RETAIN_SECONDS = 2 * TURN_SECONDS
FOREVER_SECONDS = 86_400
# In a steady state, the collected log differs from the received log by at most this share.
TOLERANCE = 0.1


@dataclass(frozen=True)
class Storage:
    """The means of the storage nodes' metrics."""

    received: float
    log: float
    backlog: float = 0
    rounds: float = 0
    slowed: float = 0


@dataclass(frozen=True)
class Turn:
    mib_per_second: float
    before: Storage
    after: Storage


def collected_share(turns: Sequence[Turn]) -> float:
    before, after = turns[0].before, turns[-1].after
    return 1 - (after.log - before.log) / (after.received - before.received) if after.received > before.received else 0


def steady_from(turns: Sequence[Turn], least: int) -> int | None:
    """The first turn from which collection has kept pace, if at least `least` turns remain."""
    return next((first for first in range(len(turns) - least + 1)
                 if abs(collected_share(turns[first:]) - 1) <= TOLERANCE), None)


def figures_of(turns: Sequence[Turn], controls: Sequence[Turn], least: int) -> dict[str, float]:
    """Rates are means, because a median would hide the turns in which a round of collection ran."""
    first = steady_from(turns, least)
    turns, controls = turns[first:], controls[first:]
    rate, control = (statistics.mean(turn.mib_per_second for turn in side) for side in (turns, controls))
    if controls[-1].after.rounds or not control:
        raise children.Failed("the control has collected log, or has committed nothing")
    before, after = turns[0].before, turns[-1].after
    return {"MiB_per_second": rate, "control_MiB_per_second": control, "kept": rate / control, "turns": len(turns),
            "is_steady": int(first is not None), "collected": collected_share(turns),
            "control_collected": collected_share(controls), "rounds": after.rounds - before.rounds,
            "received_MiB": (after.received - before.received) / MIB, "backlog_MiB": after.backlog / MIB,
            "slowed_s": after.slowed - before.slowed}


class LoadedCluster:
    def __init__(self, tools: children.Tools, folder: pathlib.Path, load: subprocess.Popen[str]) -> None:
        self.nodes, self.load, self.log = tools.nodes(folder), load, folder / "load.log"
        self.storage = self.read_storage()

    def send(self, number: signal.Signals) -> None:
        for node in self.nodes.values():
            with contextlib.suppress(ProcessLookupError):
                os.kill(node["pid"], number)
        self.load.send_signal(number)

    def read_storage(self) -> Storage:
        nodes = [children.metrics(node) for node in children.storage_nodes(self.nodes)]
        return Storage(*(statistics.mean(children.metric(lines, f"sextant_storage_{name}") for lines in nodes)
                         for name in ("batch_bytes_total", "segment_log_bytes", "collect_backlog_bytes",
                                      "collect_rounds_total", "writers_slowed_seconds_total")))

    def redo_mib(self) -> float:
        """The load's own clock runs on during a pause, and the writer's commits hold varying numbers of records."""
        if self.load.poll() is not None:
            raise children.Failed(f"the load has ended: {self.log.read_text()[-300:]}")
        lines = children.metrics(self.nodes["writer"])
        if children.metric(lines, "sextant_volume_epoch") != 1:
            raise children.Failed("the writer has reopened the volume")
        return children.metric(lines, "sextant_redo_bytes_total") / MIB

    def turn(self, seconds: float) -> Turn:
        self.send(signal.SIGCONT)
        redo, began = self.redo_mib(), time.monotonic()
        time.sleep(seconds)
        rate = (self.redo_mib() - redo) / (time.monotonic() - began)
        before, self.storage = self.storage, self.read_storage()
        self.send(signal.SIGSTOP)
        return Turn(rate, before, self.storage)


@contextlib.contextmanager
def loaded_cluster(tools: children.Tools, load: str, retain: int, timeout: float) -> Iterator[LoadedCluster]:
    """One load lasts through all turns, because `bench records` deletes its logs at its end."""
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tools.cluster(
            f"retain-{retain}", "--readers", "0", "--segment-size", "10GiB",
            "--engine", "sql" if load == "upserts" else "raw", env={"SEXTANT_RETAIN_S": str(retain)}))
        if load == "upserts":
            command = [tools.binary("sextant-bench-load"), "sextant", tools.nodes(folder)["writer"]["listen"],
                       "--clients", UPSERT_CLIENTS, "--value-bytes", UPSERT_BYTES]
        else:
            command = [tools.binary("sextant"), "bench", "records", "--streams", 8, "--clients", 64,
                       "--value-bytes", 3000, "--dir", folder]
        log = stack.enter_context((folder / "load.log").open("w"))
        child = stack.enter_context(children.started([*command, "--seconds", timeout], log))
        stack.callback(child.kill)  # It need not delete its logs, because the whole cluster is removed.
        cluster = LoadedCluster(tools, folder, child)
        stack.callback(cluster.send, signal.SIGCONT)
        yield cluster


def run(tools: children.Tools, take: Take, load: str, seconds: float, timeout: float) -> None:
    """Warms up for `seconds`, and takes turns for as long, or up to twice as long until the state is steady."""
    least = max(1, round(seconds / (2 * TURN_SECONDS)))
    with loaded_cluster(tools, load, RETAIN_SECONDS, timeout) as collecting:
        # Collection gets more time as its backlog grows, so the backlog has to build up first.
        time.sleep(seconds)
        with loaded_cluster(tools, load, FOREVER_SECONDS, timeout) as control:
            # The first cluster runs on while the control warms up, because a pause that long would stall it.
            control.turn(2 * TURN_SECONDS)
            collecting.turn(TURN_SECONDS)
            turns: list[Turn] = []
            controls = []
            while len(turns) < 2 * least and steady_from(turns, least) is None:
                controls.append(control.turn(TURN_SECONDS))
                turns.append(collecting.turn(TURN_SECONDS))
    take(f"control-{load}/turns", figures_of(turns, controls, least))


def tables(load: str, median: Median, shown: Callable[[float | None], str]) -> str:
    name = f"control-{load}/turns"
    columns = {"turns": "turns", "rounds of collection": "rounds", "log collected, to that received": "collected",
               "backlog MiB": "backlog_MiB", "slowed s": "slowed_s", "redo MiB/s": "MiB_per_second",
               "without collection": "control_MiB_per_second"}
    ratio = shown(median(name, "kept")) if median(name, "is_steady") else "no steady state"
    return table(["load", *columns, "ratio"],
                 [[LOADS[load], *(shown(median(name, counter)) for counter in columns.values()), ratio]])
