"""Agents on loopback addresses of their own, for the tests of this folder."""

import os
import random
import subprocess
import tempfile
import time
from typing import Any, Callable, Optional

PATIENCE_S = 120


def eventually(look: Callable[[], Any]) -> Any:
    """The first true result. A refused connection counts as none."""
    deadline = time.monotonic() + PATIENCE_S
    while True:
        try:
            if found := look():
                return found
        except OSError:
            pass
        if time.monotonic() > deadline:
            raise AssertionError(f"it has not happened within {PATIENCE_S} s")
        time.sleep(0.05)


class Agents:
    """`hosts` has three addresses. Commands run in `folder`, whose subfolder tls has the token."""

    def __init__(self, programs: str) -> None:
        self.sextant = os.path.abspath(os.path.join(programs, "sextant"))
        self.temporary = tempfile.TemporaryDirectory(prefix="sextant-agents-")
        self.folder = self.temporary.name
        network = f"127.{random.randrange(1, 255)}.{random.randrange(255)}"
        self.hosts = [f"{network}.{number}" for number in (1, 2, 3)]
        self.processes: list[subprocess.Popen[bytes]] = []

    def run(self, *arguments: str) -> str:
        done = subprocess.run([self.sextant, *arguments], cwd=self.folder, text=True, capture_output=True, check=False)
        if done.returncode != 0:
            raise AssertionError(f"sextant {' '.join(arguments)}: {done.stdout}{done.stderr}")
        return done.stdout

    def launch(self, command: list[str], variables: Optional[dict[str, str]] = None) -> None:
        with open(os.path.join(self.folder, f"{len(self.processes)}.log"), "wb") as log:
            self.processes.append(subprocess.Popen(command, cwd=self.folder, stdout=log, stderr=log,
                                                   env=os.environ | (variables or {})))

    def start(self, is_secure: bool = True) -> None:
        """The machines m1, m2 and m3 in the zones z1, z2 and z3, as a cluster."""
        if is_secure:
            self.run("token", "create")
        join = "--join=" + ",".join(self.hosts)
        for number, host in enumerate(self.hosts, 1):
            self.launch([self.sextant, "start", join, f"--listen={host}", f"--name=m{number}", f"--zone=z{number}",
                         f"--dir=m{number}", "--token-file=tls/token" if is_secure else "--insecure"])
        self.run("cluster", "init", join, "--segment-size=64MiB", "--folder=tls" if is_secure else "--insecure")

    def end(self) -> None:
        for process in self.processes:
            process.terminate()
        for process in self.processes:
            process.wait()
        self.temporary.cleanup()
