#!/usr/bin/env python3
"""Measures Sextant beside the floors of this machine and its peers.

    make bench         one short round, without peers: the table on the terminal, figures in build/bench-out
    make bench-core    the commit path, distance, uncached reads, the steady state and long operations; writes bench/results
    make bench-full    rounds of everything, by turns; writes bench/results

Every step has a time limit; what was started is ended by its process id, also on SIGINT and SIGTERM. When the
minutes are over, what is left is left out, and the result says so. docs: bench/README.md.
"""

import argparse
import os
import pathlib
import shutil
import sys
import tempfile
import time
import traceback

import children
import machine
import manual
import plots
import report
import runs
import steps
from figures import Figures, number

FULL_ROUNDS = 3
FULL_MINUTES = 65
SHORT_MINUTES = 4


def parse(arguments):
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    kind = parser.add_mutually_exclusive_group()
    kind.add_argument("--short", action="store_true", help="the round of `make bench`")
    kind.add_argument("--core", action="store_true", help="the rounds of `make bench-core`")
    parser.add_argument("--programs", help="measures the servers in this folder, under the build's load generators")
    parser.add_argument("--baseline", type=lambda folder: pathlib.Path(folder).resolve(),
                        help="also measures the steady state with the programs in this folder")
    parser.add_argument("--rounds", type=int, help=f"rounds (1 with --short, else {FULL_ROUNDS})")
    parser.add_argument("--only", help="these steps alone, comma-separated: floor, append, steady, ...")
    parser.add_argument("--minutes", type=float, help=f"leaves out what would last longer ({FULL_MINUTES})")
    parser.add_argument("--seconds", type=float, help="of each measurement, for trying things out; below 3, the steps "
                        "bulk and repair also take little data")
    parser.add_argument("--build", default="build", help="the build that is measured")
    parser.add_argument("--work", help="a folder on the disk that is measured (one in the build's)")
    parser.add_argument("--results", help="writes here (bench/results; for a short run or a trial BUILD/bench-out)")
    options = parser.parse_args(arguments)
    build = pathlib.Path(options.build)
    options.rounds = options.rounds or (1 if options.short else FULL_ROUNDS)
    options.minutes = options.minutes or (SHORT_MINUTES if options.short else FULL_MINUTES)
    options.kind = "short" if options.short else "core" if options.core else "full"
    # The manual states the method, so a run that changes it is not published.
    is_trial = options.short or options.programs or options.seconds or "SEXTANT_RETAIN_S" in os.environ
    options.results = pathlib.Path(options.results or (build / "bench-out" if is_trial else children.ROOT / report.RESULTS))
    if options.programs:
        options.programs = pathlib.Path(options.programs).resolve()
        if not (options.programs / "sextant-compute-node").exists():
            parser.error(f"--programs: there is no sextant-compute-node in {options.programs}")
    options.times = steps.SHORT if options.short else steps.FULL
    if options.seconds:
        options.times = options.times._replace(seconds=options.seconds, warmup=min(options.seconds, 1),
                                               lag=min(options.seconds, options.times.lag))
    return options


class Suite:
    """One run: its figures, and what is to be said of it."""

    def __init__(self, options, tools):
        self.options, self.tools = options, tools
        self.figures = Figures(options.rounds)
        self.series = {}  # by name: the commits of each second
        self.notes = []
        self.has_failed = False
        self.began = time.monotonic()
        self.round_number = 0

    def minutes(self):
        return (time.monotonic() - self.began) / 60

    def say(self, text):
        print(f"{int(self.minutes()):3d}:{int(self.minutes() * 60) % 60:02d}  {text}", file=sys.stderr, flush=True)

    def note(self, text):
        self.say(text)
        self.notes.append(f"round {self.round_number + 1}: {text}")

    def fail(self, text):
        self.has_failed = True
        self.note(text)

    def take(self, name, counters):
        self.figures.add(self.round_number, name, counters)
        if name.startswith("lasting/"):
            self.series[name] = counters["by_second"]
        shown = [f"{counter} {number(counters[counter])}" for counter in
                 ("p50_us", "p99_us", "per_second", "misses", "lag_p99_ms", "recovery_ms", "us_per_page", "seconds", "sqlite3_s",
                  "cpu_s_per_GB", "cpu_percent", "replaced_s", "log_kept_MiB", "kept", "in_misses", "longest_ms", "p99_ms")
                 if counter in counters]
        self.say(f"        {name}: {', '.join(shown)}")

    def wanted(self):
        round_ = steps.Round(self.tools, self.options.times, self.take, self.fail, self.options.baseline)
        all_steps = steps.core_steps_of(round_) if self.options.core else steps.steps_of(round_, self.options.short)
        if not self.options.only:
            return all_steps
        names = self.options.only.split(",")
        if "steady" in names:
            names.remove("steady")
            names += [step.name for step in steps.steady_steps_of(round_)]
        unknown = set(names) - {step.name for step in all_steps}
        if unknown:
            sys.exit(f"--only {','.join(sorted(unknown))}: there are {', '.join(s.name for s in all_steps)}")
        return [step for step in all_steps if step.name in names]

    def run(self):
        wanted = self.wanted()
        # The checkout can change during a long run.
        self.commit = machine.commit()
        self.version = children.run([self.tools.binary("sextant"), "--version"], 60).split()[1]
        for self.round_number in range(self.options.rounds):
            for step in wanted:
                if step.only_first and self.round_number > 0:
                    continue
                if self.minutes() + step.seconds / 60 > self.options.minutes:
                    self.note(f"{step.name}: left out, {self.options.minutes:.0f} minutes are over")
                    continue
                self.say(f"round {self.round_number + 1} of {self.options.rounds}: {step.name}")
                left = 60 * (self.options.minutes - self.minutes()) + 60
                try:
                    step.run(min(steps.limit(step), left))
                except children.Failed as failure:
                    self.fail(f"{step.name}: {failure}")
                except Exception as error:  # A bug in one step must not cost the figures of the others.
                    traceback.print_exc()
                    self.fail(f"{step.name}: {error!r}")

    def result(self):
        times = self.options.times
        return {
            "version": self.version,
            "commit": self.commit + (" with other servers" if self.options.programs else ""),
            "when": time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime()),
            "command": ("make bench" if self.options.short else f"make bench-{self.options.kind}") +
                       (f" ONLY={self.options.only}" if self.options.only else ""),
            "rounds": self.options.rounds,
            "minutes": round(self.minutes(), 1),
            "machine": machine.machine(self.tools.work),
            "versions": machine.versions(self.tools.setting("CMAKE_CXX_COMPILER")),
            "settings": {"seconds": times.seconds, "warmup_seconds": times.warmup, "lag_seconds": times.lag,
                         "rows": 10000, "value_bytes": 100, "record_bytes": 256,
                         "build": self.tools.setting("CMAKE_BUILD_TYPE"), "load_average_before": self.load_before},
            "notes": self.notes,
            "figures": self.figures.values,
            "series": self.series,
            "baseline": self.options.baseline and children.run([self.options.baseline / "sextant", "--version"], 10).strip(),
        }


def write(result, options):
    if options.short:
        options.results.mkdir(parents=True, exist_ok=True)
        path = options.results / "short.json"
        path.write_text(runs.text_of(result))
    else:
        path = runs.store(options.results, result)
    print(f"figures: {path}", file=sys.stderr)
    print(report.titled(report.summary(result)))
    if options.short:
        return
    plots.draw(plots.scripts(Figures(result["rounds"], result["figures"])) | plots.steady_scripts(result["series"]), path)
    if report.is_published(options.results):
        for name in runs.prune(options.results, manual.sources(runs.load(options.results))):
            print(f"run {name} is deleted, because later runs have measured all its figures again", file=sys.stderr)
    report.write(options.results)


def main(arguments):
    options = parse(arguments)
    children.end_all_on_signals()
    parent = pathlib.Path(options.work) if options.work else pathlib.Path(options.build) / "bench-out"
    parent.mkdir(parents=True, exist_ok=True)
    work = pathlib.Path(tempfile.mkdtemp(prefix="run-", dir=parent))
    work.chmod(0o755)  # the peers' servers are another user where this one is root
    if options.programs:
        os.environ["SEXTANT_BIN_DIR"] = str(options.programs)
    suite = Suite(options, children.Tools(options.build, work, options.programs))
    suite.load_before = round(machine.load_average(), 1)
    if suite.load_before > 1:
        suite.note(f"the machine was busy before: load average {suite.load_before}")
    try:
        suite.run()
        result = suite.result()
    except KeyboardInterrupt:
        print("interrupted: nothing is written", file=sys.stderr)
        return 130
    finally:
        shutil.rmtree(work, ignore_errors=True)
    if not suite.figures.values:
        return 1
    write(result, options)
    return 1 if suite.has_failed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
