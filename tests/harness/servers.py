"""For tests that start each server themselves, as on separate hosts."""

import json
import re
import struct
import subprocess

from harness.cluster import Sandbox
from harness.programs import BIN, ENVIRONMENT, ROOT, Result, attempt
from harness.waiting import DEADLINE_SECONDS, Case

PROTO = ROOT / "proto"
SIX = ["az1-a", "az1-b", "az2-a", "az2-b", "az3-a", "az3-b"]
FILL = ("CREATE TABLE t(x); WITH RECURSIVE c(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM c WHERE i < 200) "
        "INSERT INTO t SELECT printf('%900d', i) FROM c")
COUNT = "SELECT count(*) FROM t"


def zone_of(name: str) -> str:
    return name.split("-")[-2]


def call_storage(address: str, method: str, request: str, response_type: str) -> str:
    """One call of the StorageService. Both messages are in Protobuf's text format."""
    def pipe(data: bytes, *command: str) -> bytes:
        return subprocess.run(command, input=data, env=ENVIRONMENT, capture_output=True, check=True,
                              timeout=DEADLINE_SECONDS).stdout

    protoc = ("protoc", f"-I{PROTO}", "sextant/v1/storage.proto")
    message = pipe(request.encode(), *protoc, f"--encode=sextant.v1.{method}Request")
    answer = pipe(struct.pack(">BI", 0, len(message)) + message, "curl", "-sS", "--http2-prior-knowledge",
                  "-H", "content-type: application/grpc", "-H", "te: trailers", "--data-binary", "@-",
                  f"http://{address}/sextant.v1.StorageService/{method}")
    assert answer, f"{method} has failed"
    return pipe(answer[5:], *protoc, f"--decode=sextant.v1.{response_type}").decode()


class ServersTest(Case):
    def setUp(self) -> None:
        self.root = Sandbox(self.addCleanup).folder
        self.processes: dict[str, "subprocess.Popen[bytes]"] = {}
        self.address: dict[str, str] = {}
        self.addCleanup(lambda: self.kill(*self.processes))

    def start(self, kind: str, name: str, *flags: str, listen: str = "127.0.0.1:0") -> None:
        ready = self.root / f"{name}.ready"
        ready.unlink(missing_ok=True)
        with open(self.root / f"{name}.log", "ab") as log:
            process = self.processes[name] = subprocess.Popen(
                [str(BIN / f"sextant-{kind}-node"), "--listen", listen, "--ready-file", str(ready), *flags],
                env=ENVIRONMENT, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

        def has_started() -> bool:
            self.assertIsNone(process.poll(), self.log(name))
            return ready.exists()

        self.until(has_started, True)
        self.address[name] = json.loads(ready.read_text())["listen"]

    def start_storage(self, name: str, *flags: str, node: str = "", listen: str = "127.0.0.1:0") -> None:
        self.start("storage", name, "--node-name", node or name, "--zone", zone_of(name),
                   "--data-dir", str(self.root / name), "--journal-size", "0", *flags, listen=listen)

    def kill(self, *names: str) -> None:
        for name in names:
            self.processes[name].kill()
        for name in names:
            self.processes.pop(name).wait()

    def log(self, name: str) -> str:
        return (self.root / f"{name}.log").read_text()

    def logged_address(self, name: str, protocol: str) -> str:
        pattern = rf"listens.* {protocol}=(\S+)"
        self.until(lambda: bool(re.findall(pattern, self.log(name))), True)
        return str(re.findall(pattern, self.log(name))[-1])

    def write(self, name: str, text: str) -> str:
        (self.root / "draft").write_text(text)
        return str((self.root / "draft").replace(self.root / name))

    def attempt(self, node: str, *arguments: str) -> Result:
        return attempt(BIN / "sextant", *arguments, SEXTANT_ENDPOINTS=self.address[node])

    def sextant(self, node: str, *arguments: str) -> str:
        done = self.attempt(node, *arguments)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def sql(self, node: str, text: str) -> str:
        """Runs it on the writer that `node` knows of, once there is one."""
        self.until(lambda: self.attempt(node, "sql", "-e", "BEGIN IMMEDIATE; COMMIT").returncode, 0)
        return self.sextant(node, "sql", "--mode", "list", "-e", text).strip()

    def read_at(self, node: str, text: str, name: str = "") -> str:
        return self.attempt(node, "sql", "--mode", "list", "--node", name or node, "-e", text).stdout.strip()

    def status(self, node: str) -> str:
        return " ".join(self.attempt(node, "cluster", "status").stdout.split())

    def replace(self, node: str, old: str, new: str) -> None:
        command = ("segment", "replace", "--pg", "0", "--from", old, "--to", new, "--wait")
        self.until(lambda: self.attempt(node, *command).stderr.count("sextant:"), 0)
