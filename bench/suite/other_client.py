"""A client that commits beside a long operation, to show how long the operation makes others wait."""

import contextlib
import pathlib
import statistics
import subprocess
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import children

# The shell itself prints the line, so that costs no round trip.
COMMIT = "UPDATE counter SET n = n + 1;\n.print done"


class Commits:
    def __init__(self) -> None:
        self.times: list[tuple[float, float]] = []  # when each began, and its seconds
        self.is_stopping = threading.Event()

    def commit(self, shell: subprocess.Popen[str]) -> None:
        assert shell.stdin and shell.stdout
        began = time.monotonic()
        print(COMMIT, file=shell.stdin, flush=True)
        if shell.stdout.readline() != "done\n":
            raise children.Failed("a commit of the other client has failed")
        self.times.append((began, time.monotonic() - began))

    def repeat(self, shell: subprocess.Popen[str], pause: float) -> None:
        """Ends with a commit, so that an operation which is shorter than the pause gets a figure too."""
        while not self.is_stopping.wait(pause):
            self.commit(shell)
        self.commit(shell)

    def longest_ms(self) -> float:
        return 1e3 * max(took for _, took in self.times)

    def percentiles(self, begin: float, end: float) -> dict[str, float]:
        """Has no figures for fewer than 100 commits, which are too few for a p99."""
        latencies = [1e3 * took for began, took in self.times if begin <= began < end]
        if len(latencies) < 100:
            return {}
        cuts = statistics.quantiles(latencies, n=100)
        return {"p50_ms": cuts[49], "p99_ms": cuts[98]}


@contextlib.contextmanager
def committing(tools: children.Tools, folder: pathlib.Path, pause: float, timeout: float) -> Iterator[Commits]:
    """Commits to a table of its own during the `with`. Read the times after it, when the last commit has ended."""
    tools.sextant(folder, "sql", "--bail", "-e", "CREATE TABLE IF NOT EXISTS counter(id INTEGER PRIMARY KEY, n INT)",
                  "-e", "INSERT OR IGNORE INTO counter VALUES (1, 0)")
    commits = Commits()
    # The shell ends first, so that an interrupted run does not wait for a commit.
    with (ThreadPoolExecutor(1) as pool,
          children.started([tools.binary("sextant"), "sql", "--bail", "--retry-timeout-ms", round(1e3 * timeout),
                            "--dir", folder]) as shell):
        Commits().commit(shell)  # This one includes the connection, so it is not counted.
        repeating = pool.submit(commits.repeat, shell, pause)
        try:
            yield commits
        finally:
            commits.is_stopping.set()
        repeating.result(timeout)
