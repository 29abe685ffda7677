"""The check of a release records only what has passed on a commit, and leaves out no target."""

import os
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from release_check import PARTS, ROOT, ReleaseCheck

MAKEFILE = "a b:\n\t@echo $@ >>build/runs; echo output of $@; if test -e build/$@.sh; then sh build/$@.sh; fi\n"


class RecordsTest(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.root / "Makefile").write_text(MAKEFILE)
        (self.root / ".gitignore").write_text("build\n")
        self.commit()
        (self.root / "build").mkdir()

    def commit(self):
        subprocess.run("git init -q && git add . && git -c user.name=test -c user.email=test@localhost "
                       "-c commit.gpgsign=false commit -q --allow-empty -m next", shell=True, cwd=self.root, check=True)

    def run_check(self, *chosen, a=""):
        """`a`: what the first part does. Returns the verdict, and the parts that have run."""
        (self.root / "build/a.sh").write_text(a)
        (self.root / "build/runs").write_text("")
        passed = ReleaseCheck(self.root, {"a": "a", "b": "b"}).run(chosen)
        return passed, "".join((self.root / "build/runs").read_text().split())

    def test_a_run_continues_until_the_next_commit(self):
        self.assertEqual(self.run_check(a="exit 1"), (False, "ab"))
        self.assertEqual(self.run_check(), (True, "a"))
        self.assertEqual(self.run_check(), (True, ""))
        self.assertEqual((self.root / "build/test-release/b.log").read_text(), "output of b\n")
        self.commit()
        self.assertEqual(self.run_check(), (True, "ab"))

    def test_a_failed_repetition_withdraws_the_pass(self):
        self.run_check()
        self.assertEqual(self.run_check("a", a="exit 1"), (False, "a"))
        self.assertEqual(self.run_check(), (True, "a"))

    def test_a_skip_is_no_pass(self):
        for line in ("a: skipped, no Docker", "left out, in whole or in part: some_test (needs root)"):
            self.assertEqual(self.run_check("a", a=f"echo '{line}'"), (False, "a"))

    def test_a_changed_checkout_is_not_recorded(self):
        self.assertEqual(self.run_check(a="touch new"), (False, "ab"))
        self.assertRaisesRegex(SystemExit, "Commit them", self.run_check)
        (self.root / "new").unlink()
        self.assertEqual(self.run_check(), (True, "ab"))


class PartsTest(unittest.TestCase):
    def test_every_target_with_tests_is_a_part(self):
        targets = set(re.findall(r"^([a-z-]*(?:test|lint)[a-z-]*):", (ROOT / "Makefile").read_text(), re.MULTILINE))
        # The other parts have the tests of the first two.
        self.assertEqual(targets - set(" ".join(PARTS.values()).split()), {"test-all", "test-compat", "test-release"})


if __name__ == "__main__":
    # The made-up skips of the parts must not count as skips of this test.
    os.dup2(os.open(os.devnull, os.O_WRONLY), 1)
    unittest.main()
