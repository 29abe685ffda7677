#!/usr/bin/env python3
"""Writes bench/results/README.md, and the tables of the README and the performance page, from the stored runs.

    bench/suite/report.py [FOLDER]    with another folder than bench/results, writes only the page in that folder
"""

import functools
import json
import pathlib
import sys

import aged
import cold
import control
import distance
import manual
import paths
import ratios
import runs
import steady_report
from children import ROOT
from figures import Figures, number

RESULTS = "bench/results"
# These steps make their own tables. The key is the first part of their figures' names.
STEP_TABLES = {
    "lasting": ("The steady state", steady_report.tables),
    **{f"control-{load}": (f"The cost of collection for {load}", functools.partial(control.tables, load))
       for load in control.LOADS},
    "aged": ("The cost of replacing pages", aged.tables),
    "cold": ("Statements on uncached pages", cold.tables),
    "distance": ("Distant zones", distance.tables),
    "paths": ("Round trips of each path", paths.tables),
}


def last_number(name):
    return int(name.rsplit(":", 1)[1])


def rows(figures, prefix, columns, cells=lambda name: [name]):
    """A table: what `cells` makes of the name, then (title, counter) by median."""
    names = sorted(figures.names(prefix), key=lambda n: (n.rsplit("/", 1)[0], last_number(n)))
    lines = []
    for name in names:
        values = [number(figures.median(name, counter)) for _, counter in columns]
        lines.append("| " + " | ".join([*cells(name), *values]) + " |")
    return lines


def table(titles, lines):
    if not lines:
        return ""
    return "\n".join(["| " + " | ".join(titles) + " |", "|" + "---|" * len(titles), *lines])


def section(figures, title, prefixes, columns, first=("", ""), cells=None):
    cells = cells or (lambda name: [name.rsplit("/", 1)[0], str(last_number(name))])
    lines = [line for prefix in prefixes for line in rows(figures, prefix, columns, cells)]
    return title, table([*first, *(t for t, _ in columns)], lines)


LATENCY = [("p50 µs", "p50_us"), ("p99 µs", "p99_us"), ("per second", "per_second")]
COSTS = [("redo B", "redo_B"), ("sends a copy", "sends_per_copy"), ("TCP segments", "net_writes"), ("disk B", "disk_B"),
         ("CPU µs", "cpu_us"), ("switches", "switches")]


def details(figures):
    return [
        section(figures, "Appends and the floors", ["floor/", "append/", "ext4-journal/"],
                [*LATENCY, ("page misses", "misses")], ("", "in flight")),
        section(figures, "Record appends, page appends and etcd's puts, of 256 bytes", ["records/"], LATENCY,
                ("", "in flight")),
        section(figures, "pgbench on PostgreSQL, with Sextant or five standbys", ["pgbench/"],
                [("mean µs", "mean_us"), ("per second", "per_second")], ("", "clients")),
        section(figures, "Single-row upserts, one load for all", ["load/"],
                [*LATENCY, ("replicas behind ms", "behind_ms")], ("", "clients")),
        section(figures, "Single-row reads, one load for all", ["read/sextant", "read/postgres", "read/mariadb"], LATENCY,
                ("", "clients")),
        section(figures, "Reads and writes in one transaction, one load for all", ["mix/"], LATENCY, ("", "clients")),
        section(figures, "sysbench, through MySQL's protocol", ["sysbench/"], [("p50 µs", "p50_us"), ("per second", "per_second")],
                ("", "clients")),
        section(figures, "sysbench's read-write test and a job queue at a round trip of 1 ms", ["round-trips/"],
                [("p50 µs", "p50_us"), ("per second", "per_second"), ("failed %", "failed_percent")], ("", "clients")),
        section(figures, "sysbench's scripts and a load like TPC-C, by turns with one MariaDB", ["workloads/"],
                [("p50 µs", "p50_us"), ("per second", "per_second"), ("failed %", "failed_percent")], ("", "clients")),
        section(figures, "One long transaction beside four short writers", ["long-transaction/"],
                [("seconds", "seconds"), ("µs an update", "us_per_update"), ("short commits/s", "per_second"),
                 ("longest statement ms", "longest_ms")], ("", "updates")),
        section(figures, "A CSV file, by each system's shell", ["bulk/"], [("seconds", "seconds"), ("rows/s", "per_second")],
                ("", "rows")),
        section(figures, "Binlog mode: a source, five replicas, three acknowledgements", ["binlog/"],
                [*LATENCY, ("lag p50 ms", "lag_p50_ms"), ("lag p99 ms", "lag_p99_ms")], ("", "clients")),
        section(figures, "What a commit costs: transactions of SQL, and appends", ["append/", "sql/"],
                [*LATENCY, *COSTS], ("", "clients")),
        section(figures, "Real conditions, one load for both", ["zones/", "slow-zone/", "steady/", "large/", "page-file/"],
                [*LATENCY, ("log written MiB", "log_written_MiB"), ("log kept MiB", "log_kept_MiB")], ("", "clients")),
        section(figures, "A large database", ["scan/", "collect/", "restart/"],
                [("seconds", "seconds"), ("sqlite3 seconds", "sqlite3_s"), ("CPU seconds a GB", "cpu_s_per_GB")], ("", "MiB")),
        section(figures, "Bulk operations", ["operations/"],
                [("seconds", "seconds"), ("longest other commit ms", "longest_ms")], ("", "rows")),
        section(figures, "The repair of emptied nodes, and commits beside it", ["repair/"],
                [("seconds", "seconds"), ("MB/s a node", "MB_per_second"), ("CPU seconds a GB", "cpu_s_per_GB"),
                 ("p50 ms before", "before_p50_ms"), ("during", "p50_ms"), ("p99 ms before", "before_p99_ms"),
                 ("during", "p99_ms")], ("", "MiB")),
        section(figures, "Members dead or slow", ["members/"], LATENCY, ("", "clients")),
        section(figures, "Reads", ["read/page", "read/row", "read/scan"],
                [*LATENCY, ("CPU µs", "cpu_us"), ("misses", "misses"), ("round trips a miss", "round_trips"),
                 ("µs a page", "us_per_page")], ("", "clients")),
        section(figures, "Readers' lag", ["lag/"],
                [("writes/s", "per_second"), ("lag p50 ms", "lag_p50_ms"), ("p99 ms", "lag_p99_ms"),
                 ("largest ms", "lag_max_ms")], ("", "asked/s")),
        section(figures, "Recovery", ["recovery/"],
                [("redo MiB", "log_MiB"), ("recovery ms", "recovery_ms"), ("slowest of 3 ms", "recovery_max_ms"),
                 ("until it serves ms", "serving_ms")], ("", "MiB")),
    ]


def machine_lines(run):
    machine = run["machine"]
    settings = ", ".join(f"{name.replace('_', ' ')} {value}" for name, value in run["settings"].items())
    return [
        f"Development version {run['version']}, commit {run['commit']}: `{run['command']}`, {run['minutes']} minutes.",
        "", f"- machine: {machine.get('cores')} cores of {machine.get('cpu')}, {machine.get('memory_gib')} GiB, "
        f"kernel {machine.get('kernel')}, {machine.get('system')}, {machine.get('file_system')}",
        f"- settings: rounds {run['rounds']}, {settings}",
        *([f"- baseline: {run['baseline']}"] if run.get("baseline") else []),
        *(f"- {name}: {version}" for name, version in run["versions"].items()),
    ]


def summary(run):
    """Returns the title and the text of each table of ratios, and of the notes. A text is empty without figures."""
    figures = Figures(run["rounds"], run["figures"])
    return [*((title, tables(figures.median, number)) for step, (title, tables) in STEP_TABLES.items()
              if figures.names(f"{step}/")),
            ("The commit path and uncached reads", ratios.core_table(figures)),
            ("Ratios and costs", ratios.table(figures)),
            ("Notes", "\n".join(f"- {note}" for note in run["notes"]))]


def titled(sections):
    return "\n\n".join(f"### {title}\n\n{text}" for title, text in sections if text)


def run_section(run, plots):
    pictures = "\n".join(f"![{plot.stem}]({plot.parent.name}/{plot.name})" for plot in plots)
    sections = [*summary(run), ("Plots", pictures), *details(Figures(run["rounds"], run["figures"]))]
    return "\n".join([f"## {run['when']}", "", *machine_lines(run), "", titled(sections)])


def memory_table(memory):
    lines = []
    for node, verdict in memory["nodes"].items():
        said = ["over its budget"] * (not verdict["within_budget"]) + ["grows"] * verdict["grows"]
        lines.append(f"| {node} | {number(verdict['largest_mib'])} | {verdict['budget_mib']} | "
                     f"{number(verdict['before_mib'])} | {number(verdict['last_mib'])} | {', '.join(said)} |")
    return "\n".join([
        "## Memory", "",
        f"Commit {memory['commit']}, {memory['when']}: {number(memory['minutes'])} minutes of {number(memory['commits_per_second'])} upserts/s "
        f"on {memory['rows']:,} rows. Resident MiB; the thirds by median, caches fill up in the first.", "",
        table(["node", "largest", "budget", "second third", "last third", ""], lines)])


def page(folder):
    memory = folder / "memory.json"
    return "\n\n".join([
        "# Speed, measured",
        "Made by `bench/suite/report.py`; do not edit. [bench/README.md](../README.md) says what each figure is. The "
        "newest run is first. Figures are medians of the rounds, and ratios are medians of the rounds' ratios. Long "
        "steps run only in the first round.",
        *(run_section(run, sorted((folder / name).glob("*.svg"))) for name, run in runs.load(folder).items()),
        *([memory_table(json.loads(memory.read_text()))] if memory.exists() else [])]) + "\n"


def outdated(root):
    """Returns the right text of each page in that checkout that differs from the stored runs."""
    stored = runs.load(root / RESULTS)
    texts = {root / path: manual.fill((root / path).read_text(), stored) for path in manual.PAGES}
    texts[root / RESULTS / "README.md"] = page(root / RESULTS)
    return {path: text for path, text in texts.items() if path.read_text() != text}


def is_published(folder):
    return folder.resolve() == ROOT / RESULTS


def write(folder):
    (folder / "README.md").write_text(page(folder))
    if not is_published(folder):
        return
    try:
        for path, text in outdated(ROOT).items():
            path.write_text(text)
    except manual.Missing as missing:
        sys.exit(f"the README and the performance page are not updated: {missing}")
    stored = runs.load(folder)
    for name in manual.TABLES:
        sources, _ = manual.table(name, stored)
        origin = (f"version {stored[sources[0]]['version']}, from {', '.join(sources)}" if sources else
                  f"left out until `{manual.TABLES[name].command}` has run")
        print(f"table {name}: {origin}", file=sys.stderr)


if __name__ == "__main__":
    write(pathlib.Path(sys.argv[1]) if len(sys.argv) > 1 else ROOT / RESULTS)
