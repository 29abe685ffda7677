"""A server's answer to a statement as one line of text: two servers agree if their lines are equal."""

import json
import re
from typing import Any, NamedTuple

import pymysql
from pymysql.constants import FIELD_TYPE

NOT_SUPPORTED = 1235
BINARY_CHARSET = 63
# Types that drivers turn into the same kind of value count as one.
FAMILIES = {getattr(FIELD_TYPE, name): family for family, names in {
    "integer": "TINY SHORT INT24 LONG LONGLONG", "decimal": "DECIMAL NEWDECIMAL", "double": "FLOAT DOUBLE",
    "date": "DATE", "datetime": "DATETIME TIMESTAMP", "time": "TIME", "year": "YEAR", "bit": "BIT", "json": "JSON",
}.items() for name in names.split()}


class Answer(NamedTuple):
    line: str
    error_message: str = ""

    def is_refusal(self) -> bool:
        return self.line == f"error {NOT_SUPPORTED}"

    def __str__(self) -> str:
        return f"{self.line} {self.error_message}".rstrip()


def _cell(field: Any, value: bytes | None) -> str:
    """A value with its type. MariaDB has no type for JSON, so any text of a JSON object or array gets one spelling."""
    if value is None:
        return "NULL"
    family = FAMILIES.get(field.type_code, "bytes" if field.charsetnr == BINARY_CHARSET else "text")
    if family in ("bytes", "bit"):
        return f"{family} {value.hex()}"
    text = value.decode(errors="backslashreplace")
    if family == "double":
        return f"double {float(text):.14g}"
    if family == "decimal":
        return f"decimal({field.scale}) {text}"
    if family not in ("text", "json"):
        return f"{family} {text}"
    try:
        return repr(json.dumps(json.loads(text), sort_keys=True, ensure_ascii=False) if text[:1] in "[{" else text)
    except ValueError:
        return repr(text)


class Session:
    def __init__(self, address: str) -> None:
        host, port = address.split(":")
        self._connection = pymysql.connect(host=host, port=int(port), user="root", database="main", autocommit=True,
                                           conv={}, use_unicode=False, read_timeout=60)

    def close(self) -> None:
        self._connection.close()

    def rows(self, sql: str) -> list[list[str]]:
        with self._connection.cursor() as cursor:
            cursor.execute(sql)
            return [[value.decode() for value in row] for row in cursor.fetchall()]

    def drop_everything(self) -> None:
        self.rows("SET foreign_key_checks = 0")
        for name, kind in self.rows("SHOW FULL TABLES"):
            self.rows(f"DROP {kind.split()[-1]} `{name}`")
        self.rows("SET foreign_key_checks = 1")

    def ask(self, sql: str) -> Answer:
        with self._connection.cursor() as cursor:
            try:
                cursor.execute(sql)
            except pymysql.MySQLError as error:
                return Answer(f"error {error.args[0]}", str(error.args[-1]))
            if cursor.description:
                rows = [", ".join(map(_cell, cursor._result.fields, row)) for row in cursor.fetchall()]
                is_ordered = re.search(r"ORDER BY [^()]*$|^SHOW|^DESCRIBE", sql)
                return Answer("; ".join(rows if is_ordered else sorted(rows)) or "no rows")
            if re.match(r"INSERT|REPLACE|UPDATE|DELETE", sql):
                return Answer(f"{cursor.rowcount} rows, id {cursor.lastrowid}")
            return Answer("ok")
