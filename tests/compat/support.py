"""What the compatibility tests share: a local cluster, child processes, addresses and waiting.

The programs under test are those in SEXTANT_BIN_DIR, by default build/bin.
"""

import itertools
import json
import os
import pathlib
import random
import socket
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Callable, Mapping, Sequence
from typing import Any

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parent.parent
sys.path.append(str(ROOT / "bench" / "suite"))

import children  # noqa: E402

BIN = pathlib.Path(os.environ.get("SEXTANT_BIN_DIR") or ROOT / "build" / "bin").resolve()
DEADLINE_SECONDS = 120
# A loopback address of this process alone, so that no other program takes its ports.
HOST = f"127.{random.randint(1, 254)}.{random.randint(0, 255)}.{random.randint(1, 254)}"

Environment = Mapping[str, str] | None
Result = subprocess.CompletedProcess[str]

# Below the ephemeral ports. None is handed out twice.
_ports = itertools.count(random.randint(10000, 19000))


def free_port(host: str = HOST) -> int:
    while True:
        port = next(_ports)
        with socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET) as probe:
            try:
                probe.bind((host, port))
            except OSError:
                if port < 32768:
                    continue
                raise
        return port


def free_address() -> str:
    return f"{HOST}:{free_port()}"


def is_open(address: str) -> bool:
    host, port = address.rsplit(":", 1)
    try:
        socket.create_connection((host.strip("[]"), int(port)), timeout=5).close()
    except OSError:
        return False
    return True


def wait_until(condition: Callable[[], bool], what: str) -> None:
    if not children.wait_until(condition, DEADLINE_SECONDS):
        raise AssertionError(f"waited in vain for {what}")


def environment(env: Environment) -> dict[str, str]:
    """This process's variables and `env`. The caller's own accounts, clusters and proxies stay out of tests."""
    inherited = {name: value for name, value in os.environ.items()
                 if not name.startswith(("AWS_", "SEXTANT_")) and not name.lower().endswith("_proxy")}
    return {**inherited, **(env or {})}


def run(*command: object, env: Environment = None, check: bool = True, stdin: str = "") -> Result:
    """Runs a program to its end. With `check`, a failure fails the test and shows the output."""
    words = [str(word) for word in command]
    result = subprocess.run(words, input=stdin, capture_output=True, text=True, env=environment(env),
                            timeout=DEADLINE_SECONDS, check=False)
    if check and result.returncode != 0:
        raise AssertionError(f"{' '.join(words)}: status {result.returncode}\n{result.stdout}{result.stderr}")
    return result


def sextant(*words: object, env: Environment = None, check: bool = True) -> Result:
    return run(BIN / "sextant", *words, env=env, check=check)


class Server:
    """A child process that runs until `stop`. Its output goes to the file `log`."""

    def __init__(self, command: Sequence[object], log: pathlib.Path, env: Environment = None) -> None:
        self.log = log
        with log.open("a") as output:
            self.process = subprocess.Popen([str(word) for word in command], stdin=subprocess.DEVNULL, stdout=output,
                                            stderr=output, text=True, env=environment(env), start_new_session=True)

    def wait_until(self, condition: Callable[[], bool], what: str) -> None:
        """Fails at once, with the output, if the process ends."""
        wait_until(lambda: self.process.poll() is not None or condition(), what)
        if self.process.poll() is not None:
            raise AssertionError(f"{self.process.args!r} ended before {what}:\n{self.log.read_text()}")

    def stop(self) -> None:
        children.end(self.process)


class Cluster:
    """A cluster of `sextant cluster up`. Its nodes and commands get the variables `env`."""

    def __init__(self, folder: pathlib.Path, env: Environment = None) -> None:
        self.folder = folder
        self.env = env

    def sextant(self, *words: object, check: bool = True) -> Result:
        return sextant(*words, "--dir", self.folder, env=self.env, check=check)

    def sql(self, text: str) -> str:
        return self.sextant("sql", "-e", text).stdout.strip()

    def node(self, name: str) -> dict[str, Any]:
        """Its "pid", and its addresses "listen", "metrics", "http" and "mysql"."""
        nodes = json.loads((self.folder / "cluster.json").read_text())["nodes"]
        return dict(next(node for node in nodes if node["name"] == name))

    def stop(self) -> None:
        if any(self.folder.rglob("cluster.json")):
            self.sextant("cluster", "down", "--grace-ms", 2000)


class Sandbox:
    """A temporary folder, and the processes that use it. All go when the test or the class ends.

    `add_cleanup`: `self.addCleanup` in a test, `cls.addClassCleanup` in `setUpClass`.
    """

    def __init__(self, add_cleanup: Callable[[Callable[[], object]], None]) -> None:
        self._add_cleanup = add_cleanup
        folder = tempfile.TemporaryDirectory(prefix="sextant-compat-")
        add_cleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def server(self, *command: object, address: str = "", env: Environment = None) -> Server:
        """Starts a program, and waits until it listens at `address` if there is one."""
        server = Server(command, self.folder / f"{pathlib.Path(str(command[0])).name}-{address}.log", env)
        self._add_cleanup(server.stop)
        if address:
            server.wait_until(lambda: is_open(address), f"a listener at {address}")
        return server

    def cluster(self, *options: object, name: str = "cluster", env: Environment = None) -> Cluster:
        """`options`: those of `sextant cluster up`."""
        cluster = Cluster(self.folder / name, env)
        self._add_cleanup(cluster.stop)
        cluster.sextant("cluster", "up", *options)
        return cluster


def main() -> None:
    """Runs the tests of the calling file. Ctrl-C stops after the current test, so that its processes are ended."""
    unittest.main(verbosity=2, catchbreak=True)
