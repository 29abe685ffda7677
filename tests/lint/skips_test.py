#!/usr/bin/env python3
"""skips.py finds each kind of skip in the log of a real run of CTest."""

import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import skips

UNITTEST = """import sys, unittest
class Case(unittest.TestCase):
    def test_runs(self): pass
    def test_skips(self): self.skipTest({reason!r})
unittest.main(verbosity={verbosity})
"""
GOOGLETEST = """[ RUN      ] Suite.Case
suite_test.cc:3: Skipped
no browser
[  SKIPPED ] Suite.Case (0 ms)
[  PASSED  ] 0 tests.
[  SKIPPED ] 1 test, listed below:
[  SKIPPED ] Suite.Case
"""
EXPECTED_REASON = dict(skips.EXPECTED)["deploy_kubernetes"]


def findings_of(name: str, program: str, has_releases: bool = True) -> list[str]:
    """Runs the Python program as a passing test, between two others."""
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "program.py").write_text(program)
        Path(folder, "CTestTestfile.cmake").write_text(
            f"add_test(before true)\nadd_test([[{name}]] {sys.executable} program.py)\nadd_test(after true)\n")
        subprocess.run(["ctest", "--test-dir", folder], capture_output=True, check=True)
        return skips.findings(Path(folder, "Testing/Temporary/LastTest.log").read_text(), has_releases)


class SkipsTest(unittest.TestCase):
    def test_a_run_without_skips_passes(self) -> None:
        self.assertEqual(findings_of("plain", "print('3 rows were skipped, and so on')"), [])

    def test_googletest_after_much_output(self) -> None:
        self.assertEqual(findings_of("all:Suite.Case", f"print('line\\n' * 200000 + {GOOGLETEST!r})"),
                         ["all:Suite.Case has skipped: no browser"])
        without_reason = GOOGLETEST.replace("no browser\n", "")
        self.assertEqual(findings_of("all", f"print({without_reason!r})"), ["all has skipped: Suite.Case"])
        self.assertEqual(findings_of("all", "print('  YOU HAVE 1 DISABLED TEST')"),
                         ["all has skipped: 1 DISABLED TEST"])

    def test_only_a_clone_without_the_releases_may_leave_their_tests_out(self) -> None:
        of_release = f"print({GOOGLETEST.replace('no browser', 'no release; run `make releases`')!r})"
        self.assertEqual(findings_of("old", of_release, has_releases=False), [])
        self.assertEqual(findings_of("old", of_release), ["old has skipped: no release; run `make releases`"])
        self.assertEqual(len(findings_of("lock", "print('lock: skipped, cannot release')", has_releases=False)), 1)
        self.assertEqual(len(findings_of("browser", f"print({GOOGLETEST!r})", has_releases=False)), 1)

    def test_a_script(self) -> None:
        self.assertEqual(findings_of("format", "print('format: skipped, no tool')"), ["format has skipped: no tool"])

    def test_unittest(self) -> None:
        self.assertEqual(findings_of("loud", UNITTEST.format(reason="it's gone", verbosity=2)),
                         ["loud has skipped: it's gone"])
        self.assertEqual(len(findings_of("quiet", UNITTEST.format(reason="gone", verbosity=1))), 1)

    def test_a_skip_is_expected_only_of_its_test_and_for_its_reason(self) -> None:
        expected = UNITTEST.format(reason=EXPECTED_REASON, verbosity=2)
        self.assertEqual(findings_of("deploy_kubernetes", expected), [])
        self.assertEqual(len(findings_of("other", expected)), 1)
        self.assertEqual(len(findings_of("deploy_kubernetes", UNITTEST.format(reason="gone", verbosity=2))), 1)

    def test_the_output_of_the_compatibility_tests(self) -> None:
        log = "--- minio_test.py: 0 s\nsetUpClass (__main__.MinioTest) ... skipped 'no micromamba'\n\nOK (skipped=1)\n"
        self.assertEqual(skips.findings(log), ["minio_test.py has skipped: no micromamba"])

    def test_a_log_without_tests_fails(self) -> None:
        self.assertEqual(skips.findings("Start testing: now\n"), ["the log shows no test"])


if __name__ == "__main__":
    unittest.main()
