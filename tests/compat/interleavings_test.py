#!/usr/bin/python3
"""Interleaved transactions below SERIALIZABLE leave the same rows as on MariaDB and in a model, or fail with 1213.

Each seed draws a schema with triggers, foreign keys and unique keys, and the statements of three sessions.
SEEDS=FIRST-LAST sets the seeds. A failure prints a shrunk script, which SCRIPT=FILE runs again.
"""

import os
import pathlib
import unittest
from collections import Counter

import harness
import lock_clients
from interleavings import scripts, servers
from interleavings.model import Difference, Model

# Release 0.5.0 commits wrong rows with these seeds. A change of the generator needs new ones.
KNOWN_FAULTS = {57: "a trigger's range is not checked at REPEATABLE READ",
                377: "a trigger's INSERT IGNORE minds a row that is gone",
                603: "a DELETE misses the child from a session without foreign key checks",
                1307: "a DELETE whose rows a trigger protects empties the table"}
DEFAULT_SEEDS = range(1, 101)
# Shrinking takes about a hundred runs.
MOST_SHRUNK = 2
# Fewer seeds are too small a sample for the demanded shares.
FEWEST_COUNTED = 100


def chosen_seeds() -> list[int]:
    if "SEEDS" not in os.environ:
        return sorted({*DEFAULT_SEEDS, *KNOWN_FAULTS})
    first, last = map(int, os.environ["SEEDS"].split("-"))
    return list(range(first, last + 1))


class InterleavingsTest(unittest.TestCase):
    def setUp(self) -> None:
        sandbox = harness.Sandbox(self.addCleanup)
        self.cluster = sandbox.cluster("--readers", 0, "--preset", "innodb")
        self.mariadb = lock_clients.mariadb(sandbox)

    def compare(self, script: scripts.Script) -> dict[str, int]:
        """Raises a `Difference`, or counts what was compared."""
        run, model = servers.SextantRun(self.cluster), Model()
        history = run.play(script)
        model.check(history)
        followed = servers.compare_with_mariadb(self.mariadb, history, model)
        return {"with overlapping commits": bool(model.overlapping_commits),
                "with those on MariaDB too": any(position + 1 < followed for position in model.overlapping_commits),
                "with a lock wait": run.waits > 0, "with error 1213": run.conflicts > 0}

    def difference(self, script: scripts.Script) -> str:
        try:
            self.compare(script)
        except Difference as difference:
            return str(difference)
        return ""

    def shrunk(self, script: scripts.Script) -> str:
        script = scripts.shrink(script, lambda shorter: bool(self.difference(shorter)))
        return "\n".join(["", "Save these steps, and run them with SCRIPT=FILE:", *(f"    {step}" for step in script),
                          f"They differ at {self.difference(script)}"])

    def test_the_rows_are_the_same(self) -> None:
        if "SCRIPT" in os.environ:
            self.compare(scripts.parse(pathlib.Path(os.environ["SCRIPT"]).read_text()))
            return
        seeds = chosen_seeds()
        counts: Counter[str] = Counter()
        failures: list[str] = []
        for seed in seeds:
            script = scripts.Generator(seed).script()
            with self.subTest(seed=seed):
                try:
                    counts += Counter(self.compare(script))
                except Difference as difference:
                    failures.append(f"SEEDS={seed}-{seed} differs at {difference}"
                                    + (self.shrunk(script) if len(failures) < MOST_SHRUNK else ""))
        print(f"{len(seeds)} interleavings", *(f"{count} {name}" for name, count in counts.items()), sep=", ")
        if failures:
            self.fail("\n\n".join(failures))
        if len(seeds) >= FEWEST_COUNTED:
            self.assertGreater(counts["with overlapping commits"], len(seeds) / 2)
            self.assertGreater(counts["with those on MariaDB too"], len(seeds) / 6)
            self.assertGreater(counts["with a lock wait"], len(seeds) / 4)
            self.assertLess(counts["with error 1213"], len(seeds) / 3)


if __name__ == "__main__":
    harness.main()
