"""Runs statements that the server prepares, which PyMySQL cannot, and gives each value as a text."""

import struct
from collections.abc import Sequence
from typing import Any, NamedTuple

import pymysql
from pymysql.constants import COMMAND, FIELD_TYPE

Parameter = int | float | str | None
Row = tuple[str | None, ...]

_INTEGER_BYTES = {FIELD_TYPE.TINY: 1, FIELD_TYPE.SHORT: 2, FIELD_TYPE.YEAR: 2, FIELD_TYPE.INT24: 4, FIELD_TYPE.LONG: 4,
                  FIELD_TYPE.LONGLONG: 8}
_DATES = (FIELD_TYPE.DATE, FIELD_TYPE.DATETIME, FIELD_TYPE.TIMESTAMP)
_UNSIGNED = 32


class Outcome(NamedTuple):
    rows: list[Row]
    error: int = 0
    message: str = ""


def _fraction(micros: int, scale: int) -> str:
    return f".{micros:06}"[:scale + 1] if 0 < scale <= 6 else ""


def _binary_value(packet: Any, field: Any) -> str:
    kind = field.type_code
    if kind in _INTEGER_BYTES:
        return str(int.from_bytes(packet.read(_INTEGER_BYTES[kind]), "little", signed=not field.flags & _UNSIGNED))
    if kind in (FIELD_TYPE.FLOAT, FIELD_TYPE.DOUBLE):
        return repr(packet.read_struct("<f" if kind == FIELD_TYPE.FLOAT else "<d")[0])
    raw: bytes = packet.read_length_coded_string()
    if kind == FIELD_TYPE.TIME:
        sign, days, hour, minute, second, micros = struct.unpack("<BIBBBI", raw.ljust(12, b"\0"))
        return f"{'-' * sign}{days * 24 + hour:02}:{minute:02}:{second:02}{_fraction(micros, field.scale)}"
    if kind not in _DATES:
        return raw.decode("latin1")
    year, month, day, hour, minute, second, micros = struct.unpack("<HBBBBBI", raw.ljust(11, b"\0"))
    clock = f" {hour:02}:{minute:02}:{second:02}{_fraction(micros, field.scale)}"
    return f"{year:04}-{month:02}-{day:02}{'' if kind == FIELD_TYPE.DATE else clock}"


def _bound(values: Sequence[Parameter]) -> bytes:
    nulls = sum(1 << i for i, value in enumerate(values) if value is None).to_bytes((len(values) + 7) // 8, "little")
    types, data = b"", b""
    for value in values:
        if isinstance(value, str):
            types, data = types + b"\xfd\0", data + bytes([len(value.encode())]) + value.encode()
        elif value is None:
            types += b"\6\0"
        else:
            types += b"\x08\0" if isinstance(value, int) else b"\5\0"
            data += struct.pack("<q" if isinstance(value, int) else "<d", value)
    return nulls + b"\1" + types + data if values else b""


class Client:
    def __init__(self, address: str) -> None:
        host, port = address.split(":")
        self._link: Any = pymysql.connect(host=host, port=int(port), user="root", database="main", autocommit=True,
                                          read_timeout=60)
        self.names: list[str] = []  # of the columns of the last result
        self.announced = 0  # the number of columns of the statement that was prepared last

    def close(self) -> None:
        self._link.close()

    def ask(self, sql: str, values: Sequence[Parameter] = (), fetch: int = 0) -> Outcome:
        """A statement without values goes as text. `fetch`: read the rows through a cursor, this many at a time."""
        try:
            if values or fetch:
                return Outcome(self._prepared(sql, values, fetch))
            self._link._execute_command(COMMAND.COM_QUERY, sql)
            return Outcome(self._text_rows(self._fields()))
        except pymysql.MySQLError as error:
            return Outcome([], error.args[0], str(error.args[-1]))

    def must(self, sql: str) -> list[Row]:
        outcome = self.ask(sql)
        assert not outcome.error, (sql, outcome)
        return outcome.rows

    def _fields(self) -> list[Any]:
        count = self._link._read_packet().read_length_encoded_integer()
        fields = [self._link._read_packet(pymysql.protocol.FieldDescriptorPacket) for _ in range(count)]
        self.names = [field.name for field in fields]
        if fields:
            self._link._read_packet()
        return fields

    def _text_rows(self, fields: list[Any]) -> list[Row]:
        rows = []
        while fields and not (packet := self._link._read_packet()).is_eof_packet():
            values = [packet.read_length_coded_string() for _ in fields]
            rows.append(tuple(None if value is None else value.decode("latin1") for value in values))
        return rows

    def _binary_rows(self, fields: list[Any]) -> list[Row]:
        rows = []
        while fields and not (packet := self._link._read_packet()).is_eof_packet():
            nulls = int.from_bytes(packet.read(1 + (len(fields) + 9) // 8), "little") >> 10
            rows.append(tuple(None if nulls >> i & 1 else _binary_value(packet, field)
                              for i, field in enumerate(fields)))
        return rows

    def _prepared(self, sql: str, values: Sequence[Parameter], fetch: int) -> list[Row]:
        self._link._execute_command(COMMAND.COM_STMT_PREPARE, sql)
        _, statement, *counts = self._link._read_packet().read_struct("<B4sHH")
        self.announced = counts[0]
        for _ in range(sum(count + 1 for count in counts if count)):
            self._link._read_packet()
        try:
            self._link._execute_command(COMMAND.COM_STMT_EXECUTE,
                                        statement + struct.pack("<BI", fetch > 0, 1) + _bound(values))
            fields = self._fields()
            if not fetch:
                return self._binary_rows(fields)
            rows: list[Row] = []
            while True:
                self._link._execute_command(COMMAND.COM_STMT_FETCH, statement + struct.pack("<I", fetch))
                rows += (more := self._binary_rows(fields))
                if len(more) < fetch:
                    return rows
        finally:
            self._link._execute_command(COMMAND.COM_STMT_CLOSE, statement)
