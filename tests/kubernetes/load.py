"""A client on each host, and the check that every row which it saw acknowledged is there."""

import contextlib
import os
from collections.abc import Iterator, Sequence
from pathlib import Path

from harness import wait_until
from installation import Installation

HERE = Path(__file__).resolve().parent
NAMESPACE = "sextant-load"


class Load:
    def __init__(self, cluster: Installation, authority: str) -> None:
        self.cluster = cluster
        self.commits: dict[str, dict[str, float]] = {}  # By host, it has the time of each key.
        self.pause = 0.0
        (cluster.folder / "login").write_text(cluster.guide("Connect clients"))
        cluster.admin("sql -e 'CREATE TABLE load_rows(key TEXT PRIMARY KEY)'")
        cluster.shell(f"kubectl create namespace {NAMESPACE}")
        self.start(authority)

    def start(self, authority: str) -> None:
        """Starts new clients, which trust the ca.pem in that folder."""
        kubectl = f"kubectl -n {NAMESPACE}"
        self.cluster.shell(f"""{kubectl} delete daemonset/client secret/client --ignore-not-found --cascade=foreground
            {kubectl} create secret generic client --from-file=login,{authority}/ca.pem,"$SCRIPT"
            {kubectl} create -f -
            {kubectl} rollout status daemonset/client""", SCRIPT=str(HERE / "insert_rows.sh"),
                           stdin=(HERE / "clients.yaml").read_text().replace("IMAGE", os.environ["KUBE_IMAGE"]))

    def latest(self, host: str, pod: str, flags: str = "") -> float:
        commits = self.commits.setdefault(host, {})
        for line in self.cluster.shell(f"kubectl -n {NAMESPACE} logs {pod} {flags}", False).stdout.splitlines():
            if line[:1].isdigit():
                commits[line.split()[1]] = float(line.split()[0])
        return max(commits.values(), default=0)

    def await_commits(self, without: Sequence[str] = (), seconds: float = 0) -> dict[str, float]:
        """Waits until each client has committed for so much longer, and returns the times of their last commits."""
        pods = {pod["spec"]["nodeName"]: name for name, pod in self.cluster.get("pods", NAMESPACE).items()
                if pod["spec"]["nodeName"] not in without}
        assert pods
        before = {host: self.latest(host, pod) for host, pod in pods.items()}
        for host, pod in pods.items():
            wait_until(lambda: self.latest(host, pod) > before[host] + seconds, f"a commit on {host}")
        return {host: self.latest(host, pod, "--previous") for host, pod in pods.items()}

    @contextlib.contextmanager
    def watched(self, without: Sequence[str] = ()) -> Iterator[None]:
        """Sets `pause` to the longest time in which a client on the other hosts made no commit."""
        began = self.await_commits(without)
        yield
        self.await_commits(without)
        series = [sorted(at for at in self.commits[host].values() if at >= began[host]) for host in began]
        self.pause = max(later - earlier for times in series for earlier, later in zip(times, times[1:]))
        print(f"longest pause: {self.pause:.1f} s", flush=True)

    def lost(self) -> set[str]:
        self.await_commits()
        acknowledged = {key for commits in self.commits.values() for key in commits}
        print(f"{len(acknowledged)} rows were acknowledged", flush=True)
        rows = self.cluster.admin("sql --mode list -e 'SELECT key FROM load_rows'").stdout
        return acknowledged - set(rows.split())
