"""The ratios of the steady state (steady.py), and its tables in bench/results."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass

# The median of a counter of the figure with that name.
Median = Callable[[str, str], float | None]

LOADS = {"records": "records of 256 bytes, 256 in flight", "records-baseline": "the same, with the baseline",
         "upserts": "upserts of 900 bytes, 64 clients", "upserts-postgres": "the same, on PostgreSQL",
         "large-records": "records of 64 KiB, 32 in flight", "paced-pages": "page appends at a fixed rate"}
COLUMNS = [("first 10 s, per second", "first_per_second"), ("last third", "per_second"),
           ("its slowest second", "slowest_per_second"), ("p50 µs", "p50_us"), ("p99 µs", "p99_us"),
           ("log MiB, second third", "log_before_MiB"), ("last third", "log_MiB"),
           ("resident MiB, second third", "resident_before_MiB"), ("last third", "resident_MiB"),
           ("slowed s", "slowed_s")]
FLOOR = "floor/blocks/depth:32"


@dataclass(frozen=True)
class Ratio:
    load: str
    measure: str
    counter: str
    to: tuple[str, str] | None = None  # the figure and the counter by which it is divided

    def measured(self, median: Median) -> float | None:
        value = median(f"lasting/{self.load}", self.counter)
        divisor = median(*self.to) if self.to else 1
        return value / divisor if value is not None and divisor else None


RATIOS = [
    Ratio("records", "rate, to that of the baseline", "per_second", ("lasting/records-baseline", "per_second")),
    Ratio("records", "bytes written per byte, over the run", "written_per_byte"),
    Ratio("large-records", "rate, to the floor for bytes", "bytes_per_second", (FLOOR, "bytes_per_second")),
    *(Ratio(load, "slowest second, to the mean", "slowest_per_second", (f"lasting/{load}", "per_second"))
      for load in ("records", "upserts", "large-records")),
]


def table(titles: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    return "\n".join(f"| {' | '.join(row)} |" for row in [titles, ["---"] * len(titles), *rows])


def tables(median: Median, shown: Callable[[float | None], str]) -> str:
    ratios = [[LOADS[ratio.load], ratio.measure, shown(value)]
              for ratio in RATIOS if (value := ratio.measured(median)) is not None]
    details = [[title, *(shown(median(f"lasting/{load}", counter)) for _, counter in COLUMNS)]
               for load, title in LOADS.items() if median(f"lasting/{load}", "per_second") is not None]
    return "\n\n".join([table(["load", "measure", "ratio"], ratios),
                        table(["load", *(title for title, _ in COLUMNS)], details)])
