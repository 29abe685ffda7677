"""The extension in programs that know nothing of Sextant: Debian's sqlite3 shell and Python, on a local cluster.

python3 cluster_test.py BIN EXTENSION FOREIGN     the programs, sextant.so, and a library that has symbols of its own
"""

import json
import os
import sqlite3
import subprocess
import sys
import threading
import unittest
from collections.abc import Iterator
from contextlib import closing, contextmanager

import harness

EXTENSION, FOREIGN = sys.argv[1:3]
ROWS = 20_000  # of 300 bytes

cluster = None


def address_of(node: str) -> str:
    return str(cluster.node(node)["listen"])


def writer_uri(more: str = "") -> str:
    return f"file:{address_of('writer')}?vfs=sextant{more}"


def setUpModule() -> None:
    global cluster
    cluster = harness.Cluster(harness.Sandbox(unittest.addModuleCleanup).folder, timeout=300)
    unittest.addModuleCleanup(cluster.discard)
    cluster.sextant("cluster", "up", "--readers", 1, *harness.SMALL)
    cluster.sql("CREATE TABLE big(id INTEGER PRIMARY KEY, text);"
                f"WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {ROWS})"
                "INSERT INTO big SELECT i, printf('%0300d', i) FROM n;"
                "CREATE INDEX big_text ON big(text);"
                "CREATE TABLE account(name PRIMARY KEY, cents); INSERT INTO account VALUES('ann', 500), ('bob', 500)")


@contextmanager
def connect(uri: str) -> Iterator[sqlite3.Connection]:
    with closing(sqlite3.connect(":memory:")) as loader:
        loader.enable_load_extension(True)
        loader.load_extension(EXTENSION)
    with closing(sqlite3.connect(uri, uri=True, isolation_level=None)) as db:
        yield db


def one(db: sqlite3.Connection, sql: str) -> object:
    row = db.execute(sql).fetchone()
    return None if row is None else row[0]


class ShellTest(unittest.TestCase):
    def shell(self, *commands: str, **environment: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(["/usr/bin/sqlite3", ":memory:", f".load {EXTENSION}", *commands], capture_output=True,
                              text=True, check=False, env={**os.environ, **environment})

    def test_reads(self) -> None:
        done = self.shell(f".open '{writer_uri()}'", "SELECT count(*) FROM big", "PRAGMA integrity_check")
        self.assertEqual((done.stdout, done.stderr, done.returncode), (f"{ROWS}\nok\n", "", 0))

    def test_has_the_unicode_collations(self) -> None:
        cluster.sql("CREATE TABLE author(name TEXT COLLATE sextant_uca_400 UNIQUE); INSERT INTO author VALUES('Émile')")
        done = self.shell(f".open '{writer_uri()}'", "SELECT name FROM author WHERE name = 'emile'")
        self.assertEqual((done.stdout, done.stderr), ("Émile\n", ""))

    def test_says_where_to_write(self) -> None:
        done = self.shell(f".open '{writer_uri()}'", "DELETE FROM big")
        self.assertIn(f"sextant sql --endpoints {address_of('writer')}", done.stderr)
        self.assertIn("readonly database", done.stderr)

    def test_keeps_to_itself(self) -> None:
        done = self.shell(f".open '{writer_uri()}'", "SELECT count(*) FROM big", LD_PRELOAD=FOREIGN)
        self.assertEqual((done.stdout, done.returncode), (f"{ROWS}\n", 0), done.stderr)
        symbols = subprocess.run(["nm", "-D", "--defined-only", EXTENSION.replace("sextant.so", "sextant-client.so")],
                                 capture_output=True, text=True, check=True).stdout.split("\n")
        # Only the Abseil that is loaded with the library sees its semaphore. Those names end in Abseil's version.
        names = [line.split()[-1] for line in symbols if line]
        self.assertEqual([name.split("_")[0] if name.startswith("Absl") else name for name in names],
                         ["AbslInternalPerThreadSemPost", "AbslInternalPerThreadSemWait", "sextant_client_init"])


class NodeTest(unittest.TestCase):
    def test_reads_with_the_libstdcxx_that_node_has_loaded(self) -> None:
        program = """
const {DatabaseSync} = require('node:sqlite');
const loader = new DatabaseSync(':memory:', {allowExtension: true});
loader.loadExtension(process.argv[1]);
console.log(new DatabaseSync(process.argv[2]).prepare('SELECT count(*) AS n FROM big').get().n);
console.log(require('fs').readFileSync('/proc/self/maps', 'utf8').match(/\\S*libstdc\\+\\+/)[0]);
"""
        done = subprocess.run(["node", "-e", program, EXTENSION, writer_uri()], capture_output=True, text=True,
                              check=False)
        self.assertRegex(done.stdout, rf"^{ROWS}\n/usr/lib/", done.stderr)


class PythonTest(unittest.TestCase):
    def test_writes_beside_reads(self) -> None:
        is_over = threading.Event()
        failures: list[AssertionError] = []

        def write() -> None:
            try:
                while not is_over.is_set():
                    cluster.sql("BEGIN; UPDATE account SET cents = cents - 1 WHERE name = 'ann';"
                                "UPDATE account SET cents = cents + 1 WHERE name = 'bob'; COMMIT")
            except AssertionError as failure:
                failures.append(failure)

        writer = threading.Thread(target=write)
        writer.start()
        seen: set[int] = set()
        try:
            with connect(writer_uri()) as db:
                while len(seen) < 5 and not failures:
                    db.execute("BEGIN")
                    ann = one(db, "SELECT cents FROM account WHERE name = 'ann'")
                    self.assertEqual(one(db, "SELECT count(*) FROM big"), ROWS)
                    bob = one(db, "SELECT cents FROM account WHERE name = 'bob'")
                    db.execute("COMMIT")
                    self.assertEqual(int(str(ann)) + int(str(bob)), 1000)
                    self.assertTrue(not seen or int(str(ann)) <= min(seen))
                    seen.add(int(str(ann)))
        finally:
            is_over.set()
            writer.join()
        self.assertEqual(failures, [])

    def test_as_of(self) -> None:
        cluster.sql("CREATE TABLE past(a); INSERT INTO past VALUES('before')")
        lsn = json.loads(cluster.sextant("cluster", "status", "--output", "json").stdout)["volume"]["vdl"]
        cluster.sql("UPDATE past SET a = 'after'")
        with connect(writer_uri(more=f"&as_of={lsn}")) as db:
            self.assertEqual(one(db, "SELECT a FROM past"), "before")
        with self.assertRaisesRegex(sqlite3.OperationalError, "snapshot too old"):
            with connect(writer_uri(more="&as_of=2001-01-01T00:00:00Z")):
                pass

    def run_program(self, text: str) -> subprocess.CompletedProcess[str]:
        """In a process of its own, whose children end as processes do."""
        start = ("import os, sqlite3, sys\nloader = sqlite3.connect(':memory:')\nloader.enable_load_extension(True)\n"
                 "loader.load_extension(sys.argv[1])\nopen_it = lambda: sqlite3.connect(sys.argv[2], uri=True)\n"
                 "count = lambda db: db.execute('SELECT count(*) FROM account').fetchone()[0]\n")
        return subprocess.run(["/usr/bin/python3", "-c", start + text, EXTENSION, writer_uri()], capture_output=True,
                              text=True, check=False)

    def test_a_child_leaves_its_parent_alone(self) -> None:
        done = self.run_program("""
db = open_it()
if os.fork() == 0:
    for attempt in (lambda: count(db), open_it):
        try:
            attempt()
        except sqlite3.OperationalError as error:
            print(error, flush=True)
    sys.exit(0)
print(os.wait()[1], count(db))
""")
        self.assertRegex(done.stdout, "^disk I/O error\n.*was forked from one.*\n0 2\n$", done.stderr)

    def test_a_child_opens_its_own(self) -> None:
        done = self.run_program("""
print(len(os.listdir('/proc/self/task')), flush=True)  # no thread yet
child = os.fork()
os.write(1, f"{count(open_it())}\\n".encode())  # as one: both processes write
if child != 0:
    print(os.wait()[1])
""")
        self.assertEqual((done.stdout, done.stderr, done.returncode), ("1\n2\n2\n0\n", "", 0))

    def test_nodes_that_go(self) -> None:
        both = writer_uri().replace("?", f",{address_of('reader-1')}?")
        with connect(both) as db:
            db.execute("BEGIN")
            before = one(db, "SELECT sum(cents) FROM account")
            cluster.sql("CREATE TABLE gone(a); INSERT INTO gone VALUES(1)")
            cluster.sextant("cluster", "kill", "az1-a")
            cluster.sextant("cluster", "kill", "writer")
            # Pages that nobody has read yet, as of the time before; the reader takes the writer's place.
            self.assertEqual(one(db, "SELECT count(*) FROM big WHERE text > ''"), ROWS)
            self.assertEqual(one(db, "SELECT count(*) FROM sqlite_schema WHERE name = 'gone'"), 0)
            self.assertEqual(one(db, "SELECT sum(cents) FROM account"), before)
            db.execute("COMMIT")
            self.assertEqual(one(db, "SELECT a FROM gone"), 1)
        cluster.sextant("cluster", "up")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=2)
