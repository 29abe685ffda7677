#!/usr/bin/env python3
"""Fails if a finished run of the tests has skipped something that CI is meant to run.

`skips.py LOG...` reads CTest's build/Testing/Temporary/LastTest.log, or the output of tests/compat/run_all.py. It finds
the skips of GoogleTest and of unittest. A script reports one with a line "NAME: skipped, REASON".
"""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

# (CTest's name of the test or the file in tests/compat, the reason that it gives)
EXPECTED = {
    # Kubernetes' OpenAPI document is in none of Debian's packages.
    ("deploy_kubernetes", "SEXTANT_KUBERNETES_SCHEMA names no OpenAPI document"),
    # Six more frameworks, and all nine across a failover, would take too long.
    ("frameworks_test.py", "runs in `make test-frameworks`"),
}

HEADING = re.compile(r"^(?:\d+/\d+ Test: (.+)|--- (\S+_test\.py): \d+ s)$", re.MULTILINE)
GOOGLETEST = re.compile(r"^\[  SKIPPED \] (\S+\.[^\s,]+)|YOU HAVE (\d+ DISABLED TESTS?)", re.MULTILINE)
SCRIPT = re.compile(r"^[\w-]+: skipped, (.*)$", re.MULTILINE)
UNITTEST = re.compile(r"(?:^|\.\.\. )skipped (['\"])(.*)\1$", re.MULTILINE)
UNITTEST_SUMMARY = re.compile(r"^(?:OK|FAILED) \(.*\bskipped=(\d+)", re.MULTILINE)
COLOUR = re.compile(r"\x1b\[[\d;]*m")


def outputs(log: str) -> Iterator[tuple[str, str]]:
    """The name and the output of each test."""
    parts = HEADING.split(COLOUR.sub("", log))
    for at in range(1, len(parts), 3):
        yield parts[at] or parts[at + 1], parts[at + 2]


def skips(output: str) -> set[str]:
    """The reasons. GoogleTest's skips go by the names of their cases."""
    reasons = [reason for _, reason in UNITTEST.findall(output)]
    if sum(map(int, UNITTEST_SUMMARY.findall(output))) > len(reasons):
        reasons.append("a case whose reason unittest prints only with -v")
    return {*reasons, *SCRIPT.findall(output), *(case or disabled for case, disabled in GOOGLETEST.findall(output))}


def findings(log: str) -> list[str]:
    tests = list(outputs(log))
    if not tests:
        return ["the log shows no test"]
    return [f"{test} has skipped: {reason}" for test, output in tests for reason in sorted(skips(output))
            if (test, reason) not in EXPECTED]


def main(paths: list[str]) -> int:
    if not paths:
        sys.exit(__doc__)
    found = [f"{path}: {finding}" for path in paths
             for finding in findings(Path(path).read_text(encoding="utf-8", errors="replace"))]
    print(*found, f"skips: {len(found)} unexpected", sep="\n")
    if found:
        print("The logs give the reasons. `deploy/install-deps.sh --ci` installs what the tests need.")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
