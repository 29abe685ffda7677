#!/usr/bin/env python3
"""bench/results/README.md from the JSON files beside it: what was reached, goal by goal, and the figures behind it.

    bench/suite/report.py [FOLDER]    writes the page and the plots anew (bench/results)
"""

import functools
import json
import pathlib
import sys

import control
import distance
import goals
import paths
import plots
import steady_report
from figures import Figures
from goals import number

# Each of these steps has a file and a section of its own, and its name is the first part of its figures' names.
SEPARATE_STEPS = {
    **{f"control-{load}": (f"The cost of collection for {load}", functools.partial(control.tables, load))
       for load in control.LOADS},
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
        return "not measured"
    return "\n".join(["| " + " | ".join(titles) + " |", "|" + "---|" * len(titles), *lines])


def section(figures, title, prefixes, columns, first=("", ""), cells=None):
    cells = cells or (lambda name: [name.rsplit("/", 1)[0], str(last_number(name))])
    lines = [line for prefix in prefixes for line in rows(figures, prefix, columns, cells)]
    return f"## {title}\n\n{table([*first, *(t for t, _ in columns)], lines)}\n"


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
        section(figures, "One long transaction beside four short writers", ["long-transaction/"],
                [("seconds", "seconds"), ("µs an update", "us_per_update"), ("short commits/s", "per_second"),
                 ("longest statement ms", "longest_ms")], ("", "updates")),
        section(figures, "A CSV file, by each system's shell", ["bulk/"], [("seconds", "seconds"), ("rows/s", "per_second")],
                ("", "rows")),
        section(figures, "The traditional path: a source, five replicas, three acknowledgements", ["binlog/"],
                [*LATENCY, ("lag p50 ms", "lag_p50_ms"), ("lag p99 ms", "lag_p99_ms")], ("", "clients")),
        section(figures, "What a commit costs: transactions of SQL, and appends", ["append/", "sql/"],
                [*LATENCY, *COSTS], ("", "clients")),
        section(figures, "Real conditions, one load for both", ["zones/", "slow-zone/", "steady/", "large/", "page-file/"],
                [*LATENCY, ("log written MiB", "log_written_MiB"), ("log kept MiB", "log_kept_MiB")], ("", "clients")),
        section(figures, "A large database", ["scan/", "collect/", "restart/"],
                [("seconds", "seconds"), ("sqlite3 seconds", "sqlite3_s"), ("CPU seconds a GB", "cpu_s_per_GB")], ("", "MiB")),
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
        f"Commit {run['commit']}, {run['when']}, `{run['command']}`: {run['rounds']} rounds in {run['minutes']} minutes.",
        "", f"- machine: {machine.get('cores')} cores of {machine.get('cpu')}, {machine.get('memory_gib')} GiB, "
        f"kernel {machine.get('kernel')}, {machine.get('system')}, {machine.get('file_system')}",
        f"- settings: {settings}",
        *(f"- {name}: {version}" for name, version in run["versions"].items()),
    ]


def core_section(run):
    return ["## The commit path and uncached reads", "", machine_lines(run)[0], "",
            goals.core_table(Figures(run["rounds"], run["figures"])), "",
            *(f"- {note}" for note in run["notes"]), *([""] if run["notes"] else [])]


def steady_section(run, folder):
    drawn = plots.draw(plots.steady_scripts(run["series"]), folder)
    baseline = f" The baseline is {run['baseline']}." if run["baseline"] else ""
    return ["## The steady state", "", machine_lines(run)[0] + baseline, "",
            steady_report.tables(Figures(run["rounds"], run["figures"]).median, number), "",
            *(f"![{plot.removesuffix('.svg')}]({plot})" for plot in drawn), ""]


def page(run, plots, memory=None, core=None, sections=()):
    """`core`: a run of `make bench-core`, which is shown where it is the newer one."""
    figures = Figures(run["rounds"], run["figures"])
    parts = [
        "# Speed, measured", "",
        "Made by `make bench-full`; do not edit. [bench/README.md](../README.md) says what each figure is. Ratios are medians of the",
        "rounds' ratios, each between measurements of the same round; figures are medians of the rounds.", "",
        *machine_lines(run), "", *sections, *core_section(core if core and core["when"] >= run["when"] else run), "## Goals", "", goals.table(goals.judge(figures)), "",
        *(f"![{plot.removesuffix('.svg')}]({plot})" for plot in plots), "",
        *([memory_table(memory), ""] if memory else []), *details(figures),
    ]
    if run["notes"]:
        parts += ["## Notes", "", *(f"- {note}" for note in run["notes"]), ""]
    return "\n".join(parts)


def memory_table(memory):
    lines = []
    for node, verdict in memory["nodes"].items():
        said = ["over its budget"] * (not verdict["within_budget"]) + ["grows"] * verdict["grows"]
        lines.append(f"| {node} | {number(verdict['largest_mib'])} | {verdict['budget_mib']} | "
                     f"{number(verdict['before_mib'])} | {number(verdict['last_mib'])} | {', '.join(said) or 'met'} |")
    return "\n".join([
        "## Memory", "",
        f"Commit {memory['commit']}, {memory['when']}: {number(memory['minutes'])} minutes of {number(memory['commits_per_second'])} upserts/s "
        f"on {memory['rows']:,} rows. Resident MiB; the thirds by median, caches fill up in the first.", "",
        table(["node", "largest", "budget", "second third", "last third", ""], lines)])


def load(path):
    return json.loads(path.read_text()) if path.exists() else None


def write(folder):
    """Of what there is in `folder`; nothing without full.json."""
    run = load(folder / "full.json")
    if run is None:
        return
    drawn = plots.draw(plots.scripts(Figures(run["rounds"], run["figures"])), folder)
    steady = load(folder / "steady.json")
    sections = steady_section(steady, folder) if steady else []
    for step, (title, tables) in SEPARATE_STEPS.items():
        if part := load(folder / f"{step}.json"):
            machine = part["machine"]
            sections += [f"## {title}", "", f"Commit {part['commit']}, {part['when']}, `{part['command']} ONLY={step}` "
                         f"on {machine.get('cores')} cores of {machine.get('cpu')}.", "",
                         tables(Figures(part["rounds"], part["figures"]).median, number), ""]
    (folder / "README.md").write_text(page(run, drawn, load(folder / "memory.json"), load(folder / "core.json"),
                                           sections))


if __name__ == "__main__":
    write(pathlib.Path(sys.argv[1] if len(sys.argv) > 1 else "bench/results"))
