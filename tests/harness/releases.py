"""The earlier releases, in the folder that SEXTANT_RELEASES names. tests/fixtures/make_releases.py describes it.

For shell scripts, `python3 -m harness.releases` prints the folder of each release, whether or not it is there.
"""

import os
import unittest
from pathlib import Path

from harness.programs import ROOT, run

# A relative setting begins at the checkout, because tests run in many folders.
FOLDER = ROOT / (os.environ.get("SEXTANT_RELEASES") or "build/releases")
FIXTURES = ROOT / "tests" / "fixtures"
# The version of each release, by its commit.
VERSIONS = dict(line.split() for line in (FIXTURES / "versions.txt").read_text().splitlines())
REMEDY = "run `make releases`"


def present() -> set[str]:
    return {flags.parent.name for flags in FOLDER.glob("*/flags.txt")}


def commits() -> list[str]:
    """The releases that have a fixture, and any other in the folder."""
    return sorted(VERSIONS.keys() | present())


def folder(commit: str) -> Path:
    """Skips the test if the release is missing."""
    if not (FOLDER / commit).exists():
        raise unittest.SkipTest(f"no release at {FOLDER / commit}; {REMEDY}")
    return FOLDER / commit


def unpack(commit: str, into: Path, *programs: str) -> Path:
    """Returns the new folder `into`/bin, which has the named programs or all. Their libraries go to `into`/lib."""
    archive = folder(commit) / "bin.tar.zst"
    into.mkdir(exist_ok=True)
    run("tar", "-C", into, "-xf", archive)
    for program in list((into / "bin").iterdir()):
        if programs and program.name not in programs:
            program.unlink()
    return into / "bin"


if __name__ == "__main__":
    print(*(FOLDER / commit for commit in commits()), sep="\n")
