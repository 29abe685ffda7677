#!/usr/bin/python3
"""Row locks and isolation levels with the preset innodb, at the writer. MariaDB checks the cases that it shares."""

import unittest

import harness
import lock_clients
from lock_clients import DEADLOCK, DUPLICATE, NOT_WAITED, READ_COMMITTED, SERIALIZABLE, TIMEOUT, WAIT_LONG, Error

ALL = "SELECT id, n FROM item ORDER BY id"


def add(row, amount=1):
    return f"UPDATE item SET n = n + {amount} WHERE id = {row}"


def read(row, clause=""):
    return f"SELECT n FROM item WHERE id = {row} {clause}"


class Fixture:
    """The clients `a` and `b` have begun a transaction, and `other` commits each statement."""

    not_waited = NOT_WAITED

    def create_tables(self):
        self.server.run("DROP TABLE IF EXISTS item, extra",
                        "CREATE TABLE item (id INT PRIMARY KEY, n INT, name VARCHAR(20) UNIQUE)",
                        "INSERT INTO item VALUES (1, 10, 'one'), (2, 20, 'two'), (3, 30, 'three')",
                        "CREATE TABLE extra (id INT AUTO_INCREMENT PRIMARY KEY, item INT)")

    def setUp(self):
        self.create_tables()
        self.a, self.b, self.other = self.enterContext(self.server.clients(3))
        self.begin()

    def begin(self, level=None):
        for client in self.a, self.b:
            client.run("ROLLBACK", *([f"SET SESSION TRANSACTION ISOLATION LEVEL {level}"] if level else []), "BEGIN")

    def blocks(self, client, sql):
        client.start(sql)
        if not client.is_blocked():
            self.fail(f"{sql} did not wait, and gave {client.answer()} {client.message}")

    def after_a(self, sql, end="COMMIT", client=None):
        """The answer to a statement of `b` that must wait until `a` has ended."""
        client = client or self.b
        self.blocks(client, sql)
        self.a.run(end)
        return client.answer()


class OneRowCases(Fixture):
    """These also run through an edge and on shards."""

    def test_a_write_waits_and_runs_on_the_new_row(self):
        self.a.run(add(1))
        self.assertEqual(self.after_a(add(1, 100)), 1)
        self.assertEqual(self.b.value(read(1)), 111)
        self.b.run("COMMIT")
        self.assertEqual(self.other.value(read(1)), 111)

    def test_a_duplicate_key_fails_at_its_statement(self):
        self.a.run("INSERT INTO item (id, n) VALUES (4, 1)")
        self.assertEqual(self.after_a("INSERT INTO item (id, n) VALUES (4, 2)"), DUPLICATE)
        self.b.run(add(4), "COMMIT")
        self.assertEqual(self.other.value(read(4)), 2)

    def test_for_update_waits_and_sees_the_newest_row(self):
        self.assertEqual(self.b.value(read(1)), 10)
        self.a.run(read(1, "FOR UPDATE"), add(1))
        self.assertEqual(self.after_a(read(1, "FOR UPDATE")), [(11,)])
        self.b.run(add(1), "COMMIT")

    def test_a_single_statement_waits(self):
        self.a.run(read(1, "FOR UPDATE"))
        self.blocks(self.other, add(1))
        self.a.run("UPDATE item SET n = 50 WHERE id = 1", "COMMIT")
        self.assertEqual((self.other.answer(), self.other.value(read(1))), (1, 51))

    def test_nowait(self):
        self.a.run(add(1))
        self.assertEqual(self.b.attempt(read(1, "FOR UPDATE NOWAIT")), self.not_waited)
        self.a.run("ROLLBACK")
        self.assertEqual(self.b.value(read(1, "FOR UPDATE NOWAIT")), 10)

    def test_a_timeout_leaves_the_lock_with_its_holder(self):
        self.a.run(read(1, "FOR UPDATE"))
        self.b.run("SET innodb_lock_wait_timeout = 1")
        self.assertEqual(self.b.attempt(add(1)), TIMEOUT)
        self.a.run(add(1), "COMMIT")
        self.b.run(WAIT_LONG, add(1), "COMMIT")
        self.assertEqual(self.other.value(read(1)), 12)

    def test_a_closed_connection_frees_its_locks(self):
        with self.server.clients(1) as (holder,):
            holder.run("BEGIN", add(1, 100))
            self.blocks(self.b, read(1, "FOR UPDATE"))
        self.assertEqual(self.b.answer(), [(10,)])


class SeveralRowsCases(Fixture):
    """These also run through an edge."""

    def test_a_deadlock_rolls_one_transaction_back(self):
        self.a.run(add(1))
        self.b.run(add(2, 100))
        self.blocks(self.a, add(2))
        answers = self.b.attempt(add(1, 100)), self.a.answer()
        self.assertCountEqual(answers, [DEADLOCK, 1])
        winner, amount = (self.a, 1) if answers[0] == DEADLOCK else (self.b, 100)
        winner.run("COMMIT")
        self.assertEqual(self.other.run(ALL), [(1, 10 + amount), (2, 20 + amount), (3, 30)])

    def test_skip_locked_gives_each_worker_another_row(self):
        take = "SELECT id FROM item ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED"
        self.assertEqual([self.a.value(take), self.b.value(take), self.other.value(take)], [1, 2, 3])
        self.b.run("DELETE FROM item WHERE id = 2")
        self.a.run("ROLLBACK")
        self.other.run(add(3))
        self.b.run("COMMIT")
        self.assertEqual(self.other.run(ALL), [(1, 10), (3, 31)])


class WriteCases(Fixture):
    def test_writes_of_one_row_or_value_answer_as_if_in_turn(self):
        upsert = "INSERT INTO item VALUES (4, 1, 'new') ON DUPLICATE KEY UPDATE n = n + 1"
        for first, second, answer in [
                ("INSERT INTO item VALUES (4, 0, 'new')", "INSERT INTO item VALUES (5, 0, 'NEW')", DUPLICATE),
                ("INSERT INTO item VALUES (4, 0, 'new')", "INSERT IGNORE INTO item VALUES (5, 0, 'new')", 0),
                ("UPDATE item SET name = 'new' WHERE id = 1", "UPDATE item SET name = 'new' WHERE id = 2", DUPLICATE),
                ("DELETE FROM item WHERE id = 1", "DELETE FROM item WHERE id = 1", 0),
                ("REPLACE INTO item VALUES (4, 0, 'one')", add(1), 0),
                (upsert, upsert, 2),
                (add(1), "UPDATE item SET n = 11 WHERE id = 1", 0),
                (add(1), "UPDATE item SET n = 10 WHERE id = 1", 1),
                ("UPDATE item SET n = 10 WHERE id = 1", add(1), 1),
                (add(1), "UPDATE item SET n = 11 WHERE id = 1 AND n = 10", 0)]:
            with self.subTest(first=first, second=second):
                self.doCleanups()
                self.setUp()
                self.a.run(first)
                self.assertEqual(self.after_a(second), answer)
                self.b.run(add(3), "COMMIT")

    def test_a_key_is_free_after_a_rollback(self):
        self.a.run("INSERT INTO item VALUES (4, 0, 'new')")
        self.assertEqual(self.after_a("INSERT INTO item VALUES (5, 0, 'new')", end="ROLLBACK"), 1)
        self.b.run("COMMIT")

    def test_a_key_that_was_committed_after_the_snapshot_is_a_duplicate(self):
        self.a.run(ALL, add(1))
        self.other.run("INSERT INTO item VALUES (4, 0, 'new')")
        self.assertEqual(self.a.attempt("INSERT INTO item VALUES (5, 0, 'new')"), DUPLICATE)
        self.a.run("COMMIT")

    def test_a_timeout_undoes_only_its_statement(self):
        self.a.run(add(3))
        self.b.run(add(1), "SET innodb_lock_wait_timeout = 1")
        self.assertEqual(self.b.attempt("UPDATE item SET n = 0"), TIMEOUT)
        self.b.run(WAIT_LONG, "COMMIT")
        self.assertEqual(self.other.run(ALL), [(1, 11), (2, 20), (3, 30)])

    def test_a_write_of_many_rows_waits_for_one_of_them(self):
        self.other.run("INSERT INTO item (id, n) VALUES " + ",".join(f"({row}, 0)" for row in range(4, 1001)))
        self.a.run(read(900, "FOR UPDATE"))
        self.assertEqual(self.after_a("UPDATE item SET n = n + 1"), 1000)
        self.assertEqual(self.other.attempt(read(800, "FOR UPDATE NOWAIT")), self.not_waited)

    def test_a_long_transaction_blocks_no_other_writer(self):
        self.other.run("SET innodb_lock_wait_timeout = 5")
        for statements in [[f"INSERT INTO extra (item) VALUES ({row})" for row in range(300)],
                           [*[read(2)] * 300, add(2)],
                           ["INSERT INTO extra (item) SELECT n FROM item WHERE id = 2"]]:
            with self.subTest(statements[0]):
                self.begin()
                self.a.run(*statements)
                self.assertEqual(self.other.attempt(add(1)), 1)
                self.a.run("COMMIT")


class LockingReadCases(Fixture):
    def test_for_update_in_joins_and_subqueries(self):
        self.other.run("INSERT INTO extra VALUES (7, 1)")
        join = "SELECT n FROM extra JOIN item ON item.id = extra.item WHERE extra.id = 7 FOR UPDATE"
        for query, write in [(join, add(1)), (join, "UPDATE extra SET id = 8 WHERE id = 7"),
                             (f"SELECT ({read(1, 'FOR UPDATE')})", add(1)),
                             (f"SELECT * FROM ({read(1, 'FOR UPDATE')}) AS derived", add(1)),
                             (f"({read(1)}) FOR UPDATE", add(1)),
                             (f"SET @n = ({read(1, 'FOR UPDATE')})", add(1))]:
            with self.subTest(query=query, write=write):
                self.begin()
                self.a.run(query)
                self.assertEqual(self.after_a(write), 1)

    def test_for_update_finds_a_row_that_is_newer_than_the_snapshot(self):
        self.a.run(ALL)
        self.other.run("INSERT INTO item VALUES (4, 40, 'four')")
        self.assertEqual([self.a.run(read(4, clause)) for clause in ("", "FOR UPDATE", "")], [[], [(40,)], []])

    def test_a_shared_lock_admits_readers_and_no_writer(self):
        for client in self.a, self.b:
            self.assertEqual(client.value(read(1, self.for_share)), 10)
        self.blocks(self.other, add(1))
        self.b.run("COMMIT")
        self.assertTrue(self.other.is_blocked())
        self.a.run("COMMIT")
        self.assertEqual(self.other.answer(), 1)

    def test_a_shared_lock_waits_for_a_writer(self):
        self.a.run(add(1))
        self.assertEqual(self.after_a(read(1, self.for_share)), [(11,)])

    def test_two_holders_of_a_shared_lock_cannot_both_write(self):
        for client in self.a, self.b:
            client.run(read(1, self.for_share))
        self.blocks(self.a, add(1))
        self.assertCountEqual([self.b.attempt(add(1)), self.a.answer()], [DEADLOCK, 1])

    def test_a_deadlock_of_named_locks(self):
        self.a.run("SELECT GET_LOCK('x', 60)")
        self.b.run("SELECT GET_LOCK('y', 60)")
        self.blocks(self.a, "SELECT GET_LOCK('y', 60)")
        self.assertEqual(self.b.attempt("SELECT GET_LOCK('x', 60)"), self.named_deadlock)
        self.b.run("SELECT RELEASE_LOCK('y')")
        self.assertEqual(self.a.answer(), [(1,)])


class LevelCases(Fixture):
    def test_repeatable_read_shows_its_snapshot_and_its_own_writes(self):
        self.a.run(ALL)
        self.other.run("UPDATE item SET n = n + 100", "INSERT INTO item VALUES (4, 40, 'four')")
        self.a.run(add(1), "DELETE FROM item WHERE id = 3", "INSERT INTO item VALUES (5, 50, 'five')")
        self.assertEqual(self.a.run(ALL), [(1, 111), (2, 20), (5, 50)])
        self.a.run(add(4), "SAVEPOINT s", add(2), "ROLLBACK TO SAVEPOINT s")
        self.assertEqual(self.a.run(ALL), [(1, 111), (2, 20), (4, 41), (5, 50)])
        self.a.run("COMMIT")
        self.assertEqual(self.a.run(ALL), [(1, 111), (2, 120), (4, 41), (5, 50)])

    def test_the_snapshot_begins_with_the_first_plain_read(self):
        self.a.run(add(1))
        self.other.run(add(2))
        self.assertEqual(self.a.value(read(2)), 21)
        self.other.run(add(2))
        self.assertEqual(self.a.value(read(2)), 21)
        self.a.run("COMMIT")

    def test_read_committed_shows_each_commit_and_its_own_writes(self):
        self.begin(READ_COMMITTED)
        self.a.run(ALL, add(1))
        self.other.run(add(2))
        self.assertEqual(self.a.run(ALL), [(1, 11), (2, 21), (3, 30)])
        self.other.run(add(2))
        self.a.run("COMMIT")


class SharedCases(OneRowCases, SeveralRowsCases, WriteCases, LockingReadCases, LevelCases):
    for_share, named_deadlock = "FOR SHARE", Error(3058)


class MariadbTest(SharedCases, unittest.TestCase):
    for_share, named_deadlock, not_waited = "LOCK IN SHARE MODE", DEADLOCK, TIMEOUT

    @classmethod
    def setUpClass(cls):
        cls.server = lock_clients.mariadb(harness.Sandbox(cls.addClassCleanup))


class SextantTest(SharedCases, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = harness.Sandbox(cls.addClassCleanup).cluster("--readers", 0, "--preset", "innodb")
        cls.server = lock_clients.sextant(cls.cluster)

    def test_the_list_of_sessions_names_the_holder(self):
        self.a.run(add(1))
        self.blocks(self.b, add(1))
        self.assertEqual(harness.poll(lambda: lock_clients.waits(self.cluster)), {self.b.id: [self.a.id]})

    def test_a_committed_duplicate_does_not_wait_for_its_deletion(self):
        """InnoDB waits."""
        self.a.run("DELETE FROM item WHERE id = 1")
        self.assertEqual(self.b.attempt("INSERT INTO item VALUES (4, 0, 'one')"), DUPLICATE)
        self.a.run("COMMIT")
        self.assertEqual(self.b.attempt("INSERT INTO item VALUES (4, 0, 'one')"), 1)

    def test_a_table_without_rowids(self):
        self.cluster.sql("CREATE TABLE pair (k TEXT, l INT, n INT, PRIMARY KEY (k, l)) WITHOUT ROWID;"
                         "INSERT INTO pair VALUES ('k', 1, 0), ('k', 2, 0)")
        self.a.run("SELECT n FROM pair WHERE k = 'k' AND l = 1 FOR UPDATE")
        self.assertEqual(self.b.run("SELECT l FROM pair FOR UPDATE SKIP LOCKED"), [(2,)])
        self.assertEqual(self.after_a("UPDATE pair SET n = 1 WHERE l = 1"), 1)

    def test_a_deadlock_of_a_row_lock_and_a_named_lock(self):
        self.a.run("SELECT GET_LOCK('z', 60)")
        self.b.run(add(1))
        self.blocks(self.a, add(1))
        self.assertEqual(self.b.attempt("SELECT GET_LOCK('z', 60)"), DEADLOCK)
        self.b.run("ROLLBACK")
        self.assertEqual(self.a.answer(), 1)

    def test_the_holder_of_the_write_lock_does_not_pass_a_row_lock(self):
        self.a.run(read(1, "FOR UPDATE"))
        self.other.run("BEGIN EXCLUSIVE")
        self.blocks(self.other, add(1, 100))
        answers = self.a.attempt(add(1), "COMMIT"), self.other.answer()
        self.other.run("COMMIT")
        self.assertIn((*answers, self.b.value(read(1))), [(0, 1, 111), (0, DEADLOCK, 11), (DEADLOCK, 1, 110)])

    def test_a_phantom_in_a_locking_read_is_a_conflict(self):
        self.a.run("SELECT id FROM item WHERE id > 2 FOR UPDATE", add(1))
        self.other.run("INSERT INTO item VALUES (4, 40, 'four')")
        self.assertEqual(self.a.attempt("COMMIT"), DEADLOCK)
        self.assertEqual(self.other.value(read(1)), 10)

    def test_a_query_whose_rows_cannot_be_locked_is_checked(self):
        self.other.run("CREATE OR REPLACE VIEW items AS SELECT * FROM item")
        for query in [f"SELECT n FROM ({read(1)}) AS derived", f"WITH one AS ({read(1)}) SELECT n FROM one",
                      "SELECT n FROM items WHERE id = 1"]:
            with self.subTest(query):
                self.begin(READ_COMMITTED)
                n = self.a.value(query + " FOR UPDATE")
                self.other.run(add(1))
                self.assertEqual(self.a.attempt(f"UPDATE item SET n = {n + 100} WHERE id = 1", "COMMIT"), DEADLOCK)

    def test_a_lock_that_a_definition_takes_away_is_a_conflict(self):
        for definition in [["ALTER TABLE loose MODIFY id INT AUTO_INCREMENT PRIMARY KEY"],
                           ["TRUNCATE loose", "INSERT INTO loose VALUES (1, 0)"],
                           ["CREATE TABLE copy AS SELECT * FROM loose ORDER BY id",
                            "RENAME TABLE loose TO former, copy TO loose"]]:
            for last in "UPDATE loose SET n = 100 WHERE id = 1", "COMMIT":
                with self.subTest(definition[0], last=last):
                    self.begin(READ_COMMITTED)
                    self.other.run("DROP TABLE IF EXISTS loose, former", "CREATE TABLE loose (id INT NOT NULL, n INT)",
                                   "INSERT INTO loose VALUES (7, 0), (1, 0)")
                    self.a.run("SELECT n FROM loose WHERE id = 1 FOR UPDATE")
                    self.other.run(*definition, "UPDATE loose SET n = n + 1 WHERE id = 1")
                    self.assertEqual(self.a.attempt(last), DEADLOCK)

    def test_serializable_and_begin_concurrent_check_plain_reads(self):
        for begin in ["BEGIN CONCURRENT"], [f"SET TRANSACTION ISOLATION LEVEL {SERIALIZABLE}", "BEGIN"]:
            with self.subTest(begin[0]):
                self.a.run("ROLLBACK", *begin, read(2), add(1))
                self.other.run(add(2))
                self.assertEqual(self.a.attempt("COMMIT"), DEADLOCK)


if __name__ == "__main__":
    harness.main()
