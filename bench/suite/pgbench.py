"""pgbench on PostgreSQL attached to Sextant, beside PostgreSQL that waits for three of five standbys."""

import contextlib
import re
import statistics
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass

import children
from conditions import Take

CLIENTS = (1, 16)
SCALE = 2
TURNS = 3


def psql(at: str, *statements: str) -> str:
    return children.run(["psql", "-XAtq", at, *(word for text in statements for word in ("-c", text))], 120).strip()


def settle(at: str) -> None:
    """Waits until the standbys have replayed everything, so that their work does not fall into the other's turn."""
    end = psql(at, "SELECT pg_current_wal_flush_lsn()")
    if not children.wait_until(lambda: psql(at, f"SELECT bool_and(replay_lsn >= '{end}') FROM pg_stat_replication "
                                                "WHERE sync_state <> 'async'") == "t", 60):
        raise children.Failed("the synchronous standbys do not catch up")


def rate_of(output: str) -> float:
    found = re.search(r"^tps = ([0-9.]+)", output, re.MULTILINE)
    if found is None:
        raise children.Failed("pgbench printed no rate")
    return float(found[1])


@dataclass
class Pgbench:
    tools: children.Tools
    take: Take
    seconds: float

    def run(self, timeout: float) -> None:
        with self.attached() as sextant, self.tools.peer("postgres") as postgres:
            servers = {"sextant": sextant, "postgres": postgres}
            for at in servers.values():
                children.run(["pgbench", "-iq", "-s", SCALE, at], timeout)
                self.rate(at, max(CLIENTS), timeout)  # writes the first image of most pages
            for clients in CLIENTS:
                turns = [{name: self.rate(at, clients, timeout) for name, at in servers.items()} for _ in range(TURNS)]
                for name in servers:
                    rate = statistics.median(turn[name] for turn in turns)
                    self.take(f"pgbench/{name}/clients:{clients}",
                              {"per_second": rate, "mean_us": clients * 1e6 / rate})

    def rate(self, at: str, clients: int, timeout: float) -> float:
        """-N leaves out the updates of branches and tellers, for whose few rows the clients would queue."""
        seconds = max(1, round(self.seconds))
        out = children.run(["pgbench", "-nN", "-M", "prepared", "-c", clients, "-T", seconds, at], timeout)
        settle(at)
        return rate_of(out)

    @contextlib.contextmanager
    def attached(self, *cluster_options: str) -> Iterator[str]:
        """The connection string of a server with the peer's settings, whose commits are protected."""
        folder, log = self.tools.work / "pgbench", self.tools.work / "attach.log"
        primary = self.tools.peer("postgres")
        primary.folder, primary.env = self.tools.work / "attached", {"ALONE": "1"}
        with contextlib.ExitStack() as stack:
            stack.callback(self.tools.cluster_gone, folder)
            self.tools.cluster_up(folder, "--engine", "raw", *cluster_options)
            at = stack.enter_context(primary)
            psql(at, "ALTER SYSTEM SET synchronous_standby_names = 'sextant_main'", "SELECT pg_reload_conf()")
            attach = subprocess.Popen([self.tools.binary("sextant"), "postgres", "attach", at, "--dir", folder],
                                      stdout=stack.enter_context(log.open("w")), stderr=subprocess.STDOUT,
                                      text=True, start_new_session=True)
            stack.callback(children.end, attach)
            if not children.wait_until(lambda: "Z protected: " in log.read_text(), 60):
                raise children.Failed(f"PostgreSQL is not protected: {log.read_text()}")
            yield at
