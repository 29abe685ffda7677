#!/usr/bin/env python3
"""Measures what redo and SQL channels gain where a cluster has TLS, and what TLS costs them.

    bench/tls/run.py [BUILD] [--rounds N] [--seconds S]     prints a table

Three clusters run side by side and are loaded by turns, so that a busy machine is as busy for each.
"""

import argparse
import json
import os
import pathlib
import shutil
import statistics
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "suite"))

import children  # noqa: E402  (it is there)

Figures = dict[str, float]

GRPC = {"SEXTANT_REDO_CHANNEL": "false", "SEXTANT_SQL_CHANNEL": "false"}
# Name, flags of `cluster up`, environment of its nodes.
WAYS: dict[str, tuple[list[str], dict[str, str]]] = {
    "channels, TLS": (["--secure"], {}), "gRPC, TLS": (["--secure"], GRPC), "channels, no TLS": ([], {})}
BASE = "gRPC, TLS"
LOADS = [("append", 1), ("append", 64), ("upsert", 1), ("upsert", 16)]
COLUMNS = {"a second": "{:,.0f}", "p50": "{:,.0f} µs", "CPU": "{:,.0f} µs"}
LIMIT = 120  # seconds for each program


class Cluster:
    def __init__(self, tools: children.Tools, name: str, flags: list[str], env: dict[str, str]) -> None:
        self.tools, self.folder = tools, tools.work / name.replace(" ", "-")
        env = {"SEXTANT_HTTP_LISTEN": "127.0.0.1:0", "SEXTANT_MYSQL_LISTEN": "127.0.0.1:0", **env}
        children.run([tools.binary("sextant"), "cluster", "up", "--readers", 0, "--segment-size", "64MiB",
                      "--dir", self.folder, *flags], LIMIT, env)
        # The appends get a database that lasts, so that its writer's processor time can be read.
        children.run([tools.binary("sextant"), "database", "create", "pages", "--dir", self.folder], LIMIT, env)
        nodes, of_pages = (json.loads((folder / "cluster.json").read_text(encoding="utf-8"))["nodes"]
                           for folder in (self.folder, self.folder / "databases" / "pages"))
        pages = next(node for node in of_pages if node["name"] == "writer")
        self.pids = [node["pid"] for node in (*nodes, pages)]
        self.pages = pages["listen"]
        self.address = next(node["listen"] for node in nodes if node["name"] == "writer")
        tls = self.folder / "tls"
        self.access = ["--tls-ca", tls / "ca.pem", "--tls-cert", tls / "operator.pem"] if tls.exists() else []

    def down(self) -> None:
        children.run([self.tools.binary("sextant"), "cluster", "down", "--dir", self.folder], LIMIT)

    def cpu_seconds(self) -> float:
        ticks = 0
        for pid in self.pids:
            fields = pathlib.Path(f"/proc/{pid}/stat").read_text(encoding="ascii").rpartition(")")[2].split()
            ticks += int(fields[11]) + int(fields[12])
        return ticks / os.sysconf("SC_CLK_TCK")

    def measure(self, load: str, clients: int, seconds: float) -> Figures:
        before = self.cpu_seconds()
        if load == "append":
            command = [self.tools.binary("sextant"), "bench", "log", "--endpoints", self.pages, *self.access,
                       "--value-bytes", 256, "--warmup", 0, "--output", "json"]
        else:
            command = [self.tools.binary("sextant-bench-load"), "sextant", self.address, *self.access, "--work", load,
                       "--rows", 1000, "--warm-up", 0]
        out = json.loads(children.run([*command, "--clients", clients, "--seconds", seconds], LIMIT))
        return {"a second": out["commits"] / seconds,
                "p50": out["latency_us"]["p50"] if load == "append" else out["p50_us"],
                "CPU": 1e6 * (self.cpu_seconds() - before) / out["commits"]}


def table(rounds: list[dict[tuple[str, int], dict[str, Figures]]]) -> str:
    """Medians, and medians of each round's ratio to BASE."""
    lines = [f"| load | way | {' | '.join(COLUMNS)} |", "|---|---|" + "---|" * len(COLUMNS)]
    for load in LOADS:
        for way in WAYS:
            cells = []
            for column, form in COLUMNS.items():
                ratio = statistics.median(one[load][way][column] / one[load][BASE][column] for one in rounds)
                text = form.format(statistics.median(one[load][way][column] for one in rounds))
                cells.append(text if way == BASE else f"{text} ({ratio:.2f}x)")
            lines.append(f"| {load[0]}, {load[1]} | {way} | {' | '.join(cells)} |")
    return "\n".join(lines)


def main() -> None:
    parser = argparse.ArgumentParser(description="Compares channels and gRPC under TLS.")
    parser.add_argument("build", nargs="?", default="build")
    parser.add_argument("--rounds", type=int, default=9)
    parser.add_argument("--seconds", type=float, default=2)
    options = parser.parse_args()
    children.end_all_on_signals()
    tools = children.Tools(options.build, tempfile.mkdtemp(prefix="sextant-bench-tls-", dir=options.build))
    clusters: dict[str, Cluster] = {}
    rounds = []
    try:
        for name, (flags, env) in WAYS.items():
            clusters[name] = Cluster(tools, name, flags, env)
        names = list(WAYS)
        for number in range(options.rounds + 1):
            order = names[number % len(names):] + names[:number % len(names)]
            rounds.append({load: {name: clusters[name].measure(*load, options.seconds) for name in order}
                           for load in LOADS})
            print(f"round {number} of {options.rounds}", file=sys.stderr, flush=True)
        print(table(rounds[1:]))  # the first one warms up
    finally:
        for cluster in clusters.values():
            cluster.down()
        shutil.rmtree(tools.work)


if __name__ == "__main__":
    main()
