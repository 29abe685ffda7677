#!/usr/bin/python3
"""Compares a database of four shards with one that has none.

    bench/shards/compare.py [BUILD] [--rounds N] [--seconds S]     prints a table

sysbench loads the two clusters by turns, through MySQL's protocol at the writer of shard 0 or at the edge. Three of
four keys lie on other shards, and so do the two keys of three of four transactions.
"""

import argparse
import contextlib
import json
import pathlib
import statistics
import sys
import tempfile
from collections.abc import Iterator, Mapping
from typing import NamedTuple

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "suite"))

import children  # noqa: E402  (they are there)
import round_trips  # noqa: E402
import sysbench  # noqa: E402

ROWS = 10_000
LIMIT = 120  # seconds for each program
TABLE = f"""
    CREATE TABLE account(id INTEGER PRIMARY KEY, balance INT NOT NULL);
    PRAGMA shard_key('account.id');
    WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {ROWS})
    INSERT INTO account SELECT i, 0 FROM n"""


class Case(NamedTuple):
    name: str
    kind: str  # of accounts.lua
    clients: int = 1
    round_trip: str | None = None  # that a relay adds
    node: str = "writer"


CASES = [
    Case("a read of one key", "read"),
    Case("the same with the key in its text", "text-read"),
    Case("a write of one key", "write"),
    Case("a read of one key at the edge", "read", node="edge"),
    Case("a write of one key at the edge", "write", node="edge"),
    Case("a transaction on one key", "one-key"),
    Case("a transaction on two keys", "two-keys"),
    Case("transactions on one key, 1 ms away", "one-key", round_trips.CLIENTS, "1ms"),
    Case("transactions on one key, 5 ms away", "one-key", round_trips.CLIENTS, "5ms"),
    Case("transactions on two keys, 1 ms away", "two-keys", round_trips.CLIENTS, "1ms"),
]


class Figures(NamedTuple):
    per_second: float
    busy: float  # the share of all cores


@contextlib.contextmanager
def cluster(tools: children.Tools, shards: int) -> Iterator[dict[str, str]]:
    """The addresses of the first writer and of the edge."""
    folder = tools.work / str(shards)
    try:
        tools.cluster_up(folder, "--readers", "0", "--edge", "--shards", str(shards))
        tools.sextant(folder, "sql", "-e", TABLE)
        edge = json.loads((folder / "cluster.json").read_text())["edge"]
        yield {"writer": tools.nodes(folder)["writer"]["mysql"], "edge": edge["mysql"]}
    finally:
        tools.cluster_gone(folder)


def idle_and_all_ticks() -> tuple[int, int]:
    ticks = [int(word) for word in pathlib.Path("/proc/stat").read_text().split()[1:9]]
    return ticks[3] + ticks[4], sum(ticks)


def measure(tools: children.Tools, addresses: Mapping[str, str], case: Case, seconds: int) -> Figures:
    address = addresses[case.node]
    with contextlib.ExitStack() as stack:
        if case.round_trip is not None:
            address = "127.0.0.1:" + stack.enter_context(round_trips.relay(tools, address, case.round_trip))
        idle_before, all_before = idle_and_all_ticks()
        output = sysbench.call([*address.rsplit(":", 1), "main"], str(HERE / "accounts.lua"),
                               [f"--kind={case.kind}", f"--rows={ROWS}", f"--threads={case.clients}",
                                f"--time={seconds}", "--percentile=50", "run"], LIMIT)
        idle_after, all_after = idle_and_all_ticks()
    return Figures(sysbench.figures_of(output)["per_second"], 1 - (idle_after - idle_before) / (all_after - all_before))


def line(case: Case, pairs: list[tuple[Figures, Figures]]) -> str:
    """Medians, and the median of each round's difference or ratio. One client's figures are mean latencies."""
    sides = [Figures(statistics.median(run.per_second for run in side), statistics.median(run.busy for run in side))
             for side in zip(*pairs)]
    if case.clients == 1:
        more = statistics.median(1e6 / four.per_second - 1e6 / one.per_second for one, four in pairs)
        cells = [case.name, *(f"{1e6 / side.per_second:,.0f} µs" for side in sides), f"{more:+,.0f} µs"]
    else:
        ratio = statistics.median(four.per_second / one.per_second for one, four in pairs)
        rates = [f"{side.per_second:,.0f}/s, {side.busy:.0%} busy" for side in sides]
        cells = [case.name, *rates, f"{ratio:.1f} times"]
    return f"| {' | '.join(cells)} |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", nargs="?", default="build", type=pathlib.Path)
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--seconds", type=int, default=2)
    options = parser.parse_args()
    children.end_all_on_signals()
    with tempfile.TemporaryDirectory(prefix="sextant-bench-shards-", dir=options.build) as work:
        tools = children.Tools(options.build, work)
        with cluster(tools, 1) as one, cluster(tools, 4) as four:
            print("| load | one shard | four shards | difference |\n|---|---|---|---|")
            for case in CASES:
                pairs = [(measure(tools, one, case, options.seconds), measure(tools, four, case, options.seconds))
                         for _ in range(options.rounds)]
                print(line(case, pairs), flush=True)


if __name__ == "__main__":
    main()
