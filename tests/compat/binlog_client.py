"""Reads a binlog as a replica does, without applying it. It needs Debian's Python, which has PyMySQL."""

import contextlib
import json
import struct
from collections.abc import Iterator
from typing import Any, NamedTuple

import pymysql

import harness

QUERY, ROTATE, FORMAT, XID, TABLE_MAP, HEARTBEAT = 2, 4, 15, 16, 19, 27
BINLOG_DUMP, STOPS_AT_END = 18, 1

Position = tuple[str, int]


class Event(NamedTuple):
    kind: int
    seconds: int
    body: bytes
    position: Position  # behind it


def connect(address: str, **options: Any) -> Any:
    """Values come as bytes."""
    host, port = address.rsplit(":", 1)
    return pymysql.connect(**{"host": host, "port": int(port), "user": "root", "database": "main", "autocommit": True,
                              "conv": {}, "use_unicode": False, "read_timeout": 120, **options})


def rows(connection: Any, sql: str) -> list[tuple[Any, ...]]:
    with connection.cursor() as cursor:
        cursor.execute(sql)
        return list(cursor.fetchall())


def newest(address: str, **options: Any) -> Position:
    with contextlib.closing(connect(address, **options)) as connection:
        file, offset = rows(connection, "SHOW MASTER STATUS")[0][:2]
    return file.decode(), int(offset)


def events(address: str, start: Position, follows: bool = False, **options: Any) -> Iterator[Event]:
    """To the newest commit, or for ever with heartbeats."""
    file = start[0]
    with contextlib.closing(connect(address, **options)) as connection:
        rows(connection, "SET @master_binlog_checksum = 'CRC32', @master_heartbeat_period = 100000000")
        request = struct.pack("<IHI", start[1], 0 if follows else STOPS_AT_END, 7) + file.encode()
        connection._execute_command(BINLOG_DUMP, request)
        while (packet := connection._read_packet().get_all_data())[0] == 0:
            seconds, kind, _, _, end = struct.unpack_from("<IBIII", packet, 1)
            body = packet[20:-4]
            if kind == ROTATE:
                file, end = body[8:].decode(), struct.unpack_from("<Q", body)[0]
            yield Event(kind, seconds, body, (file, end))


def changes(address: str, start: Position, **options: Any) -> list[Event]:
    """The events of commits."""
    return [event for event in events(address, start, **options) if event.kind not in (ROTATE, FORMAT, HEARTBEAT)]


def statements(address: str, start: Position) -> list[str]:
    """The schema changes."""
    bodies = (event.body for event in events(address, start) if event.kind == QUERY)
    texts = (body[13 + struct.unpack_from("<H", body, 11)[0] + body[8] + 1:].decode() for body in bodies)
    return [text for text in texts if text != "BEGIN"]


def status(cluster: harness.Cluster) -> Any:
    return json.loads(cluster.sextant("cluster", "status", "--output", "json").stdout)


def let_pass(address: str, seconds: int) -> None:
    """Returns when the node's clock has gone on for longer than that, so that its retention has too."""
    with contextlib.closing(connect(address)) as connection:
        end = int(rows(connection, "SELECT UNIX_TIMESTAMP()")[0][0]) + seconds
        harness.wait_until(lambda: int(rows(connection, "SELECT UNIX_TIMESTAMP()")[0][0]) > end, "the node's clock")
