#!/usr/bin/env python3
"""The published tables equal the stored runs, and a new run changes only the tables that it has measured in full."""

import contextlib
import io
import os
import pathlib
import re
import shutil
import tempfile
import unittest
from unittest import mock

import bulk
import manual
import rebuild
import report
import run as suite
import runs
import steps
from children import ROOT, Failed

FLOORS = ["floor/tcp/depth:1", "floor/tcp/depth:256"]
APPENDS = ["append/clients:1", "append/clients:256"]


class PublishedTest(unittest.TestCase):
    def test_the_pages_show_the_stored_figures(self):
        self.assertEqual(list(report.outdated(ROOT)), [], "run bench/suite/report.py")

    def test_the_readme_has_the_overview_and_the_performance_page_the_other_tables(self):
        readme, performance = (manual.BLOCK.findall((ROOT / page).read_text()) for page in manual.PAGES)
        self.assertEqual(readme, ["overview"])
        self.assertCountEqual(readme + performance, manual.TABLES)

    def test_each_heading_has_a_table_and_each_table_comes_from_a_run(self):
        page = (ROOT / manual.PAGES[1]).read_text()
        for section in re.split(r"^##+ ", page, flags=re.MULTILINE)[1:]:
            self.assertIn("\n| ", section)
        self.assertNotIn("\n|", manual.BLOCK.sub("", page))

    def test_the_commands_name_steps_that_exist(self):
        for command, *_ in manual.TABLES.values():
            options = suite.parse(["--only", command.split("=")[1], *["--core"] * ("bench-core" in command)])
            self.assertTrue(suite.Suite(options, mock.MagicMock()).wanted())

    def test_a_trial_is_not_published(self):
        with mock.patch.dict(os.environ, clear=True):
            self.assertEqual(suite.parse(["--core"]).results, ROOT / report.RESULTS)
            self.assertEqual(suite.parse(["--seconds", "1"]).results.name, "bench-out")
            os.environ["SEXTANT_RETAIN_S"] = "10"
            self.assertEqual(suite.parse([]).results.name, "bench-out")


class CopyTest(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.results, self.page = self.root / report.RESULTS, self.root / manual.PAGES[1]
        shutil.copytree(ROOT / report.RESULTS, self.results)
        for page in manual.PAGES:
            (self.root / page).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / page, self.root / page)
        self.enterContext(mock.patch.object(report, "ROOT", self.root))
        self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        self.enterContext(contextlib.redirect_stderr(io.StringIO()))

    def run_of(self, names, errors=0):
        counters = {"per_second": [1000, None, 1468], "p50_us": [500, None, 500], "p99_us": [2000, None, 2000],
                    "errors": [0, None, errors]}
        return {"when": "2999-01-01 00:00 UTC", "commit": "abc", "version": "9.9.9", "rounds": 3, "minutes": 1,
                "machine": {"cores": 4, "cpu": "Z80"}, "versions": {}, "settings": {}, "notes": [], "series": {},
                "command": "make bench-core", "figures": dict.fromkeys(names, counters)}

    def publish(self, names, errors=0):
        suite.write(self.run_of(names, errors), suite.parse(["--core", "--results", str(self.results)]))

    def test_an_edited_figure_is_found(self):
        self.page.write_text(re.sub(r"(appends, 1 in flight \| )", r"\g<1>9", self.page.read_text()))
        self.assertEqual(list(report.outdated(self.root)), [self.page])

    def test_a_run_that_the_pages_lack_is_found(self):
        runs.store(self.results, self.run_of(FLOORS + APPENDS))
        self.assertEqual(len(report.outdated(self.root)), 2)

    def test_a_run_writes_its_table_and_its_provenance(self):
        self.publish(FLOORS + APPENDS)
        self.assertIn("| appends, 256 in flight | 1,230 | 0.5 / 2 | 1,230 | 0.5 / 2 |\n\nMedians of 2 rounds on "
                      "4 cores of Z80; development version 9.9.9, commit abc.", self.page.read_text())
        self.assertEqual(self.page.read_text().count("Z80"), 1)
        self.assertEqual(report.outdated(self.root), {})

    def test_the_readme_divides_the_rate_of_sextant_by_that_of_postgres(self):
        loads = [("load", 1), ("load", 64), ("large/upsert", 64), ("large/read", 16), ("page-file/read", 16)]
        run = self.run_of([name for load in loads for name in manual.with_postgres(*load)])
        run["figures"]["large/read/postgres/clients:16"] = {"per_second": [4936] * 3}
        runs.store(self.results, run)
        self.assertIn("uncached | 1,230 | 4,940 | 0.25 |", report.outdated(self.root)[self.root / "README.md"])

    def test_partial_and_failed_runs_neither_destroy_nor_mix_figures(self):
        text, stored = self.page.read_text(), runs.load(self.results)
        self.publish(FLOORS)
        self.publish(APPENDS)
        self.publish(FLOORS + APPENDS, errors=1)
        self.assertEqual(self.page.read_text(), text)
        self.assertEqual(list(runs.load(self.results).items())[3:], list(stored.items()))

    def test_a_run_that_is_repeated_in_full_is_deleted(self):
        self.publish(FLOORS)
        self.publish(FLOORS + APPENDS)
        self.assertEqual([path.name for path in self.results.glob("2999-*")], ["2999-01-01-0000-02"])

    def publish_figures(self, figures, **fields):
        run = self.run_of([]) | {"rounds": 1, "figures": figures} | fields
        suite.write(run, suite.parse(["--core", "--results", str(self.results)]))

    def forget(self, prefixes):
        """The tests of a section must not depend on whether its step has a stored run."""
        for name, run in runs.load(self.results).items():
            kept = {key: counters for key, counters in run["figures"].items() if not key.startswith(prefixes)}
            (self.results / name / runs.FILE).write_text(runs.text_of(run | {"figures": kept}))
        report.write(self.results)

    def test_separate_runs_of_one_version_and_machine_add_up(self):
        lag = {f"lag/rate:{rate}": {"lag_p99_ms": [7]} for rate in (0, 1000)}
        idle = {"idle/processes:9": {"cpu_percent": [8]}}
        text = self.page.read_text()
        self.publish_figures(lag)
        self.publish_figures({"groups/count:4096": {"created_s": [5], "replaced_s": [6]}}, commit="def")
        self.publish_figures(idle, version="9.9.8")
        self.publish_figures(idle, machine={"cores": 1, "cpu": "Z80"})
        self.assertEqual(self.page.read_text(), text)
        self.publish_figures(idle)
        self.assertIn("| 7 ms |\n| creating 4,096 protection groups | 5 s |", self.page.read_text())
        self.assertIn("| 8 % of a core |\n\nOne round on 4 cores of Z80; development version 9.9.9, "
                      "commit abc and def. The rows come from 3 runs.", self.page.read_text())
        # The next version has no whole table yet, so the run that it repeats is still needed.
        text = self.page.read_text()
        self.publish_figures(lag, version="10.0.0")
        self.assertEqual(self.page.read_text(), text)

    def test_a_run_that_several_runs_have_repeated_is_deleted(self):
        for names in ("ab", "a", "b"):
            self.publish(names)
        self.assertEqual(sorted(path.name for path in self.results.glob("2999-*")),
                         ["2999-01-01-0000-02", "2999-01-01-0000-03"])

    def test_a_section_appears_with_its_figures_at_full_size(self):
        def operations(rows):
            return {bulk.name_of(operation, rows): {"seconds": [2]} | ({} if operation in bulk.ALONE else
                                                                       {"longest_ms": [30]})
                    for operation in bulk.OPERATIONS}

        def repairs(mebibytes):
            counters = {"seconds": [70], "MB_per_second": [150], "cpu_s_per_GB": [6],
                        "before_p99_ms": [2], "p99_ms": [5]}
            return {rebuild.name_of(case, mebibytes): counters for case in rebuild.CASES}

        self.forget(("operations/", "repair/"))
        self.publish_figures(operations(bulk.TRIAL_ROWS) | repairs(rebuild.TRIAL_MIB))
        self.assertNotRegex(self.page.read_text(), "## (Bulk operations|Repairs)")
        self.publish_figures(operations(bulk.FULL_ROWS) | repairs(rebuild.FULL_MIB))
        for text in (manual.BULK, "| `DROP TABLE` | 2 | 30 |", "| `backup restore --into` | 2 | - |",
                     manual.REPAIR, "| one member | 70 | 150 | 6 | 2 | 5 |"):
            self.assertIn(text, self.page.read_text())
        self.assertEqual(report.outdated(self.root), {})

    def test_a_failed_step_fails_the_run_but_not_the_next_step(self):
        for error in (None, Failed("no server"), KeyError("a bug")):
            run = suite.Suite(suite.parse(["--rounds", "1"]), mock.MagicMock())
            wanted = [steps.Step("step", 1, False, mock.Mock(side_effect=effect)) for effect in (error, None)]
            with mock.patch.object(run, "wanted", return_value=wanted), \
                    mock.patch("children.run", return_value="sextant 9.9.9"):
                run.run()
            self.assertEqual(run.has_failed, error is not None)
            wanted[1].run.assert_called_once()

    def test_a_missing_figure_is_named_with_its_command(self):
        with self.assertRaisesRegex(manual.Missing, "ONLY=floor,append`\n.*per_second of floor/tcp/depth:1"):
            manual.table("appends", {"run": self.run_of(APPENDS)})

    def test_a_broken_marker_is_refused(self):
        for page in ("<!-- table sql -->\ntext\n<!-- table sql -->\n<!-- end -->", "<!-- table x -->\n<!-- end -->"):
            with self.assertRaises(manual.Missing):
                manual.fill(page, runs.load(self.results))


if __name__ == "__main__":
    unittest.main()
