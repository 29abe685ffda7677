"""Runs a case on a new cluster, and counts what each step costs the writer."""

import contextlib
import hashlib
import http.client
import os
import re
from pathlib import Path
from typing import Any

import pymysql

import harness
from statements.cases import Case, Step
from statements.verdict import CPU, PAGE_REQUESTS, REDO, TEMPORARY, Outcome

# The storage nodes neither prepare a journal nor collect the log, which would take most of the time.
QUIET = {"SEXTANT_JOURNAL_SIZE": "0", "SEXTANT_RETAIN_S": "3600"}
STATEMENT_SECONDS = 600
LONGEST_SHOWN = 60


def summary(rows: list[object]) -> str:
    text = repr(rows)
    if len(text) <= LONGEST_SHOWN:
        return text
    return f"{len(rows)} rows with the digest {hashlib.sha256(text.encode()).hexdigest()[:12]}"


class Writer:
    def __init__(self, node: dict[str, Any]) -> None:
        self._node = node

    def execute(self, *statements: str) -> list[object]:
        """Returns the rows of each query, and the count of each change. No setting outlasts the call."""
        host, port = self._node["mysql"].split(":")
        results: list[object] = []
        with pymysql.connect(host=host, port=int(port), user="root", database="main", autocommit=True,
                             read_timeout=STATEMENT_SECONDS) as connection:
            cursor = connection.cursor()
            for statement in statements:
                count = cursor.execute(statement)
                results += cursor.fetchall() if cursor.description else [count]
        return results

    def counters(self) -> dict[str, int]:
        link = http.client.HTTPConnection(self._node["metrics"], timeout=harness.DEADLINE_SECONDS)
        with contextlib.closing(link):
            link.request("GET", "/metrics")
            metrics = dict(re.findall(r"^(\w+)(?:\{.*\})? (\S+)$", link.getresponse().read().decode(), re.MULTILINE))
        process = Path("/proc", str(self._node["pid"]))
        io = dict(line.split(": ") for line in (process / "io").read_text().splitlines())
        user, system = (process / "stat").read_text().rsplit(")", 1)[1].split()[11:13]
        return {
            REDO: int(float(metrics["sextant_redo_bytes_total"])),
            # This count leaves out hedges and retries, which depend on the machine's load.
            PAGE_REQUESTS: int(float(metrics["sextant_page_fetches_total"])),
            # Unlike the size of the files, this count includes overwrites. Sending to a socket does not raise it.
            TEMPORARY: int(io["wchar"]),
            CPU: (int(user) + int(system)) * 1000 // os.sysconf("SC_CLK_TCK"),
        }


def run_step(writer: Writer, case: Case, step: Step) -> Outcome:
    before = writer.counters()
    try:
        result = summary(writer.execute(*step.sql.split(";")))
        error = "the expected error is missing" if step.fails else ""
    except pymysql.Error as refusal:
        # Only the code is compared, because a release may improve a message.
        result = f"error {refusal.args[0]}"
        error = "" if step.fails else " ".join(map(str, refusal.args))
    costs = {cost: count - before[cost] for cost, count in writer.counters().items()}
    return Outcome(f"{case.name}: {step.name}", result, summary(writer.execute(case.query)), costs, error)


def measure(programs: Path, case: Case) -> list[Outcome]:
    with contextlib.ExitStack() as stack:
        folder = harness.Sandbox(stack.callback).folder
        cluster = harness.Cluster(folder / "cluster")
        command = (programs / "sextant", "cluster")
        env = {**QUIET, **case.flags, "SEXTANT_DIR": str(cluster.folder), "TMPDIR": str(folder)}
        stack.callback(harness.run, *command, "down", "--grace-ms", 0, env=env, check=False)
        harness.run(*command, "up", "--readers", 0, "--preset", case.preset, env=env)
        writer = Writer(cluster.node("writer"))
        writer.execute(*case.setup)
        outcomes = [run_step(writer, case, step) for step in case.steps]
        if (damage := writer.execute("PRAGMA integrity_check")) != [("ok",)]:
            raise AssertionError(f"the database is damaged: {damage}")
    return outcomes
