"""The goals of the steady state (steady.py), and its tables in bench/results."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass

# The median of a counter of the figure with that name.
Median = Callable[[str, str], float | None]

LOADS = {"records": "records of 256 bytes, 256 in flight", "records-baseline": "the same, with the baseline",
         "upserts": "upserts of 900 bytes, 64 clients", "upserts-postgres": "the same, on PostgreSQL",
         "large-records": "records of 64 KiB, 32 in flight", "paced-pages": "page appends at 0.4 of a short run's rate"}
COLUMNS = [("first 10 s, per second", "first_per_second"), ("last third", "per_second"),
           ("its slowest second", "slowest_per_second"), ("p50 µs", "p50_us"), ("p99 µs", "p99_us"),
           ("log MiB, second third", "log_before_MiB"), ("last third", "log_MiB"),
           ("resident MiB, second third", "resident_before_MiB"), ("last third", "resident_MiB"),
           ("slowed s", "slowed_s")]
FLOOR = "floor/blocks/depth:32"


@dataclass(frozen=True)
class Goal:
    load: str
    measure: str
    counter: str
    must: float
    aim: float
    to: tuple[str, str] | None = None  # the figure and the counter by which it is divided

    def measured(self, median: Median) -> float | None:
        value = median(f"lasting/{self.load}", self.counter)
        divisor = median(*self.to) if self.to else 1
        return value / divisor if value is not None and divisor else None


def outcome(value: float | None, must: float, aim: float) -> str:
    if value is None:
        return "not measured"
    sign = 1 if aim > must else -1
    if sign * value < sign * must:
        return "**missed**"
    return "aim met" if sign * value >= sign * aim else "must met"


GOALS = [
    Goal("records", "rate, to that of the baseline", "per_second", 1.8, 2.5,
         ("lasting/records-baseline", "per_second")),
    Goal("records", "bytes written per byte, over the run", "written_per_byte", 3.0, 2.5),
    Goal("large-records", "rate, to the floor for bytes", "bytes_per_second", 0.30, 0.45, (FLOOR, "bytes_per_second")),
    *(Goal(load, "slowest second, to the mean", "slowest_per_second", 0.4, 0.7, (f"lasting/{load}", "per_second"))
      for load in ("records", "upserts", "large-records")),
    Goal("paced-pages", "p99, µs", "p99_us", 100_000, 20_000),
]


def table(titles: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    return "\n".join(f"| {' | '.join(row)} |" for row in [titles, ["---"] * len(titles), *rows])


def tables(median: Median, shown: Callable[[float | None], str]) -> str:
    judged = [[LOADS[goal.load], goal.measure, shown(goal.must), shown(goal.aim), shown(goal.measured(median)),
               outcome(goal.measured(median), goal.must, goal.aim)] for goal in GOALS]
    details = [[title, *(shown(median(f"lasting/{load}", counter)) for _, counter in COLUMNS)]
               for load, title in LOADS.items() if median(f"lasting/{load}", "per_second") is not None]
    return "\n\n".join([table(["load", "measure", "must", "aim", "measured", ""], judged),
                        table(["load", *(title for title, _ in COLUMNS)], details)])
