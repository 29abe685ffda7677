"""Three consecutive runs of CI cover every long and compat test of the build that is the first argument."""

import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import choice
import rotation

BUILD = Path(sys.argv.pop(1)).resolve()


class RunsTest(unittest.TestCase):
    def setUp(self):
        # This folder has the tests of the build, so that the choice of a running CI stays as it is.
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.folder / "CTestTestfile.cmake").write_text(f"subdirs([[{BUILD}]])\n")

    def choose(self, third=""):
        env = {**os.environ, "XDG_CACHE_HOME": str(self.folder), "CI_THIRD": third}
        output = subprocess.check_output([sys.executable, "-B", rotation.__file__, self.folder], env=env, text=True)
        return output, (self.folder / "choice.txt").read_text().splitlines()

    def labelled(self, label):
        listing = subprocess.check_output(["ctest", "--test-dir", self.folder, "-N", "-L", f"^{label}$"], text=True)
        return set(re.findall(r"Test +#\d+: (.+)", listing))

    def test_three_runs_give_each_test_one_turn_and_a_repetition_takes_none(self):
        first = self.choose()
        self.assertEqual(self.choose(re.search(r"CI_THIRD=(\d)", first[0])[1]), first)
        turns = []
        for output, names in (first, self.choose(), self.choose()):
            turns += re.findall(r"^third \d: (.+)", output, re.MULTILINE)
            self.assertEqual(re.findall(r"^(?:third \d|always|changed): (.+)", output, re.MULTILINE), names)
            self.assertLessEqual({name for name in self.labelled("long") if "StoredDataTest" in name}, set(names))
        long = self.labelled("long") - self.labelled("mutant") - self.labelled("idle")
        compat = {file.name for file in rotation.ROOT.glob("tests/compat/*_test.py")}
        self.assertTrue(long and compat)
        self.assertEqual(sorted(turns), sorted(long | compat))

    def test_a_file_selects_its_own_tests_and_a_harness_none(self):
        tests = rotation.rotating_tests(self.folder)

        def selected(*changed):
            return {test.name for third in choice.THIRDS for test in choice.added(tests, third, changed)}

        self.assertEqual(selected("tests/compat/etcd_test.py", "tests/integration/wrong_clock_test.py",
                                  "tests/integration/entrances/limits_test.cc"),
                         {"etcd_test.py", "wrong_clock", "entrances_test"})
        self.assertEqual({name.split(".")[0] for name in selected("tests/integration/paused_writer_test.cc")},
                         {"cluster_test:PausedWriterTest"})
        self.assertEqual(selected("tests/harness/cluster.py", "tests/integration/command.cc", "tests/tiers.py"), set())


class AdditionsTest(unittest.TestCase):
    def test_the_newest_changes_fill_ten_minutes(self):
        names = (name for name in map(str, range(100)) if choice.third_of(name) != 1)
        small, old, new, huge = (choice.Test(next(names), frozenset([file]), seconds) for file, seconds in
                                 (("small", 200), ("old", 300), ("new", 400), ("huge", 601)))
        self.assertEqual(choice.added([small, old, new, huge], 1, ["huge", "new", "new", "old", "small"]), [new, small])

    def test_a_test_of_the_third_is_not_added(self):
        self.assertEqual(choice.added([choice.Test("a", frozenset("f"), 1)], choice.third_of("a"), ["f"]), [])


if __name__ == "__main__":
    unittest.main()
