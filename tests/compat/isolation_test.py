#!/usr/bin/python3
"""The anomalies of Martin Kleppmann's Hermitage (github.com/ept/hermitage), with the preset innodb and on MariaDB.

Sextant must give MariaDB's result or a stricter one:
- At every level, it prevents each anomaly that MariaDB prevents, and commits at least one transaction.
- Below SERIALIZABLE, where MariaDB fails none of these transactions, every answer and the final rows equal MariaDB's.
  At SERIALIZABLE they differ, because MariaDB's reads wait for locks, and Sextant's are checked later.
"""

import collections
import unittest

import harness
import lock_clients
from lock_clients import DEADLOCK, READ_COMMITTED, REPEATABLE_READ, SERIALIZABLE, Error

READ_UNCOMMITTED = "READ UNCOMMITTED"
LEVELS = [READ_UNCOMMITTED, READ_COMMITTED, REPEATABLE_READ, SERIALIZABLE]

# `prevented_from`: the lowest level that prevents the anomaly in MySQL. `shows`: Outcome -> whether it has happened.
Schedule = collections.namedtuple("Schedule", "prevented_from shows steps")
# `answers`: by step. `seen`: the rows that each transaction read, in order. `final`: {id: n}.
Outcome = collections.namedtuple("Outcome", "answers seen committed final")
A, B, C = range(3)
COMMIT = "COMMIT"


def read(condition="TRUE"):
    return f"SELECT id, n FROM cell WHERE {condition} ORDER BY id"


def put(row, n):
    return f"UPDATE cell SET n = {n} WHERE id = {row}"


def saw(outcome, who, *rows):
    """Whether it read these rows in this order."""
    seen = iter(outcome.seen[who])
    return all(row in seen for row in rows)


def both_commit(outcome, seen_by_a, seen_by_b):
    """Whether both committed after they had read exactly these rows."""
    return outcome.committed >= {A, B} and [outcome.seen[A], outcome.seen[B]] == [seen_by_a, seen_by_b]


FIRST_ROWS = [(1, 100), (2, 200)]
SCHEDULES = {
    "G0, a cycle of writes": Schedule(
        READ_UNCOMMITTED, lambda o: o.final[2] - o.final[1] != 100,
        [(A, put(1, 101)), (B, put(1, 102)), (A, put(2, 201)), (A, COMMIT), (B, put(2, 202)), (B, COMMIT)]),
    "G1a, a read of an aborted write": Schedule(
        READ_COMMITTED, lambda o: saw(o, B, (1, 101)),
        [(A, put(1, 101)), (B, read()), (A, "ROLLBACK"), (B, read()), (B, COMMIT)]),
    "G1b, a read of an intermediate write": Schedule(
        READ_COMMITTED, lambda o: saw(o, B, (1, 101)),
        [(A, put(1, 101)), (B, read()), (A, put(1, 111)), (A, COMMIT), (B, read()), (B, COMMIT)]),
    "G1c, each reads the other's write": Schedule(
        READ_COMMITTED, lambda o: saw(o, A, (2, 202)) and saw(o, B, (1, 101)),
        [(A, put(1, 101)), (B, put(2, 202)), (A, read("id = 2")), (B, read("id = 1")), (A, COMMIT), (B, COMMIT)]),
    "OTV, an observed transaction vanishes": Schedule(
        READ_COMMITTED, lambda o: saw(o, C, (1, 102), (2, 201)),
        [(A, put(1, 101)), (A, put(2, 201)), (B, put(1, 102)), (A, COMMIT), (C, read()), (B, put(2, 202)), (C, read()),
         (B, COMMIT), (C, read()), (C, COMMIT)]),
    "PMP, a phantom in a read": Schedule(
        REPEATABLE_READ, lambda o: o.seen[A] == [(3, 300)],
        [(A, read("n = 300")), (B, "INSERT INTO cell VALUES (3, 300)"), (B, COMMIT), (A, read("n > 250")),
         (A, COMMIT)]),
    "PMP, a phantom in a write": Schedule(
        SERIALIZABLE, lambda o: B in o.committed and saw(o, B, (2, 200)) and 2 in o.final,
        [(A, "UPDATE cell SET n = n + 100"), (B, read()), (B, "DELETE FROM cell WHERE n = 200"), (A, COMMIT),
         (B, read()), (B, COMMIT)]),
    "P4, a lost update": Schedule(
        SERIALIZABLE, lambda o: both_commit(o, [(1, 100)], [(1, 100)]),
        [(A, read("id = 1")), (B, read("id = 1")), (A, put(1, 101)), (B, put(1, 101)), (A, COMMIT), (B, COMMIT)]),
    "G-single, read skew": Schedule(
        REPEATABLE_READ, lambda o: saw(o, A, (1, 100), (2, 170)),
        [(A, read("id = 1")), (B, read("id = 1")), (B, read("id = 2")), (B, put(1, 130)), (B, put(2, 170)), (B, COMMIT),
         (A, read("id = 2")), (A, COMMIT)]),
    "G-single, read skew by conditions": Schedule(
        REPEATABLE_READ, lambda o: saw(o, A, (1, 100), (1, 130)),
        [(A, read("n % 100 = 0")), (B, "UPDATE cell SET n = 130 WHERE n = 100"), (B, COMMIT), (A, read("n % 13 = 0")),
         (A, COMMIT)]),
    "G-single, read skew in a write": Schedule(
        SERIALIZABLE, lambda o: o.committed == {A, B} and saw(o, A, (1, 100)) and 2 in o.final,
        [(A, read("id = 1")), (B, read()), (B, put(1, 130)), (B, put(2, 170)), (B, COMMIT),
         (A, "DELETE FROM cell WHERE n = 200"), (A, read("id = 2")), (A, COMMIT)]),
    "G2-item, write skew": Schedule(
        SERIALIZABLE, lambda o: both_commit(o, FIRST_ROWS, FIRST_ROWS),
        [(A, read("id IN (1, 2)")), (B, read("id IN (1, 2)")), (A, put(1, 101)), (B, put(2, 202)), (A, COMMIT),
         (B, COMMIT)]),
    "G2, write skew by conditions": Schedule(
        SERIALIZABLE, lambda o: both_commit(o, [], []),
        [(A, read("n > 250")), (B, read("n > 250")), (A, "INSERT INTO cell VALUES (3, 300)"),
         (B, "INSERT INTO cell VALUES (4, 400)"), (A, COMMIT), (B, COMMIT)]),
    "G2, with a transaction that only reads": Schedule(
        SERIALIZABLE, lambda o: both_commit(o, FIRST_ROWS, []) and saw(o, C, (1, 100), (2, 202)),
        [(A, read()), (B, "UPDATE cell SET n = n + 2 WHERE id = 2"), (B, COMMIT), (C, read()), (C, COMMIT),
         (A, put(1, 101)), (A, COMMIT)]),
}


def interleave(clients, steps):
    """{step: answer}. A blocked transaction's steps are put off, and a failed one's are left out."""
    answers, running, left = {}, {}, list(range(len(steps)))
    while left or running:
        step = next((step for step in left if steps[step][0] not in running), None)
        if step is not None:
            who, sql = steps[step]
            left.remove(step)
            running[who] = step
            clients[who].start(sql)
        # The newest statement comes first, because it may free the others.
        for who in reversed(list(running)):
            if not clients[who].is_blocked():
                answer = answers[running.pop(who)] = clients[who].answer()
                if isinstance(answer, Error):
                    clients[who].run("ROLLBACK")
                    left = [step for step in left if steps[step][0] != who]
    return answers


def play(server, level, steps):
    server.run("DELETE FROM cell", "INSERT INTO cell VALUES " + ", ".join(map(str, FIRST_ROWS)))
    with server.clients(3, level) as clients:
        for client in clients:
            client.run("BEGIN")
        answers = interleave(clients, steps)
    seen, committed = collections.defaultdict(list), set()
    for step, answer in sorted(answers.items()):
        who, sql = steps[step]
        if isinstance(answer, list):
            seen[who] += answer
        elif sql == COMMIT and not isinstance(answer, Error):
            committed.add(who)
    return Outcome(answers, seen, committed, dict(server.run(read())))


class HermitageTest(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        sandbox = harness.Sandbox(cls.addClassCleanup)
        cls.mariadb = lock_clients.mariadb(sandbox)
        cls.sextant = lock_clients.sextant(sandbox.cluster("--readers", 0, "--preset", "innodb"))
        for server in cls.mariadb, cls.sextant:
            server.run("CREATE TABLE cell (id INT PRIMARY KEY, n INT)")

    def compare(self, level, names=SCHEDULES):
        for name in names:
            schedule = SCHEDULES[name]
            with self.subTest(name):
                theirs, ours = (play(server, level, schedule.steps) for server in (self.mariadb, self.sextant))
                is_allowed = LEVELS.index(level) < LEVELS.index(schedule.prevented_from)
                self.assertEqual(schedule.shows(theirs), is_allowed, f"MariaDB: {theirs}")
                self.assertLessEqual(schedule.shows(ours), is_allowed, ours)
                self.assertTrue(ours.committed, ours)
                self.assertLessEqual({answer for answer in ours.answers.values() if isinstance(answer, Error)},
                                     {DEADLOCK})
                if level in (READ_COMMITTED, REPEATABLE_READ):
                    self.assertEqual(ours._asdict(), theirs._asdict())

    def test_read_uncommitted(self):
        """Only here does MariaDB show the dirty reads, which proves that the schedules can find them."""
        self.compare(READ_UNCOMMITTED, [name for name in SCHEDULES if name.startswith(("G0", "G1", "OTV"))])

    def test_read_committed(self):
        self.compare(READ_COMMITTED)

    def test_repeatable_read(self):
        self.compare(REPEATABLE_READ)

    def test_serializable(self):
        self.compare(SERIALIZABLE)


if __name__ == "__main__":
    harness.main()
