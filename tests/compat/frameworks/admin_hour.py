"""The first hour with Debian's phpMyAdmin or Adminer: admin_hour.py PhpMyAdmin | Adminer"""

import os
import pathlib
import subprocess
import sys
import unittest
import urllib.parse
from collections.abc import Callable
from typing import Any

import pymysql

from browser import Browser, Forms

URL = urllib.parse.urlsplit(os.environ["DATABASE_URL"])
HERE = pathlib.Path(__file__).resolve().parent


def rows(sql: str) -> list[Any]:
    with pymysql.connect(host=URL.hostname, port=URL.port, user="root", database="main", autocommit=True) as db:
        cursor = db.cursor()
        cursor.execute(sql)
        return list(cursor.fetchall())


def setUpModule() -> None:
    rows("CREATE TABLE shelf (id INT PRIMARY KEY)")
    rows("CREATE TABLE book (id INT AUTO_INCREMENT PRIMARY KEY, title VARCHAR(40) NOT NULL, price DECIMAL(6,2),"
         " shelf_id INT, KEY (title), FOREIGN KEY (shelf_id) REFERENCES shelf (id))")
    rows("CREATE VIEW cheap AS SELECT title FROM book WHERE price < 10")
    rows("INSERT INTO book (title, price) VALUES ('Größe', 9.5), ('Walden', 12)")


class Steps(unittest.TestCase):
    """They run in the order of their names."""

    PAGES: dict[str, str]  # a text that each shows
    browser: Browser
    edit: Callable[..., None]
    alter: Callable[..., None]
    keep_up: Callable[..., str]

    def test_1_browse(self) -> None:
        for query, text in self.PAGES.items():
            with self.subTest(query):
                self.assertIn(text, self.browser.visit(query))

    def test_2_edit(self) -> None:
        self.edit("Weite")
        self.assertEqual(rows("SELECT title FROM book ORDER BY id"), [("Weite",), ("Walden",)])

    def test_3_failover(self) -> None:
        subprocess.run(os.environ.get("FAILOVER", "true"), shell=True, check=True)

    def test_4_alter(self) -> None:
        self.alter("name", "80")
        self.assertEqual(rows("SHOW COLUMNS FROM book")[1][:3], ("name", "varchar(80)", "NO"))
        self.assertEqual(rows("SELECT id, name FROM book ORDER BY id"), [(1, "Weite"), (2, "Walden")])

    def test_5_upkeep(self) -> None:
        for verb in ("check", "analyze", "optimize", "repair"):
            self.assertIn("main.book", self.keep_up(verb))


class PhpMyAdmin(Steps):
    TABLE = "db=main&table=book"
    PAGES = {"route=/": "8.0.", "route=/server/databases": "main", "route=/server/variables": "autocommit",
             "route=/server/collations": "utf8mb4_bin", "route=/server/engines": "InnoDB",
             "route=/server/plugins": "Plugins", "route=/server/status/processes": "Processes",
             "route=/database/structure&db=main": "shelf", "route=/database/routines&db=main": "Routines",
             "route=/database/events&db=main": "Events", "route=/database/triggers&db=main": "Triggers",
             "route=/database/data-dictionary&db=main": "shelf_id", "route=/database/operations&db=main": "Collation",
             "route=/sql&db=main&table=cheap": "Größe", f"route=/sql&{TABLE}": "Walden",
             f"route=/table/structure&{TABLE}": "decimal(6,2)", f"route=/table/relation&{TABLE}": "book_ibfk_1",
             f"route=/table/search&{TABLE}": "price", f"route=/table/operations&{TABLE}": "Table options"}

    @classmethod
    def setUpClass(cls) -> None:
        """Debian's copy reads its settings from /etc, so this one is made of links."""
        installed, own = pathlib.Path("/usr/share/phpmyadmin"), HERE / "phpmyadmin"
        (own / "libraries").mkdir(parents=True)
        (own / "index.php").write_text(f"<?php define('ROOT_PATH', '{own}/'); require '{installed}/index.php';")
        (own / "libraries/vendor_config.php").write_text(
            f"<?php return ['configFile' => '{own}/config.php', 'tempDir' => '{own}/tmp/', 'cacheDir' => '{own}/']"
            f" + require '{installed}/libraries/vendor_config.php';")
        (own / "config.php").write_text(
            f"<?php $cfg['VersionCheck'] = false; $cfg['Servers'][1] = ['auth_type' => 'config', 'user' => 'root', "
            f"'host' => '{URL.hostname}', 'port' => {URL.port}, 'AllowNoPassword' => true];")
        for path in [*installed.iterdir(), *(installed / "libraries").iterdir()]:
            if not (link := own / path.relative_to(installed)).exists():
                link.symlink_to(path)
        cls.browser = Browser(own / "index.php", ["alert alert-danger", "MySQL said", "Backtrace"])

    def edit(self, title: str) -> None:
        page = self.post("route=/table/change", {"where_clause": "id = 1"})
        field = next(name for _, values in Forms(page).forms for name, value in values.items()
                     if name.startswith("fields[") and value == "Größe")
        self.browser.submit(field, {field: title})

    def alter(self, name: str, length: str) -> None:
        self.browser.visit(f"route=/table/structure/change&{self.TABLE}&field=title&change_column=1")
        self.browser.submit("field_name[0]", {"field_name[0]": name, "field_length[0]": length, "do_save_data": "1"})

    def keep_up(self, verb: str) -> str:
        return self.post(f"route=/table/maintenance/{verb}", {"selected_tbl[]": "book"})

    def post(self, query: str, values: dict[str, str]) -> str:
        """As its links do."""
        token = next(form["token"] for _, form in Forms(self.browser.visit("route=/")).forms if "token" in form)
        return self.browser.visit(query, {"token": token, "db": "main", "table": "book", **values})


class Adminer(Steps):
    SERVER = f"server={URL.hostname}:{URL.port}&username=root"
    DB = f"{SERVER}&db=main"
    PAGES = {SERVER: "main", f"{SERVER}&variables=": "autocommit", f"{SERVER}&processlist=": "Process list",
             f"{SERVER}&status=": "Status", DB: "shelf", f"{DB}&schema=": "shelf_id", f"{DB}&view=cheap": "price",
             f"{DB}&table=book": "decimal(6,2)", f"{DB}&select=book": "Walden", f"{DB}&select=cheap": "Größe",
             f"{DB}&indexes=book": "PRIMARY", f"{DB}&foreign=book&name=book_ibfk_1": "shelf"}

    @classmethod
    def setUpClass(cls) -> None:
        """Adminer lets nobody in without a password, unless it is told to."""
        (HERE / "adminer.php").write_text(
            "<?php function adminer_object() { return new class extends Adminer { function login($user, $password) "
            "{ return true; } }; } require '/usr/share/adminer/adminer.php';")
        cls.browser = Browser(HERE / "adminer.php", ["class='error'", 'class="error"'])
        cls.browser.visit("")
        cls.browser.submit("auth[server]", {"auth[server]": f"{URL.hostname}:{URL.port}", "auth[username]": "root"})

    def edit(self, title: str) -> None:
        self.browser.visit(f"{self.DB}&edit=book&where%5Bid%5D=1")
        self.browser.submit("fields[title]", {"fields[title]": title})

    def alter(self, name: str, length: str) -> None:
        self.browser.visit(f"{self.DB}&create=book")
        self.browser.submit("fields[2][field]", {"fields[2][field]": name, "fields[2][length]": length})

    def keep_up(self, verb: str) -> str:
        self.browser.visit(self.DB)
        return self.browser.submit("query", {"tables[]": "book", verb: "1"})


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], "--verbose", *sys.argv[1:]])
