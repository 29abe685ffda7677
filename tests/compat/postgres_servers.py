"""PostgreSQL servers for tests, and `sextant postgres attach` for them.

The programs are those of the newest Debian package, or those in the folder POSTGRES_BIN_DIR.
"""

import contextlib
import getpass
import os
import pathlib
import shutil
import signal
import unittest
from collections.abc import Callable, Iterator
from unittest import mock

import harness
from harness import outside

IS_ROOT = os.geteuid() == 0
USER = "postgres" if IS_ROOT else getpass.getuser()
# PostgreSQL refuses to be root. setpriv becomes the program, so its process id is the program's.
AS_USER = ["setpriv", f"--reuid={USER}", f"--regid={USER}", "--clear-groups", "env", "-C", "/"] if IS_ROOT else []


def program(name: str) -> pathlib.Path:
    installed = sorted(pathlib.Path("/usr/lib/postgresql").glob("*/bin/postgres"),
                       key=lambda path: float(path.parts[-3]))
    folder = os.environ.get("POSTGRES_BIN_DIR") or (installed[-1].parent if installed else None)
    if not folder:
        raise unittest.SkipTest("PostgreSQL is missing: run deploy/install-deps.sh --compat")
    return pathlib.Path(folder) / name


@contextlib.contextmanager
def from_conda_forge(version: str, sandbox: harness.Sandbox) -> Iterator[None]:
    """Uses the programs of that version. They go into the sandbox, because USER may have no access to the checkout."""
    postgres = outside.conda_forge("postgresql", version, "postgres", sandbox.folder)
    with mock.patch.dict(os.environ, POSTGRES_BIN_DIR=str(postgres.parent)):
        yield


def give(path: pathlib.Path) -> None:
    if IS_ROOT:
        shutil.chown(path, USER, USER)


class Postgres:
    """A server in a sandbox. It listens on a Unix socket there, and trusts everybody."""

    def __init__(self, sandbox: harness.Sandbox, add_cleanup: Callable[[Callable[[], object]], object],
                 name: str) -> None:
        sandbox.folder.chmod(0o755)
        self.home = sandbox.folder / name
        self.home.mkdir()
        give(self.home)
        self.data = self.home / "data"
        self.config = self.data
        self.port = harness.free_port()
        self.address = f"host={self.home} port={self.port} user={USER} dbname=postgres"
        add_cleanup(lambda: self.run("pg_ctl", "-D", self.data, "-m", "immediate", "stop", check=False))

    def run(self, name: str, *words: object, check: bool = True) -> harness.Result:
        return harness.run(*AS_USER, program(name), *words, check=check)

    def create(self, *options: str) -> "Postgres":
        self.run("initdb", "-D", self.data, "--auth=trust", "--no-sync", "--locale=C", "--data-checksums", *options)
        return self

    def start(self, *settings: str) -> "Postgres":
        """Only processes crash in these tests, so the server need not sync."""
        settings = ("listen_addresses=", "fsync=off", "shared_buffers=16MB", *settings)
        options = "".join(f" -c {setting}" for setting in settings)
        log = self.home / "log"
        started = self.run("pg_ctl", "-D", self.config, "-l", log, "-t", harness.DEADLINE_SECONDS, "-o",
                           f"-k {self.home} -p {self.port}{options}", "start", check=False)
        assert started.returncode == 0, log.read_text()

        def is_ready() -> bool:
            assert (self.data / "postmaster.pid").exists(), log.read_text()
            return self.run("pg_isready", "-d", self.address, check=False).returncode == 0

        harness.wait_until(is_ready, "the end of the recovery")
        return self

    def stop(self, mode: str = "fast") -> None:
        self.run("pg_ctl", "-D", self.data, "-m", mode, "stop")

    def destroy(self) -> None:
        """Kills its processes, and deletes its data."""
        postmaster = int((self.data / "postmaster.pid").read_text().split()[0])
        os.kill(postmaster, signal.SIGSTOP)
        children = pathlib.Path(f"/proc/{postmaster}/task/{postmaster}/children").read_text().split()
        for pid in [*children, str(postmaster)]:
            with contextlib.suppress(ProcessLookupError):
                os.kill(int(pid), signal.SIGKILL)
        shutil.rmtree(self.data)

    def psql(self) -> list[object]:
        return [*AS_USER, program("psql"), "-XAtq", "-v", "ON_ERROR_STOP=1", self.address]

    def sql(self, *statements: str) -> str:
        return harness.run(*self.psql(), *(word for text in statements for word in ("-c", text))).stdout.strip()

    def set(self, name: str, value: str) -> None:
        self.sql(f"ALTER SYSTEM SET {name} = '{value}'", "SELECT pg_reload_conf()")

    def waiting_commits(self) -> int:
        return int(self.sql("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'"))

    def timeline(self) -> int:
        return int(self.sql("SELECT pg_walfile_name(pg_current_wal_lsn())")[:8], 16)


class Attach(harness.Server):
    def await_line(self, text: str, count: int = 1) -> "Attach":
        self.wait_until(lambda: self.log.read_text().count(text) >= count, f"'{text}'")
        return self

    def await_protection(self, count: int = 1) -> "Attach":
        return self.await_line("Z protected: ", count)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def await_failure(self) -> str:
        """Returns its output."""
        status = self.process.wait(harness.DEADLINE_SECONDS)
        assert status == 1, f"status {status}: {self.log.read_text()}"
        return self.log.read_text()
