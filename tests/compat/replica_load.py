"""Random transactions and schema changes for the tests of replicas. Each transaction counts up the row of `ledger`."""

import contextlib
import itertools
import random
import threading
from collections.abc import Callable, Iterator
from typing import Any

import pymysql

import binlog_client
import harness


def _text(chance: random.Random, most: int) -> str:
    size = chance.choice([0, 1, most, chance.randint(0, most)])
    return "'" + "".join(chance.choices(["a", "A", "ä", "😀", " x", "''", "\\\\", "\\n"], k=size // 2)) + "'"


def _blob(chance: random.Random, size: int) -> str:
    return f"x'{chance.randbytes(size).hex()}'"


def _among(*values: object) -> Callable[[random.Random], object]:
    return lambda chance: chance.choice(values)


def _whole(low: int, high: int) -> Callable[[random.Random], object]:
    return lambda chance: chance.choice([low, high, 0, chance.randint(low, high)])


# MySQL's types, and values for them.
TYPES: dict[str, Callable[[random.Random], object]] = {
    "tinyint": _whole(-128, 127), "smallint unsigned": _whole(0, 65535), "mediumint": _whole(-2**23, 2**23 - 1),
    "int unsigned": _whole(0, 2**32 - 1), "bigint": _whole(1 - 2**63, 2**63 - 1),
    "decimal(10,2)": _among(0, "-0.01", "99999999.99", "-12.5", 7),
    "decimal(30,12)": _among("0.000000000001", "-1234567890.12345", 10**17, "-1.000000001"),
    "double": _among(0.1, -1e300, 3, 1.2345678901234567e-10), "bit(10)": _whole(0, 1023), "year": _among(0, 1901, 2155),
    "date": _among("'1000-01-01'", "'2024-02-29'", "'9999-12-31'"),
    "datetime": _among("'1969-12-31 23:59:59'", "'2026-01-02 03:04:05'"),
    "datetime(3)": _among("'2026-01-02 03:04:05.678'", "'9999-12-31 23:59:59.001'"),
    "timestamp(6)": _among("'1970-01-01 00:00:01.000001'", "'2038-01-19 03:14:07.999999'"),
    "time": _among("'-838:59:59'", "'00:00:00'", "'25:01:02'"),
    "time(1)": _among("'-00:00:00.5'", "'-01:02:03.9'", "'100:00:00.1'"),
    "time(5)": _among("'-12:00:00.00001'", "'12:00:00.99999'"),
    "char(3)": lambda chance: _text(chance, 3), "char(100)": lambda chance: _text(chance, 100),
    "varchar(10)": lambda chance: _text(chance, 10), "varchar(300)": lambda chance: _text(chance, 300),
    "tinytext": lambda chance: _text(chance, 50), "mediumtext": lambda chance: _text(chance, 9000),
    "binary(4)": lambda chance: _blob(chance, 4),
    "varbinary(300)": lambda chance: _blob(chance, chance.randint(0, 300)),
    "blob": lambda chance: _blob(chance, chance.choice([0, 10, 9000])),
    "enum('new','paid','it''s')": _among("'new'", "'paid'", "'it''s'"),
    "set('a','b','c')": _among("''", "'a,c'", "'b'"),
}
TYPED = {f"c{i}": name for i, name in enumerate(TYPES)}

# Made by MySQL's protocol.
MYSQL_TABLES = [
    f"CREATE TABLE typed (id int PRIMARY KEY, {', '.join(f'{c} {t} NULL' for c, t in TYPED.items())})",
    "CREATE TABLE parent (id int AUTO_INCREMENT PRIMARY KEY, name varchar(20) UNIQUE, facts json)",
    "CREATE TABLE child (parent int, n int, PRIMARY KEY (parent, n),"
    " FOREIGN KEY (parent) REFERENCES parent (id) ON DELETE CASCADE)",
]
SQLITE_TABLES = """
    CREATE TABLE ledger(id INTEGER PRIMARY KEY, n INT); INSERT INTO ledger VALUES(1, 0);
    CREATE TABLE words(word TEXT PRIMARY KEY, weight REAL, anything) WITHOUT ROWID;
    CREATE TABLE audit(what TEXT, twice AS (what || what));
    CREATE TRIGGER audited AFTER DELETE ON parent BEGIN INSERT INTO audit VALUES(old.name); END;
    CREATE VIEW heavy AS SELECT word FROM words WHERE weight > 1;
    CREATE VIRTUAL TABLE search USING fts5(body); INSERT INTO search VALUES('left out');
"""


def growing_table(seed: int) -> list[str]:
    """Statements that add a column of each type to a table with rows, and then rename and drop some."""
    chance = random.Random(seed)
    added = [f"{column} {kind} NULL" + ("" if "text" in kind or "blob" in kind else f" DEFAULT {TYPES[kind](chance)}")
             for column, kind in TYPED.items()]
    return ["CREATE TABLE small (id int PRIMARY KEY)", "INSERT INTO small VALUES (1), (2)",
            "ALTER TABLE small " + ", ".join(f"ADD COLUMN {column}" for column in added),
            "ALTER TABLE small RENAME COLUMN c1 TO renamed", "ALTER TABLE small DROP COLUMN c2",
            "RENAME TABLE small TO grown", "UPDATE grown SET renamed = 5 WHERE id = 2"]


class Load(threading.Thread):
    """Runs from `start` to `stop`. A statement may fail, as it does at a failover."""

    def __init__(self, address: str, seed: int) -> None:
        super().__init__()
        self.commits = self.schema_changes = 0
        self._address = address
        self._chance = random.Random(seed)
        self._schema_changes = self._life_of_tables()
        self._is_over = threading.Event()

    def stop(self) -> None:
        self._is_over.set()
        self.join()

    def wait_for(self, commits: int) -> None:
        wanted = self.commits + commits
        harness.wait_until(lambda: self.commits >= wanted, "commits of the load")

    def run(self) -> None:
        while not self._is_over.wait(0.01):
            with contextlib.suppress(pymysql.MySQLError), contextlib.closing(
                    binlog_client.connect(self._address)) as connection:
                while not self._is_over.wait(0.002):
                    self._step(connection)

    def _step(self, connection: Any) -> None:
        if self._chance.random() < 0.12:
            binlog_client.rows(connection, next(self._schema_changes))
            self.schema_changes += 1
            return
        statements = [self._statement() for _ in range(self._chance.randint(1, 4))]
        for sql in ["BEGIN", *statements, "UPDATE ledger SET n = n + 1", "COMMIT"]:
            binlog_client.rows(connection, sql)
        self.commits += 1

    def _value(self, kind: str) -> str:
        return "NULL" if self._chance.random() < 0.1 else str(TYPES[kind](self._chance))

    def _statement(self) -> str:
        chance = self._chance
        key, column = chance.randint(1, 60), chance.choice(list(TYPED))
        word = chance.choice(["a", "A", "a ", "ä", "", f"w{key}"])
        return chance.choice([
            *[f"REPLACE INTO typed VALUES ({key}, {', '.join(map(self._value, TYPED.values()))})"] * 3,
            f"UPDATE typed SET {column} = {self._value(TYPED[column])} WHERE id % 7 = {key % 7}",
            f"UPDATE IGNORE typed SET id = id + 1 WHERE id = {key}",
            f"DELETE FROM typed WHERE id = {key}",
            f"INSERT IGNORE INTO parent (name, facts) VALUES ('p{key}', '{{\"k\": {key}}}')",
            f"INSERT IGNORE INTO child SELECT id, {key} FROM parent",
            f"DELETE FROM parent WHERE name = 'p{key}' OR id % 11 = {key}",
            f"REPLACE INTO words VALUES ('{word}', {key / 7}, {chance.choice([key, _blob(chance, 5), 'NULL'])})",
            f"DELETE FROM words WHERE word = '{word}'",
        ])

    def _life_of_tables(self) -> Iterator[str]:
        """After a failover, the steps that remain for one table may fail."""
        chance = self._chance
        for number in itertools.count():
            table, kind = f"t{number}", chance.choice(list(TYPES))
            yield f"CREATE TABLE {table} (id int PRIMARY KEY, a int)"
            yield f"INSERT INTO {table} SELECT id, c0 FROM typed"
            yield f"ALTER TABLE {table} ADD COLUMN b {kind} NULL"
            yield f"UPDATE {table} SET b = {self._value(kind)} WHERE id % 2 = 0"
            steps = ["RENAME COLUMN b TO c", "DROP COLUMN a", f"MODIFY id {chance.choice(['bigint', 'varchar(10)'])}"]
            yield from (f"ALTER TABLE {table} {step}" for step in chance.sample(steps, 3))
            yield chance.choice([f"RENAME TABLE {table} TO u{number}", f"DROP TABLE {table}", f"TRUNCATE {table}",
                                 "VACUUM", "VACUUM"])


class SchemaLoad(Load):
    """Changes the columns, keys and names of two tables at random, and writes their rows in between."""

    def _step(self, connection: Any) -> None:
        chance = self._chance
        table = chance.choice(["x", "y"])
        binlog_client.rows(connection, f"CREATE TABLE IF NOT EXISTS {table} (id int PRIMARY KEY, n int NOT NULL)")
        columns = {row[0].decode(): row[1].decode() for row in binlog_client.rows(connection, f"DESCRIBE {table}")}
        values = {name: self._value(kind) for name, kind in columns.items() if name.startswith("c") and kind in TYPES}
        key = chance.randint(1, 12)
        for sql in (f"DELETE FROM {table} WHERE n = {chance.choice([key, chance.randint(1, 12)])}",
                    f"INSERT IGNORE INTO {table} ({', '.join(['id', 'n', *values])}) "
                    f"VALUES ({', '.join([str(key), str(key), *values.values()])})"):
            binlog_client.rows(connection, sql)
            self.commits += 1
        # Many changes do not suit the rows, and fail.
        binlog_client.rows(connection, self._change(table, list(columns)))
        self.schema_changes += 1

    def _change(self, table: str, columns: list[str]) -> str:
        chance = self._chance
        kind, new = chance.choice(list(TYPES)), f"c{chance.randrange(1000)}"
        old = chance.choice([name for name in columns if name not in ("id", "n")] or ["none"])
        place = chance.choice(["", "FIRST", f"AFTER {chance.choice(columns)}"])
        fill = chance.choice(["NULL", "NOT NULL", f"NULL DEFAULT ({TYPES[kind](chance)})"])
        add = f"ADD {new} {kind} {fill} {place}"
        clauses = chance.choice([
            add, add, add, f"DROP {old}", f"DROP {old}, {add}", f"DROP {old}, ADD {old} {kind} NULL",
            f"MODIFY {old} {kind} NULL {place}", f"MODIFY {old} {chance.choice(['varchar(300)', 'mediumtext'])} NULL",
            f"CHANGE {old} {new} {kind} NULL {place}", f"RENAME COLUMN {old} TO {new}",
            f"MODIFY id {chance.choice(['tinyint', 'bigint', 'varchar(10)', 'varchar(700)'])} NOT NULL {place}",
            "DROP PRIMARY KEY", "ADD PRIMARY KEY (id)", "DROP PRIMARY KEY, ADD PRIMARY KEY (n, id)",
            f"ADD g{new} {chance.choice(['varchar(9)', 'double', 'year'])} AS (n * 0) STORED",
            ", ".join(f"ADD w{i} varchar(60) NULL" for i in range(40)), ", ".join(f"DROP w{i}" for i in range(40))])
        return chance.choice([*[f"ALTER TABLE {table} {clauses}"] * 12, "RENAME TABLE x TO z, y TO x, z TO y"])
