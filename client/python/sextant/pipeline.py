"""Record appends in order over one stream. What has no answer when a stream fails goes to the next writer."""

import collections
import copy
import threading
from collections.abc import Iterator
from concurrent.futures import Future
from dataclasses import dataclass
from typing import Any

import grpc

from sextant.v1 import volume_pb2

from .client import Attempts, Calls
from .errors import (Closed, Error, Fenced, PermissionDenied, Unavailable, error_of, error_of_call, is_nothing_done,
                     is_transient, unknown_outcome)
from .nodes import Node

MAX_UNANSWERED_BYTES = 32 << 20
BYTES_BESIDE_REQUEST = 2048  # about, for its future
MESSAGE_BYTES = 256 << 10


@dataclass(slots=True)
class _Append:
    request: bytes  # an AppendMtrBatch; joined, several are one batch
    position: int
    count: int
    future: Future[int]
    may_be_appended: bool = False


class Pipeline:
    """Its own thread connects and takes the answers, and one of gRPC sends. Thread-safe."""

    def __init__(self, calls: Calls) -> None:
        self.failure: Error | None = None  # of the appends that have failed
        self._calls = calls
        self._changed = threading.Condition()  # guards what follows
        self._unsent: collections.deque[_Append] = collections.deque()
        self._sent: collections.deque[_Append] = collections.deque()
        self._bytes = 0  # of the appends whose futures are not complete
        self._stream = 0  # the number of the stream that may send
        self._call: Any = None
        self._refusal: Error | None = None  # of all further appends
        self._thread = threading.Thread(target=self._run, name="sextant-append", daemon=True)
        self._thread.start()

    def check_may_wait(self) -> None:
        if threading.current_thread() is self._thread:
            raise RuntimeError("the callback of an append cannot wait for its writer")

    def await_room(self) -> None:
        if threading.current_thread() is not self._thread:
            with self._changed:
                self._changed.wait_for(lambda: self._bytes < MAX_UNANSWERED_BYTES)

    def add(self, request: bytes, position: int, count: int) -> Future[int]:
        future: Future[int] = Future()
        future.set_running_or_notify_cancel()  # the appends behind it need its position
        with self._changed:
            if self._refusal is not None:
                raise copy.copy(self._refusal)
            self._unsent.append(_Append(request, position, count, future))
            self._bytes += len(request) + BYTES_BESIDE_REQUEST
            if len(self._unsent) == 1:
                self._changed.notify_all()
        return future

    def drain(self) -> None:
        self.check_may_wait()
        with self._changed:
            self._changed.wait_for(lambda: self._bytes == 0)

    def close(self) -> None:
        """Does not wait for answers. Appends that were sent then have an unknown outcome."""
        with self._changed:
            self._refusal = Closed("the writer is closed")
            self._changed.notify_all()
            if self._call is not None:
                self._call.cancel()

    def _run(self) -> None:
        attempts = self._calls.attempts()
        try:
            while self._await_appends(attempts):
                node = attempts.writer()
                error = self._run_stream(node, attempts)
                if self._refusal is None:
                    attempts.failed(node, error)
            self._fail(Closed("the writer is closed"))
        except Exception as error:  # no future may stay incomplete
            self._fail(error if isinstance(error, Error) else Error(f"the writer has failed: {error!r}"))

    def _await_appends(self, attempts: Attempts) -> bool:
        with self._changed:
            if not self._unsent:
                self._changed.wait_for(lambda: self._unsent or self._refusal)
                attempts.restart()
            return self._refusal is None

    def _run_stream(self, node: Node, attempts: Attempts) -> Error:
        """Returns why the stream has ended."""
        start = node.channel.stream_stream("/sextant.v1.VolumeService/AppendStream",
                                           response_deserializer=volume_pb2.AppendMtrAnswers.FromString)
        with self._changed:
            if self._refusal is not None:
                return self._refusal
            self._call = start(self._messages(self._stream), metadata=self._calls.metadata)
        is_in_doubt, has_progressed = True, False
        try:
            for message in self._call:
                durable = next((i for i, answer in enumerate(message.answers) if answer.code), len(message.answers))
                self._succeed(durable)
                has_progressed |= durable > 0
                if durable < len(message.answers):
                    error, is_in_doubt = self._refusal_in(message.answers[durable], node)
                    return error
            return Unavailable(f"{node.address} has ended the stream")
        except grpc.RpcError as failure:
            is_in_doubt = not is_nothing_done(failure)
            return error_of_call(failure, node.address)
        finally:
            self._end_stream(is_in_doubt)
            if has_progressed:
                attempts.restart()

    def _messages(self, stream: int) -> Iterator[bytes]:
        while True:
            message = bytearray()
            with self._changed:
                self._changed.wait_for(lambda: self._unsent or self._stream != stream)
                if self._stream != stream:
                    return
                while self._unsent and len(message) < MESSAGE_BYTES:
                    self._sent.append(self._unsent.popleft())
                    message += self._sent[-1].request
            yield bytes(message)

    def _refusal_in(self, answer: Any, node: Node) -> tuple[Error, bool]:
        """Returns the error, and whether the appends that were sent may take effect all the same."""
        error = error_of(answer.code, f"{node.address}: {answer.message}")
        if answer.outcome != volume_pb2.AppendMtrResponse.NOT_APPENDED:
            return error if is_transient(error) else Unavailable(str(error)), True
        if isinstance(error, PermissionDenied):
            return Fenced(str(error)), False
        # The appends behind a refused record miss their positions.
        return error, self._sent[0].count == 0 or self._sent[0].may_be_appended

    def _end_stream(self, is_in_doubt: bool) -> None:
        with self._changed:
            self._call.cancel()
            self._call = None
            self._stream += 1
            for append in self._sent:
                append.may_be_appended |= is_in_doubt
            self._unsent.extendleft(reversed(self._sent))
            self._sent.clear()
            self._changed.notify_all()

    def _succeed(self, count: int) -> None:
        with self._changed:
            appends = [self._sent.popleft() for _ in range(count)]
        for append in appends:
            append.future.set_result(append.position)
        self._release(appends)

    def _fail(self, error: Error) -> None:
        with self._changed:
            appends = list(self._unsent)
            self._unsent.clear()
            self._refusal = self._refusal or error
        # An append without records changes nothing, so its outcome is known.
        doubts = [append.may_be_appended and append.count > 0 for append in appends]
        if appends:
            self.failure = unknown_outcome(error) if any(doubts) else copy.copy(error)
        for append, is_in_doubt in zip(appends, doubts):
            append.future.set_exception(unknown_outcome(error) if is_in_doubt else copy.copy(error))
        self._release(appends)

    def _release(self, appends: list[_Append]) -> None:
        with self._changed:
            self._bytes -= sum(len(append.request) + BYTES_BESIDE_REQUEST for append in appends)
            self._changed.notify_all()
