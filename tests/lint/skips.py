#!/usr/bin/env python3
"""Fails if a finished run of the tests has skipped something that CI is meant to run.

`skips.py LOG...` reads CTest's build/Testing/Temporary/LastTest.log, or the output of tests/compat/run_all.py. It finds
the skips of GoogleTest and of unittest. A script reports one with a line "NAME: skipped, REASON".
With `--list` before the logs, it only names what was skipped. `skips.py --output FILE` reads what any target of the
Makefile has printed, and does not excuse a missing release.
"""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

from harness import releases

# (CTest's name of the test or the file in tests/compat, the reason that it gives)
EXPECTED = {
    # Kubernetes' OpenAPI document is in none of Debian's packages.
    ("deploy_kubernetes", "SEXTANT_KUBERNETES_SCHEMA names no OpenAPI document"),
    # Six more frameworks, and all nine across a failover, would take too long.
    ("frameworks_test.py", "runs in `make test-frameworks`"),
}

HEADING = re.compile(r"^(?:\d+/\d+ Test: (.+)|--- (\S+_test\.py): \d+ s)$", re.MULTILINE)
GOOGLETEST = re.compile(r"^\[  SKIPPED \] (\S+\.[^\s,]+)|YOU HAVE (\d+ DISABLED TESTS?)", re.MULTILINE)
GOOGLETEST_REASON = re.compile(r"^\S+: Skipped\n([^[\n].*)\n(?:.*\n)*?\[  SKIPPED \] (\S+\.[^\s,]+)", re.MULTILINE)
SCRIPT = re.compile(r"^[\w-]+: skipped, (.*)$", re.MULTILINE)
UNITTEST = re.compile(r"(?:^|\.\.\. )skipped (['\"])(.*)\1$", re.MULTILINE)
UNITTEST_SUMMARY = re.compile(r"^(?:OK|FAILED) \(.*\bskipped=(\d+)", re.MULTILINE)
LISTED = re.compile(r"^left out, in whole or in part: \S+ \((.*)\)$", re.MULTILINE)
COLOUR = re.compile(r"\x1b\[[\d;]*m")


def outputs(log: str) -> Iterator[tuple[str, str]]:
    """The name and the output of each test."""
    parts = HEADING.split(COLOUR.sub("", log))
    for at in range(1, len(parts), 3):
        yield parts[at] or parts[at + 1], parts[at + 2]


def skips(output: str) -> set[str]:
    """The reasons. A skip of GoogleTest that gives none goes by the name of its case."""
    reasons = [reason for _, reason in UNITTEST.findall(output)]
    if sum(map(int, UNITTEST_SUMMARY.findall(output))) > len(reasons):
        reasons.append("a case whose reason unittest prints only with -v")
    of_case = {case: reason for reason, case in GOOGLETEST_REASON.findall(output)}
    reasons += [of_case.get(case, case) or disabled for case, disabled in GOOGLETEST.findall(output)]
    return {*reasons, *SCRIPT.findall(output)}


def skipped_tests(log: str) -> list[tuple[str, str]]:
    return [(test, reason) for test, output in outputs(log) for reason in sorted(skips(output))]


def findings(log: str, has_releases: bool = True) -> list[str]:
    if not any(outputs(log)):
        return ["the log shows no test"]
    return [f"{test} has skipped: {reason}" for test, reason in skipped_tests(log)
            if (test, reason) not in EXPECTED and (has_releases or releases.REMEDY not in reason)]


def check_output(output: str) -> int:
    reasons = {*skips(output), *LISTED.findall(output)} - {reason for _, reason in EXPECTED}
    for reason in sorted(reasons):
        print(f"A test has skipped: {reason}")
    return 1 if reasons else 0


def main(arguments: list[str]) -> int:
    if len(arguments) == 2 and arguments[0] == "--output":
        return check_output(Path(arguments[1]).read_text(encoding="utf-8", errors="replace"))
    logs = {path: Path(path).read_text(encoding="utf-8", errors="replace") for path in arguments if path != "--list"}
    if not logs:
        sys.exit(__doc__)
    for test, reason in (skipped for log in logs.values() for skipped in skipped_tests(log)):
        print(f"left out, in whole or in part: {test} ({reason})")
    if "--list" in arguments:
        return 0
    # The programs of the previous release are not in the repository, so a lone clone leaves their tests out.
    has_releases = releases.is_present()
    found = [f"{path}: {finding}" for path, log in logs.items() for finding in findings(log, has_releases)]
    print(*found, f"skips: {len(found)} unexpected", sep="\n")
    if found:
        print("The logs give the reasons. `deploy/install-deps.sh --ci` installs what the tests need.")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
