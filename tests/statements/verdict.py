"""Decides from two measurements of a case whether the programs under test are worse than the baseline."""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

ERROR, RESULT, ROWS = "error", "result", "stored rows"
REDO, PAGE_REQUESTS, TEMPORARY, CPU = "redo bytes", "page requests", "temporary bytes", "CPU ms"

EXECUTION_TIMEOUT = 3024

FACTOR = 2
# A smaller cost of the baseline counts as this much, because a ratio of tiny costs is noise.
FLOORS = {REDO: 64 << 10, PAGE_REQUESTS: 100, TEMPORARY: 1 << 20, CPU: 250}


@dataclass(frozen=True)
class Outcome:
    step: str  # It has the form "case: step".
    result: str
    rows: str
    costs: Mapping[str, int]
    error: str = ""  # An error that the step expects is its result instead.


@dataclass(frozen=True)
class Excuse:
    baseline: str  # An excuse names one version, so that it ends with the next release.
    steps: str  # This regular expression must match the whole name.
    aspects: Sequence[str]
    reason: str


EXCUSES: list[Excuse] = []


@dataclass(frozen=True)
class Difference:
    step: str
    aspect: str
    figures: str
    excuse: str = ""


def _differences(old: Outcome, new: Outcome) -> Iterator[tuple[str, str]]:
    for aspect, before, now in ((RESULT, old.result, new.result), (ROWS, old.rows, new.rows)):
        if now != before:
            yield aspect, f"{now}, was {before}"
    for cost, floor in FLOORS.items():
        if new.costs[cost] >= FACTOR * max(old.costs[cost], floor):
            yield cost, f"{new.costs[cost]:,}, was {old.costs[cost]:,}"


def compare(baseline: Sequence[Outcome], tested: Sequence[Outcome], version: str,
            excuses: Sequence[Excuse] = EXCUSES) -> list[Difference]:
    """`version` is that of the baseline. Once a refusal has left the two with different rows, only errors count."""
    found = []
    is_comparable = True
    for old, new in zip(baseline, tested, strict=True):
        differences = []
        if new.error:
            # It counts even if the baseline has it too, because such a step measures nothing.
            differences = [(ERROR, f"{new.error}, was {old.error or 'none'}")]
        elif old.error:
            found.append(Difference(new.step, ERROR, f"none, was {old.error}", "Only the baseline refuses it."))
        elif is_comparable:
            differences = list(_differences(old, new))
        if (old.error or new.error) and old.rows != new.rows:
            is_comparable = False
        for aspect, figures in differences:
            reasons = (excuse.reason for excuse in excuses if excuse.baseline == version and aspect in excuse.aspects
                       and re.fullmatch(excuse.steps, new.step))
            found.append(Difference(new.step, aspect, figures, next(reasons, "")))
    return found


def passes(differences: Sequence[Difference]) -> bool:
    return all(difference.excuse for difference in differences)


def may_be_noise(difference: Difference) -> bool:
    is_timeout = difference.aspect == ERROR and difference.figures.startswith(f"{EXECUTION_TIMEOUT} ")
    return not difference.excuse and (is_timeout or difference.aspect in FLOORS)


def confirmed(first: Sequence[Difference], second: Sequence[Difference]) -> list[Difference]:
    """A cost or a timeout counts only if its step fails in both runs. A busy machine explains no other difference."""
    again = {found.step for found in second if not found.excuse}
    kept = [found for found in first if not may_be_noise(found) or found.step in again]
    known = {(found.step, found.aspect) for found in kept}
    return kept + [found for found in second if not may_be_noise(found) and (found.step, found.aspect) not in known]
