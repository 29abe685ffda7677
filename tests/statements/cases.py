"""The table of statements. The rows are the same in every run, and compress well to spare the storage nodes."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field


@dataclass(frozen=True)
class Step:
    """Statements that are measured together. The first error ends them."""

    name: str
    sql: str  # Semicolons separate the statements.
    fails: bool = False


@dataclass(frozen=True)
class Case:
    """Steps that share a new cluster.

    The writer erases free pages in the background, which counts as redo. A step that frees many therefore comes last.
    """

    name: str
    setup: Sequence[str]
    steps: Sequence[Step]
    query: str  # It reads the stored rows after each step.
    flags: Mapping[str, str] = field(default_factory=dict)  # As variables, because a release ignores unknown ones.
    preset: str = "innodb"


SPILL = {"SEXTANT_SQL_SPILL_BYTES": "1MiB"}
SMALL_MTR = {"SEXTANT_MAX_MTR": "2MiB"}
SMALL_MEMORY = {"SEXTANT_SQL_MEMORY": "64MiB"}
SMALL_CACHE = {"SEXTANT_PAGE_CACHE": "1MiB"}


def insert(table: str, columns: str, first: int, last: int) -> str:
    """The expressions in `columns` may use the row's number i."""
    numbers = f"WITH RECURSIVE n(i) AS (SELECT {first} UNION ALL SELECT i + 1 FROM n WHERE i < {last}) SELECT i FROM n"
    return f"INSERT INTO {table} SELECT {columns} FROM ({numbers}) AS numbers"


def fill(table: str, columns: str, rows: int, batch: int) -> list[str]:
    """Small batches stay below every threshold, so both releases begin with the same pages."""
    return [insert(table, columns, done + 1, min(done + batch, rows)) for done in range(0, rows, batch)]


# A row takes about 500 bytes in the table, and as much in the index of `url`, whose order is random.
EVENT = "i, i * 7919 % 1000, 2, concat(md5(i), repeat('u', 400))"
EVENTS = "SELECT id, account, state, md5(url) FROM event ORDER BY id"
DOCUMENTS = "SELECT id, md5(body), state FROM document ORDER BY id"


def events(rows: int) -> list[str]:
    return ["CREATE TABLE event(id INTEGER PRIMARY KEY, account INT, state INT, url VARBINARY(500))",
            *fill("event", EVENT, rows, batch=1000),
            "CREATE INDEX by_account ON event(account)", "CREATE UNIQUE INDEX by_url ON event(url)"]


def documents(rows: int, size: int) -> list[str]:
    """The flag lies behind the blob, so a large blob puts it on the last overflow page."""
    return ["CREATE TABLE document(id INTEGER PRIMARY KEY, body LONGBLOB, state INT)",
            *fill("document", f"i, repeat(md5(i), {size // 32}), 2", rows, batch=500_000 // size)]


FLAG = Step("set a flag", "UPDATE document SET state = 3")
REWRITE = Step("rewrite", "UPDATE document SET body = repeat(md5(-id), length(body) DIV 32)")
DELETE_HALF = Step("delete half", "DELETE FROM document WHERE id % 2 = 0")
VACUUM = Step("vacuum", "VACUUM")


def everyday(name: str, rows: int, flags: Mapping[str, str], preset: str = "innodb") -> Case:
    return Case(name, events(rows), [
        Step("look up", "SELECT id, url FROM event WHERE account BETWEEN 10 AND 90 ORDER BY id"),
        Step("group", "SELECT account, count(*), max(url) FROM event GROUP BY account ORDER BY 3"),
        Step("join", "SELECT sum(b.state) FROM event a JOIN event b ON b.id = a.account"),
        Step("small commits", ";".join(f"UPDATE event SET state = 4 WHERE id = {i}" for i in range(1, 50))),
        Step("duplicate key", f"UPDATE event SET url = concat(id % {rows - 1}, repeat('d', 400))", fails=True),
        Step("rollback", "BEGIN; DELETE FROM event WHERE id > 5; SELECT count(*) FROM event; ROLLBACK"),
        Step("insert", insert("event", EVENT, rows + 1, rows * 5 // 4)),
        Step("create index", "CREATE INDEX by_state ON event(state, account)"),
        Step("upsert", insert("event", EVENT, rows, rows * 3 // 2) + " ON DUPLICATE KEY UPDATE state = state + 1"),
        Step("savepoint", "BEGIN; UPDATE event SET state = 5; SAVEPOINT s; UPDATE event SET account = 7;"
                          "ROLLBACK TO SAVEPOINT s; COMMIT"),
        Step("update a key", "UPDATE event SET url = concat(md5(-id), repeat('v', 400)) WHERE id % 4 = 0"),
        Step("add column", "ALTER TABLE event ADD COLUMN note INT DEFAULT 7; SELECT sum(note) FROM event"),
        Step("delete half", f"DELETE FROM event WHERE id <= {rows * 3 // 4}"),
    ], EVENTS, flags, preset)


def backfill(name: str, auto_vacuum: str, change: Step, flags: Mapping[str, str], rows: int = 3500) -> Case:
    """A large commit must leave no work to the next writer. Its redo shows that even where the time limit suffices."""
    setup = [f"PRAGMA auto_vacuum = {auto_vacuum}", "CREATE TABLE small(a INT)", "VACUUM", *documents(rows, 900)]
    return Case(f"{name}/auto_vacuum={auto_vacuum}", setup, [
        change,
        Step("small insert", "SET max_execution_time = 100; INSERT INTO small VALUES (1)"),
        Step("shrink", f"DELETE FROM document WHERE id > {rows // 2}; PRAGMA incremental_vacuum; PRAGMA auto_vacuum"),
    ], DOCUMENTS, flags)


ORDERED = Case("default/ordered", [
    "CREATE TABLE job(id INT PRIMARY KEY AUTO_INCREMENT, place INT UNIQUE, total BIGINT, claimed DATETIME(3))",
    "CREATE TABLE other(id INT PRIMARY KEY AUTO_INCREMENT, x INT)",
    insert("job(id, place)", "i, i", 1, 5000), insert("other(x)", "i", 1, 20_000),
], [
    Step("subquery", "UPDATE job SET total = (SELECT sum(x) FROM other) ORDER BY id LIMIT 1000"),
    Step("now", "UPDATE job SET claimed = NOW(3) WHERE claimed IS NULL ORDER BY id LIMIT 3000;"
                "SELECT count(DISTINCT claimed) FROM job"),
    Step("subquery in a key", "UPDATE job SET place = place - (SELECT min(x) FROM other) ORDER BY place LIMIT 500"),
    Step("delete", "DELETE FROM job ORDER BY place DESC LIMIT 1000"),
    Step("shift a key", "UPDATE job SET place = place + 1 ORDER BY place DESC"),
], "SELECT id, place, total, claimed IS NULL FROM job ORDER BY id")

# The large cases with default flags change a little more than 32 MiB of pages, where a transaction begins to spill.
CASES = [
    everyday("default/everyday", 2000, {}),
    everyday("default/libsql-preset", 2000, {}, preset="libsql"),
    ORDERED,
    Case("default/small-blobs", documents(300, 12_000), [FLAG, REWRITE, DELETE_HALF, VACUUM], DOCUMENTS),
    Case("default/large-blobs", documents(10_000, 12_000), [FLAG], DOCUMENTS),
    Case("default/large-index", events(90_000), [Step("delete half", "DELETE FROM event WHERE id <= 45000")], EVENTS),
    Case("default/vacuum", documents(20_000, 900), [VACUUM], DOCUMENTS),
    backfill("default", "FULL", FLAG, {}, rows=40_000),
    everyday("small-cache/everyday", 2000, SMALL_CACHE),
    everyday("spill/below", 200, SPILL),
    everyday("spill/everyday", 2000, SPILL),
    Case("spill/blobs", documents(600, 20_000), [FLAG, REWRITE], DOCUMENTS, SPILL),
    *(backfill("spill", mode, FLAG, SPILL) for mode in ("NONE", "FULL", "INCREMENTAL")),
    # The redo of the flags fits one mini-transaction although their pages do not. That of a rewrite does not fit.
    Case("small-mtr/blobs", documents(600, 20_000), [FLAG, REWRITE], DOCUMENTS, SMALL_MTR),
    Case("small-mtr/vacuum", documents(3500, 900), [VACUUM], DOCUMENTS, SMALL_MTR),
    *(backfill("small-mtr", mode, REWRITE, SMALL_MTR) for mode in ("NONE", "FULL", "INCREMENTAL")),
    Case("small-memory/rewrite", documents(18_000, 3900), [REWRITE], DOCUMENTS, SMALL_MEMORY),
]
