#!/usr/bin/env python3
"""Runs every check that a release must pass (docs/design/testing.md, "Releases").

    release_check.py          the parts that have not passed on this commit
    release_check.py PART...  these parts, even if they have passed
    release_check.py list     none; it only shows the commit on which each part has passed

build/test-release has the log of each part, and a record of each that has passed.
"""

import json
import os
import subprocess
import sys
import time
from collections.abc import Mapping, Sequence
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
MAX_MINUTES = 45
# Each part is a target of the Makefile, with its variables.
PARTS = {
    "build": "build-all",
    "lint": "lint lint-new",
    "short": "test",
    "third-1": "test-third THIRD=1",
    "third-2": "test-third THIRD=2",
    "third-3": "test-third THIRD=3",
    "idle": "test-idle",
    "rehearsal": "test-rehearsal",
    "statements": "test-statements",
    "compose": "compose-test",
    "packages": "package-test",
    "kubernetes": "test-kubernetes",
    "libraries": "test-libraries",
    "frameworks": "test-frameworks",
    "mutants-build": "build TARGETS=sextant-mutants",
    "mutants": "test-mutants",
    "asan": "test-sanitizers SANITIZERS=asan",
    "scout-stable": "test-scout SQLITES=stable",
    "scout-unstable": "test-scout SQLITES=unstable",
    "tsan": "test-sanitizers SANITIZERS=tsan",
    "sweep": "test-sweep",
}


class ReleaseCheck:
    def __init__(self, checkout: Path, parts: Mapping[str, str]) -> None:
        self.checkout = checkout
        self.parts = parts
        self.folder = checkout / "build" / "test-release"
        self.folder.mkdir(parents=True, exist_ok=True)

    def commit(self) -> str | None:
        """None while the checkout differs from its commit."""
        def git(*arguments: str) -> str:
            return subprocess.check_output(["git", *arguments], cwd=self.checkout, text=True).strip()

        return None if git("status", "--porcelain") else git("rev-parse", "--short=12", "HEAD")

    def record_of(self, part: str) -> Path:
        return self.folder / f"{part}.json"

    def has_passed(self, part: str) -> bool:
        record = self.record_of(part)
        return record.exists() and json.loads(record.read_text())["commit"] == self.commit()

    def execute(self, part: str, log: Path) -> bool:
        """A test that has skipped has shown nothing, so it fails the part."""
        script = f'make --no-print-directory {self.parts[part]} 2>&1 | tee "$1" && "$2" -B "$3" --output "$1"'
        # The variables of an outer make, such as CTEST_FLAGS, must not narrow a part.
        env = {name: value for name, value in os.environ.items() if name not in ("MAKEFLAGS", "CTEST_FLAGS", "PRESET")}
        return subprocess.run(["bash", "-o", "pipefail", "-c", script, "bash", str(log), sys.executable,
                               str(ROOT / "tests/lint/skips.py")], cwd=self.checkout, stdin=subprocess.DEVNULL,
                              env={**env, "PYTHONUNBUFFERED": "1"}, check=False).returncode == 0

    def run_part(self, part: str) -> bool:
        log, draft = self.folder / f"{part}.log", self.folder / f"{part}.draft"
        print(f"\n=== {part}: make {self.parts[part]}; its log is {log.relative_to(self.checkout)}", flush=True)
        self.record_of(part).unlink(missing_ok=True)
        commit, began = self.commit(), time.monotonic()
        passed = self.execute(part, log)
        minutes = round((time.monotonic() - began) / 60, 1)
        print(f"=== {part}: {'passed' if passed else 'FAILED'} after {minutes} minutes", flush=True)
        if minutes > MAX_MINUTES:
            print(f"=== {part}: split it if it takes more than {MAX_MINUTES} minutes on an idle machine too")
        if passed and (commit is None or commit != self.commit()):
            print(f"=== {part}: not recorded, because the checkout has changed. Commit, and repeat it.")
        elif passed:
            draft.write_text(json.dumps({"commit": commit, "minutes": minutes}))
            draft.replace(self.record_of(part))
        return passed

    def show(self) -> None:
        print(f"\n{'part':<16}{'passed on':<14}minutes")
        for part in self.parts:
            record = json.loads(self.record_of(part).read_text()) if self.record_of(part).exists() else {}
            print(f"{part:<16}{record.get('commit', '-'):<14}{record.get('minutes', '-')}")
        print(f"{sum(map(self.has_passed, self.parts))} of {len(self.parts)} parts have passed on this commit.")

    def run(self, chosen: Sequence[str]) -> bool:
        if unknown := [part for part in chosen if part not in self.parts]:
            sys.exit(f"test-release: there is no part '{unknown[0]}'. The parts are: {' '.join(self.parts)}")
        if not chosen and self.commit() is None:
            sys.exit("test-release: the checkout has changes, so no pass could be recorded. Commit them first.")
        due = chosen or [part for part in self.parts if not self.has_passed(part)]
        failed = [part for part in due if not self.run_part(part)]
        self.show()
        if failed:
            print(f"FAILED: after a fix, run `make test-release PARTS={','.join(failed)}`")
        return not failed if chosen else all(map(self.has_passed, self.parts))


def main(arguments: list[str]) -> int:
    check = ReleaseCheck(ROOT, PARTS)
    chosen = " ".join(arguments).replace(",", " ").split()
    if chosen == ["list"]:
        check.show()
        return 0
    try:
        return 0 if check.run(chosen) else 1
    except KeyboardInterrupt:
        sys.exit("\ntest-release: interrupted. `make test-release` continues with this part.")


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
