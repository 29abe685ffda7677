"""The named record logs of a raw volume. A position is the number of a record, from 0."""

import math
import secrets
from collections.abc import Generator, Sequence
from typing import Any, NamedTuple

from sextant.v1 import log_pb2

from .client import Client
from .errors import Conflict, Fenced, InvalidArgument, OutOfRange, diverged
from .writer import RecordWriter


# Programs unpack these tuples, so their lengths stay. Further values are attributes of the subclasses.
class _Record(NamedTuple):
    position: int
    data: bytes


class Record(_Record):
    history: bytes = b""  # identifies it and all earlier records: keep it with `position + 1`
    time: float | None = None  # the Unix time of its commit; None if release 0.4.0 has stored it


class _RecordBatch(NamedTuple):
    position: int  # of the first record
    records: list[bytes]
    end: int  # of the log, as the node knew it


class RecordBatch(_RecordBatch):
    history: bytes = b""  # as that of its records
    times: Sequence[float | None] = ()


class Retention(NamedTuple):
    """The writer trims the records that are beyond either limit. Zero is no limit."""

    max_age: float = 0  # in seconds
    max_bytes: int = 0  # as LogFacts.bytes, to within 256 KiB
    passes_cursors: bool = False  # also trims records that a cursor has not passed


class _LogFacts(NamedTuple):
    name: str
    term: int
    start: int  # the first position that is not trimmed
    end: int  # the position of the next record
    bytes: int  # of the records from start to end, with their lengths
    cursors: dict[str, int]


class LogFacts(_LogFacts):
    is_shared: bool = False
    retention: Retention = Retention()
    held_by: str | None = None  # the cursor that keeps records beyond those limits


def _facts_of(log: Any) -> LogFacts:
    cursors = dict(sorted((cursor.name, cursor.position) for cursor in log.cursors))
    facts = LogFacts(log.name, log.term, log.start, log.end, log.bytes, cursors)
    facts.is_shared = log.is_shared
    facts.retention = Retention(log.retention.max_age_ms / 1000, log.retention.max_bytes, log.retention.passes_cursors)
    facts.held_by = log.held_by or None
    return facts


class RecordLogs(Client):
    """Writes, reads and trims record logs. Client describes the arguments."""

    def open(self, log: str, *, replaces: int | None = None) -> RecordWriter:
        """Creates the log if it is missing, and fences its earlier writers.

        `replaces` is the term that the log must have, or 0 if it must not exist. Fenced: it has another one.
        """
        if replaces is None:
            opened = self._calls.change("LogService/Open", log_pb2.OpenLogRequest(log=log), log_pb2.OpenLogResponse)
        else:
            request = log_pb2.OpenLogIfRequest(log=log, replaces=replaces, opener=secrets.randbits(64))
            try:
                opened = self._calls.change("LogService/OpenIf", request, log_pb2.OpenLogResponse, settling=(Conflict,))
            except Conflict as conflict:
                raise Fenced(str(conflict)) from None
        return RecordWriter(self._calls, log, opened.term, opened.start, opened.end)

    def join(self, log: str) -> RecordWriter:
        """Creates the log as a shared one if it is missing, and returns one more producer."""
        joined = self._calls.change("LogService/Join", log_pb2.JoinLogRequest(log=log), log_pb2.JoinLogResponse)
        return RecordWriter(self._calls, log, joined.producer, 0, 0)

    def read(self, log: str, position: int | None = None, *, cursor: str | None = None, since: float | None = None,
             last: int | None = None, follow: bool = False, timeout: float | None = None,
             history: bytes = b"") -> Generator[Record, None, None]:
        """The durable records from a position, a cursor, a Unix time, `last` records before the end, or the start.

        It moves no cursor. With `follow` it waits for new records. With `timeout` it does so until the log has had
        none for so many seconds. Otherwise it stops at the end that the log had at first.
        `history` is that of the record before `position`. Diverged: the log has lost records that were read.
        """
        for batch in self.read_batches(log, position, cursor=cursor, since=since, last=last, follow=follow,
                                       timeout=timeout, history=history):
            for index, data in enumerate(batch.records):
                record = Record(batch.position + index, data)
                record.history, record.time = batch.history, batch.times[index]
                yield record

    def read_batches(self, log: str, position: int | None = None, *, cursor: str | None = None,
                     since: float | None = None, last: int | None = None, follow: bool = False,
                     timeout: float | None = None, history: bytes = b"") -> Generator[RecordBatch, None, None]:
        """As `read`, in the batches in which the records arrive. No batch is empty."""
        if sum(start is not None for start in (position, cursor, since, last)) > 1:
            raise InvalidArgument("read from a position, from a cursor, from a time or from the end: give one of them")
        follow = follow or timeout is not None
        request = log_pb2.ReadLogRecordsRequest(
            log=log, position=position, cursor=cursor, since_us=None if since is None else round(1e6 * since),
            last=last, follow=follow, timeout_ms=None if timeout is None else max(0, round(1000 * timeout)),
            history=history, with_times=True)
        stop = 1 << 64
        for answer in self._calls.stream("LogService/Read", request, log_pb2.ReadLogRecordsResponse):
            if answer.HasField("diverged_at"):
                raise diverged(log, answer.diverged_at)
            request.history = answer.history
            if not follow:
                stop = min(stop, answer.end)
            records = answer.records[:min(len(answer.records), stop - answer.position)]
            request.id = answer.id
            request.position = answer.position + len(records)
            if records:
                batch = RecordBatch(answer.position, records, answer.end)
                batch.history = answer.history
                batch.times = [us / 1e6 if us else None for us in answer.times_us[:len(records)] or [0] * len(records)]
                yield batch
            if request.position >= stop:
                return

    def trim(self, log: str, before: int, *, force: bool = False) -> None:
        """Discards the records before a position. Conflict: a cursor is before it, and `force` is false."""
        request = log_pb2.TrimLogRequest(log=log, before=before, force=force)
        self._calls.change("LogService/Trim", request, log_pb2.TrimLogResponse, settling=(Conflict, OutOfRange))

    def set_cursor(self, log: str, cursor: str, position: int, *, history: bytes = b"",
                   expected: int | None = None) -> None:
        """Stores the position of the next record that a consumer wants. `history` is as in `read`.

        Conflict: the cursor is not at `expected`. One that does not exist stands for the start of the log.
        """
        request = log_pb2.SetCursorRequest(log=log, cursor=cursor, position=position, history=history)
        if expected is None:
            answer = self._calls.change("LogService/SetCursor", request, log_pb2.SetCursorResponse)
        else:
            conditional = log_pb2.SetCursorIfRequest(change=request, expected=expected)
            answer = self._calls.change("LogService/SetCursorIf", conditional, log_pb2.SetCursorResponse)
        if answer.HasField("diverged_at"):
            raise diverged(log, answer.diverged_at)

    def remove_cursor(self, log: str, cursor: str) -> None:
        request = log_pb2.SetCursorRequest(log=log, cursor=cursor)
        self._calls.change("LogService/SetCursor", request, log_pb2.SetCursorResponse)

    def set_retention(self, log: str, retention: Retention) -> None:
        """Replaces all of the setting."""
        if retention.max_age < 0 or retention.max_bytes < 0:
            raise InvalidArgument("the limits of a retention cannot be negative")
        limits = log_pb2.LogRetention(max_age_ms=math.ceil(1000 * retention.max_age), max_bytes=retention.max_bytes,
                                      passes_cursors=retention.passes_cursors)
        request = log_pb2.SetRetentionRequest(log=log, retention=limits)
        self._calls.change("LogService/SetRetention", request, log_pb2.SetRetentionResponse)

    def delete(self, log: str) -> None:
        """Deletes a log with its records and cursors. It is no error if there is none."""
        self._calls.change("LogService/Delete", log_pb2.DeleteLogRequest(log=log), log_pb2.DeleteLogResponse)

    def describe(self, log: str) -> LogFacts:
        if not log:
            raise InvalidArgument("the name of a log cannot be empty")
        answer = self._calls.read("LogService/List", log_pb2.ListLogsRequest(log=log), log_pb2.ListLogsResponse)
        return _facts_of(answer.logs[0])

    def list(self) -> list[LogFacts]:
        """All logs, by name."""
        logs: list[LogFacts] = []
        request = log_pb2.ListLogsRequest()
        while True:
            answer = self._calls.read("LogService/List", request, log_pb2.ListLogsResponse)
            logs.extend(map(_facts_of, answer.logs))
            request.page_token = answer.next_page_token
            if not request.page_token:
                return sorted(logs, key=lambda log: log.name)
