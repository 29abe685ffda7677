#!/usr/bin/python3
"""Compares a database of four shards with one that has none.

    bench/shards/compare.py [BUILD] [--rounds N] [--seconds S]     prints a table

sysbench loads the two clusters by turns, through MySQL's protocol at the writer of shard 0. Three of four keys lie on
other shards, and so do the two keys of three of four transactions.
"""

import argparse
import contextlib
import pathlib
import statistics
import sys
import tempfile
from collections.abc import Iterator, Sequence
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
    clients: int
    is_remote: bool = False  # behind a relay that adds a round trip of 1 ms


CASES = [
    Case("a read of one key", "read", 1),
    Case("a write of one key", "write", 1),
    Case("a transaction on one key", "one-key", 1),
    Case("a transaction on two keys", "two-keys", 1),
    Case("transactions on one key, 1 ms away", "one-key", round_trips.CLIENTS, True),
    Case("transactions on two keys, 1 ms away", "two-keys", round_trips.CLIENTS, True),
]


@contextlib.contextmanager
def cluster(tools: children.Tools, shards: int) -> Iterator[list[str]]:
    """Host and port of the first writer."""
    folder = tools.work / str(shards)
    try:
        tools.cluster_up(folder, "--readers", "0", "--shards", str(shards))
        tools.sextant(folder, "sql", "-e", TABLE)
        yield tools.mysql_address(folder)
    finally:
        tools.cluster_gone(folder)


def per_second(tools: children.Tools, address: Sequence[str], case: Case, seconds: int) -> float:
    with contextlib.ExitStack() as stack:
        if case.is_remote:
            address = ["127.0.0.1", stack.enter_context(round_trips.relay(tools, ":".join(address)))]
        output = sysbench.call([*address, "main"], str(HERE / "accounts.lua"),
                               [f"--kind={case.kind}", f"--rows={ROWS}", f"--threads={case.clients}",
                                f"--time={seconds}", "--percentile=50", "run"], LIMIT)
    return sysbench.figures_of(output)["per_second"]


def line(case: Case, pairs: list[tuple[float, float]]) -> str:
    """Medians, and the median of each round's difference or ratio. One client's figures are mean latencies."""
    plain, sharded = (statistics.median(side) for side in zip(*pairs))
    if case.clients == 1:
        more = statistics.median(1e6 / four - 1e6 / one for one, four in pairs)
        return f"| {case.name} | {1e6 / plain:,.0f} µs | {1e6 / sharded:,.0f} µs | {more:+,.0f} µs |"
    ratio = statistics.median(four / one for one, four in pairs)
    return f"| {case.name}, {case.clients} clients | {plain:,.0f}/s | {sharded:,.0f}/s | {ratio:.2f} times |"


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
                pairs = [(per_second(tools, one, case, options.seconds), per_second(tools, four, case, options.seconds))
                         for _ in range(options.rounds)]
                print(line(case, pairs), flush=True)


if __name__ == "__main__":
    main()
