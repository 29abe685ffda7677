#!/usr/bin/env python3
"""Runs every check that a release must pass (docs/design/testing.md, "Releases").

    release_check.py          the parts that are due
    release_check.py PART...  these parts, even if they have passed; `tsan` stands for all parts `tsan-*`
    release_check.py list     none; it only shows the commit on which each part has passed, and what is due

A part is due unless it has passed on this commit. With `--last-feature COMMIT`, a pass on that commit or on a later one
counts too, except for build, lint and short.

build/test-release has the log of each part, and a record of each that has passed.
"""

import argparse
import json
import os
import subprocess
import sys
import time
from collections.abc import Mapping, Sequence
from pathlib import Path

import descendants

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
    "tsan-stores": "test-sanitizers SANITIZERS=tsan CHECKS=stores",
    "tsan-volumes": "test-sanitizers SANITIZERS=tsan CHECKS=volumes",
    "tsan-servers": "test-sanitizers SANITIZERS=tsan CHECKS=servers",
    "sweep": "test-sweep",
}
# Even the smallest fix can break these, so they must pass on the released commit itself.
ON_EVERY_COMMIT = ("build", "lint", "short")


class ReleaseCheck:
    def __init__(self, checkout: Path, parts: Mapping[str, str], last_feature: str = "HEAD") -> None:
        self.checkout = checkout
        self.parts = parts
        self.last_feature = last_feature
        if not self.leads_to(last_feature, "HEAD"):
            sys.exit(f"test-release: '{last_feature}' is not in the history of this checkout. "
                     "LAST_FEATURE must name the last commit that is not a fix.")
        self.folder = checkout / "build" / "test-release"
        self.folder.mkdir(parents=True, exist_ok=True)

    def git(self, *arguments: str) -> str:
        return subprocess.check_output(["git", *arguments], cwd=self.checkout, text=True).strip()

    def leads_to(self, earlier: str, later: str) -> bool:
        """Whether `later` is `earlier` or has it in its history. An unknown commit leads nowhere."""
        return subprocess.run(["git", "merge-base", "--is-ancestor", earlier, later], cwd=self.checkout,
                              stderr=subprocess.DEVNULL, check=False).returncode == 0

    def commit(self) -> str | None:
        """None while the checkout differs from its commit."""
        return None if self.git("status", "--porcelain") else self.git("rev-parse", "--short=12", "HEAD")

    def record_of(self, part: str) -> Path:
        return self.folder / f"{part}.json"

    def is_due(self, part: str) -> bool:
        if not self.record_of(part).exists() or self.commit() is None:
            return True
        passed_on = json.loads(self.record_of(part).read_text())["commit"]
        oldest = "HEAD" if part in ON_EVERY_COMMIT else self.last_feature
        return not (self.leads_to(oldest, passed_on) and self.leads_to(passed_on, "HEAD"))

    def due_parts(self) -> list[str]:
        return [part for part in self.parts if self.is_due(part)]

    def parts_named(self, name: str) -> list[str]:
        named = [name] if name in self.parts else [part for part in self.parts if part.startswith(f"{name}-")]
        if not named:
            sys.exit(f"test-release: there is no part '{name}'. The parts are: {' '.join(self.parts)}")
        return named

    def execute(self, part: str, log: Path) -> bool:
        """A test that has skipped has shown nothing, so it fails the part."""
        # With -i, tee outlasts a Ctrl-C, so that a test can still print while it cleans up.
        script = f'make --no-print-directory {self.parts[part]} 2>&1 | tee -i "$1" && "$2" -B "$3" --output "$1"'
        # The variables of an outer make, such as CTEST_FLAGS, must not narrow a part.
        env = {name: value for name, value in os.environ.items()
               if name not in ("MAKEFLAGS", "CTEST_FLAGS", "PRESET", "CHECKS")}
        return descendants.succeeds(["bash", "-o", "pipefail", "-c", script, "bash", str(log), sys.executable,
                                     str(ROOT / "tests/lint/skips.py")], self.checkout,
                                    {**env, "PYTHONUNBUFFERED": "1"})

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
        due = self.due_parts()
        print(f"\n{'part':<16}{'passed on':<14}{'minutes':<9}state")
        for part in self.parts:
            record = json.loads(self.record_of(part).read_text()) if self.record_of(part).exists() else {}
            if part in due:
                state = "due"
            else:
                fixes = int(self.git("rev-list", "--count", f"{record['commit']}..HEAD"))
                state = f"passed; later fixes: {fixes}" if fixes else "passed"
            print(f"{part:<16}{record.get('commit', '-'):<14}{record.get('minutes', '-'):<9}{state}")
        print(f"{len(due)} of {len(self.parts)} parts are due.")

    def run(self, names: Sequence[str]) -> bool:
        chosen = [part for name in names for part in self.parts_named(name)]
        if not chosen and self.commit() is None:
            sys.exit("test-release: the checkout has changes, so no pass could be recorded. Commit them first.")
        failed = [part for part in chosen or self.due_parts() if not self.run_part(part)]
        self.show()
        if failed:
            print(f"FAILED: after a fix, run `make test-release PARTS={','.join(failed)}`")
        return not (failed if chosen else self.due_parts())


def main(arguments: list[str], checkout: Path = ROOT) -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--last-feature", default="HEAD", metavar="COMMIT")
    parser.add_argument("parts", nargs="*", metavar="PART")
    options = parser.parse_args(arguments)
    check = ReleaseCheck(checkout, PARTS, options.last_feature)
    names = " ".join(options.parts).replace(",", " ").split()
    if names == ["list"]:
        check.show()
        return 0
    try:
        descendants.interrupt_on_signals()
        return 0 if check.run(names) else 1
    except KeyboardInterrupt:
        descendants.kill_all()
        sys.exit("test-release: interrupted. The same command runs this part again.")


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
