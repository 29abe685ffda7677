#!/usr/bin/env python3
"""Writes the names of the long and compat tests of one run to BUILD/choice.txt, and prints them.

    rotation.py BUILD            the next third or that of CI_THIRD, the tests of stored data, and those whose files
                                 have changed
    rotation.py BUILD --third N  that third alone
    rotation.py BUILD --record   notes in seconds.json how long the tests of the last run took
"""

import argparse
import functools
import json
import math
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

import choice

ROOT = Path(__file__).resolve().parents[2]
SECONDS = Path(__file__).with_name("seconds.json")
UNMEASURED_SECONDS = 120
# The times are those of two cores, which have this many of CTest's slots, and run this many compat files at a time.
SLOTS, COMPAT_FILES = 12, 3


def git(*arguments: str) -> str:
    return subprocess.run(["git", *arguments], cwd=ROOT, capture_output=True, text=True, check=False).stdout


def long_tests(build: Path) -> list[dict[str, Any]]:
    listing = subprocess.check_output(["ctest", "--test-dir", build, "--show-only=json-v1", "-L", "^long$",
                                       "-LE", "^(mutant|idle)$"])
    return list(json.loads(listing)["tests"])


@functools.cache
def files_of_cases(binary: str) -> dict[str, str]:
    with tempfile.NamedTemporaryFile(suffix=".json") as listing:
        subprocess.run([binary, "--gtest_list_tests", f"--gtest_output=json:{listing.name}"],
                       stdout=subprocess.DEVNULL, check=True)
        return {f"{suite['name']}.{case['name']}": case["file"]
                for suite in json.load(listing)["testsuites"] for case in suite["testsuite"]}


def in_checkout(path: str) -> str:
    """ccache may serve an object that names its source by the path in another checkout."""
    parts = [part for part in path.split("/") if part not in ("", ".", "..")]
    ends = ("/".join(parts[first:]) for first in range(len(parts)))
    return next((end for end in ends if (ROOT / end).is_file()), path)


def own_files(command: list[str]) -> frozenset[str]:
    """The scripts in a test's command, or the sources of its cases."""
    paths = [word for word in command if word.endswith((".py", ".sh"))]
    if Path(command[0]).parent.name == "test-bin":
        chosen = [word.partition("=")[2] for word in command if word.startswith("--gtest_filter=")]
        paths = [file for case, file in files_of_cases(command[0]).items() if not chosen or case in chosen]
    return frozenset(map(in_checkout, paths))


def rotating_tests(build: Path) -> list[choice.Test]:
    files = {test["name"]: own_files(test["command"]) for test in long_tests(build)}
    for script in sorted(ROOT.glob("tests/compat/*_test.py")):
        cases = script.parent.glob(script.name.replace("_test.py", "_cases/*.py"))
        files[script.name] = frozenset(str(file.relative_to(ROOT)) for file in (script, *cases))
    seconds = json.loads(SECONDS.read_text())
    return [choice.Test(name, own, seconds.get(name, UNMEASURED_SECONDS)) for name, own in files.items()]


def changed_files() -> list[str]:
    """Those since the newest release, which has passed all tests. The newest change comes first."""
    release = (ROOT / "tests/fixtures/versions.txt").read_text().split()[-2]
    return git("log", "--name-only", "--format=", f"{release}..HEAD").split()


def take_turn() -> int:
    """A run may add any number of commits, so their count chooses only where no earlier run is known."""
    if given := os.environ.get("CI_THIRD"):
        if given not in map(str, choice.THIRDS):
            sys.exit(f"rotation: CI_THIRD is 1, 2 or 3, and not '{given}'")
        return int(given)
    note = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "sextant" / "last-third"
    last = note.read_text().strip() if note.exists() else ""
    third = choice.third_after(int(last if last.isdecimal() else git("rev-list", "--count", "HEAD") or 0))
    note.parent.mkdir(parents=True, exist_ok=True)
    note.write_text(f"{third}\n")
    return third


def record(build: Path) -> None:
    """A test's time counts by the share of the machine that it takes."""
    shares = {script.name: 1 if script.name == "fleet_test.py" else 1 / COMPAT_FILES
              for script in ROOT.glob("tests/compat/*_test.py")}
    for test in long_tests(build):
        traits = {trait["name"]: trait["value"] for trait in test["properties"]}
        shares[test["name"]] = 1 if traits.get("RUN_SERIAL") else traits["PROCESSORS"] / SLOTS
    files = (build / "parts/long/Testing/Temporary/LastTest.log", build / "compat.log")
    logs = "".join(file.read_text(errors="replace") for file in files if file.exists())
    times = re.findall(r"^\d+/\d+ Test: (\S+)$.*?^Test time = +([\d.]+) sec", logs, re.MULTILINE | re.DOTALL)
    times += re.findall(r"^--- (\S+_test\.py): (\d+) s$", logs, re.MULTILINE)
    seconds = json.loads(SECONDS.read_text())
    seconds.update((name, math.ceil(float(time) * shares.get(name, 0))) for name, time in times)
    SECONDS.write_text(json.dumps({name: seconds[name] for name in sorted(seconds.keys() & shares)}, indent=0) + "\n")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=Path)
    parser.add_argument("--third", type=int, choices=choice.THIRDS)
    parser.add_argument("--record", action="store_true")
    options = parser.parse_args()
    if options.record:
        return record(options.build)
    tests = rotating_tests(options.build)
    third = options.third or take_turn()
    due = choice.in_third(tests, third)
    always = [] if options.third else choice.in_every_run(tests, third)
    added = [] if options.third else choice.added(tests, third, changed_files())
    (options.build / "choice.txt").write_text("".join(f"{test.name}\n" for test in due + always + added))
    print(*(f"third {third}: {test.name}" for test in due), *(f"always: {test.name}" for test in always),
          *(f"changed: {test.name}" for test in added), sep="\n")
    print(f"Third {third} has {len(due)} of the {len(tests)} long and compat tests.")
    if not options.third:
        print(f"Changed files add {len(added)} tests of about {sum(test.seconds for test in added)} s. "
              f"CI_THIRD={third} repeats this choice.")


if __name__ == "__main__":
    main()
