"""A cluster of `sextant cluster up`, and the temporary folder of a test."""

import json
import pathlib
import tempfile
from collections.abc import Callable
from typing import Any

from harness.programs import BIN, Environment, Result, Server, attempt, is_open, sextant
from harness.waiting import DEADLINE_SECONDS, Case

SMALL = ("--segment-size", "64MiB")

AddCleanup = Callable[[Callable[[], object]], object]


class Cluster:
    """A cluster of `sextant cluster up`. Its nodes and commands get the variables `env`."""

    def __init__(self, folder: pathlib.Path, env: Environment = None, timeout: float = DEADLINE_SECONDS) -> None:
        self.folder = folder
        self.env = env
        self.timeout = timeout  # of each command

    def sextant(self, *words: object, check: bool = True) -> Result:
        return sextant(*words, "--dir", self.folder, env=self.env, check=check, timeout=self.timeout)

    def sql(self, text: str) -> str:
        return self.sextant("sql", "--connect-timeout-ms", 60000, "-e", text).stdout.strip()

    def node(self, name: str) -> dict[str, Any]:
        """Its "pid", and its addresses "listen", "metrics", "http" and "mysql"."""
        nodes = json.loads((self.folder / "cluster.json").read_text())["nodes"]
        return dict(next(node for node in nodes if node["name"] == name))

    def stop(self, grace_ms: int = 2000) -> None:
        if any(self.folder.rglob("cluster.json")):
            self.sextant("cluster", "down", "--grace-ms", grace_ms)

    def discard(self) -> None:
        """A graceful stop would move each journal into tables that nobody reads."""
        self.stop(grace_ms=0)


class Sandbox:
    """A temporary folder, and the processes that use it. All go when the test or the class ends.

    `add_cleanup`: `self.addCleanup` in a test, `cls.addClassCleanup` in `setUpClass`.
    """

    def __init__(self, add_cleanup: AddCleanup) -> None:
        self._add_cleanup = add_cleanup
        folder = tempfile.TemporaryDirectory(prefix="sextant-test-")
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
        self._add_cleanup(cluster.discard)
        cluster.sextant("cluster", "up", *options)
        return cluster


class ClusterTest(Case):
    """Each test starts its own cluster. Commands find it through SEXTANT_DIR, which is `folder`."""

    def setUp(self) -> None:
        self.root = Sandbox(self.addCleanup).folder
        self.folder = self.root / "data"
        self.addCleanup(self.attempt, "cluster", "down", "--grace-ms", "1")

    def attempt(self, *arguments: str, **variables: str) -> Result:
        return attempt(BIN / "sextant", *arguments, SEXTANT_DIR=str(self.folder), **variables)

    def sextant(self, *arguments: str, **variables: str) -> str:
        done = self.attempt(*arguments, **variables)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def json(self, *arguments: str, **variables: str) -> Any:
        return json.loads(self.sextant(*arguments, "--output", "json", **variables))
