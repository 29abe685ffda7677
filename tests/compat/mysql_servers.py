"""The servers that the tests of MySQL's protocol talk to. Each has an empty database `main`, open to root.

With AGAINST=mysql a real MySQL 8.0 takes Sextant's place, which checks what the tests themselves expect.
"""

import getpass
import os

import harness
from harness import outside

AGAINST_MYSQL = os.environ.get("AGAINST") == "mysql"


def _serve(sandbox: harness.Sandbox, program: object, *options: str) -> str:
    address = harness.free_address()
    host, port = address.split(":")
    setup = sandbox.folder / f"{port}.sql"
    setup.write_text("FLUSH PRIVILEGES;\nCREATE DATABASE main CHARACTER SET utf8mb4;\n"
                     "CREATE USER IF NOT EXISTS root;\nGRANT ALL ON *.* TO root;\n")
    server = sandbox.server(program, *options, f"--bind-address={host}", f"--port={port}", f"--init-file={setup}",
                            f"--socket={sandbox.folder / port}.sock", "--skip-name-resolve", "--skip-log-bin",
                            "--character-set-server=utf8mb4", "--default-time-zone=+00:00",
                            "--innodb-flush-log-at-trx-commit=0", "--innodb-file-per-table=0", address=address)
    server.wait_until(lambda: harness.run(*client("mariadb", address), "-e", "DO 1", check=False).returncode == 0,
                      "a login")
    return address


def client(program: str, address: str) -> list[str]:
    """The command of one of MariaDB's clients."""
    host, port = address.split(":")
    return [outside.debian(program), "--no-defaults", "--default-character-set=utf8mb4", f"--host={host}",
            f"--port={port}", "--user=root", "main"]


def _own_files(sandbox: harness.Sandbox, name: str) -> list[str]:
    """A server that starts deletes all temporary tables in its tmpdir, also those of other servers."""
    temporary = sandbox.folder / f"{name}-tmp"
    temporary.mkdir(exist_ok=True)
    return ["--no-defaults", f"--datadir={sandbox.folder / name}", f"--tmpdir={temporary}",
            f"--user={getpass.getuser()}"]


def mariadb(sandbox: harness.Sandbox) -> str:
    options = [*_own_files(sandbox, "mariadb"), "--innodb-log-file-size=8M", "--debug-no-sync"]
    harness.run(outside.debian("mariadb-install-db"), *options, "--skip-test-db")
    return _serve(sandbox, outside.debian("mariadbd"), *options)


def mysql(sandbox: harness.Sandbox, version: str = "8.0.33") -> str:
    program = outside.conda_forge("mysql-server", version, "mysqld")
    options = _own_files(sandbox, "mysql")
    harness.run(program, *options, "--initialize-insecure")
    return _serve(sandbox, program, *options, "--mysqlx=OFF", "--collation-server=utf8mb4_0900_ai_ci",
                  *(["--default-authentication-plugin=mysql_native_password"] if version < "8.4" else []))


def sextant(sandbox: harness.Sandbox) -> str:
    if AGAINST_MYSQL:
        return mysql(sandbox)
    return str(sandbox.cluster("--readers", 0, "--preset", "mysql").node("writer")["mysql"])
