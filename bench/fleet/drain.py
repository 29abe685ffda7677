#!/usr/bin/python3
"""Measures the latency of commits before and while three hosts are added, and the first three are drained and removed.

All hosts share this machine's cores, so the start of the new ones is measured apart from the moves.

    SEXTANT_BIN_DIR=build/bin bench/fleet/drain.py [--mebibytes N] [--repair-rate SIZE] [--seconds N]
"""

import argparse
import statistics
import sys
import time
from typing import Callable

from harness import hosts
from harness.fleet import NEW, Fleet, Inserts


def report(name: str, load: list[Inserts], begin: float, end: float) -> float:
    """Returns the p99."""
    times = [1000 * took for client in load for began, took in client.times if begin <= began < end]
    percentiles = statistics.quantiles(times, n=100)
    print(f"{name}: {end - begin:.0f} s, {len(times)} commits, p50 {percentiles[49]:.1f} ms, "
          f"p99 {percentiles[98]:.1f} ms, longest {max(times):.0f} ms")
    return percentiles[98]


def measure(fleet: Fleet, options: argparse.Namespace) -> None:
    (fleet.root / "storage.yaml").write_text(f"repair-rate: {options.repair_rate}\n")
    (fleet.root / "compute.yaml").write_text("retain-s: 1\nreader-hold-s: 2\n")
    fleet.set_up_cluster("--segment-size", "16MiB")
    fleet.fill(options.mebibytes)
    load = fleet.begin_inserts(clients=4, pause=0.02)
    fleet.sextant("fleet", "set", "--balance", "off")
    periods = {}

    def during(name: str, action: Callable[[], None]) -> None:
        begin = time.monotonic()
        action()
        periods[name] = (begin, time.monotonic())

    time.sleep(5)  # the storage nodes turn the log into pages
    during("three hosts", lambda: time.sleep(options.seconds))
    during("three more start", lambda: fleet.add(*NEW))
    time.sleep(3)
    during("six hosts", lambda: time.sleep(options.seconds))
    fleet.sextant("fleet", "set", "--balance", "on")
    during("drain and removal", fleet.remove_old_machines)
    print(f"all {fleet.check_inserts(load)} commits succeeded and are there")
    p99 = {name: report(name, load, *period) for name, period in periods.items()}
    print(f"the drain's p99 is {p99['drain and removal'] / p99['six hosts']:.2f} times that of six hosts at rest")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--mebibytes", type=int, default=32, help="size of the database")
    parser.add_argument("--repair-rate", default="64MiB", help="of each storage node")
    parser.add_argument("--seconds", type=float, default=15, help="of each measurement at rest")
    options = parser.parse_args()
    hosts.enter_namespaces()
    if not hosts.is_inside():
        sys.exit("drain.py: no network namespace can be made here")
    fleet = Fleet()
    try:
        fleet.setUp()
        measure(fleet, options)
    finally:
        fleet.doCleanups()


if __name__ == "__main__":
    main()
