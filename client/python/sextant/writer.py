"""The writer of a record log. Each append names its position, so it can be sent again after a failure."""

import threading
from collections.abc import Iterable
from concurrent.futures import Future
from typing import Self

from sextant.v1 import volume_pb2

from .client import Calls
from .errors import InvalidArgument
from .pipeline import Pipeline
from .volume import PageEdit, add_edits

MAX_RECORD_BYTES = 1 << 20


class RecordWriter:
    """The one writer of a log, until the next one opens it. RecordLogs.open makes it. Thread-safe.

    The log is always a prefix of what the writer has accepted. So after an append has failed, all later ones
    fail too. Unless it is fenced, open the log again with `replaces=term`, and see where it ends.

    RecordLogs.join makes a producer of a shared log. Its term is its id, and its positions count its own records
    from 0. After a failure, join the log again.
    """

    def __init__(self, calls: Calls, log: str, term: int, start: int, end: int) -> None:
        self.log = log
        self.term = term
        self.start = start  # the first position that was not trimmed when the log was opened
        self._end = end
        self._timeout = calls.append_timeout
        self._order = threading.Lock()  # appends enter the pipeline in the order of their positions
        self._pipeline = Pipeline(calls)
        self._has_raised = False

    @property
    def end(self) -> int:
        """The position that the next record gets."""
        return self._end

    def append(self, records: Iterable[bytes], *, edits: Iterable[PageEdit] = (), trim_before: int = 0) -> int:
        """Commits the records, the page edits and the trim as one mini-transaction.

        Returns the position of the first record once it is durable. The trim stops at the log's first cursor.
        An append without records only checks that the writer is not fenced.
        """
        self._pipeline.check_may_wait()
        position = self.append_async(records, edits=edits, trim_before=trim_before)
        self._has_raised |= position.exception() is not None
        return position.result()

    def append_async(self, records: Iterable[bytes], *, edits: Iterable[PageEdit] = (),
                     trim_before: int = 0) -> Future[int]:
        """As `append`, but it waits only while 32 MiB are unanswered.

        Futures complete in order, and their callbacks must not block. An append that is refused inside this call
        takes no position.
        """
        batch = volume_pb2.AppendMtrBatch()
        request = batch.mtrs.add(records=volume_pb2.RecordAppend(
            log=self.log, term=self.term, trim_before=trim_before, records=_checked(records)))
        add_edits(request, edits, self._timeout)
        count = len(request.records.records)
        if count == 0 and (request.edits or trim_before):
            raise InvalidArgument("an append that edits pages or trims needs a record")
        self._pipeline.await_room()
        with self._order:
            request.records.position = self._end
            position = self._pipeline.add(batch.SerializeToString(), self._end, count)
            self._end += count
        return position

    def flush(self) -> None:
        """Waits until no append is under way. Raises the first failure, if there was one."""
        self._pipeline.drain()
        if self._pipeline.failure is not None:
            self._has_raised = True
            raise self._pipeline.failure

    def close(self) -> None:
        """As `flush`, unless the failure has been raised before. Then it ends the writer's thread."""
        try:
            if not self._has_raised:
                self.flush()
        finally:
            self._pipeline.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: object, exception: BaseException | None, traceback: object) -> None:
        if isinstance(exception, KeyboardInterrupt):
            self._pipeline.close()
        else:
            self.close()


def _checked(records: Iterable[bytes]) -> list[bytes]:
    if isinstance(records, (bytes, bytearray, str)):
        raise TypeError("records is a list of bytes: put a single record in brackets")
    checked = list(records)
    for record in checked:
        if not isinstance(record, bytes):
            raise TypeError(f"a record is bytes, not {type(record).__name__}")
        if len(record) > MAX_RECORD_BYTES:
            raise InvalidArgument(f"a record has {len(record)} bytes, and the limit is {MAX_RECORD_BYTES}: "
                                  "split it into several records")
    return checked
