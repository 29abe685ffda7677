"""Ordered record appends beside unordered page appends on the same raw volume, and beside etcd's puts."""

import json
from dataclasses import dataclass

import children
from conditions import Take

IN_FLIGHT = (1, 16, 256)
VALUE_BYTES = 256


@dataclass
class Records:
    tools: children.Tools
    take: Take
    seconds: float

    def run(self, timeout: float) -> None:
        self.sextant()
        with self.tools.peer("etcd") as at:
            for clients in IN_FLIGHT:
                counters = json.loads(children.run(
                    [self.tools.binary("sextant-bench-load"), "etcd", at, "--work", "upsert", "--clients", clients,
                     "--value-bytes", VALUE_BYTES, "--seconds", self.seconds, "--warm-up", 1], timeout))
                self.keep("etcd", clients, counters, counters["p50_us"], counters["p99_us"])

    def sextant(self) -> None:
        folder = self.tools.work / "records"
        try:
            self.tools.cluster_up(folder, "--engine", "raw")
            for clients in IN_FLIGHT:
                for name, verb in (("pages", "log"), ("records", "records")):
                    counters = json.loads(self.tools.sextant(
                        folder, "bench", verb, "--clients", str(clients), "--value-bytes", str(VALUE_BYTES),
                        "--seconds", str(self.seconds), "--warmup", "1", "--output", "json"))
                    self.keep(name, clients, counters, counters["latency_us"]["p50"], counters["latency_us"]["p99"])
        finally:
            self.tools.cluster_gone(folder)

    def keep(self, name: str, clients: int, counters: dict[str, float], p50_us: float, p99_us: float) -> None:
        if counters["errors"]:
            raise children.Failed(f"{name}, {clients} in flight: {counters['errors']} errors")
        self.take(f"records/{name}/clients:{clients}",
                  {"per_second": counters["commits_per_second"], "p50_us": p50_us, "p99_us": p99_us})
