"""Programs that a run starts: each with a time limit, each ended by its process id, whatever happens."""

import contextlib
import http.client
import json
import os
import pathlib
import random
import signal
import subprocess
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import IO, Any

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parent.parent
GRACE_SECONDS = 20


class Failed(Exception):
    """A program failed or took too long; the message says which and how."""


def end(child: subprocess.Popen[str]) -> None:
    """SIGTERM, then SIGKILL to its whole session."""
    if child.poll() is None:
        child.send_signal(signal.SIGTERM)
        try:
            child.wait(GRACE_SECONDS)
        except subprocess.TimeoutExpired:
            pass
    try:
        os.killpg(child.pid, signal.SIGKILL)  # it leads a session of its own: start_new_session
    except ProcessLookupError:
        pass
    child.wait()


def end_all_on_signals() -> None:
    """SIGINT, SIGTERM and SIGHUP raise KeyboardInterrupt, once: every `finally` on the way out ends what it started."""
    numbers = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)

    def interrupt(*_: object) -> None:
        for number in numbers:
            signal.signal(number, lambda *_: None)  # not SIG_IGN, which children would inherit
        raise KeyboardInterrupt

    for number in numbers:
        signal.signal(number, interrupt)


def run(command: Sequence[object], timeout: float, env: Mapping[str, str] | None = None) -> str:
    """Its standard output. Failed: it returned something else than 0, or took longer than `timeout` seconds."""
    words = [str(word) for word in command]
    child = subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                             stdin=subprocess.DEVNULL, start_new_session=True, env={**os.environ, **(env or {})})
    try:
        out, err = child.communicate(timeout=timeout)
    except subprocess.TimeoutExpired:
        raise Failed(f"{' '.join(words[:2])}: not done after {timeout:.0f} s") from None
    finally:
        end(child)
    if child.returncode != 0:
        last = (err.strip() or out.strip() or "no message").splitlines()[-1]
        raise Failed(f"{os.path.basename(words[0])}: status {child.returncode}: {last}")
    return out


@contextlib.contextmanager
def started(command: Sequence[object], errors: IO[str] | None = None) -> Iterator[subprocess.Popen[str]]:
    """A program that runs during the `with`, with pipes as its standard input and output."""
    with subprocess.Popen([str(word) for word in command], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          stderr=errors, text=True, start_new_session=True) as child:
        try:
            yield child
        finally:
            end(child)


def metrics(node: Mapping[str, Any]) -> list[str]:
    try:
        with contextlib.closing(http.client.HTTPConnection(node["metrics"], timeout=30)) as connection:
            connection.request("GET", "/metrics")
            return connection.getresponse().read().decode().splitlines()
    except OSError as error:
        raise Failed(f"no metrics from {node['name']}: {error}") from None


def metric(lines: Sequence[str], name: str) -> float:
    """The sum over its labels."""
    return sum(float(line.split()[-1]) for line in lines if line.startswith((f"{name} ", f"{name}{{")))


def storage_nodes(nodes: Mapping[str, Any]) -> list[Any]:
    return [node for name, node in nodes.items() if name.startswith("az")]


def own_host() -> str:
    """On 127.0.0.1 another program, or another run, may have the ports."""
    return f"127.{random.randint(1, 254)}.{random.randint(0, 255)}.{random.randint(1, 254)}"


class Tools:
    """The binaries of one build, and a folder on the disk that is measured."""

    def __init__(self, build: str | os.PathLike[str], work: str | os.PathLike[str],
                 programs: pathlib.Path | None = None) -> None:
        """`programs`: a folder whose programs take the place of the build's."""
        self.programs = programs
        self.build = pathlib.Path(build).resolve()
        self.work = pathlib.Path(work).resolve()

    def binary(self, name: str) -> pathlib.Path:
        for folder in [*([self.programs] if self.programs else []), self.build / "bin", self.build / "bench-bin"]:
            path = folder / name
            if path.exists():
                return path
        raise Failed(f"there is no {name} in {self.build.name}: build it")

    def setting(self, name: str) -> str:
        """A variable of the build's CMake cache."""
        lines = (self.build / "CMakeCache.txt").read_text().splitlines()
        return next(line.split("=", 1)[1] for line in lines if line.startswith(f"{name}:"))

    def benchmark(self, name: str, options: Sequence[str], timeout: float) -> Any:
        """The JSON of a Google Benchmark program."""
        out = self.work / f"{name}.json"
        out.unlink(missing_ok=True)
        run([self.binary(name), f"--benchmark_out={out}", "--benchmark_out_format=json", *options], timeout)
        try:
            return json.loads(out.read_text())
        except (OSError, ValueError) as error:
            raise Failed(f"{name} wrote no figures: {error}") from None

    def cluster_up(self, folder: str | os.PathLike[str], *options: str, env: Mapping[str, str] | None = None) -> str:
        """Starts a cluster, whose nodes inherit `env`; the address of its writer."""
        size = [] if "--segment-size" in options else ["--segment-size", "1GiB"]
        self.sextant(folder, "cluster", "up", *size, *options, env=env)
        return str(self.nodes(folder)["writer"]["listen"])

    @contextlib.contextmanager
    def cluster(self, name: str, *options: str, env: Mapping[str, str] | None = None) -> Iterator[pathlib.Path]:
        """The folder of a cluster that is removed after the `with`."""
        folder = self.work / name
        try:
            self.cluster_up(folder, *options, env=env)
            yield folder
        finally:
            self.cluster_gone(folder)

    def sextant(self, folder: str | os.PathLike[str], *words: str, env: Mapping[str, str] | None = None) -> str:
        """Runs the command for the cluster in `folder`."""
        return run([self.binary("sextant"), *words, "--dir", folder], 300, env)

    def storage_metrics(self, folder: str | os.PathLike[str], name: str) -> list[float]:
        """That metric of each storage node, summed over its labels."""
        return [metric(metrics(node), name) for node in storage_nodes(self.nodes(folder))]

    def mysql_address(self, folder: str | os.PathLike[str]) -> list[str]:
        """Host and port at which the writer of that cluster speaks MySQL's protocol."""
        return str(self.nodes(folder)["writer"]["mysql"]).rsplit(":", 1)

    def nodes(self, folder: str | os.PathLike[str]) -> dict[str, Any]:
        state = json.loads((pathlib.Path(folder) / "cluster.json").read_text())
        return {node["name"]: node for node in state["nodes"]}

    def cluster_gone(self, folder: str | os.PathLike[str]) -> None:
        """Ends what runs there and removes it; nothing happens where there is none."""
        if (pathlib.Path(folder) / "cluster.json").exists():
            run([self.binary("sextant"), "cluster", "down", "--grace-ms", "2000", "--dir", folder], 60)
        run(["rm", "-rf", "--", folder], 120)

    def peer(self, name: str) -> "Peer":
        return Peer(self, name)


class Peer:
    """One of bench/peers, for a `with`: started, and ended whatever happens."""

    BASE_PORTS = {"postgres": 21000, "mariadb": 21100, "etcd": 21200}

    def __init__(self, tools: Tools, name: str) -> None:
        self.script = ROOT / "bench" / "peers" / f"{name}.sh"
        self.folder = tools.work / name
        self.port = self.BASE_PORTS[name]
        self.env: dict[str, str] = {}  # for its script
        self.host = own_host()

    def __enter__(self) -> str:
        self.stop()
        try:
            return run([self.script, "start", self.folder, self.host, self.port], 300, self.env).strip().splitlines()[-1]
        except BaseException:
            self.stop()
            raise

    def __exit__(self, *_: object) -> None:
        self.stop()

    def stop(self) -> None:
        if (self.folder / "pids").exists():
            run([self.script, "stop", self.folder], 120)
        run(["rm", "-rf", "--", self.folder], 120)


def wait_until(condition: Callable[[], bool], timeout: float, interval: float = 0.1) -> bool:
    """True once it holds; False when it has not after `timeout` seconds."""
    deadline = time.monotonic() + timeout
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(interval)
    return True
