#!/usr/bin/env python3
"""The rules by which compare.py passes or fails a case."""

import re
import sys
import unittest
from dataclasses import replace
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1]))
from statements import cases, verdict  # noqa: E402

USUAL = verdict.Outcome("case: step", "[1]", "rows", dict.fromkeys(verdict.FLOORS, 0))
REFUSED = replace(USUAL, result="error 1197", rows="old rows", error="1197 too large")


def costing(cost: str, count: int) -> verdict.Outcome:
    return replace(USUAL, costs={**USUAL.costs, cost: count})


def worse(baseline: list[verdict.Outcome], tested: list[verdict.Outcome], *excuses: verdict.Excuse) -> list[str]:
    return [found.aspect for found in verdict.compare(baseline, tested, "1.0", excuses) if not found.excuse]


class VerdictTest(unittest.TestCase):
    def test_another_result_or_other_rows_fail(self) -> None:
        self.assertEqual(worse([USUAL], [USUAL]), [])
        self.assertEqual(worse([USUAL], [replace(USUAL, result="[2]")]), [verdict.RESULT])
        self.assertEqual(worse([USUAL], [replace(USUAL, rows="others")]), [verdict.ROWS])

    def test_twice_the_cost_or_its_floor_fails(self) -> None:
        for cost, floor in verdict.FLOORS.items():
            for before, limit in ((0, 2 * floor), (5 * floor, 10 * floor)):
                self.assertEqual(worse([costing(cost, before)], [costing(cost, limit - 1)]), [])
                self.assertEqual(worse([costing(cost, before)], [costing(cost, limit)]), [cost])

    def test_an_error_fails_even_if_the_baseline_has_it(self) -> None:
        self.assertEqual(worse([USUAL], [REFUSED]), [verdict.ERROR])
        self.assertEqual(worse([REFUSED], [REFUSED]), [verdict.ERROR])

    def test_only_errors_count_after_the_baseline_has_refused_a_change(self) -> None:
        costly = costing(verdict.REDO, 10**9)
        self.assertEqual(worse([REFUSED, USUAL], [costly, replace(costly, rows="others")]), [])
        self.assertEqual(worse([REFUSED, USUAL], [USUAL, REFUSED]), [verdict.ERROR])
        self.assertEqual(worse([replace(REFUSED, rows=USUAL.rows), USUAL], [USUAL, costly]), [verdict.REDO])

    def test_an_excuse_covers_only_its_baseline_steps_and_aspects(self) -> None:
        excuse = verdict.Excuse("1.0", "case: .*", [verdict.RESULT], "The baseline is wrong.")
        tested = [replace(USUAL, result="[2]")]
        self.assertEqual(worse([USUAL], tested, excuse), [])
        for other in (replace(excuse, baseline="0.9"), replace(excuse, steps="case"),
                      replace(excuse, aspects=[verdict.ROWS])):
            self.assertEqual(worse([USUAL], tested, other), [verdict.RESULT])

    def test_a_cost_or_a_timeout_must_repeat(self) -> None:
        for outcome in (costing(verdict.CPU, 10**6), replace(USUAL, error="3024 too slow")):
            found = verdict.compare([USUAL], [outcome], "1.0")
            self.assertFalse(verdict.passes(verdict.confirmed(found, found)))
            self.assertTrue(verdict.passes(verdict.confirmed(found, [replace(found[0], step="case: other")])))

    def test_wrong_rows_or_an_error_count_in_either_run(self) -> None:
        for outcome in (replace(USUAL, rows="others"), REFUSED):
            found = verdict.compare([USUAL], [outcome], "1.0")
            self.assertEqual(verdict.confirmed(found, []), found)
            self.assertEqual(verdict.confirmed([], found), found)
            self.assertEqual(verdict.confirmed(found, found), found)

    def test_steps_have_unique_names_and_each_excuse_names_one(self) -> None:
        names = [f"{case.name}: {step.name}" for case in cases.CASES for step in case.steps]
        self.assertCountEqual(names, set(names))
        for excuse in verdict.EXCUSES:
            self.assertTrue(any(re.fullmatch(excuse.steps, name) for name in names), excuse)


if __name__ == "__main__":
    unittest.main()
