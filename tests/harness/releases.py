"""The previous release, in the folder that SEXTANT_RELEASES names, and the fixtures of all releases.

tests/fixtures/make_releases.py describes that folder. For shell scripts, `python3 -m harness.releases` prints the
folder of the previous release, whether or not it is there.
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
# Only the programs of this commit work beside the present ones.
PREVIOUS = list(VERSIONS)[-1]
REMEDY = "run `make releases`"


def is_present() -> bool:
    return (FOLDER / PREVIOUS).exists()


def folder(commit: str = PREVIOUS) -> Path:
    """Skips the test if the release is missing."""
    if not (FOLDER / commit).exists():
        raise unittest.SkipTest(f"no release at {FOLDER / commit}; {REMEDY}")
    return FOLDER / commit


def unpack(into: Path, commit: str = PREVIOUS) -> Path:
    """Returns the new folder `into`/bin, which has the programs. Their libraries go to `into`/lib."""
    archive = folder(commit) / "bin.tar.zst"
    into.mkdir(exist_ok=True)
    run("tar", "-C", into, "-xf", archive)
    return into / "bin"


def unpack_fixture(name: str, into: Path, *members: str) -> None:
    run("tar", "-C", into, "--no-same-owner", "-xf", FIXTURES / f"{name}.tar.zst", *members)


if __name__ == "__main__":
    print(FOLDER / PREVIOUS)
