#!/usr/bin/env python3
"""Runs a mutant until a seed catches it; fails if none does, or if it cannot be run at all, or if
the code without the mutant breaks a rule at that seed too: then the seed says nothing of the mutant.

  mutant_test.py SIMULATOR TABLE MUTANT SEEDS

The seed that the table names ("caught_by") is tried first, with the simulator's "options" that
stand there. Another one may catch the mutant when the code under test has changed: all are searched
then. If the entry names the rule that it "breaks", no other rule counts.
"""

import json
import pathlib
import re
import subprocess
import sys

CAUGHT = 1  # the simulator's exit status where a rule was broken


def entry_of(path, mutant):
    table = json.loads(pathlib.Path(path).read_text(encoding="utf-8"))
    return next(entry for entry in table["mutants"] if entry["id"] == mutant)


def run_mutant(command, entry, first, last):
    run = subprocess.run([*command, "--mutant", entry["id"], "--seeds", f"{first}-{last}"],
                         stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    violation = re.search(r"VIOLATION at seed (\d+).*", run.stdout)
    if not violation or f"): {entry.get('breaks', '')}" in violation.group(0):
        return run, violation
    seed = int(violation.group(1))
    return run_mutant(command, entry, seed + 1, last) if seed < last else (run, None)


def main(simulator, table, mutant, seeds):
    entry = entry_of(table, mutant)
    command = [simulator, *entry.get("options", [])]
    first = entry.get("caught_by")
    run, violation = run_mutant(command, entry, first or 1, first or int(seeds))
    if first and not violation:
        print(f"{mutant}: seed {first} does not catch it any more, all are searched")
        run, violation = run_mutant(command, entry, 1, int(seeds))
    if run.returncode == CAUGHT and violation:
        seed = violation.group(1)
        print(f"{mutant}: caught by seed {seed}\n{violation.group(0)}")
        clean = subprocess.run([*command, "--seed", seed], stdout=subprocess.PIPE,
                               stderr=subprocess.STDOUT, text=True, check=False)
        if clean.returncode != 0:
            print(f"without {mutant} seed {seed} fails as well:\n{clean.stdout[-2000:]}")
        return clean.returncode
    print(f"{mutant}: survived {seeds} seeds, or did not run (status {run.returncode}):\n{run.stdout[-2000:]}")
    return 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
