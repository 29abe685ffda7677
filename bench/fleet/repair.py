#!/usr/bin/env python3
"""Runs the suite's repair of emptied storage nodes at other sizes, rates and distances, also without commits.

    bench/fleet/repair.py [--build build] [--mebibytes N] [--repair-rate SIZE] [--zone-latency TIME] [--disk-mib N]

`fleet simulate` takes its default rate from the first line, and the stored share of a page from the last. Measure them
with `--mebibytes 10240`, because a small database is copied from the kernel's cache.
"""

import argparse
import contextlib
import os
import pathlib
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "suite"))
import children  # noqa: E402
import rebuild  # noqa: E402
from figures import number  # noqa: E402

MEMBERS = [f"az{zone}-{node}" for zone in "123" for node in "ab"]
TIMEOUT_SECONDS = 3600


class SlowDisks:
    """Limits what each storage node reads and writes. It needs root, and the blkio controller of cgroup v1."""

    def __init__(self, cleanups: contextlib.ExitStack, mebibytes_per_second: int) -> None:
        device = os.stat(tempfile.gettempdir()).st_dev
        self.groups = {node: pathlib.Path(f"/sys/fs/cgroup/blkio/sextant-{os.getpid()}-{node}") for node in MEMBERS}
        for group in self.groups.values():
            group.mkdir()
            cleanups.callback(group.rmdir)
            for direction in ("read", "write"):
                (group / f"blkio.throttle.{direction}_bps_device").write_text(
                    f"{os.major(device)}:{os.minor(device)} {mebibytes_per_second << 20}")

    def apply(self, cluster: rebuild.Cluster) -> None:
        """The sources must also read their tables from the disk."""
        for node, group in self.groups.items():
            (group / "cgroup.procs").write_text(str(cluster.tools.nodes(cluster.folder)[node]["pid"]))
            for table in (cluster.folder / node).rglob("*.sst"):
                with contextlib.suppress(FileNotFoundError), table.open("rb") as file:
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def measure(cluster: rebuild.Cluster, disks: SlowDisks | None, seconds: float) -> None:
    for title, nodes in rebuild.CASES.values():
        for has_commits in (False, True):
            cluster.empty(nodes)
            if disks:
                disks.apply(cluster)
            figures = cluster.rebuild_beside_commits(nodes, seconds) if has_commits else cluster.rebuild(nodes)
            print(f"{title}{', beside commits' * has_commits}:",
                  ", ".join(f"{counter} {number(value)}" for counter, value in figures.items()), flush=True)
            cluster.await_six_copies()
    tables = sum(table.stat().st_size for table in (cluster.folder / MEMBERS[-1]).rglob("*.sst"))
    print(f"tables take {tables / cluster.copied_bytes(MEMBERS[-1]):.2f} of the pages' bytes")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", default="build", help="the build that is measured")
    parser.add_argument("--mebibytes", type=int, default=512, help="size of the database")
    parser.add_argument("--repair-rate", default="", help="of each storage node [its default]")
    parser.add_argument("--zone-latency", default="0", help="round-trip time between zones")
    parser.add_argument("--disk-mib", type=int, help="limits each node's disk to so many MiB a second")
    parser.add_argument("--seconds", type=float, default=5, help="of commits before a repair")
    options = parser.parse_args()
    if options.repair_rate:
        os.environ["SEXTANT_REPAIR_RATE"] = options.repair_rate
    children.end_all_on_signals()
    with contextlib.ExitStack() as cleanups:
        disks = SlowDisks(cleanups, options.disk_mib) if options.disk_mib else None
        tools = children.Tools(options.build, cleanups.enter_context(tempfile.TemporaryDirectory()))
        with rebuild.filled(tools, options.mebibytes, TIMEOUT_SECONDS,
                            "--zone-latency", options.zone_latency) as cluster:
            measure(cluster, disks, options.seconds)


if __name__ == "__main__":
    main()
