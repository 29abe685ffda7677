"""Clients whose statements may wait for locks, and servers that tell who waits. It needs Debian's Python.

A test never guesses by the clock that a statement is blocked. It asks the server.
"""

import concurrent.futures
import contextlib
import json
import re
from collections.abc import Callable, Iterator, Sequence
from typing import Any, NamedTuple

import pymysql

import binlog_client
import harness
import mysql_servers

READ_COMMITTED, REPEATABLE_READ, SERIALIZABLE = "READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"
# Most statements have answered by then, which saves a question to the server.
POLL_SECONDS = 0.05
# A statement stays blocked while a test takes other steps, which may outlast the default on a slow machine. This is
# below the timeout of the connection, so a wait that never ends is still reported by the server.
WAIT_LONG = "SET innodb_lock_wait_timeout = 110"


class Error(NamedTuple):
    number: int


DUPLICATE, TIMEOUT, DEADLOCK, NOT_WAITED = Error(1062), Error(1205), Error(1213), Error(3572)


class Client:
    """A connection with autocommit on. An answer is the rows of a query, the count of a write, or an `Error`."""

    def __init__(self, server: "Server", level: str = "") -> None:
        self.server = server
        self._connection = binlog_client.connect(server.address, conv=None, use_unicode=True, **server.login)
        self._thread = concurrent.futures.ThreadPoolExecutor(1)
        self._started: concurrent.futures.Future[Any] | None = None
        self.id = int(self._connection.thread_id())
        self.message = ""  # of the last error
        self.run(WAIT_LONG)
        if level:
            self.run(f"SET SESSION TRANSACTION ISOLATION LEVEL {level}")

    def run(self, *statements: str) -> Any:
        """The answer to the last statement. An error is raised."""
        answer = None
        for sql in statements:
            with self._connection.cursor() as cursor:
                count = cursor.execute(sql)
                answer = list(cursor.fetchall()) if cursor.description else count
        return answer

    def value(self, sql: str) -> Any:
        return self.run(sql)[0][0]

    def attempt(self, *statements: str) -> Any:
        try:
            return self.run(*statements)
        except pymysql.MySQLError as error:
            self.message = str(error)
            return Error(error.args[0])

    def start(self, *statements: str) -> None:
        self._started = self._thread.submit(self.attempt, *statements)

    def is_blocked(self, pause: float = POLL_SECONDS) -> bool:
        """Returns when what was started has an answer or waits for a lock."""
        while self._started and concurrent.futures.wait([self._started], pause).not_done:
            if self.server.is_waiting(self):
                return True
            pause *= 2  # a question may start a process, which slows the statement down
        return False

    def answer(self) -> Any:
        """Waits for what was started."""
        assert self._started
        return self._started.result()

    def close(self) -> None:
        """Does not wait for a blocked statement, which ends when its holder is closed too."""
        self._thread.submit(self._connection.close)
        self._thread.shutdown(wait=self._started is None or self._started.done())


class Server:
    def __init__(self, address: str, is_waiting: Callable[[Client], bool], login: dict[str, Any] | None = None) -> None:
        self.address, self.is_waiting, self.login = address, is_waiting, login or {}

    @contextlib.contextmanager
    def clients(self, count: int, level: str = "") -> Iterator[list[Client]]:
        with contextlib.ExitStack() as stack:
            yield [stack.enter_context(contextlib.closing(Client(self, level))) for _ in range(count)]

    def run(self, *statements: str) -> Any:
        with self.clients(1) as (client,):
            return client.run(*statements)


def waits(cluster: harness.Cluster, databases: Sequence[str] = ("main",)) -> dict[int, list[int]]:
    """For each session that waits, the sessions that it waits for. Nodes that are down are left out."""
    lists = [cluster.sextant("session", "list", "--output", "json", "--database", name, check=False).stdout
             for name in databases]
    return {session["id"]: session["waits_for"] for text in lists for session in json.loads(text)["sessions"]
            if session["waits_for"]}


def sextant(cluster: harness.Cluster, login: dict[str, Any] | None = None) -> Server:
    """The cluster's edge if it has one, and otherwise its writer."""
    node = json.loads((cluster.folder / "cluster.json").read_text()).get("edge") or cluster.node("writer")
    return Server(node["mysql"], lambda client: client.id in waits(cluster), login)


def mariadb(sandbox: harness.Sandbox) -> Server:
    def is_waiting(client: Client) -> bool:
        # information_schema.innodb_trx is a copy, which is not refreshed while it is polled.
        transactions = server.run("SHOW ENGINE INNODB STATUS")[0][2].split("LIST OF TRANSACTIONS")[1]
        return (str(client.id) in re.findall(r"^LOCK WAIT .*\nMariaDB thread id (\d+)", transactions, re.MULTILINE)
                or (client.id, "User lock") in server.run("SELECT id, state FROM information_schema.processlist"))

    server = Server(mysql_servers.mariadb(sandbox), is_waiting)
    return server


def together(clients: Sequence[Client], work: Callable[[Client, int], Any]) -> list[Any]:
    """Calls `work` with each client and its number, all at once."""
    with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
        return list(pool.map(work, clients, range(len(clients))))
