#!/usr/bin/env python3
"""Runs parts of the tests with CTest, and ends with their times and with what it has left out.

    tiers.py BUILD PART... [--chosen] [-- CTEST-FLAGS]

The parts are short, long, long-simulations, mutants and idle. Each test is in one of them (cmake/SextantTests.cmake).
With --chosen, only the tests in BUILD/choice.txt run, which schedule/rotation.py writes.
"""

import os
import re
import subprocess
import sys
import time
from pathlib import Path

# CTest's flags that choose the tests of each part.
PARTS = {
    "short": ["-LE", "^(long|idle)$"],
    "long": ["-L", "^long$", "-LE", "^(simulation|mutant|idle)$"],
    "long-simulations": ["-L", "^long$", "-L", "^simulation$"],
    "mutants": ["-L", "^mutant$"],
    "idle": ["-L", "^idle$"],
}
# A test takes as many slots as cmake/SextantTests.cmake says.
SLOTS_PER_CORE = 6
TAIL_CHARACTERS = 1500


class Part:
    """It has a folder of its own for CTest's log, so that parts can run at the same time."""

    def __init__(self, build: Path, name: str, flags: list[str], chosen: list[str] | None) -> None:
        folder = build / "parts" / name
        folder.mkdir(parents=True, exist_ok=True)
        # A regular expression with all names would be too long for CTest, so the tests get a label.
        labels = "".join(f"set_tests_properties([[{test}]] PROPERTIES LABELS chosen)\n" for test in chosen or [])
        (folder / "CTestTestfile.cmake").write_text(f"subdirs([[{build}]])\n{labels}")
        self.name = name
        self.log = folder / "Testing" / "Temporary" / "LastTest.log"
        filters = [*PARTS[name], *([] if chosen is None else ["-L", "^chosen$"]), *flags]
        self.count = count_tests(folder, filters)
        self.flags = ["--test-dir", str(folder), *filters]

    def passes(self) -> bool:
        slots = os.environ.get("TEST_JOBS") or SLOTS_PER_CORE * len(os.sched_getaffinity(0))
        return subprocess.run(["ctest", "--parallel", str(slots), "--output-on-failure", *self.flags],
                              env={**os.environ, "TEST_SEXTANT_FORBID_WAITS": "1"}, check=False).returncode == 0

    def failures(self) -> list[str]:
        """The end of each failed test's output, which CTest has printed among hundreds of other lines."""
        tests = re.findall(r"^\d+/\d+ Test: (.*?)$.*?^Output:\n-+\n(.*?)<end of output>.*?^Test (Pass|Fail)",
                           self.log.read_text(errors="replace"), re.MULTILINE | re.DOTALL)
        return [f"{first_assertion(name, output)}--- {name} ended with:\n{output[-TAIL_CHARACTERS:]}"
                for name, output, verdict in tests if verdict == "Fail"]


def first_assertion(name: str, output: str) -> str:
    """A program with many cases goes on after one has failed, so its end does not show the cause."""
    found = re.search(r"^\S+: Failure$", output, re.MULTILINE)
    if found is None or found.start() >= len(output) - TAIL_CHARACTERS:
        return ""
    return f"--- {name} first failed with:\n{output[found.start():][:TAIL_CHARACTERS]}\n"


def count_tests(build: Path, flags: list[str]) -> int:
    listing = subprocess.run(["ctest", "--test-dir", build, "--show-only", *flags], stdout=subprocess.PIPE, text=True,
                             check=True).stdout
    return len(re.findall(r"^ +Test +#\d+:", listing, re.MULTILINE))


def main(arguments: list[str]) -> int:
    end = arguments.index("--") if "--" in arguments else len(arguments)
    names, flags = [word for word in arguments[1:end] if word != "--chosen"], arguments[end + 1:]
    if not names or not set(names) <= set(PARTS):
        sys.exit(__doc__)
    build = Path(arguments[0]).resolve()
    # CTest keeps the cases of a binary until it is built again, but some depend on the releases that are present.
    # The later parts keep the list, because they may run at the same time.
    if "short" in names:
        for cases in build.glob("tests/*/*_tests.cmake"):
            cases.unlink()
    chosen = (build / "choice.txt").read_text().splitlines() if "--chosen" in arguments[:end] else None
    others = {name: count_tests(build, [*filters, *flags]) for name, filters in PARTS.items() if name not in names}
    parts = [part for name in names if (part := Part(build, name, flags, chosen)).count]

    summary = [] if parts else ["FAILED: no test was chosen"]
    all_pass = bool(parts)
    for part in parts:
        began = time.monotonic()
        passed = part.passes()
        all_pass &= passed
        summary[:0] = [] if passed else part.failures()
        summary.append(f"{'PASSED' if passed else 'FAILED'}: {part.name}, {part.count} tests in "
                       f"{(time.monotonic() - began) / 60:.1f} minutes")
    if parts:
        skips = Path(__file__).parent / "lint" / "skips.py"
        subprocess.run([sys.executable, "-B", skips, "--list", *(part.log for part in parts)], check=True)
    print(*summary, sep="\n")
    if left_out := [f"{name} ({count} tests)" for name, count in others.items() if count]:
        print(f"Left out: {', '.join(left_out)}.")
    print("`make test-all` also runs the long tests and the mutants, and `make test-release` runs every check.")
    return 0 if all_pass else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
