"""Each declared test runs in exactly one part of tiers.py, whose verdict is that of the tests."""

import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from tiers import PARTS, TAIL_CHARACTERS, first_assertion

HERE = Path(__file__).resolve().parent
PROJECT = f"""cmake_minimum_required(VERSION 4.4)
project(tiers NONE)
enable_testing()
set(SEXTANT_BUILD_TESTS ON)
include([[{HERE.parent}/cmake/SextantTests.cmake]])
include([[{HERE.parent}/cmake/SextantMutants.cmake]])
sextant_command_test(plain COMMAND printenv TEST_SEXTANT_FORBID_WAITS)
sextant_command_test(few_seeds LABELS simulation COMMAND true)
sextant_command_test(failing LONG USES load LABELS integration COMMAND false)
sextant_command_test(many_seeds LONG LABELS simulation COMMAND true)
sextant_command_test(alone USES idle_machine COMMAND true)
add_custom_target(wrong)
sextant_mutant_test(caught wrong COMMAND true)
"""


class PartsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        source = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        (source / "CMakeLists.txt").write_text(PROJECT)
        cls.build = source / "build"
        subprocess.run(["cmake", "-G", "Ninja", "-S", source, "-B", cls.build], check=True)

    def run_parts(self, *arguments):
        result = subprocess.run([sys.executable, HERE / "tiers.py", self.build, *arguments], capture_output=True,
                                text=True, check=False)
        return result.returncode, sorted(re.findall(r"Start +\d+: (\w+)", result.stdout)), result.stdout

    def test_a_test_is_short_unless_it_says_otherwise(self):
        status, tests, output = self.run_parts("short")
        self.assertEqual((status, tests), (0, ["few_seeds", "plain"]))
        self.assertIn("Left out: long (1 tests), long-simulations (1 tests), mutants (2 tests), idle (1 tests).",
                      output)

    def test_all_parts_run_each_test_once_and_a_failure_in_any_counts(self):
        status, tests, output = self.run_parts(*PARTS)
        self.assertEqual(tests, ["alone", "caught", "failing", "few_seeds", "many_seeds", "mutants_build", "plain"])
        self.assertEqual(status, 1)
        self.assertNotIn("Left out", output)

    def test_a_choice_narrows_the_parts(self):
        (self.build / "choice.txt").write_text("many_seeds\nplain\nmysql_test.py\n")
        self.assertEqual(self.run_parts("long", "long-simulations", "--chosen")[:2], (0, ["many_seeds"]))

    def test_a_run_without_tests_fails(self):
        status, tests, output = self.run_parts("short", "--", "-R", "many_seeds")
        self.assertEqual((status, tests), (1, []))
        self.assertIn("make test-all", output)

    def test_the_first_assertion_is_shown_unless_the_end_has_it(self):
        failure = "[ RUN      ] A.B\na_test.cc:7: Failure\nExpected: 48\n"
        self.assertIn("a_test.cc:7: Failure\nExpected: 48", first_assertion("a", failure + "." * TAIL_CHARACTERS))
        self.assertEqual(first_assertion("a", failure), "")


if __name__ == "__main__":
    unittest.main()
