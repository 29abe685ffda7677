"""Runs programs, and finds free addresses for them."""

import contextlib
import itertools
import os
import pathlib
import random
import signal
import socket
import subprocess
import sys
import unittest
from collections.abc import Callable, Mapping, Sequence

from harness.waiting import DEADLINE_SECONDS, wait_until

ROOT = pathlib.Path(__file__).resolve().parents[2]
# The programs under test are in the folder that is the script's first argument, in SEXTANT_BIN_DIR, or in build/bin.
_given = sys.argv.pop(1) if len(sys.argv) > 1 and os.path.isdir(sys.argv[1]) else os.environ.get("SEXTANT_BIN_DIR")
BIN = pathlib.Path(_given or ROOT / "build" / "bin").resolve()
# Every program inherits these variables. The caller's own accounts, clusters and proxies stay out of tests.
ENVIRONMENT = {name: value for name, value in os.environ.items()
               if not name.startswith(("AWS_", "SEXTANT_")) and not name.lower().endswith("_proxy")}
# A writer that only stalls on a busy machine must keep its role. A test may add one of the two settings below.
ENVIRONMENT["SEXTANT_FAILOVER_AFTER_MS"] = "6000"
# This is the setting of users. Binlog mode accepts no other.
SHIPPED_FAILOVER = {"SEXTANT_FAILOVER_AFTER_MS": ""}
# Only `sextant promote` changes the writer.
NO_FAILOVER = {"SEXTANT_NO_FAILOVER": "true"}
GRACE_SECONDS = 20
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


def environment(env: Environment) -> dict[str, str]:
    return {**ENVIRONMENT, **(env or {})}


def run(*command: object, env: Environment = None, check: bool = True, stdin: str = "",
        cwd: pathlib.Path | None = None, timeout: float = DEADLINE_SECONDS) -> Result:
    """Runs a program to its end. With `check`, a failure fails the test and shows the output."""
    words = [str(word) for word in command]
    result = subprocess.run(words, input=stdin, capture_output=True, text=True, env=environment(env), cwd=cwd,
                            timeout=timeout, check=False)
    if check and result.returncode != 0:
        raise AssertionError(f"{' '.join(words)}: status {result.returncode}\n{result.stdout}{result.stderr}")
    return result


def attempt(*command: object, **variables: str) -> Result:
    """Runs a program that may fail."""
    return run(*command, env=variables, check=False)


def sextant(*words: object, env: Environment = None, check: bool = True, timeout: float = DEADLINE_SECONDS) -> Result:
    return run(BIN / "sextant", *words, env=env, check=check, timeout=timeout)


def mariadb(address: str, sql: str, *flags: str, database: str = "main") -> Result:
    host, port = address.split(":")
    return attempt("mariadb", "--no-defaults", "--host", host, "--port", port, "-N", *flags, database, "-e", sql)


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
        """Sends SIGTERM, and then SIGKILL to all that remains of its session."""
        self.process.terminate()
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.process.wait(GRACE_SECONDS)
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()


def main() -> None:
    """Runs the tests of the calling file. Ctrl-C stops after the current test, so that its processes are ended."""
    unittest.main(verbosity=2, catchbreak=True)
