"""The repair of emptied storage nodes: its time, its CPU time, and the latency of commits beside it."""

import contextlib
import json
import pathlib
import shutil
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any

import children
import conditions
import other_client
from scale import CREATE, INSERT, INSERT_MIB, cpu_seconds

FULL_MIB, TRIAL_MIB = 10_240, 64
# Six copies take half of their size each, and the rest is for journals and compactions.
DISK_PER_BYTE = 4
PAGE_BYTES = 4096
PAUSE_SECONDS = 0.003
CASES = {"member": ("one member", ["az3-b"]), "zone": ("both members of a zone", ["az3-a", "az3-b"])}


def name_of(case: str, mebibytes: int = FULL_MIB) -> str:
    return f"repair/{case}/MiB:{mebibytes}"


@dataclass
class Cluster:
    tools: children.Tools
    folder: pathlib.Path
    timeout: float

    def status(self) -> Any:
        return json.loads(self.tools.sextant(self.folder, "cluster", "status", "--output", "json"))

    def states(self, nodes: Sequence[str]) -> set[str]:
        return {segment["state"] for node in self.status()["nodes"] if node["name"] in nodes
                for segment in node["segments"]}

    def await_six_copies(self) -> None:
        if not children.wait_until(lambda: not (status := self.status())["changes"]
                                   and status["streaming_members"] == 6, self.timeout, 0.5):
            raise children.Failed("a group has fewer than six copies")

    def storage_cpu_seconds(self) -> float:
        return sum(cpu_seconds(node["pid"]) for node in children.storage_nodes(self.tools.nodes(self.folder)))

    def copied_bytes(self, node: str) -> float:
        lines = children.metrics(self.tools.nodes(self.folder)[node])
        return PAGE_BYTES * children.metric(lines, "sextant_storage_rebuild_pages_total")

    def empty(self, nodes: Sequence[str]) -> None:
        self.tools.sextant(self.folder, "cluster", "kill", *nodes)
        for node in nodes:
            shutil.rmtree(self.folder / node)
        self.tools.sextant(self.folder, "cluster", "start", *nodes, "--no-wait")
        if not children.wait_until(lambda: self.states(nodes) == {"lost"}, self.timeout):
            raise children.Failed("the emptied nodes are not shown as lost")

    def rebuild(self, nodes: Sequence[str]) -> dict[str, float]:
        """The nodes are empty. The time runs from the request until each group has its six members again."""
        groups = range(self.status()["volume"]["protection_groups"])
        log = self.folder / "replace.log"
        cpu, began = self.storage_cpu_seconds(), time.monotonic()
        with log.open("w") as errors, contextlib.ExitStack() as stack:
            commands = [stack.enter_context(children.started(
                [self.tools.binary("sextant"), "segment", "replace", "--pg", group, "--from", node, "--to", node,
                 "--wait", "--timeout-ms", round(1e3 * self.timeout), "--dir", self.folder], errors))
                for group in groups for node in nodes]
            if any(command.wait() for command in commands):
                raise children.Failed(f"segment replace: {log.read_text()[-300:]}")
        seconds, cpu = time.monotonic() - began, self.storage_cpu_seconds() - cpu
        gigabytes = sum(map(self.copied_bytes, nodes)) / 1e9
        return {"seconds": seconds, "MB_per_second": 1e3 * gigabytes / len(nodes) / seconds,
                "cpu_s_per_GB": cpu / gigabytes}

    def rebuild_beside_commits(self, nodes: Sequence[str], seconds_before: float) -> dict[str, float]:
        """The nodes are empty, so the commits before the repair have as few members as those during it."""
        with other_client.committing(self.tools, self.folder, PAUSE_SECONDS, self.timeout) as commits:
            time.sleep(seconds_before)
            began = time.monotonic()
            figures = self.rebuild(nodes)
            ended = time.monotonic()
        before = commits.percentiles(began - seconds_before, began)
        return {**figures, **commits.percentiles(began, ended), **{f"before_{key}": before[key] for key in before}}


@contextlib.contextmanager
def filled(tools: children.Tools, mebibytes: int, timeout: float, *options: str) -> Iterator[Cluster]:
    """Yields a cluster with default flags whose first segment is full of pages, and whose log is collected."""
    needed, free = DISK_PER_BYTE * mebibytes >> 10, shutil.disk_usage(tools.work).free >> 30
    if free < needed:
        raise children.Failed(f"needs {needed} GiB of disk space, but {free} are free; name another disk with --work")
    options = ("--readers", "0", "--segment-size", f"{mebibytes}MiB", *options)
    with tools.cluster("repair", *options, env={**conditions.COLLECTING, "SEXTANT_COLLECT_LOG": "1MiB"}) as folder:
        for sql in [CREATE, *[INSERT] * (mebibytes // INSERT_MIB)]:
            tools.sextant(folder, "sql", "--timeout-ms", "200000", "--retry-timeout-ms", "200000", "-e", sql)
        conditions.await_collection(tools, folder, timeout)
        tools.sextant(folder, "cluster", "down")
        tools.cluster_up(folder, *options)
        cluster = Cluster(tools, folder, timeout)
        cluster.await_six_copies()
        yield cluster


def run(tools: children.Tools, take: conditions.Take, mebibytes: int, seconds: float, timeout: float) -> None:
    with filled(tools, mebibytes, timeout) as cluster:
        for case, (_, nodes) in CASES.items():
            cluster.empty(nodes)
            take(name_of(case, mebibytes), cluster.rebuild_beside_commits(nodes, 2 * seconds))
            cluster.await_six_copies()
