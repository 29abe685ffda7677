#!/usr/bin/env python3
"""The parts of the suite that compute: medians, ratios, growth."""

import contextlib
import sqlite3
import unittest

import aged
import children
import cold
import conditions
import control
import distance
import figures
import memory
import other_client
import ratios
import report
import round_trips
import steady
import steady_report
import sysbench


def run_of(values):
    made = figures.Figures(3)
    for name, counters in values.items():
        for round_number in range(3):
            made.add(round_number, name, {k: v[round_number] for k, v in counters.items()})
    return made


class FiguresTest(unittest.TestCase):
    def test_a_ratio_is_the_median_of_the_rounds_ratios(self):
        # The machine was three times slower in round 2, for both alike.
        made = run_of({"a": {"p50_us": [20, 60, 22]}, "b": {"p50_us": [10, 30, 10]}})
        self.assertEqual(made.ratio("a", "p50_us", "b"), 2)
        self.assertEqual(made.median("a", "p50_us"), 22)

    def test_rounds_that_one_side_lacks_do_not_count(self):
        made = figures.Figures(3)
        made.add(0, "a", {"x": 6.0})
        made.add(2, "a", {"x": 9.0, "unit": "s", "ok": True})
        made.add(2, "b", {"x": 3.0})
        self.assertEqual(made.of("a", "x"), [6.0, None, 9.0])
        self.assertEqual(made.ratio("a", "x", "b"), 3)
        self.assertIsNone(made.ratio("a", "x", "c"))
        self.assertEqual(list(made.values["a"]), ["x"])

    def test_reads_google_benchmark(self):
        document = {"benchmarks": [
            {"name": "append/clients:1/iterations:1/manual_time", "run_type": "iteration", "p50_us": 7.5},
            {"name": "append/clients:16/iterations:1/manual_time", "error_occurred": True, "error_message": "gone"},
            {"name": "BM_PointSelect", "run_type": "iteration", "cpu_time": 2000.0}]}
        found = figures.from_google_benchmark(document)
        self.assertEqual(sorted(found), ["BM_PointSelect", "append/clients:1"])
        self.assertEqual(found["append/clients:1"]["p50_us"], 7.5)
        self.assertEqual(figures.failures_of(document), ["append/clients:16/iterations:1/manual_time: gone"])

    def test_counts_failed_attempts_of_sysbench(self):
        output = "transactions:   90  (9.00 per sec.)\nqueries: 1800\nignored errors:   10  (1.00 per sec.)"
        self.assertEqual(round_trips.failed_percent(output), 10)

    def test_separates_a_long_transaction_from_the_short_ones(self):
        output = "total time:   2.0000s\ntotal number of events:   1600\nmin:  0.05\nmax:   31.50\n"
        self.assertEqual(round_trips.long_figures(output, 1000),
                         {"seconds": 2, "us_per_update": 2000, "longest_ms": 31.5, "per_second": 300})

    def test_reads_sysbench(self):
        output = """    transactions:                        2750   (274.93 per sec.)
             50th percentile:                        3.55"""
        self.assertEqual(sysbench.figures_of(output), {"per_second": 274.93, "p50_us": 3550.0})
        with self.assertRaises(children.Failed):
            sysbench.figures_of("FATAL: no connection")


class RatiosTest(unittest.TestCase):
    def test_the_table_has_what_was_measured_with_its_unit(self):
        made = run_of({"append/clients:1": {"p50_us": [150] * 3}, "floor/tcp/depth:1": {"p50_us": [100] * 3},
                       "idle/processes:9": {"cpu_percent": [0] * 3}})
        self.assertEqual(ratios.table(made).splitlines()[2:], ["| append p50, 1 in flight, to raw TCP's | 1.5x |",
                                                               "| CPU of an idle cluster, of one core | 0 % |"])

    def test_the_worst_load_decides(self):
        values = {}
        for load, clients in ratios.SLOW_LOADS:
            values[f"members/whole/{load}/clients:{clients}"] = {"p50_us": [10, 10, 10]}
            values[f"members/zone-dead/{load}/clients:{clients}"] = {"p50_us": [11, 11, 11]}
        values["members/zone-dead/upsert/clients:64"] = {"p50_us": [15, 15, 90]}
        self.assertEqual(ratios.worst_of_members("zone-dead", "p50_us")(run_of(values)), 1.5)

    def test_there_is_no_table_without_figures(self):
        self.assertEqual(ratios.table(figures.Figures(2)), "")
        self.assertEqual(ratios.core_table(figures.Figures(2)), "")

    def test_p99_and_misses_stand_beside_p50(self):
        made = run_of({"append/clients:1": {"p50_us": [150] * 3, "p99_us": [600] * 3, "misses": [0.25] * 3},
                       "floor/tcp/depth:1": {"p50_us": [100] * 3, "p99_us": [200] * 3}})
        self.assertIn("| the floor | 1.5x | 3x | 150 / 600 | 100 / 200 | 0.25 |",
                      ratios.core_table(made))

    def test_numbers(self):
        self.assertEqual([figures.number(v) for v in (None, 0, 0.0123, 1.2345, 99.4, 12345.6)],
                         ["-", "0", "0.0123", "1.23", "99.4", "12,346"])


class ReportTest(unittest.TestCase):
    def test_names_are_taken_apart(self):
        self.assertEqual(report.last_number("sql/upsert/clients:64"), 64)

    def test_a_run_without_figures_still_makes_a_page(self):
        run = {"commit": "abc", "rounds": 1, "figures": {}, "machine": {}, "versions": {}, "settings": {},
               "notes": ["etcd: left out"], "minutes": 1.0, "command": "make bench-full", "when": "2026-11-22"}
        text = report.run_section(run | {"version": "0.6.0"}, plots=[])
        self.assertNotIn("|", text)
        self.assertIn("etcd: left out", text)


class SteadyTest(unittest.TestCase):
    def test_the_last_third_counts(self):
        found = steady.rate_figures([5] + [100] * 19 + [60] * 20 + [50] * 19 + [10])
        self.assertEqual((found["per_second"], found["slowest_per_second"], found["first_per_second"]), (48, 10, 90.5))

    def test_a_growing_log_shows(self):
        self.assertEqual(steady.level_figures("log", [mebibytes << 20 for mebibytes in range(1, 10)]),
                         {"log_before_MiB": 6, "log_MiB": 9})

    def test_a_ratio_needs_both_of_its_figures(self):
        made = run_of({"lasting/records": {"per_second": [60] * 3, "written_per_byte": [3.1] * 3},
                       "lasting/records-baseline": {"per_second": [30] * 3},
                       "lasting/large-records": {"bytes_per_second": [15000] * 3}})
        self.assertEqual([ratio.measured(made.median) for ratio in steady_report.RATIOS[:3]], [2, 3.1, None])
        self.assertIn("| rate, to that of the baseline | 2 |", steady_report.tables(made.median, figures.number))


class ControlTest(unittest.TestCase):
    def turns(self, rates, logs, rounds=0):
        states = [control.Storage(100 * number, log, rounds=rounds) for number, log in enumerate(logs)]
        return [control.Turn(*turn) for turn in zip(rates, states, states[1:])]

    def table(self, logs, control_rounds=0):
        made = figures.Figures(1)
        controls = self.turns([200, 100, 100, 100], range(0, 500, 100), control_rounds)
        made.add(0, "control-upserts/turns", control.figures_of(self.turns([200, 100, 40, 100], logs), controls, 3))
        return control.tables("upserts", made.median, figures.number)

    def test_only_turns_in_which_collection_keeps_pace_count(self):
        self.assertIn("| 80 | 100 | 0.8 |", self.table([0, 100, 200, 0, 100]))

    def test_a_growing_or_shrinking_log_gets_no_ratio(self):
        self.assertIn("no steady state", self.table([0, 50, 100, 150, 200]))
        self.assertIn("no steady state", self.table([200, 150, 100, 50, 0]))

    def test_a_control_that_collects_is_refused(self):
        with self.assertRaises(children.Failed):
            self.table([0] * 5, control_rounds=1)


class ColdTest(unittest.TestCase):
    def table(self, before, after):
        made = figures.Figures(1)
        made.add(0, "cold/index", cold.figures_of(0.11, 0.01, 0.002, before, after))
        return cold.tables(made.median, figures.number)

    def test_the_time_beyond_the_warm_run_counts_in_misses(self):
        pages, waits = cold.METRICS.values()
        self.assertIn("| 50 | 900 | 3 | 110 | 10 | 2 |",
                      self.table([f"{pages} 80", f"{waits} 80"], [f"{pages} 980", f"{waits} 83"]))

    def test_an_absent_metric_is_not_zero(self):
        self.assertIn("| 50 | - | - |", self.table([], []))

    def test_a_writer_without_misses_is_refused(self):
        with self.assertRaises(children.Failed):
            cold.figures_of(1, 1, 0, [], [])

    def test_only_whole_addresses_are_rerouted(self):
        self.assertEqual(cold.rerouted(["--listen", "h:2", "a@z=h:1", "b@z=h:12"], {"h:1": "r:1"}),
                         ["--listen", "h:2", "a@z=r:1", "b@z=h:12"])

    def test_a_fill_inserts_each_row_once(self):
        rows = conditions.FILL_ROWS + 1
        with contextlib.closing(sqlite3.connect(":memory:")) as database:
            database.executescript(";".join(["CREATE TABLE t(i UNIQUE)", *conditions.fill("t", "i", rows)]))
            self.assertEqual(database.execute("SELECT count(*), max(i) FROM t").fetchone(), (rows, rows))


class AgedTest(unittest.TestCase):
    def test_the_cost_is_that_of_one_node_between_its_samples(self):
        first = aged.Usage(5, 1e9, 1e9)
        self.assertEqual(aged.figures_of([(first, aged.Usage(15, 4e9, 2e9)), (first, aged.Usage(75, 14e9, 4e9))]),
                         {"cpu_s_per_GB": 20, "written_per_byte": 4})


class OtherClientTest(unittest.TestCase):
    def test_a_period_has_the_commits_that_began_in_it(self):
        commits = other_client.Commits()
        commits.times = [(second, 0.001 if second < 200 else 0.004) for second in range(400)]
        self.assertEqual(commits.percentiles(0, 200), {"p50_ms": 1, "p99_ms": 1})
        self.assertEqual(commits.percentiles(200, 400), {"p50_ms": 4, "p99_ms": 4})
        self.assertEqual(commits.percentiles(0, 99), {})
        self.assertEqual(commits.longest_ms(), 4)


class DistanceTest(unittest.TestCase):
    def test_a_rate_is_compared_with_the_lone_commit(self):
        made = run_of({distance.name_of(load, 10, rate): {"p50_us": [p50] * 3}
                       for load, rate, p50 in [("sql", 0, 10000), ("sql", 400, 16000), ("postgres", 400, 8000)]})
        self.assertIn("| 16 | 2 | 1.6 |", distance.tables(made.median, figures.number))


class MemoryTest(unittest.TestCase):
    def test_steady_is_no_growth(self):
        series = [(t, 100 + (t % 7)) for t in range(0, 600, 5)]
        self.assertFalse(memory.growth(series)["grows"])

    def test_a_warm_up_is_no_growth(self):
        series = [(t, min(300, 20 + 3 * t)) for t in range(0, 600, 5)]
        self.assertFalse(memory.growth(series)["grows"])

    def test_a_leak_is_growth(self):
        series = [(t, 100 + t / 5) for t in range(0, 600, 5)]
        found = memory.growth(series)
        self.assertTrue(found["grows"])
        self.assertGreater(found["last_mib"], found["before_mib"])

    def test_one_peak_is_no_growth(self):
        series = [(t, 400 if t == 500 else 100) for t in range(0, 600, 5)]
        self.assertFalse(memory.growth(series)["grows"])

    def test_a_node_over_its_budget_is_told(self):
        nodes = {"az1-a": [(t, 900) for t in range(0, 600, 5)], "writer": [(t, 100) for t in range(0, 600, 5)]}
        verdict = memory.judge(nodes)
        self.assertFalse(verdict["nodes"]["az1-a"]["within_budget"])
        self.assertTrue(verdict["nodes"]["writer"]["within_budget"])
        self.assertFalse(verdict["is_met"])


if __name__ == "__main__":
    unittest.main()
