"""Operations on a whole table: their time, and how long they make another writer wait."""

import base64
import contextlib
import os
import pathlib
import random
import shutil
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass

import children
import conditions
import other_client

FULL_ROWS, TRIAL_ROWS = 564_000, 20_000  # The former fill 200 MB of pages.
TABLE = "CREATE TABLE event(id INT PRIMARY KEY, account INT, url VARCHAR(200), body TEXT)"
# The table is six times as large as the cache.
ENV = {**conditions.COLLECTING, "SEXTANT_PAGE_CACHE": "32MiB"}
PAUSE_SECONDS = 0.02
OPERATIONS = {
    "floor": "the floor: six synced copies of the SQLite file",
    "import": "`volume import` of that file",
    "csv": "`.import` of a CSV file",
    "load-dump": "loading the output of `mariadb-dump`",
    "restore": "`backup restore --into`",
    "export": "`volume export --keep-collations`",
    "dump": "`mariadb-dump --single-transaction`",
    "backup": "`backup run`",
    "index": "`CREATE INDEX` on unordered text",
    "rebuild": "`ALTER TABLE` that rebuilds the table",
    "delete": "`DELETE` of half of the rows, with that index",
    "drop": "`DROP TABLE`",
}
# These have no database yet to which another client could commit.
ALONE = ("floor", "import", "restore")


def name_of(operation: str, rows: int = FULL_ROWS) -> str:
    return f"operations/{operation}/rows:{rows}"


def csv_lines(rows: int) -> Iterator[str]:
    """Pages of these rows compress to about half."""
    chance = random.Random(1)
    for row in range(1, rows + 1):
        noise = base64.b32encode(chance.randbytes(75)).decode().lower()
        yield (f"{row},{chance.randrange(1000, 31000)},https://shop.example/items/{noise[:24]},kind=page_view; "
               "agent=Mozilla/5.0 (X11; Linux x86_64) Gecko/20100101 Firefox/128.0; language=en-US; consent=granted; "
               f"campaign=spring; step={row % 7}; token={noise[24:]}; state=done\n")


@dataclass
class Bulk:
    """An operation that frees pages is the last on its cluster, because their erasure would slow the next one."""

    tools: children.Tools
    take: conditions.Take
    rows: int
    timeout: float

    @property
    def folder(self) -> pathlib.Path:
        return self.tools.work / "bulk"

    def file(self, name: str) -> str:
        return str(self.tools.work / "bulk-files" / name)

    def sextant(self, *words: str) -> str:
        return self.tools.sextant(self.folder, *words)

    def client(self, program: str, *words: str) -> str:
        host, port = self.tools.mysql_address(self.folder)
        return children.run([program, "--no-defaults", "-h", host, "-P", port, "-u", "root", *words, "main"],
                            self.timeout)

    def sql(self, text: str) -> str:
        return self.client("mariadb", "--abort-source-on-error", "-N", "-e", text)

    def cluster(self, *options: str) -> contextlib.AbstractContextManager[pathlib.Path]:
        return self.tools.cluster(self.folder.name, "--readers", "0", *options, env=ENV)

    def measure(self, operation: str, work: Callable[[], object]) -> None:
        os.sync()  # The files of earlier operations would be written meanwhile.
        with (contextlib.nullcontext() if operation in ALONE else
              other_client.committing(self.tools, self.folder, PAUSE_SECONDS, self.timeout)) as commits:
            began = time.monotonic()
            work()
            ended = time.monotonic()
        self.take(name_of(operation, self.rows),
                  {"seconds": ended - began, **({"longest_ms": commits.longest_ms()} if commits else {})})

    def check_rows(self, rows: int, database: str = "main") -> None:
        found = int(self.sextant("sql", "--database", database, "-e", "SELECT count(*) FROM event"))
        if found != rows:
            raise children.Failed(f"the table has {found} rows instead of {rows}")

    def settle(self) -> None:
        conditions.await_collection(self.tools, self.folder, self.timeout)

    def from_csv(self) -> None:
        """Also writes the files that the other clusters load."""
        with open(self.file("event.csv"), "w", encoding="ascii") as file:
            file.writelines(csv_lines(self.rows))
        with self.cluster("--preset", "innodb"):
            self.sql(TABLE)
            self.measure("csv", lambda: self.sextant("sql", "--bail", "-e", f".import '{file.name}' event"))
            self.check_rows(self.rows)
            self.settle()
            self.measure("export", lambda: self.sextant("volume", "export", self.file("main.db"), "--keep-collations"))
            self.measure("dump", lambda: self.client("mariadb-dump", "--single-transaction",
                                                     "--ignore-table=main.counter", "-r", self.file("main.sql")))
            self.measure("backup", lambda: self.sextant("backup", "run", "--to", self.file("backup")))
            self.measure("index", lambda: self.sql("CREATE INDEX by_url ON event(url)"))
            self.settle()
            self.measure("delete", lambda: self.sql(f"DELETE FROM event WHERE id <= {self.rows // 2}"))
            self.check_rows(self.rows - self.rows // 2)

    def from_dump(self) -> None:
        with self.cluster("--preset", "innodb"):
            self.measure("load-dump", lambda: self.sql(f"source {self.file('main.sql')}"))
            self.settle()
            self.measure("rebuild", lambda: self.sql("ALTER TABLE event ADD COLUMN note INT AFTER account"))
            self.check_rows(self.rows)

    def copy_six_times(self) -> None:
        for number in range(6):
            with open(shutil.copy(self.file("main.db"), self.file(f"copy-{number}")), "rb") as copy:
                os.fsync(copy)

    def from_pages(self) -> None:
        self.measure("floor", self.copy_six_times)
        with self.cluster():
            self.measure("import", lambda: self.sextant("volume", "import", self.file("main.db")))
            self.check_rows(self.rows)
            self.settle()
            self.measure("restore",
                         lambda: self.sextant("backup", "restore", "--from", self.file("backup"), "--into", "second"))
            self.check_rows(self.rows, "second")
            self.settle()
            self.measure("drop", lambda: self.sql("DROP TABLE event"))

    def run(self) -> None:
        os.mkdir(self.file(""))
        try:
            self.from_csv()
            self.from_dump()
            self.from_pages()
        finally:
            shutil.rmtree(self.file(""))
