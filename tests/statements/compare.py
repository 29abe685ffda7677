#!/usr/bin/python3
"""Runs ordinary statements on the programs under test and on the previous release.

A case fails for another result or twice the cost, unless verdict.py gives a reason. PROGRAMS is the folder of the
programs under test. The script runs on Debian's Python, which has python3-pymysql.
"""

import argparse
import re
import signal
import sys
import tempfile
import time
import unittest
from pathlib import Path

import pymysql

import harness
from harness import releases

sys.path.append(str(Path(__file__).resolve().parents[1]))
from statements import cases, measure, verdict  # noqa: E402


def differences(case: cases.Case, baseline: Path, version: str, is_verbose: bool) -> list[verdict.Difference]:
    outcomes = []
    for name, programs in ((version, baseline), ("the programs under test", harness.BIN)):
        try:
            outcomes.append(measure.measure(programs, case))
        except (AssertionError, OSError, pymysql.Error) as error:
            return [verdict.Difference(case.name, verdict.ERROR, f"with {name}: {error}")]
    before, now = outcomes
    if is_verbose:
        for old, new in zip(before, now):
            costs = "; ".join(f"{cost} {old.costs[cost]:,} -> {count:,}" for cost, count in new.costs.items())
            print(f"  {new.step}: {costs}", flush=True)
    return verdict.compare(before, now, version)


def check(case: cases.Case, baseline: Path, version: str, is_verbose: bool) -> bool:
    began = time.monotonic()
    found = differences(case, baseline, version, is_verbose)
    if any(map(verdict.may_be_noise, found)):
        print(f"again  {case.name}", flush=True)
        found = verdict.confirmed(found, differences(case, baseline, version, is_verbose))
    has_passed = verdict.passes(found)
    print(f"{'ok' if has_passed else 'FAILED':6} {case.name} ({time.monotonic() - began:.0f} s)", flush=True)
    for difference in found:
        text = f"{difference.step}: {difference.aspect} {difference.figures}"
        print(f"  excused {text}. {difference.excuse}" if difference.excuse else f"  WORSE {text}", flush=True)
    return has_passed


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, usage="%(prog)s [PROGRAMS] [options]")
    parser.add_argument("--only", metavar="REGEX", default="", help="runs only the cases whose names match")
    parser.add_argument("--verbose", action="store_true", help="prints the costs of every step")
    options = parser.parse_args()
    chosen = [case for case in cases.CASES if re.search(options.only, case.name)]
    if not chosen:
        parser.error("--only matches none of " + ", ".join(case.name for case in cases.CASES))
    # The nodes would outlive this process, so a time limit must stop them as Ctrl-C does.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    version = releases.VERSIONS[releases.PREVIOUS]
    with tempfile.TemporaryDirectory(prefix="sextant-baseline-") as folder:
        try:
            baseline = releases.unpack(Path(folder))
        except unittest.SkipTest as missing:
            parser.error(str(missing))
        print(f"comparing {harness.BIN} with release {version}", flush=True)
        passed = sum(check(case, baseline, version, options.verbose) for case in chosen)
    print(f"{passed} passed, {len(chosen) - passed} failed")
    return 0 if passed == len(chosen) else 1


if __name__ == "__main__":
    sys.exit(main())
