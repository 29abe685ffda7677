"""Chooses the long and compat tests of one run of CI (docs/design/testing.md, "CI")."""

import re
import zlib
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

THIRDS = (1, 2, 3)
ADDED_SECONDS = 600
# Any change can break what a release has stored, and these tests are cheap.
EVERY_RUN = re.compile(r"StoredDataTest|^special_data")


@dataclass(frozen=True)
class Test:
    name: str
    files: frozenset[str]  # These define its cases. A harness is no test's own file.
    seconds: int  # It takes the whole machine for this long.


def third_of(name: str) -> int:
    """It depends only on the name, so a new test makes no other miss its turn."""
    return THIRDS[zlib.crc32(name.encode()) % len(THIRDS)]


def third_after(turn: int) -> int:
    return THIRDS[turn % len(THIRDS)]


def in_third(tests: Iterable[Test], third: int) -> list[Test]:
    return [test for test in tests if third_of(test.name) == third]


def in_every_run(tests: Iterable[Test], third: int) -> list[Test]:
    """The tests of other thirds that never wait for their turn."""
    return [test for test in tests if third_of(test.name) != third and EVERY_RUN.search(test.name)]


def added(tests: Iterable[Test], third: int, changed: Sequence[str]) -> list[Test]:
    """The tests of other thirds whose files have changed, as far as they fit. The newest change comes first."""
    others = [test for test in tests if third_of(test.name) != third and not EVERY_RUN.search(test.name)]
    chosen: list[Test] = []
    left = ADDED_SECONDS
    for file in changed:
        for test in others:
            if file in test.files and test not in chosen and test.seconds <= left:
                chosen.append(test)
                left -= test.seconds
    return chosen
