#!/usr/bin/python3
"""The files of `sextant bench report` and `sextant fault run`, and their pages in a real browser."""

import json
import os
import re
import shutil
import unittest

import harness

CHROMIUM = os.environ.get("SEXTANT_CHROMIUM") or shutil.which("chromium")
# Few commits in flight, so that the steps end early and leave the processors to other tests.
QUICK = ("bench", "report", "--short", "--clients", 1)
MEMBERS = [f"az{zone}-{node}" for zone in "123" for node in "ab"]


def read_report(folder):
    return json.loads((folder / "report.json").read_text())


class ReportTest(unittest.TestCase):
    def setUp(self):
        self.sandbox = harness.Sandbox(self.addCleanup)

    def show(self, folder):
        """The page after its script has run, without that script and its data."""
        page = folder / "report.html"
        self.assertNotRegex(page.read_text(), r"""(src|href)=|@import|url\(|fetch\(""", "it needs no network")
        if CHROMIUM is None:
            self.skipTest("there is no chromium on PATH, nor in SEXTANT_CHROMIUM")
        browser = harness.run(
            CHROMIUM, *(["--no-sandbox"] if os.geteuid() == 0 else []), "--headless", "--disable-gpu",
            "--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync",
            f"--user-data-dir={self.sandbox.folder}/browser", "--enable-logging=stderr", "--dump-dom", page.as_uri())
        self.assertNotIn("CONSOLE", browser.stderr)
        shown = re.sub(r"<script.*?</script>|<style.*?</style>", "", browser.stdout, flags=re.DOTALL)
        self.assertNotRegex(shown, "NaN|undefined|Infinity")
        return shown

    def check_percentile_file(self, folder, latency):
        head, _, *rows, _, last, _ = (folder / "latency.hgrm").read_text().splitlines()
        self.assertEqual(head.split(), ["Value", "Percentile", "TotalCount", "1/(1-Percentile)"])
        values = [[float(cell) for cell in row.split()[:3]] for row in rows]
        self.assertEqual(values, sorted(values))
        self.assertEqual(values[-1][1:], [1, latency["count"]])
        self.assertRegex(last, rf"^#\[Max +=\s+{latency['max_ms']:.3f}, Total count +=\s+{latency['count']}\]$")

    def test_a_temporary_cluster_and_then_the_users_own(self):
        first, second = self.sandbox.folder / "first", self.sandbox.folder / "second"
        # A third of the hold is measured, and a member that stalls throughout that time has no row.
        run = harness.sextant(*QUICK, "--hold", 18, "--step", 2, "--rate", 20, "--zone-latency", "az3=40ms",
                              "--to", first, timeout=600)
        self.assertIn("step at 250/s", run.stderr)
        self.assertEqual(sorted(path.name for path in first.iterdir()), ["latency.hgrm", "report.html", "report.json"])
        report = read_report(first)
        self.assertTrue(report["steps"][-1]["is_behind"] or report["steps"][-2]["is_behind"])
        self.assertGreater(report["floor"]["count"], 0)
        self.assertEqual((report["outage"]["zone"], report["outage"]["errors"]), ("az2", 0))
        self.assertGreaterEqual(report["outage"]["latency"]["p50_ms"], 39, "without az2, each commit needs az3")
        self.assertIn("--zone-latency az3=40ms", report["command"])
        quorum, *members = report["steady"]["acknowledgements"]
        self.assertEqual([quorum["name"], *(member["name"] for member in members)], ["4 of 6", *MEMBERS])
        for distant in members[4:]:  # the relay's delay is a lower bound on any machine
            self.assertGreaterEqual(distant["latency"]["p50_ms"], 39)
        self.check_percentile_file(first, report["steady"]["latency"])

        # Text in an earlier report stays text in the page.
        report["machine"]["cpu"] = "</script><b>fast</b>"
        (first / "report.json").write_text("\ufeff" + json.dumps(report, indent=2).replace("\n", "\r\n"))
        cluster = self.sandbox.cluster("--readers", 0, "--zone-latency", "4ms")
        before = [cluster.node(name)["pid"] for name in MEMBERS]
        cluster.sextant(*QUICK, "--hold", 6, "--compare", first / "report.json", "--to", second)
        own = read_report(second)
        self.assertEqual((own["outage"], own["steady"]["rate"], own["cluster"]["is_temporary"]), (None, 20, False))
        self.assertEqual([cluster.node(name)["pid"] for name in MEMBERS], before)

        page = self.show(second)
        for text in ["Latency against offered load", "Commit latency by percentile", "Rate over time", "p99.99",
                     "4 of 6, earlier", "the disk's floor", "Zone az2 was killed", "&lt;b&gt;fast", *MEMBERS,
                     "Warning: the load generator", f">{own['file_system']}<"]:
            self.assertIn(text, page)
        self.assertEqual(page.count("<figure"), 5)

    def test_bad_flags_are_refused_before_a_cluster_starts(self):
        other = self.sandbox.folder / "other.json"
        other.write_text('{"commits": 3}')
        for flags, cause in [(["--compare", other], "it is not the report.json"),
                             (["--compare", self.sandbox.folder / "missing"], "No such file"),
                             (["--zone-latency", "slow"], "slow"),
                             (["--zone-latency", "1ms", "--dir", self.sandbox.folder], "temporary cluster")]:
            refused = harness.sextant(*QUICK, "--to", self.sandbox.folder / "report", *flags, check=False)
            self.assertNotEqual(refused.returncode, 0)
            self.assertIn(cause, refused.stderr)
            self.assertFalse((self.sandbox.folder / "report").exists())

    def test_a_sharded_database_is_measured_too(self):
        cluster = self.sandbox.cluster("--shards", 2, "--readers", 0)
        cluster.sextant("bench", "log", "--seconds", 0.1, "--warmup", 0, "--clients", 1)

    def test_the_page_of_a_fault_run(self):
        harness.sextant("fault", "run", "az-outage", "--duration", 4, "--dir", self.sandbox.folder)
        page = self.show(self.sandbox.folder)
        for text in ["No rule was broken", "All copies become complete and equal.", "Rate over time"]:
            self.assertIn(text, page)
        self.assertRegex(page, r"kill az\d-a az\d-b")
        self.assertNotIn(">broken<", page)


if __name__ == "__main__":
    harness.main()
