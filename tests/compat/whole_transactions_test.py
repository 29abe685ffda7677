#!/usr/bin/python3
"""Ends drawn transactions at every step by every cause, in each protocol, at a node and through an edge.

All statements that succeeded and were not rolled back commit, or none does, and reads keep the promise of their
isolation level. The clients go on after errors, as careless programs do. SEED=N draws other transactions.
"""

import contextlib
import dataclasses
import json
import os
import random
import signal
import unittest

import harness
from drawn_transactions import IMPLICIT, STORED, WATCHED_ROWS, Client, Fault, Transaction, draw
from sql_protocols import PROTOCOLS, Failed, Grpc, Libsql, Mysql

SEED = int(os.environ.get("SEED", 1))
OWNERS = 120
STORAGE = [f"az{zone}-{name}" for zone in (1, 2, 3) for name in "ab"]
# The cache is so small that most statements need a page from storage.
SETTINGS = {**harness.NO_FAILOVER, "SEXTANT_PAGE_CACHE": "32KiB", "SEXTANT_COMMIT_TIMEOUT_MS": "1500",
            "SEXTANT_MAX_IDLE_READ_MS": "4000", "SEXTANT_MAX_IDLE_WRITE_MS": "4000", "SEXTANT_SQL_MEMORY": "64MiB",
            "SEXTANT_SQL_TEMP_SPACE": "1MiB", "SEXTANT_SQL_MAX_SESSIONS": "500", "SEXTANT_SQL_THREADS": "128"}
CONFLICT = 1213


def setUpModule():
    Grpc.compile(harness.Sandbox(unittest.addModuleCleanup).folder)


def succeeds(session, sql):
    with contextlib.suppress(Failed):
        session.run(sql)
        return True
    return False


class ClusterCase(harness.Case):
    OPTIONS = ()
    READS_FROM = "writer"

    def setUp(self):
        settings = {**SETTINGS, "SEXTANT_READS_FROM": self.READS_FROM}
        self.cluster = harness.Sandbox(self.addCleanup).cluster("--readers", 1, "--edge", *self.OPTIONS, env=settings)
        self.edge = json.loads((self.cluster.folder / "cluster.json").read_text())["edge"]
        self.writer, self.reader = "writer", "reader-1"

    def insist(self, sql):
        """Repeats a statement until it succeeds, and returns its rows. It must be harmless to run twice."""
        rows = []

        def run():
            with contextlib.closing(Mysql(self.edge)) as session, contextlib.suppress(Failed):
                rows[:] = session.run(sql)
                return True
            return False
        harness.wait_until(run, sql)
        return rows

    def promote(self):
        self.writer, self.reader = self.reader, self.writer
        self.cluster.sextant("promote", self.writer)

    def outwait_idle_limit(self):
        """A younger transaction keeps others from writing until the limit has ended it too."""
        with contextlib.closing(Libsql(self.edge)) as idle:
            steps = ("BEGIN EXCLUSIVE", "DELETE FROM spare")
            harness.wait_until(lambda: all(succeeds(idle, sql) for sql in steps), "the write lock")
            self.insist("DELETE FROM spare")


class PlainTablesTest(ClusterCase):
    OPTIONS = ("--preset", "innodb")
    SCHEMA = ""
    WRITES = ["insert"]
    # These are played beside the drawn ones, by each protocol that has their first statement.
    KNOWN = [Transaction(IMPLICIT, ("empty read", "read", "read", "insert")), Transaction("BEGIN", ("insert",))]

    def setUp(self):
        super().setUp()
        self.chance = random.Random(SEED)
        self.version = 0
        self.cluster.sql(f"""
            CREATE TABLE spare(a);
            CREATE TABLE note(owner INT NOT NULL, step INT NOT NULL, PRIMARY KEY(owner, step));
            CREATE TABLE watched(owner INT NOT NULL, id INT NOT NULL, version INT, pad TEXT, PRIMARY KEY(owner, id));
            {self.SCHEMA}""")
        rows = ", ".join(f"({owner}, {row}, 0, printf('%.500c', '.'))"
                         for row in range(WATCHED_ROWS) for owner in range(OWNERS))
        self.cluster.sql(f"INSERT INTO watched VALUES {rows}")

    def entrances(self, protocol):
        """In a drawn order. An edge serves no gRPC."""
        node = self.cluster.node(self.writer)
        return self.chance.sample([node, node if protocol is Grpc else self.edge], 2)

    def start(self, clients, protocol, node, transaction, fault_at, fault):
        self.assertLess(len(clients), OWNERS)
        clients.append(Client(len(clients), protocol(node), transaction, self.version, fault_at, fault))
        clients[-1].start()

    def play(self, cause):
        """Brings a client to each step of each transaction, and lets them all meet one fault. Returns them."""
        clients, fault = [], Fault(cause.statement)
        for protocol in PROTOCOLS:
            nodes = self.entrances(protocol)
            plays = [(node, draw(self.chance, protocol.speaks_mysql, self.WRITES)) for node in nodes]
            plays += [(nodes[0], known) for known in self.KNOWN if protocol.speaks_mysql or known.opener != IMPLICIT]
            for node, transaction in plays:
                for step in range(len(transaction.steps)):
                    self.start(clients, protocol, node, transaction, step, fault)
        for client in clients:
            client.is_waiting.wait()
        if cause.context is not contextlib.nullcontext:
            self.version += 1
            self.insist(f"UPDATE watched SET version = {self.version}")
        # Only one transaction can hold the write lock.
        opener, end = self.chance.choice([("BEGIN EXCLUSIVE", "COMMIT"), ("SAVEPOINT whole", "RELEASE whole")])
        plain = dataclasses.replace(draw(self.chance, False, self.WRITES), opener=opener, end=end)
        protocol = self.chance.choice([Libsql, Grpc])
        self.start(clients, protocol, self.entrances(protocol)[0], plain, self.chance.randrange(1, 7), fault)
        clients[-1].is_waiting.wait()
        with cause.context() as meanwhile:
            fault.has_begun.set()
            for client in clients:
                while not client.has_passed_fault.wait(0.05):
                    if meanwhile:
                        meanwhile()
        fault.has_ended.set()
        for client in clients:
            client.join()
        return clients

    def check(self, cause):
        clients = self.play(cause)
        # A commit whose outcome was unknown is decided before this one.
        self.insist("INSERT INTO spare VALUES (1)")
        stored = {(write, row) for write in self.WRITES for row in self.insist(STORED[write])}
        for write in self.WRITES:
            self.insist("DELETE FROM " + STORED[write].split()[-1])
        faults = [fault for client in clients if (fault := client.find_fault(stored))]
        if faults:
            self.fail(f"SEED={SEED}\n" + "\n".join(faults))
        return clients

    @contextlib.contextmanager
    def late_reads(self):
        pids = [self.cluster.node(name)["pid"] for name in STORAGE]
        for pid in pids:
            os.kill(pid, signal.SIGSTOP)
        try:
            yield
        finally:
            for pid in pids:
                os.kill(pid, signal.SIGCONT)

    @contextlib.contextmanager
    def failed_reads(self):
        self.cluster.sextant("cluster", "kill", *STORAGE)
        yield
        self.cluster.sextant("cluster", "start", *STORAGE)

    @contextlib.contextmanager
    def kills(self, verb):
        """The statements wait for pages, so that they are still running."""
        with contextlib.closing(Mysql(self.cluster.node(self.writer))) as admin, self.late_reads():
            own = admin.connection.thread_id()
            yield lambda: [succeeds(admin, f"{verb} {other}") for other in admin.run("SHOW PROCESSLIST")
                           if other != own]

    @contextlib.contextmanager
    def before(self, fault):
        fault()
        yield

    def crash(self):
        self.cluster.sextant("cluster", "kill", self.writer)
        self.cluster.sextant("cluster", "start", self.writer)

    def test_a_transaction_is_whole_or_its_client_is_told(self):
        clients = self.check(Cause())
        for protocol in PROTOCOLS:
            own = [client for client in clients if isinstance(client.session, protocol)]
            self.assertTrue(any(client.has_committed for client in own), own[0].history)
        causes = {"no memory": Cause(statement=lambda client: needing(client, 66_000_000, 2), shows="memory"),
                  "no space": Cause(statement=lambda client: needing(client, 500_000, 12), shows="temp-space"),
                  "late reads": Cause(self.late_reads, shows="within|timed out|in time"),
                  "failed reads": Cause(self.failed_reads, shows="within|timed out|in time"),
                  "KILL QUERY": Cause(lambda: self.kills("KILL QUERY"), shows="interrupted|killed"),
                  "KILL": Cause(lambda: self.kills("KILL"), shows="killed"),
                  "idle limit": Cause(lambda: self.before(self.outwait_idle_limit), shows="without a statement"),
                  "crash": Cause(lambda: self.before(self.crash), shows="lost|rolled back"),
                  "promotion": Cause(lambda: self.before(self.promote), shows="lost|rolled back")}
        for name, cause in causes.items():
            with self.subTest(name):
                history = [line for client in self.check(cause) for line in client.history]
                self.assertRegex("\n".join(history), cause.shows, "no client has met the fault")


@dataclasses.dataclass
class Cause:
    # The clients take their next step within this context. They meanwhile call what it yields.
    context: object = contextlib.nullcontext
    statement: object = None  # as in Fault
    shows: str = ""  # in an error of some client


def needing(client, size, count):
    """A write that changes nothing, and first has to hold `count` texts of that size."""
    text = f"REPEAT(CHAR(65 + i), {size})" if client.session.speaks_mysql else f"printf('%.{size}c', char(65 + i))"
    numbers = " UNION ALL ".join(f"SELECT {i} AS i" for i in range(count))
    return (f"UPDATE note SET step = step WHERE owner = {client.owner} AND "
            f"0 = (SELECT count(*) FROM (SELECT DISTINCT {text} AS t FROM ({numbers}) AS n) AS d)")


class VirtualTablesTest(PlainTablesTest):
    READS_FROM = "nearest"  # so that transactions at a reader meet the faults too
    SCHEMA = "CREATE VIRTUAL TABLE memo USING fts5(body); CREATE VIRTUAL TABLE box USING rtree(id, low, high)"
    WRITES = list(STORED)
    # A savepoint makes FTS5 write its index.
    KNOWN = [Transaction("BEGIN", ("insert", "index", "savepoint", "insert"))]


class ShardsTest(PlainTablesTest):
    OPTIONS = ("--preset", "innodb", "--shards", 2)
    SCHEMA = "PRAGMA shard_key('note.owner, watched.owner')"


class ReadingClientTest(ClusterCase):
    """A client with autocommit off, as Python's drivers have it, that has only read."""

    def check(self, fault):
        self.cluster.sql("CREATE TABLE spare(a); CREATE TABLE t(a INT); INSERT INTO t VALUES (1)")
        clients = {}
        for level in ("READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"):
            for sql in ("SELECT a FROM t", "UPDATE t SET a = 1", "COMMIT"):
                client = clients[level, sql] = Mysql(self.edge)
                self.addCleanup(client.close)
                client.run(f"SET SESSION TRANSACTION ISOLATION LEVEL {level}")
                client.run(IMPLICIT)
                self.assertEqual(client.run("SELECT a FROM t WHERE a = 2"), [])
        fault()
        self.insist("DELETE FROM spare")
        for (level, sql), client in clients.items():
            with self.subTest(level=level, sql=sql):
                if level != "READ COMMITTED":
                    with self.assertRaises(Failed) as failure:
                        client.run(sql)
                    self.assertEqual(failure.exception.number, CONFLICT, failure.exception)
                    client.run("ROLLBACK")
                client.run(sql)
                client.run("COMMIT")

    def test_it_is_told_of_a_failover_unless_it_reads_committed_rows(self):
        self.check(self.promote)

    def test_it_is_told_of_the_idle_limit_unless_it_reads_committed_rows(self):
        self.check(self.outwait_idle_limit)


if __name__ == "__main__":
    harness.main()
