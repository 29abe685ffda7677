#!/usr/bin/env python3
"""Creates, splits, backs up and restores a sharded database, as an operator does.

    shard_operations_test.py BIN      the folder of the programs
"""

import contextlib
import fcntl
import http.client
import json
import os
import re
import sqlite3
import subprocess
import threading
import unittest
from pathlib import Path
from typing import Any, Iterable, Iterator, TextIO

from harness import BIN, ENVIRONMENT, SMALL, ClusterTest, attempt, mariadb, run, wait_until

ACCOUNTS = 3000
SCHEMA = """
    CREATE TABLE account(id INTEGER PRIMARY KEY, balance INT NOT NULL, twice AS (2 * balance));
    CREATE TABLE closed(id INT NOT NULL, at INT NOT NULL, PRIMARY KEY(id, at)) WITHOUT ROWID;
    CREATE TABLE currency(name TEXT PRIMARY KEY);
    PRAGMA shard_key('account.id');
    PRAGMA shard_key('closed.id');
    CREATE TRIGGER closing AFTER DELETE ON account BEGIN INSERT INTO closed VALUES (old.id, 0); END;
    INSERT INTO currency VALUES ('EUR');
    INSERT INTO closed VALUES (-1, 1), (-1, 2), (-2, 1), (-3, 1);
    INSERT INTO account(id, balance) VALUES """ + ",".join(f"({i}, 100)" for i in range(ACCOUNTS))
TOTALS = ("SELECT count(*), sum(balance), (SELECT count(*) FROM closed), (SELECT count(*) FROM currency) "
          "FROM account")
WHOLE = (ACCOUNTS, 100 * ACCOUNTS, 4, 1)
SPLIT_CONFLICT = re.compile(
    r"Error: near line (\d+): .*(the database was split into shards|the schema or the shards have changed)")


class Payer:
    """Moves money to account 0.

    A split changes the map twice. Each change may give the transfer under way a conflict, which a client must retry
    (docs/guides/shards.md). Any further conflict is an error.
    """

    def __init__(self, folder: Path, splits: int = 0) -> None:
        self.folder = folder
        self.retries = 2 * splits

    def pay(self, accounts: Iterable[int]) -> str:
        """Moves 1 from each account in a transaction of its own, and returns the errors."""
        lines = [f"BEGIN IMMEDIATE; UPDATE account SET balance = balance - 1 WHERE id = {account};"
                 "UPDATE account SET balance = balance + 1 WHERE id = 0; COMMIT;\n" for account in accounts]
        while True:
            # On a busy machine, the pause of a split can outlast the default timeouts.
            errors = run(BIN / "sextant", "sql", "--dir", self.folder, "--bail", "--patience-ms", 60000,
                         "--timeout-ms", 60000, stdin="".join(lines), check=False).stderr
            conflict = SPLIT_CONFLICT.match(errors)
            if conflict is None or self.retries == 0:
                return errors
            self.retries -= 1
            del lines[:int(conflict[1]) - 1]


class ShardOperationsTest(ClusterTest):
    def sql(self, text: str, *flags: str, **variables: str) -> str:
        return self.sextant("sql", "--patience-ms", "60000", "-e", text, *flags, **variables)

    def expect_whole(self, *flags: str, **variables: str) -> None:
        self.assertEqual(self.sql(TOTALS, *flags, **variables), "|".join(map(str, WHOLE)) + "\n")

    def expect_whole_file(self, path: Path) -> None:
        with contextlib.closing(sqlite3.connect(path)) as file:
            self.assertEqual(file.execute("PRAGMA integrity_check").fetchall(), [("ok",)])
            self.assertEqual(file.execute(TOTALS).fetchone(), WHOLE)

    def refused(self, reason: str, *arguments: str) -> None:
        done = self.attempt(*arguments)
        self.assertNotEqual(done.returncode, 0, arguments)
        self.assertIn(reason, done.stderr)

    def writer(self) -> Any:
        return wait_until(lambda: self.json("database", "list")["databases"][0]["writer"], "the writer")

    def shards(self) -> Any:
        return self.json("shard", "list")["shards"]

    @contextlib.contextmanager
    def transfers(self, splits: int = 0) -> Iterator[None]:
        """Moves money to account 0 meanwhile. No transfer may fail, and each must count."""
        errors: list[str] = []
        payer = Payer(self.folder, splits)
        done = threading.Event()
        before = int(self.sql("SELECT balance FROM account WHERE id = 0"))

        def transfer() -> None:
            while not errors or not done.is_set():
                first = 1 + len(errors) * 10 % (ACCOUNTS - 11)
                errors.append(payer.pay(range(first, first + 10)))

        thread = threading.Thread(target=transfer)
        thread.start()
        try:
            yield
        finally:
            done.set()
            thread.join()
        self.assertEqual(set(errors), {""})
        self.assertEqual(int(self.sql("SELECT balance FROM account WHERE id = 0")), before + 10 * len(errors))

    def test_a_database_is_split_and_exported_while_money_moves(self) -> None:
        self.sextant("cluster", "up", "--readers", "0", *SMALL)
        self.refused("no table has a shard key", "shard", "split", "0")
        self.sql(SCHEMA)
        self.refused("belongs to Sextant", "sql", "-e", "CREATE TABLE Sextant_Shard_Commits(a)")
        self.refused("belongs to Sextant", "sql", "-e", "ALTER TABLE account RENAME TO sextant_shard_commits")
        self.refused("--shards needs an empty database", "cluster", "up", "--shards", "2")
        self.refused("there is no shard 1", "shard", "split", "1")
        with self.transfers(splits=3):
            self.assertEqual(self.json("shard", "split", "0")["swept_rows"], ACCOUNTS + 4)
            self.sextant("shard", "split", "1")
            self.sextant("shard", "split", "--key", "0")
            for i in range(3):
                self.sextant("volume", "export", str(self.root / f"{i}.db"))
        self.expect_whole()
        self.assertEqual([shard["slot_count"] for shard in self.shards()][3:], [1])
        self.assertEqual(sum(shard["slot_count"] for shard in self.shards()), 1 << 16)
        for i in range(3):
            self.expect_whole_file(self.root / f"{i}.db")
        self.refused("has only one slot", "shard", "split", "3")

    def test_shards_restart_fail_over_and_are_restored_as_one(self) -> None:
        edge = self.json("cluster", "up", "--shards", "3", "--readers", "1", "--edge", *SMALL)["edge"]
        self.sql(SCHEMA)
        self.expect_whole("--database", "shard-2")
        self.assertEqual(mariadb(edge["mysql"], "SELECT count(*) FROM account").stdout, f"{ACCOUNTS}\n")
        self.assertIn("ERROR 1049", mariadb(edge["mysql"], "SELECT 1", database="shard-1").stderr)
        self.sextant("cluster", "kill", "writer", "--database", "shard-1")
        self.until(lambda: [shard["writer"] for shard in self.shards()], ["writer", "reader-1", "writer"])
        self.expect_whole()
        self.sextant("cluster", "down")
        self.sextant("cluster", "up", "--shards", "3")
        self.sextant("cluster", "upgrade")
        self.expect_whole()

        backups, file = str(self.root / "backups"), str(self.root / "part.db")
        self.refused("is a shard of main", "database", "drop", "shard-1", "--yes")
        self.refused("those of shards", "database", "create", "shard-7")
        self.refused("only one of the database's 3 shards", "volume", "export", file, "--from-storage")
        self.refused("only one of the database's 3 shards", "volume", "export", file,
                     "--endpoints", self.json("database", "list")["databases"][0]["endpoints"][0])
        self.sextant("backup", "run", "--to", backups)
        self.sextant("cluster", "down")
        self.folder = self.root / "restored"
        done = attempt(BIN / "sextant", "backup", "restore", "--from", backups, "--dir", str(self.folder))
        self.assertEqual(done.returncode, 0, done.stderr)
        self.expect_whole()
        self.sextant("shard", "split", "0")
        self.expect_whole()

    def test_shards_reach_each_other_by_certificates_or_by_a_login(self) -> None:
        self.sextant("cluster", "up", "--shards", "2", "--readers", "0", *SMALL)
        self.sql(SCHEMA)
        login = "ann:" + self.json("user", "add", "ann", "--role", "admin")["password"]
        self.expect_whole(SEXTANT_LOGIN=login)
        refusal = self.attempt("user", "remove", "sextant-shards", SEXTANT_LOGIN=login).stderr
        self.assertIn("the shards reach each other as", refusal)
        self.sextant("shard", "split", "1", SEXTANT_LOGIN=login)
        self.expect_whole(SEXTANT_LOGIN=login)
        self.refused("login", "sql", "--database", "shard-2", "-e", TOTALS)
        self.sextant("cluster", "down")
        (self.folder / "login").unlink()
        self.sextant("cluster", "up", "--secure")
        self.expect_whole()

    def test_dumps_load(self) -> None:
        self.sextant("cluster", "up", "--shards", "2", "--readers", "0", *SMALL)
        self.sql("CREATE TABLE o(id INTEGER PRIMARY KEY AUTOINCREMENT, t INT NOT NULL); PRAGMA shard_key('o.t');"
                 "CREATE TABLE s(name TEXT PRIMARY KEY); PRAGMA shard_key('s.name');"
                 "INSERT INTO o(t) VALUES (1), (2), (3), (7), (1); INSERT INTO s VALUES ('a')")
        query = "SELECT * FROM o, s ORDER BY id"
        rows, dump, data = self.sql(query), self.sql(".dump"), self.sql(".dump --data-only o")
        self.sextant("database", "create", "copy")
        self.sql(dump, "--database", "copy")
        self.assertEqual(self.sql(query, "--database", "copy"), rows)
        self.sql(f".backup {self.root / 'copy.db'}")
        self.assertEqual(attempt("sqlite3", str(self.root / "copy.db"), query).stdout, rows)
        self.sql("DROP TABLE o; CREATE TABLE o(id INTEGER PRIMARY KEY AUTOINCREMENT, t INT NOT NULL);"
                 "PRAGMA shard_key('o.t');" + data)
        self.assertEqual(self.sql(query), rows)
        writer = self.writer()
        self.assertEqual(mariadb(writer["mysql"], "SHOW TABLES").stdout, "o\ns\n")
        self.assertIn("one key", mariadb(writer["mysql"], "EXPLAIN SHARDS SELECT * FROM s WHERE name = 'a'").stdout)

        def shown_writers() -> Any:
            with contextlib.closing(http.client.HTTPConnection(writer["http"])) as console:
                console.request("GET", "/console/status")
                shards = json.load(console.getresponse())["shards"]
            return [(shard["database"], shard.get("writer")) for shard in shards]

        self.until(shown_writers, [("main", "writer"), ("shard-1", "writer")])

    def test_a_migrated_database_is_split_and_exported(self) -> None:
        self.sextant("cluster", "up", "--shards", "2", "--readers", "0", *SMALL)
        self.sql(SCHEMA)
        self.sql("ALTER TABLE account RENAME TO old; ALTER TABLE old RENAME id TO number;"
                 "CREATE TABLE new(balance INT NOT NULL, id INTEGER PRIMARY KEY);"
                 "INSERT INTO new SELECT balance, number FROM old; DROP TABLE old; ALTER TABLE new RENAME TO account")
        self.assertEqual(self.json("shard", "list")["keys"], {"account": "id", "closed": "id"})
        self.sextant("shard", "split", "0")
        self.expect_whole()
        self.sextant("volume", "export", str(self.root / "all.db"))
        self.expect_whole_file(self.root / "all.db")
        self.refused("was sharded by number", "sql", "-e", "ALTER TABLE currency RENAME TO old")

    def test_a_rebuild_cannot_give_rows_other_keys_or_ids(self) -> None:
        self.sextant("cluster", "up", "--readers", "0", *SMALL)
        self.sql("PRAGMA auto_vacuum = INCREMENTAL; VACUUM")  # a rebuilt table gets its old root page
        self.sql("CREATE TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT, k INT NOT NULL); PRAGMA shard_key('t.k');"
                 "INSERT INTO t(k) VALUES (1), (2), (3), (4), (5), (6), (7), (8)")
        self.sextant("shard", "split", "0")
        writer = self.writer()["mysql"]
        for change, reason in (("DROP k, ADD k INT NOT NULL DEFAULT 5", "that of another shard"),
                               ("DROP COLUMN id, ADD id INT AUTO_INCREMENT PRIMARY KEY FIRST", "another id")):
            self.assertIn(reason, mariadb(writer, "ALTER TABLE t " + change).stderr)
        self.assertEqual(mariadb(writer, "ALTER TABLE t MODIFY k BIGINT NOT NULL").stderr, "")
        self.assertEqual(self.sql("SELECT count(*) FROM t WHERE id = k; PRAGMA shard_check"), "8\nok\n")

    def test_a_failover_after_a_vacuum_fails_no_later_client(self) -> None:
        self.sextant("cluster", "up", "--shards", "2", "--readers", "0", *SMALL)
        self.sql("CREATE TABLE t(v); VACUUM")
        for verb in ("kill", "start"):
            self.sextant("cluster", verb, "writer", "--database", "shard-1")
        self.sextant("user", "add", "ann", "--role", "admin")

    def test_a_statement_may_follow_a_change_of_the_schema_at_once(self) -> None:
        edge = self.json("cluster", "up", "--shards", "2", "--readers", "0", "--preset", "mysql", "--edge",
                         *SMALL)["edge"]["mysql"]
        script = "".join(f"CREATE TABLE b{n}(id INT); CREATE TABLE c{n}(v TEXT); INSERT INTO c{n} VALUES ('x');"
                         for n in range(40))
        self.assertEqual(mariadb(edge, script).stderr, "")

    def test_dumps_exceed_the_memory_for_sql_and_load_with_their_keys(self) -> None:
        edge = self.json("cluster", "up", "--shards", "2", "--readers", "0", "--preset", "mysql", "--edge", *SMALL,
                         SEXTANT_SQL_MEMORY="16MiB")["edge"]["mysql"]
        host, port = edge.split(":")

        def dump() -> tuple[Path, Path]:
            files = self.root / "mysql.sql", self.root / "shell.sql"
            done = attempt("mariadb-dump", "--no-defaults", "--host", host, "--port", port, "--single-transaction",
                           "--result-file", str(files[0]), "main")
            self.assertEqual(done.returncode, 0, done.stderr)
            files[1].write_text(self.sql(".dump"))
            return files

        # Dumps create `a` before the table that it refers to.
        self.assertEqual(mariadb(edge, """
            CREATE TABLE b(id INT PRIMARY KEY); CREATE TABLE c(v TEXT); INSERT INTO c VALUES ('copied');
            CREATE TABLE a(id BIGINT AUTO_INCREMENT PRIMARY KEY, `k*/` INT NOT NULL, v LONGTEXT,
                           FOREIGN KEY (`k*/`) REFERENCES b(id));
            PRAGMA shard_key('b.id, a.k*/'); INSERT INTO b VALUES (1), (2), (3), (4), (5), (6), (7), (8);
            """ + "INSERT INTO a(`k*/`, v) SELECT id, REPEAT('x', 200000) FROM b;" * 12).stderr, "")
        for file in dump():
            self.assertGreater(file.stat().st_size, 8 * 12 * 200000)

        self.sql("DELETE FROM a WHERE id > 8")
        state = "PRAGMA shard_key; PRAGMA shard_check; SELECT id, `k*/`, length(v) FROM a ORDER BY 1; SELECT * FROM c"
        before, (of_mysql, of_shell) = self.sql(state), dump()
        self.sql("DROP TABLE a; DROP TABLE b; DROP TABLE c")
        self.assertEqual(mariadb(edge, f"source {of_mysql}").stderr, "")
        self.assertEqual(self.sql(state), before)
        self.sql("DROP TABLE a; DROP TABLE b; DROP TABLE c")
        self.sql(f".read {of_shell}")
        self.assertEqual(self.sql(state), before)

    def test_ids_stay_unique_and_small_after_splits(self) -> None:
        self.sextant("cluster", "up", "--shards", "2", "--readers", "0", *SMALL)
        self.sql("CREATE TABLE o(id INTEGER PRIMARY KEY AUTOINCREMENT, t INT NOT NULL); PRAGMA shard_key('o.t');"
                 + "INSERT INTO o(t) VALUES (0);" * 60)
        self.sextant("shard", "split", "--key", "7")
        self.sql("INSERT INTO o(t) VALUES (7);" * 30 + "".join(f"INSERT INTO o(t) VALUES ({t});" for t in range(30)))
        self.assertEqual(self.sql("SELECT count(DISTINCT id), max(id) < 500 FROM o"), "120|1\n")

    @contextlib.contextmanager
    def failing_split(self, reason: str) -> Iterator[TextIO]:
        """Gives the split's messages. Their pipe is full, so it stands behind its first checks until they are read."""
        source, sink = os.pipe()
        os.write(sink, b"\n" * fcntl.fcntl(sink, fcntl.F_GETPIPE_SZ))
        with subprocess.Popen([BIN / "sextant", "shard", "split", "0", "--dir", self.folder], env=ENVIRONMENT,
                              stdout=subprocess.DEVNULL, stderr=sink) as split, open(source) as messages:
            os.close(sink)
            self.until((self.folder / "databases" / "shard-1").exists, True)
            yield messages
            self.assertIn(reason, messages.read().strip())
            self.assertNotEqual(split.wait(), 0)
        self.assertEqual(len(self.shards()), 1)

    def test_what_allows_a_split_is_checked_again_at_its_commit(self) -> None:
        self.sextant("cluster", "up", "--readers", "0", *SMALL)
        self.sql("CREATE TABLE o(id INTEGER PRIMARY KEY AUTOINCREMENT, t INT); PRAGMA shard_key('o.t');"
                 "INSERT INTO o(t) VALUES (1), (2), (3)")
        with self.failing_split("NULL or a fraction"):
            self.sql("INSERT INTO o(t) VALUES (NULL)")
        self.sql("DELETE FROM o WHERE t IS NULL")

        # This commit comes after the copy, while the split waits for the write lock.
        with self.failing_split("NULL or a fraction") as messages, subprocess.Popen(
                [BIN / "sextant", "sql", "--dir", self.folder], env=ENVIRONMENT, text=True,
                stdin=subprocess.PIPE, stdout=subprocess.PIPE) as shell:
            assert shell.stdin is not None and shell.stdout is not None
            print("BEGIN IMMEDIATE; UPDATE o SET t = 1.5 WHERE t = 1; SELECT 'open';", file=shell.stdin, flush=True)
            self.assertEqual(shell.stdout.readline(), "open\n")
            self.assertIn("catching up\n", messages)
            shell.communicate("COMMIT;")
        self.sql("UPDATE o SET t = 1 WHERE t = 1.5")

        with self.failing_split("the shard keys have changed"):
            self.sql("PRAGMA drop_shard_key('o')")
        self.sql("PRAGMA shard_key('o.t')")
        self.sextant("shard", "split", "0")
        self.assertEqual(self.sql("SELECT count(*), sum(t) FROM o; PRAGMA shard_check"), "3|6\nok\n")

    def test_users_tables_with_the_names_of_shards_stay_theirs(self) -> None:
        names = ["_sextant_log", "sextant_shard_commits", "sextant_shard_keys", "sextant_shard_notes"]
        with contextlib.closing(sqlite3.connect(self.root / "old.db", isolation_level=None)) as file:
            for name in names:
                file.executescript(f"CREATE TABLE {name}(a, b); INSERT INTO {name} VALUES (1, 2)")
        self.sextant("cluster", "up", "--readers", "0", *SMALL)
        self.sextant("volume", "import", str(self.root / "old.db"))
        self.sql("INSERT INTO sextant_shard_commits VALUES (3, 4); CREATE TABLE o(id INTEGER PRIMARY KEY)")
        writer = self.writer()["mysql"]
        for query in ("SHOW TABLES", "SELECT table_name FROM information_schema.tables ORDER BY 1"):
            self.assertEqual(mariadb(writer, query).stdout.split(), sorted([*names, "o"]))
        told = [json.loads(line) for line in self.sextant("changes", "--copy", "--no-follow").splitlines()]
        self.assertEqual({line["table"] for line in told if line["op"] == "insert"}, set(names))
        self.refused("give it another name", "sql", "-e", "PRAGMA shard_key('o.id')")
        self.sql("ALTER TABLE sextant_shard_commits RENAME TO commits; ALTER TABLE sextant_shard_keys RENAME TO k;"
                 "DROP TABLE _sextant_log")
        self.sql("PRAGMA shard_key('o.id')")
        self.sextant("shard", "split", "0")
        self.assertEqual(self.sql("UPDATE sextant_shard_notes SET a = 5; SELECT * FROM sextant_shard_notes, k"),
                         "5|2|1|2\n")
        self.assertEqual(mariadb(writer, "SHOW TABLES").stdout.split(), ["commits", "k", "o", "sextant_shard_notes"])

    def test_logins_with_a_target_read_on_readers(self) -> None:
        self.sextant("cluster", "up", "--secure", "--readers", "1", "--read-only-readers", "1", *SMALL)
        self.sql(SCHEMA)
        logins = {target: self.sextant("user", "add", name, "--role", "reader", "--target", target).strip()
                  for name, target in (("bob", "replica"), ("eve", "read-only"))}
        self.sextant("shard", "split", "0")
        nodes = ("--endpoints", ",".join(self.json("database", "list")["databases"][0]["endpoints"]),
                 "--tls-ca", str(self.folder / "tls" / "ca.pem"))
        report = f"PRAGMA foreign_keys = ON; {TOTALS}; BEGIN; {TOTALS}; {TOTALS}; COMMIT;" * 5
        with self.transfers():
            for login in logins.values():
                self.assertEqual(set(self.sql(report, *nodes, SEXTANT_LOGIN=login).split()),
                                 {"|".join(map(str, WHOLE))})
        balances = "".join(f"SELECT balance FROM account WHERE id = {i};" for i in range(8))
        self.sql("UPDATE account SET balance = 5 WHERE id < 8")
        for login in logins.values():
            self.assertEqual(self.sql(balances, *nodes, SEXTANT_LOGIN=login), "5\n" * 8)
            self.assertNotEqual(self.attempt("sql", "-e", "DELETE FROM account", *nodes,
                                             SEXTANT_LOGIN=login).returncode, 0)

        # No other node stands in for the one of the target.
        self.sextant("cluster", "kill", "read-only-1", "--database", "shard-1")
        self.assertEqual(self.sql(balances, *nodes, SEXTANT_LOGIN=logins["replica"]), "5\n" * 8)

        def refusal() -> str:
            done = self.attempt("sql", "-e", TOTALS, "--timeout-ms", "1000", *nodes, SEXTANT_LOGIN=logins["read-only"])
            self.assertNotEqual(done.returncode, 0, done.stdout)
            return done.stderr

        # The short timeout can also expire earlier, while the writers are asked for a cut.
        self.until_in("which the login's target requires", refusal)

    def test_a_database_with_users_is_split(self) -> None:
        self.sextant("cluster", "up", "--readers", "0", *SMALL)
        self.sql(SCHEMA)
        login = "ann:" + self.json("user", "add", "ann", "--role", "admin")["password"]
        self.sextant("shard", "split", "0", SEXTANT_LOGIN=login)
        self.expect_whole(SEXTANT_LOGIN=login)

        # Admins change their own users.
        login = "ann:" + self.json("user", "renew", "ann", SEXTANT_LOGIN=login)["password"]
        self.sextant("user", "remove", "ann", SEXTANT_LOGIN=login)
        self.sextant("user", "remove", "sextant-shards", "--open-to-all", SEXTANT_LOGIN_FILE=str(self.folder / "login"))
        self.expect_whole()


if __name__ == "__main__":
    unittest.main()
